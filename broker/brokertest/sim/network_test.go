//go:build synctests

package sim_test

import (
	"math/rand/v2"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// Hosts in the cluster's network, besides those of the brokers.
const (
	outside      = ""         // of the clients
	operatorHost = "operator" // no fault cuts it off
)

// Latencies between clients and brokers. Without latency, a client that retries immediately would keep virtual time from advancing.
const (
	latency     = 4 * time.Millisecond
	idleLatency = 700 * time.Millisecond
)

// A direction leads from one host to another.
type direction struct{ from, to string }

// A link is a set of directions between two hosts that are cut and healed together.
type link []direction

// A network combines the overlapping faults of each direction.
type network struct {
	net           *memnet.Network
	nodes         []int32
	cuts          map[direction]int
	delays        map[direction]time.Duration
	clientLatency time.Duration
}

// newNetwork wraps net for fault injection, and gives each direction between two brokers a random delay drawn from p's seed.
func newNetwork(net *memnet.Network, p plan) *network {
	n := &network{net: net, nodes: p.nodes(), cuts: map[direction]int{}, delays: map[direction]time.Duration{}}
	random := rand.New(rand.NewPCG(p.seed, 7))
	for _, from := range n.nodes {
		host := brokertest.HostName(from)
		n.addDelay(direction{operatorHost, host}, time.Millisecond)
		for _, to := range n.nodes {
			if to != from {
				n.addDelay(direction{host, brokertest.HostName(to)}, between(random, 0, p.maxDelay))
			}
		}
	}
	n.setClientLatency(latency)
	return n
}

func (n *network) addDelay(d direction, delay time.Duration) {
	n.delays[d] += delay
	n.net.Slow(d.from, d.to, n.delays[d])
}

// restoreDelays applies all delays again after HealAll.
func (n *network) restoreDelays() {
	for d := range n.delays {
		n.addDelay(d, 0)
	}
}

func (n *network) setClientLatency(to time.Duration) {
	for _, node := range n.nodes {
		n.addDelay(direction{brokertest.HostName(node), outside}, to-n.clientLatency)
		n.addDelay(direction{outside, brokertest.HostName(node)}, to-n.clientLatency)
	}
	n.clientLatency = to
}

// slow delays everything that a node sends to brokers and clients, until the returned function is called.
func (n *network) slow(node int32, delay time.Duration) (end func()) {
	add := func(delay time.Duration) {
		n.addDelay(direction{brokertest.HostName(node), outside}, delay)
		for _, to := range n.nodes {
			if to != node {
				n.addDelay(direction{brokertest.HostName(node), brokertest.HostName(to)}, delay)
			}
		}
	}
	add(delay)
	return func() { add(-delay) }
}

// cut cuts a link. The returned function heals it, unless another fault has cut it too.
func (n *network) cut(l link) (end func()) {
	for _, d := range l {
		n.cuts[d]++
		n.net.Cut(d.from, d.to)
	}
	return func() {
		for _, d := range l {
			if n.cuts[d]--; n.cuts[d] == 0 {
				n.net.Heal(d.from, d.to)
			}
		}
	}
}

// linksOf returns the network links between hosts that the fault f cuts in a cluster of the given nodes.
func linksOf(f fault, nodes []int32) (links []link) {
	var near, far []string
	random := f.random()
	for _, node := range nodes {
		if node == f.node || f.kind == split && len(near) < len(nodes)/2 && random.IntN(2) == 0 {
			near = append(near, brokertest.HostName(node))
		} else {
			far = append(far, brokertest.HostName(node))
		}
	}
	switch f.kind {
	case parted:
		far = []string{oneOf(random, far...)}
	case stalled:
		far = append(far, outside)
	}
	for _, a := range near {
		for _, b := range far {
			var l link
			if f.kind != deaf {
				l = append(l, direction{a, b})
			}
			if f.kind != mute {
				l = append(l, direction{b, a})
			}
			links = append(links, l)
		}
	}
	return links
}

package rig

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Nodes returns the sorted node IDs of all brokers, whether they run or not.
func (r *Rig) Nodes() (all []int32) {
	for _, m := range r.all() {
		all = append(all, m.id.Load())
	}
	return all
}

// Bootstrap returns the client addresses of the running brokers.
func (r *Rig) Bootstrap() (all []string) {
	for _, b := range r.Brokers() {
		all = append(all, b.Addr().String())
	}
	return all
}

func (r *Rig) find(node int32) (*member, error) {
	r.mu.Lock()
	m := r.members[node]
	r.mu.Unlock()
	if m == nil {
		return nil, NoBroker(node, r.Nodes())
	}
	return m, nil
}

// on calls do with the record of the broker node, whether it runs or not, or returns an error if there is no such broker.
func (r *Rig) on(node int32, do func(*member)) error {
	m, err := r.find(node)
	if err == nil {
		do(m)
	}
	return err
}

// Kill stops a broker abruptly, as SIGKILL would.
func (r *Rig) Kill(node int32) error {
	m, err := r.find(node)
	if err != nil {
		return err
	}
	return m.kill()
}

// terminateTime limits a graceful shutdown. After it, the broker stops as if killed.
const terminateTime = 20 * time.Second

// Terminate shuts a broker down gracefully, and returns when it has stopped.
func (r *Rig) Terminate(node int32) error {
	ctx, cancel := context.WithTimeout(context.Background(), terminateTime)
	defer cancel()
	return r.Stop(ctx, node)
}

// Stop closes a broker as broker.Broker.Close does, if it runs. That ends the broker's pause, and
// the faults of its disk do not affect the shutdown.
func (r *Rig) Stop(ctx context.Context, node int32) error {
	m, err := r.find(node)
	if err != nil {
		return err
	}
	return m.stop(ctx)
}

// Reopen is like Start, but returns when the broker serves, or with the error of its one attempt. From now on, the broker starts
// with properties, which must have the same node id and addresses as before.
func (r *Rig) Reopen(ctx context.Context, node int32, properties map[string]string) error {
	m, err := r.find(node)
	if err != nil {
		return err
	}
	return m.reopen(ctx, properties)
}

// Ended reports whether the broker is not running.
func (r *Rig) Ended(node int32) bool { return r.Broker(node) == nil }

// Starting reports whether the broker is being started and does not serve yet.
func (r *Rig) Starting(node int32) bool {
	m, err := r.find(node)
	if err != nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.broker == nil && m.start != nil && !m.start.over()
}

// Start restarts a stopped broker with its existing data. It returns before the broker serves; see AwaitServing.
func (r *Rig) Start(node int32) error { return r.on(node, (*member).begin) }

// CancelStart gives up what Start has begun, unless the broker serves already. The error of
// AwaitServing then wraps context.Canceled.
func (r *Rig) CancelStart(node int32) error { return r.on(node, (*member).cancelStart) }

// AwaitServing waits until a broker that was started serves clients.
func (r *Rig) AwaitServing(ctx context.Context, node int32) error {
	m, err := r.find(node)
	if err != nil {
		return err
	}
	m.mu.Lock()
	newest := m.start
	m.mu.Unlock()
	if newest == nil {
		return nil
	}
	select {
	case <-newest.done:
		return newest.err
	case <-ctx.Done():
		return fmt.Errorf("broker %d is not ready yet: %w", node, context.Cause(ctx))
	}
}

// Pause blocks all network traffic to and from a broker, until Resume. Its clock continues.
func (r *Rig) Pause(node int32) error {
	m, err := r.find(node)
	if err != nil {
		return err
	}
	return m.pause()
}

// Resume unblocks the traffic of a paused broker.
func (r *Rig) Resume(node int32) error { return r.on(node, (*member).resume) }

func (m *member) resume() {
	if m.paused.open() {
		m.emitState("resumed")
	}
}

// Isolate cuts a broker off from all other brokers, until Rejoin. Clients still reach it.
func (r *Rig) Isolate(node int32) error {
	if len(r.Nodes()) == 1 {
		return errAlone
	}
	return r.on(node, func(m *member) {
		if m.isolated.shut() {
			m.emitState("isolated")
		}
	})
}

// Rejoin reconnects an isolated broker to the others.
func (r *Rig) Rejoin(node int32) error { return r.on(node, (*member).rejoin) }

func (m *member) rejoin() {
	if m.isolated.open() {
		m.emitState("rejoined")
	}
}

// A link is the one-way connection from one broker to another.
type link struct{ from, to int32 }

// gateOf returns the gate that can block or delay traffic on the one-way link l between two brokers, and creates it if necessary.
func (r *Rig) gateOf(l link) *gate {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.links == nil {
		r.links = map[link]*gate{}
	}
	if r.links[l] == nil {
		r.links[l] = new(gate)
	}
	return r.links[l]
}

// linksWith returns the gates of the links from and to the broker at address, or nil if it is not one of the voters.
func (m *member) linksWith(address string) (in, out *gate) {
	var self, other int32
	if _, err := fmt.Sscan(m.config.Properties["node.id"], &self); err != nil {
		return nil, nil // a single broker has no links
	}
	for voter := range strings.SplitSeq(m.config.Properties["controller.quorum.voters"], ",") {
		id, at, _ := strings.Cut(strings.TrimSpace(voter), "@")
		if _, err := fmt.Sscan(id, &other); err == nil && at == address {
			return m.rig.gateOf(link{other, self}), m.rig.gateOf(link{self, other})
		}
	}
	return nil, nil
}

// linked returns the gate that can block or delay the traffic from one broker to another, or an error unless they are
// two different brokers of r.
func (r *Rig) linked(from, to int32) (*gate, error) {
	nodes := r.Nodes()
	if from == to || !slices.Contains(nodes, from) || !slices.Contains(nodes, to) {
		return nil, fmt.Errorf("there is no link from node %d to node %d", from, to)
	}
	return r.gateOf(link{from, to}), nil
}

// Cut blocks the traffic from one broker to another, in that direction only, until Heal.
func (r *Rig) Cut(from, to int32) error {
	g, err := r.linked(from, to)
	if err == nil {
		g.shut()
	}
	return err
}

// Slow delays each byte from one broker to another by delay, until Heal.
func (r *Rig) Slow(from, to int32, delay time.Duration) error {
	g, err := r.linked(from, to)
	if err == nil {
		g.slow(delay)
	}
	return err
}

// Heal undoes Cut, Slow and Isolate for all brokers.
func (r *Rig) Heal() error {
	for _, m := range r.all() {
		m.rejoin()
	}
	for _, g := range r.allLinks() {
		g.open()
		g.slow(0)
	}
	return nil
}

func (r *Rig) allLinks() map[link]*gate {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.links)
}

// Links describes each link that Isolate, Cut or Slow has impaired, such as "1->2 cut".
func (r *Rig) Links() []string {
	links, members := r.allLinks(), r.all()
	all := []string{}
	for _, from := range members {
		for _, to := range members {
			if from == to {
				continue
			}
			this := link{from.id.Load(), to.id.Load()}
			g := cmp.Or(links[this], new(gate))
			if from.isolated.isShut() || to.isolated.isShut() || g.isShut() {
				all = append(all, fmt.Sprintf("%d->%d cut", this.from, this.to))
			} else if delay, _ := g.currentDelay(); delay > 0 {
				all = append(all, fmt.Sprintf("%d->%d slow by %v", this.from, this.to, delay))
			}
		}
	}
	return all
}

//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/sleep"
)

// returnTime bounds the time from the start of a broker that restores a majority to the next acknowledged write. It also
// bounds the start of a broker that joins.
const returnTime = 3 * time.Second

// join adds a broker to c, and returns "slow-join" if its start takes longer than returnTime.
func join(t *testing.T, c *brokertest.Cluster) []verify.Anomaly {
	began := time.Now()
	node := c.Add(t)
	if took := time.Since(began); took > returnTime {
		return []verify.Anomaly{anomaly("slow-join", "node %d joins only after %v", node, took)}
	}
	return nil
}

// returnToMajority stops a broker for n.absence, and creates a topic meanwhile. It then stops others, so that the
// broker's return restores a majority, and requires prompt progress. Finally it starts the others.
func (n *nemesis) returnToMajority(ctx context.Context) []verify.Anomaly {
	random := rand.New(rand.NewPCG(n.seed, 12))
	stop := func(node int32) (start func()) {
		f := fault{kind: oneOf(random, restarted, killed), node: node}
		n.logger.Info("stop", "node", node, "how", f.kind)
		return n.takeDown(ctx, n.machines[node], f, nil)
	}
	defer n.hold()()
	nodes, size := shuffled(random, n.nodes()), 1
	for size < n.brokers && !n.ledger.metadata.hasMajority(nodes[:size]) {
		size++
	}
	core, absent := nodes[:size], nodes[size-1]
	start := stop(absent)
	time.Sleep(time.Second)
	n.create(ctx, n.nextTopic(), shuffled(random, n.nodes()))
	time.Sleep(n.absence)
	if n.absence > backoffTime {
		n.counts[longAbsences]++
	}
	for _, node := range nodes[size:] {
		defer stop(node)()
	}
	time.Sleep(between(random, 0, oneOf(random, 100, 2000, 10000)))
	start()
	return n.awaitPromptProgress(ctx, core)
}

// awaitPromptProgress returns an anomaly for each partition that has a healthy majority on nodes, but acknowledges no
// write within returnTime: "slow-return", or "stuck" if progressTime is not enough either.
func (n *nemesis) awaitPromptProgress(ctx context.Context, nodes []int32) (found []verify.Anomaly) {
	required := slices.DeleteFunc(n.ledger.existing(), func(p partition) bool { return !n.ledger.partitions[p].hasMajority(nodes) })
	took, errs := make([]time.Duration, len(required)), make([]error, len(required))
	began := time.Now()
	var all sync.WaitGroup
	for i, p := range required {
		o, err := newOperator(n.addresses, n.cluster.Network, 0) // a request that waits would delay the others on its connection
		if err != nil {
			errs[i] = err
			continue
		}
		all.Go(func() {
			defer o.close()
			errs[i] = n.probeUntilServed(ctx, o, p, nodes)
			took[i] = time.Since(began)
		})
	}
	all.Wait()
	n.logger.Info("the writes after a return have ended", "nodes", nodes, "took", time.Since(began))
	for i, p := range required {
		switch {
		case errs[i] != nil:
			found = append(found, anomaly("stuck", "%v accepts no write for %v after %v run again: %v", p, took[i], nodes, errs[i]))
		case took[i] > returnTime:
			found = append(found, anomaly("slow-return", "%v accepts a write only %v after %v run again", p, took[i], nodes))
		default:
			n.counts[servedAfterReturn]++
		}
	}
	return found
}

// probeUntilServed probes p until it accepts a write on one of nodes. After progressTime, it returns the last error.
func (n *nemesis) probeUntilServed(ctx context.Context, o *operator, p partition, nodes []int32) error {
	err := errors.New("no broker has finished its start")
	for began := time.Now(); time.Since(began) < progressTime; sleep.For(ctx, 100*time.Millisecond) {
		node, _ := n.newest(nodes)
		if node == 0 {
			continue
		}
		var states map[partition]state
		if states, err = o.describe(ctx, node); err != nil {
			continue
		}
		if err = n.probe(ctx, o, p, states[p].leader, nodes); err == nil {
			break
		}
	}
	return err
}

// startAll starts the brokers that compareReplicas has killed, and requires prompt progress.
func (n *nemesis) startAll(ctx context.Context) []verify.Anomaly {
	n.network.restoreDelays()
	for _, node := range n.nodes() {
		n.machines[node].start(ctx)
	}
	return n.awaitPromptProgress(ctx, n.nodes())
}

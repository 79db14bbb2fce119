//go:build synctests

package sim_test

import (
	"context"
	"sync"
	"time"

	"github.com/oncelog/oncelog/conformance/verify"
)

// startOperations is how many times the delay of a slow disk may add to the start of a broker.
const startOperations = 100

// These are how many times the delay of a slow disk each new segment may add to the time until a partition accepts a write,
// without and with oncelog.fsync=always (guarantee 29).
const segmentOperations, syncedSegmentOperations = 7, 20

// mostSegments is how many new segments extend a limit. Without it, a partition that stores batches but never acknowledges one
// would not be stuck.
const mostSegments = 10

// limitFor returns a function that returns how long after this call p must accept a write: progressTime, slack, and the time that
// guarantee 29 allows for the segments that a slow disk has begun since. slack is 0 if nothing is slow.
func (n *nemesis) limitFor(p partition, slack time.Duration) func() time.Duration {
	if slack == 0 || n.lingering.kind == slow {
		return func() time.Duration { return progressTime + slack }
	}
	operations := segmentOperations
	if n.synced {
		operations = syncedSegmentOperations
	}
	seen := map[string]bool{} // retention removes segments meanwhile
	look := func() int {
		names, err := n.machines[n.lingering.node].segments(n.ledger.directories[p])
		if err != nil {
			n.logger.Info("the segments of a slow disk are not counted", "partition", p, "error", err) // the limit stays
		}
		for _, name := range names {
			seen[name] = true
		}
		return len(seen)
	}
	before := look()
	return func() time.Duration {
		return progressTime + slack + time.Duration(operations*min(look()-before, mostSegments))*n.lingering.delay
	}
}

// awaitSlowStart returns an anomaly unless the broker on m, whose disk is very slow, runs or finishes its start. The guarantees
// count no broker before that. It first kills the broker if the plan says so, but an earlier fault may have ended it too.
func (n *nemesis) awaitSlowStart(ctx context.Context, m *machine) []verify.Anomaly {
	if n.restartsSlowly {
		n.takeDown(ctx, m, fault{kind: killed}, nil)()
	} else if m.server() != nil {
		return nil
	}
	began, limit := time.Now(), progressTime+startOperations*n.lingering.delay
	select {
	case <-m.startEnded:
		n.logger.Info("the slow start has ended", "delays", int(time.Since(began)/n.lingering.delay))
		n.counts[slowStarts]++
		return nil
	case <-time.After(limit):
		return []verify.Anomaly{anomaly("stuck", "node %d does not finish its start within %v", m.node, limit)}
	}
}

// awaitSlowProgress is awaitMajority for a very slow disk. It probes all partitions concurrently, because each write takes long.
func (n *nemesis) awaitSlowProgress(ctx context.Context, core, mayLead []int32) (stuck []verify.Anomaly) {
	var required []partition
	for _, p := range n.ledger.existing() {
		if n.ledger.partitions[p].hasMajority(core) {
			required = append(required, p)
		}
	}
	errs, limits := make([]error, len(required)), make([]func() time.Duration, len(required))
	var all sync.WaitGroup
	for i, p := range required {
		limits[i] = n.limitFor(p, n.slack())
		all.Go(func() { errs[i] = n.probeSlowly(ctx, p, mayLead, limits[i]) })
	}
	all.Wait()
	for i, p := range required {
		if errs[i] == nil {
			n.counts[servedSlowly]++
		} else {
			stuck = append(stuck, anomaly("stuck", "%v accepts no write for %v while %v are available: %v", p, limits[i](), mayLead, errs[i]))
		}
	}
	return stuck
}

// probeSlowly probes p until it accepts a write on one of nodes. It returns the error of the first attempt that begins after limit.
func (n *nemesis) probeSlowly(ctx context.Context, p partition, nodes []int32, limit func() time.Duration) error {
	o, err := newOperator(n.addresses, n.cluster.Network, n.slack()) // a request that waits would delay the others on its connection
	if err != nil {
		return err
	}
	defer o.close()
	began := time.Now()
	for round := 0; ; round++ {
		isLast := time.Since(began) >= limit()
		states, err := o.describe(ctx, nodes[round%len(nodes)]) // a broker names no leader that it cannot reach
		if err == nil {
			err = n.probe(ctx, o, p, states[p].leader, nodes)
		}
		n.logger.Info("probe", "partition", p, "leader", states[p].leader, "delays", int(time.Since(began)/n.lingering.delay), "error", err)
		if err == nil || isLast {
			return err
		}
		time.Sleep(n.lingering.delay / 2)
	}
}

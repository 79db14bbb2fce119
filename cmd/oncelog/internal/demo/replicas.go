package demo

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker"
)

// A Replica is the state of one broker's log of a partition.
type Replica struct {
	Node         int32 `json:"node"`
	LogEndOffset int64 `json:"leo"`
	Leader       bool  `json:"leader,omitempty"`
	CutOff       bool  `json:"cut_off,omitempty"`
}

// replicas returns the running replicas of partition 0 of sc.Topic. visible is false for brokers in other processes,
// because no request returns the end of a follower's log.
func (sc *Scene) replicas() (all []Replica, visible bool) {
	brokers, ok := sc.stage.inside.(interface{ Broker(int32) *broker.Broker })
	if !ok {
		return nil, false
	}
	for _, node := range slices.Sorted(slices.Values(sc.stage.nodes)) {
		b := brokers.Broker(node)
		if b == nil {
			continue
		}
		if replica, ok := b.Replica(sc.Topic, 0); ok {
			_, _, end := replica.Ends()
			all = append(all, Replica{Node: node, LogEndOffset: end, CutOff: sc.brokerFaults[node] != nil})
		}
	}
	return all, true
}

// awaitReplication waits until at least n replicas are running, and their logs end at the same offset. It does not wait for brokers
// in other processes.
func (sc *Scene) awaitReplication(ctx context.Context, n int) {
	sc.must(until(ctx, func() error {
		all, visible := sc.replicas()
		differs := func(r Replica) bool { return r.LogEndOffset != all[0].LogEndOffset }
		if visible && (len(all) < n || slices.ContainsFunc(all, differs)) {
			return fmt.Errorf("%s-0 has the replicas %+v, want %d equal ones: %w", sc.Topic, all, n, errNotYet)
		}
		return nil
	}))
}

// noLeader is the leader of a partition that has none.
const noLeader = -1

// reportReplicas adds the number of records in each replica to the demo's narration. moment names the point in the scene.
func (sc *Scene) reportReplicas(moment string, leader int32) {
	all, _ := sc.replicas()
	if len(all) == 0 {
		return
	}
	var counts []string
	for i, r := range all {
		all[i].Leader = r.Node == leader
		counts = append(counts, fmt.Sprintf("%d on %s", r.LogEndOffset, hostName(r.Node)))
	}
	sc.stage.emit(Step{
		Scene: sc.plan.Name, Kind: Does, Who: sc.Topic + "-0", Moment: moment, Replicas: all,
		What: fmt.Sprintf("records %s: %s", moment, strings.Join(counts, ", ")),
	})
}

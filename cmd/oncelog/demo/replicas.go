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

// replicas returns the running replicas of partition 0 of sc.Topic. It returns nil for brokers in other processes,
// because no request returns the end of a follower's log.
func (sc *Scene) replicas() (all []Replica) {
	brokers, ok := sc.stage.inside.(interface{ Broker(int32) *broker.Broker })
	if !ok {
		return nil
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
	return all
}

// awaitReplication waits until the logs of all replicas end at the same offset.
func (sc *Scene) awaitReplication(ctx context.Context) {
	sc.must(until(ctx, func() error {
		all := sc.replicas()
		if slices.ContainsFunc(all, func(r Replica) bool { return r.LogEndOffset != all[0].LogEndOffset }) {
			return fmt.Errorf("the replicas of %s-0 differ: %+v: %w", sc.Topic, all, errNotYet)
		}
		return nil
	}))
}

// reportReplicas adds the number of records in each replica to the demo's narration. moment names the point in the scene.
func (sc *Scene) reportReplicas(moment string, leader int32) {
	all := sc.replicas()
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

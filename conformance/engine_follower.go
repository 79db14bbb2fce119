package conformance

import (
	"fmt"
	"slices"
)

// followers returns the prerequisites of cases about reads from a follower (KIP-392): Fetch v11 and three brokers, plus
// more. These cases need neither racks nor a replica selector.
func followers(more ...Need) []Need {
	return append([]Need{api(keyFetch, 11), {Brokers: 3}}, more...)
}

// inRacks returns the prerequisites of cases about the read replica that a leader chooses for a consumer, such as
// brokers in three racks, plus more.
func inRacks(more ...Need) []Need {
	return followers(append([]Need{{racks: 3}, api(keyDescribeConfigs, 1)}, more...)...)
}

// replicated creates a partition with a replica on each of three brokers, and returns it with its followers.
func (t *T) replicated() (log partition, followers []int32) {
	return t.replicatedOn(t.cluster.nodes()[:3])
}

// replicatedOn creates a partition with replicas on the given brokers, and returns it with its followers.
func (t *T) replicatedOn(nodes []int32) (log partition, followers []int32) {
	log = t.assigned(nodes).at(0)
	return log, slices.DeleteFunc(slices.Clone(nodes), func(id int32) bool { return id == log.leader() })
}

// rackAwareBrokers returns three brokers in different racks. It skips the case unless all of them select replicas by rack.
func (t *T) rackAwareBrokers() []int32 {
	const name, selector = "replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"
	nodes := t.cluster.oneOfEachRack()[:3]
	for _, node := range nodes {
		if t.brokerConfig(node, name) != selector {
			t.skipf("needs %s=%s, which broker %d does not have", name, selector, node)
		}
	}
	return nodes
}

// outcome describes the Fetch response as text: the error's name, or else the record values, preceded by the preferred
// read replica if there is one.
func (f fetched) outcome() string {
	var values []string
	for _, b := range f.batches {
		values = append(values, b.values...)
	}
	switch {
	case f.ErrorCode != codeNone:
		return codeName(f.ErrorCode)
	case f.PreferredReadReplica >= 0:
		return fmt.Sprintf("read from broker %d, records %v", f.PreferredReadReplica, values)
	default:
		return fmt.Sprintf("records %v", values)
	}
}

// sentTo returns the text that fetched.outcome produces for a response that redirects the consumer to node.
func sentTo(node int32) string { return fmt.Sprintf("read from broker %d, records []", node) }

// awaitChoice fetches from the leader with the follower's rack until the leader names that follower as the preferred
// read replica, and returns that response. The leader must first learn that the follower has the offset.
func (t *T) awaitChoice(log partition, follower int32, offset int64) (f fetched) {
	t.untilEqual("the leader chooses the follower", sentTo(follower), func() any {
		f = t.fetch(log, fetchCall{offset: offset, rack: t.cluster.racks[follower]})
		return f.outcome()
	})
	return f
}

// awaitFollower waits until a follower serves consumers and has the leader's high watermark and last stable offset.
// It returns the connection to the follower.
func (t *T) awaitFollower(log partition, follower int32) *conn {
	const form = "%s, high watermark %d, last stable offset %d"
	on := t.node(follower)
	start := t.listOffset(log, offsetEarliest, readUncommitted).Offset
	t.untilEqual("the follower has caught up", fmt.Sprintf(form, "NONE", t.highWatermark(log), t.lastStable(log)), func() any {
		f := t.fetch(log, fetchCall{offset: start, on: on})
		return fmt.Sprintf(form, codeName(f.ErrorCode), f.HighWatermark, f.LastStableOffset)
	})
	return on
}

package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// If a client sends a request to the wrong node, the response names the partition's leader and its address. The client
// can then go there without refreshing its metadata first (KIP-951).

// The first versions whose responses name the leader. Source: KafkaApis.handleProduceRequest, handleFetchRequest.
const (
	leaderHintProduce = 10
	leaderHintFetch   = 16
)

// A currentLeader is the id and epoch of a partition's leader. The id is -1 if no leader is known.
type currentLeader struct{ id, epoch int32 }

// isLeaderError reports whether err is NOT_LEADER_OR_FOLLOWER or FENCED_LEADER_EPOCH, the errors for which a response
// names the partition's leader.
func isLeaderError(err error) bool {
	if err == nil {
		return false
	}
	code := protocol.Code(err)
	return code == kerr.NotLeaderForPartition.Code || code == kerr.FencedLeaderEpoch.Code
}

// localLeader returns the leader id and epoch from the leadership state of a local replica.
func localLeader(l replication.Leadership) currentLeader { return currentLeader{l.Leader, l.Epoch} }

// A wantedLeader is a partition whose leader this node does not know. findLeaders or askForLeaders stores the result in *leader.
type wantedLeader struct {
	topic     *topic
	partition int32
	leader    *currentLeader
}

// findLeaders queries other nodes for the leaders of partitions that have no local replica, and stores each in its
// entry, or -1 if none is known. It is called once per response.
func (b *core) findLeaders(ctx context.Context, all []wantedLeader) {
	var topics []*topic
	for _, one := range all {
		if !slices.Contains(topics, one.topic) {
			topics = append(topics, one.topic)
		}
	}
	known := b.remotePartitionStates(ctx, topics...)
	for _, one := range all {
		*one.leader = currentLeader{-1, -1}
		if state, ok := known[one.topic.partitionID(int(one.partition))]; ok {
			*one.leader = currentLeader{state.leader, state.epoch}
		}
	}
}

// askForLeaders queries the other replicas for the leaders of partitions whose local replica knows none, for example
// because its disk has failed, and stores the results in the entries. Only a node that reports itself as the leader
// counts.
func (b *core) askForLeaders(ctx context.Context, all []wantedLeader) {
	queries, wanted := map[int32][]replication.PartitionID{}, map[int32][]*currentLeader{}
	for _, one := range all {
		for _, node := range b.member.Heard(one.topic.Partitions[one.partition].Replicas) {
			if node != b.nodeID() {
				queries[node] = append(queries[node], one.topic.partitionID(int(one.partition)))
				wanted[node] = append(wanted[node], one.leader)
			}
		}
	}
	for node, states := range b.askStates(ctx, queries) {
		for i, state := range states {
			if l := wanted[node][i]; state.Leader == node && state.Epoch >= l.epoch {
				*l = currentLeader{node, state.Epoch}
			}
		}
	}
}

// leaderHint appends a tag section that names the leader l under the given tag, or an empty one if no leader is known.
// The response will also include the leader's address.
func (e *encoder) leaderHint(tag byte, l currentLeader) {
	if l.id < 0 {
		e.tags()
		return
	}
	e.hint(l)
	e.pairTag(tag, func() { e.int32(l.id); e.int32(l.epoch) })
}

// hint records that the response must include the address of the leader l.
func (e *encoder) hint(l currentLeader) {
	if l.id >= 0 && !slices.Contains(e.hintedLeaders, l.id) {
		e.hintedLeaders = append(e.hintedLeaders, l.id)
	}
}

// encodeNodeEndpoints appends the last tag section of a response: the addresses of the brokers that it named as leaders
// (NodeEndpoints).
func (b *core) encodeNodeEndpoints(e *encoder, conn *protocol.Conn) {
	found := b.hintedNodes(e)
	if len(found) == 0 {
		e.tags()
		return
	}
	body := encoder{flexible: true}
	b.appendEndpoints(&body, found, conn)
	e.tooLong = e.tooLong || body.tooLong
	e.b = append(e.b, 1, 0) // one tag, number 0
	e.uvarint(uint64(len(body.b)))
	e.b = append(e.b, body.b...)
}

// hintedNodes returns the brokers that the response in e has named as leaders, except unknown and fenced ones.
func (b *core) hintedNodes(e *encoder) (found []*cluster.Broker) {
	for _, id := range e.hintedLeaders {
		if node, ok := b.image().Broker(id); ok && !b.member.Fenced(id) {
			found = append(found, node)
		}
	}
	return found
}

// appendEndpoints appends an array with the id, address and rack of each node, using the addresses that the client of
// conn can reach.
func (b *core) appendEndpoints(e *encoder, nodes []*cluster.Broker, conn *protocol.Conn) {
	e.count(len(nodes))
	for _, node := range nodes {
		host, port := b.addressOn(conn, node)
		e.int32(node.ID)
		e.string(host)
		e.int32(port)
		if node.Rack == "" {
			e.nullable(nil)
		} else {
			e.nullable(&node.Rack)
		}
		e.tags()
	}
}

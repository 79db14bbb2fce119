package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// If a client asks the wrong node, the answer names the partition's leader and its
// address. So the client can go there without asking for metadata first (KIP-951).

// From these versions on, an answer names the leader. Source:
// KafkaApis.handleProduceRequest, handleFetchRequest.
const (
	leaderHintProduce = 10
	leaderHintFetch   = 16
)

// A currentLeader is a partition's leader, -1 if none is known.
type currentLeader struct{ id, epoch int32 }

// isLeaderError says whether an error is one beside which the answer names the partition's
// leader.
func isLeaderError(err error) bool {
	if err == nil {
		return false
	}
	code := protocol.Code(err)
	return code == kerr.NotLeaderForPartition.Code || code == kerr.FencedLeaderEpoch.Code
}

// localLeader is the leader of a partition of which this node has a replica.
func localLeader(l replication.Leadership) currentLeader { return currentLeader{l.Leader, l.Epoch} }

// A wantedLeader is a partition whose leader this node does not know. findLeaders or askForLeaders fills it in.
type wantedLeader struct {
	topic     *topic
	partition int32
	leader    *currentLeader
}

// findLeaders asks other nodes for the leaders. It is called once for an answer.
func (b *Broker) findLeaders(ctx context.Context, all []wantedLeader) {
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

// askForLeaders asks the other replicas for the leaders of partitions whose replica on this node knows none, for example because
// its disk has failed. Only a node that leads itself counts.
func (b *Broker) askForLeaders(ctx context.Context, all []wantedLeader) {
	asked, wanted := map[int32][]replication.PartitionID{}, map[int32][]*currentLeader{}
	for _, one := range all {
		for _, node := range b.heard(one.topic.Partitions[one.partition].Replicas) {
			if node != b.nodeID() {
				asked[node] = append(asked[node], one.topic.partitionID(int(one.partition)))
				wanted[node] = append(wanted[node], one.leader)
			}
		}
	}
	for node, states := range b.askStates(ctx, asked) {
		for i, state := range states {
			if l := wanted[node][i]; state.Leader == node && state.Epoch >= l.epoch {
				*l = currentLeader{node, state.Epoch}
			}
		}
	}
}

// leaderHint appends the tag section that names a partition's leader. The answer then also
// has the leader's address.
func (e *encoder) leaderHint(tag byte, l currentLeader) {
	if l.id < 0 {
		e.tags()
		return
	}
	e.hint(l)
	e.pairTag(tag, func() { e.int32(l.id); e.int32(l.epoch) })
}

// hint has the answer tell the address of a leader.
func (e *encoder) hint(l currentLeader) {
	if l.id >= 0 && !slices.Contains(e.hintedLeaders, l.id) {
		e.hintedLeaders = append(e.hintedLeaders, l.id)
	}
}

// encodeNodeEndpoints appends an answer's last tag section: the addresses of the brokers
// that it named as leaders (NodeEndpoints).
func (b *Broker) encodeNodeEndpoints(e *encoder, conn *protocol.Conn) {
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

// hintedNodes are the brokers that an answer named as leaders.
func (b *Broker) hintedNodes(e *encoder) (found []*cluster.Broker) {
	for _, id := range e.hintedLeaders {
		if node, ok := b.image().Broker(id); ok && !b.fenced(id) {
			found = append(found, node)
		}
	}
	return found
}

// appendEndpoints appends the list of the addresses of brokers, as the client of this connection reaches them.
func (b *Broker) appendEndpoints(e *encoder, nodes []*cluster.Broker, conn *protocol.Conn) {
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

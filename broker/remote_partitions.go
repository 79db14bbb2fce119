package broker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// remoteStateTimeout bounds how long a request waits for what another node knows.
const remoteStateTimeout = 500 * time.Millisecond

// A peerState is what a node knows of a partition of which it has a replica.
type peerState struct {
	Leader int32   `json:"leader"` // -1: none that it is in contact with
	Epoch  int32   `json:"epoch"`
	InSync []int32 `json:"inSync"`
}

func (t *topic) partitionID(i int) replication.PartitionID {
	return replication.PartitionID{TopicID: t.ID, Partition: int32(i)}
}

// remotePartitionStates asks other nodes about the partitions of which this node has no
// replica, with one call to each node. If no node answers, the partition has no known
// leader.
func (b *Broker) remotePartitionStates(ctx context.Context, topics ...*topic) map[replication.PartitionID]partitionState {
	asked := map[int32][]replication.PartitionID{}
	found := map[replication.PartitionID]partitionState{}
	for _, t := range topics {
		for i := range t.partitions {
			if t.isHere(i, b.nodeID()) && !t.isOutsideGroup(i) {
				continue
			}
			found[t.partitionID(i)] = partitionState{leader: -1, epoch: -1, replicas: t.Partitions[i].Replicas, inSync: []int32{}, offline: []int32{}}
			for _, node := range replicaHolders(&t.Partitions[i]) {
				if node != b.nodeID() && b.node.Hears(node) {
					asked[node] = append(asked[node], t.partitionID(i))
					break
				}
			}
		}
	}
	if len(asked) == 0 {
		return found
	}
	for node, states := range b.askStates(ctx, asked) {
		for i, id := range asked[node] {
			state := found[id]
			if state.leader, state.epoch = states[i].Leader, states[i].Epoch; states[i].InSync != nil {
				state.inSync = states[i].InSync
			}
			found[id] = state
		}
	}
	return found
}

// isOutsideGroup reports whether this node's replica of a moving partition knows no leader. It may
// not have been added yet, or may have been removed already.
func (t *topic) isOutsideGroup(partition int) bool {
	p := t.partitions[partition]
	return p != nil && t.Partitions[partition].Moving() && p.Leadership().Leader < 0
}

// replicaHolders lists the replicas. Those that are being added, or return after an
// unclean recovery, come last: they may know no leader yet.
func replicaHolders(p *cluster.Partition) []int32 {
	coming := slices.Concat(p.Returning, p.Adding)
	return slices.Concat(slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return slices.Contains(coming, id) }), coming)
}

// localPeerStates answers another node's remotePartitionStates.
func (b *Broker) localPeerStates(ids []replication.PartitionID) []peerState {
	set := b.topics.load()
	answers := make([]peerState, len(ids))
	for i, id := range ids {
		answers[i] = peerState{Leader: -1, Epoch: -1}
		t, ok := set.ids[cluster.UUID(id.TopicID)]
		if ok && t.has(id.Partition) {
			if p := t.partitions[id.Partition]; p != nil && p.Leadership().Stranded {
				continue // another may lead, and the node that asks may hear it
			}
			state := b.stateOf(t, int(id.Partition), nil)
			answers[i] = peerState{state.leader, state.epoch, state.inSync}
		}
	}
	return answers
}

// An awaitServedRequest asks a node to answer once it serves a topic.
type awaitServedRequest struct {
	Topic      cluster.UUID `json:"topic"`
	Partitions int          `json:"partitions"`
}

// awaitServed waits until this node serves so many partitions of a topic and knows their
// leaders, as long as ctx lasts. Then it waits, peerWaitTime at most, for the other nodes:
// a client that was told that its topic exists may ask any of them.
//
// Errors: KAFKA_STORAGE_ERROR, when a node cannot open a partition.
func (b *Broker) awaitServed(ctx context.Context, id cluster.UUID, partitions int) error {
	if err := b.topics.waitReady(ctx, id, partitions); err != nil || !b.plan.joins {
		return err
	}
	asking, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	broken := gather(slices.Values(b.heardPeers()), func(node int32) (error, bool) {
		answer, err := askPeer[awaitServedRequest, peerError](asking, b, node, peerOpened, awaitServedRequest{id, partitions})
		if err == nil {
			err = answer.err(node)
		}
		if err != nil {
			b.logger.Debug("a broker has not opened a new topic yet", "peer", node, "topic_id", id, "error", err)
		}
		return err, errors.Is(err, kerr.KafkaStorageError)
	})
	for _, err := range broken {
		return err // one is enough
	}
	return nil
}

// peers are the other brokers.
func (b *Broker) peers() (nodes []int32) {
	for _, node := range b.image().Brokers() {
		if node.ID != b.nodeID() {
			nodes = append(nodes, node.ID)
		}
	}
	return nodes
}

// heardPeers are the other brokers that this one hears.
func (b *Broker) heardPeers() []int32 {
	return b.heard(b.peers())
}

// leaderOf is the leader of a partition, wherever its replicas are; -1 if this node knows
// none.
func (b *Broker) leaderOf(ctx context.Context, t *topic, partition int32) int32 {
	if p := t.partitions[partition]; p != nil {
		return p.Leadership().Serving()
	}
	return b.stateOf(t, int(partition), b.remotePartitionStates(ctx, t)).leader
}

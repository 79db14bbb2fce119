package broker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// remoteStateTimeout limits how long a request waits for information from another node.
const remoteStateTimeout = 500 * time.Millisecond

// A peerState is the state of a partition as reported by a node that has a replica of it.
type peerState struct {
	Leader int32   `json:"leader"` // -1 if the node is not in contact with a leader
	Epoch  int32   `json:"epoch"`
	InSync []int32 `json:"inSync"`

	isOwnReport bool // the leader itself has reported it; set by leadersOf
}

func (t *topic) partitionID(i int) replication.PartitionID {
	return replication.PartitionID{TopicID: t.ID, Partition: int32(i)}
}

// remotePartitionStates returns the states of those partitions of topics that have no usable replica on this node. It
// queries one other replica of each, with one call per node, and then the next replica of those that still have no known leader.
func (b *core) remotePartitionStates(ctx context.Context, topics ...*topic) map[replication.PartitionID]partitionState {
	found := map[replication.PartitionID]partitionState{}
	unasked := map[replication.PartitionID][]int32{}
	for _, t := range topics {
		for i := range t.partitions {
			isHere := t.isHere(i, b.nodeID())
			if isHere && t.isUsable(i) {
				continue
			}
			state := partitionState{leader: -1, epoch: -1, replicas: t.Partitions[i].Replicas, inSync: []int32{}, offline: []int32{}}
			if isHere && t.partitions[i] == nil {
				state.offline = []int32{b.nodeID()}
			}
			found[t.partitionID(i)] = state
			unasked[t.partitionID(i)] = slices.DeleteFunc(replicaHolders(&t.Partitions[i]), func(node int32) bool {
				return node == b.nodeID() || !b.node.Hears(node)
			})
		}
	}
	if len(found) == 0 {
		return found
	}
	ctx, cancel := context.WithTimeout(ctx, 2*remoteStateTimeout) // one silent node leaves time for another
	defer cancel()
	for len(unasked) > 0 && ctx.Err() == nil {
		b.askNextReplicas(ctx, unasked, found)
	}
	return found
}

// askNextReplicas removes the first node of each partition from unasked, and stores the state that it reports in found. It
// deletes the partitions from unasked that have a leader or no further node.
func (b *core) askNextReplicas(
	ctx context.Context, unasked map[replication.PartitionID][]int32, found map[replication.PartitionID]partitionState,
) {
	queries := map[int32][]replication.PartitionID{}
	for id, nodes := range unasked {
		if len(nodes) > 0 {
			queries[nodes[0]] = append(queries[nodes[0]], id)
			unasked[id] = nodes[1:]
		}
	}
	for node, states := range b.askStates(ctx, queries) {
		for i, id := range queries[node] {
			state := found[id]
			if state.leader, state.epoch = states[i].Leader, states[i].Epoch; states[i].InSync != nil {
				state.inSync = states[i].InSync
			}
			found[id] = state
		}
	}
	maps.DeleteFunc(unasked, func(id replication.PartitionID, nodes []int32) bool { return len(nodes) == 0 || found[id].leader >= 0 })
}

// isUsable reports whether this node's replica of the partition knows its leader, or would learn of one. That is not so if it is
// not open or offline. During a reassignment, it may not have been added to the Raft group yet, or may have been removed already.
func (t *topic) isUsable(partition int) bool {
	p := t.partitions[partition]
	return p != nil && (p.Leadership().Leader >= 0 || !t.Partitions[partition].Moving() && !p.LogInfo().Offline)
}

// replicaHolders returns the replicas of p in the order in which to query them. Replicas that are being added, or are
// returning after an unclean recovery, come last, because they may know no leader yet.
func replicaHolders(p *cluster.Partition) []int32 {
	coming := slices.Concat(p.Returning, p.Adding)
	return slices.Concat(slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return slices.Contains(coming, id) }), coming)
}

// localPeerStates returns this node's view of the leader, epoch and in-sync replicas of each partition, for another
// node's remotePartitionStates.
func (b *core) localPeerStates(ids []replication.PartitionID) []peerState {
	set := b.topics.load()
	results := make([]peerState, len(ids))
	for i, id := range ids {
		results[i] = peerState{Leader: -1, Epoch: -1}
		t, ok := set.ids[cluster.UUID(id.TopicID)]
		if ok && t.has(id.Partition) {
			if p := t.partitions[id.Partition]; p != nil && p.Leadership().Stranded {
				continue // another node may lead, and the caller may be in contact with it
			}
			state := b.stateOf(t, int(id.Partition), nil)
			results[i] = peerState{Leader: state.leader, Epoch: state.epoch, InSync: state.inSync}
		}
	}
	return results
}

// An awaitServedRequest asks a node to respond once it serves a topic.
type awaitServedRequest struct {
	Topic      cluster.UUID `json:"topic"`
	Partitions int          `json:"partitions"`
	// Offset is that of metadata in which the topic has been created.
	Offset int64 `json:"offset"`
}

// awaitServed blocks until this node serves the given number of partitions of a topic and knows their leaders, or ctx
// is done. It then waits at most peerWaitTime for the other nodes to do so, because a client that has learned that its
// topic exists may contact any of them. This node's metadata must have had the topic; its deletion ends the wait without an error.
//
// Errors: KAFKA_STORAGE_ERROR if a node cannot open a partition.
func (b *core) awaitServed(ctx context.Context, id cluster.UUID, partitions int) error {
	request := awaitServedRequest{id, partitions, b.image().Offset}
	if err := b.topics.waitReady(ctx, request); err != nil || !b.plan.Joins {
		return err
	}
	callCtx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	broken := gather(slices.Values(b.heardPeers()), func(node int32) (error, bool) {
		result, err := b.askPeer[kafkaerr.Remote](callCtx, node, peerOpened, request)
		if err == nil {
			err = result.Err(node)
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

// A grownTopic is the result for one topic of a CreateTopics or CreatePartitions request.
type grownTopic struct {
	name       string
	topic      *cluster.Topic // may be nil after an error
	partitions int            // their new number
	err        error
}

// maxAwaitedTopics limits the concurrent calls to each other node in awaitAllServed.
const maxAwaitedTopics = 32

// awaitAllServed calls awaitServed for each topic without an error, and stores its error there. A timeout is no error.
func (b *core) awaitAllServed(ctx context.Context, all []grownTopic) {
	for chunk := range slices.Chunk(all, maxAwaitedTopics) {
		var tasks server.Tasks
		for i := range chunk {
			if one := &chunk[i]; one.err == nil {
				tasks.Start(func() { one.err = ignoreTimeout(b.awaitServed(ctx, one.topic.ID, one.partitions)) })
			}
		}
		tasks.Wait()
	}
}

// peers returns the ids of the other registered brokers.
func (b *core) peers() (nodes []int32) {
	for _, node := range b.image().Brokers() {
		if node.ID != b.nodeID() {
			nodes = append(nodes, node.ID)
		}
	}
	return nodes
}

// heardPeers returns the ids of the other brokers that this one is in contact with.
func (b *core) heardPeers() []int32 {
	return b.member.Heard(b.peers())
}

// leaderOf returns the id of a partition's leader, or -1 if none is known.
func (b *core) leaderOf(ctx context.Context, t *topic, partition int32) int32 {
	leader, _ := b.leadershipOf(ctx, t, partition)
	return leader
}

// leadershipOf returns the id of a partition's leader, or -1 if none is known, and its leader epoch. It queries another
// node if there is no usable local replica.
func (b *core) leadershipOf(ctx context.Context, t *topic, partition int32) (leader, epoch int32) {
	if t.isUsable(int(partition)) {
		l := t.partitions[partition].Leadership()
		return l.Serving(), l.Epoch
	}
	state := b.stateOf(t, int(partition), b.remotePartitionStates(ctx, t))
	if state.leader == b.nodeID() { // the other node has not noticed yet that this replica is gone
		return -1, -1
	}
	return state.leader, state.epoch
}

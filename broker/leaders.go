package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/replication/transport"
)

// A placedPartition identifies a partition in the cluster metadata by its topic and index.
type placedPartition struct {
	topic     *cluster.Topic
	partition int32
}

func (p placedPartition) id() replication.PartitionID {
	return replication.PartitionID{TopicID: p.topic.ID, Partition: p.partition}
}

func (p placedPartition) record() *cluster.Partition { return &p.topic.Partitions[p.partition] }

// leadersOf queries all reachable replicas of the given partitions and returns each partition's leader state. The
// report with the newest epoch wins, and for equal epochs that of the leader itself. Partitions without a known leader
// are omitted.
func (b *core) leadersOf(ctx context.Context, partitions []placedPartition) map[replication.PartitionID]peerState {
	queries := map[int32][]replication.PartitionID{}
	for _, p := range partitions {
		for _, node := range b.member.Heard(p.record().Replicas) {
			queries[node] = append(queries[node], p.id())
		}
	}
	found := map[replication.PartitionID]peerState{}
	for node, states := range b.askStates(ctx, queries) {
		for i, id := range queries[node] {
			known, ok := found[id]
			if s := states[i]; s.Leader >= 0 && (!ok || s.Epoch > known.Epoch || s.Epoch == known.Epoch && s.Leader == node) {
				s.isOwnReport = s.Leader == node
				found[id] = s
			}
		}
	}
	return found
}

// askStates queries each node in queries for the state of the listed partitions, and returns the responses by node.
// This node may be among them. Nodes that do not respond are omitted.
func (b *core) askStates(ctx context.Context, queries map[int32][]replication.PartitionID) map[int32][]peerState {
	return b.askNodes(ctx, maps.Keys(queries), "the leaders of its partitions", func(ctx context.Context, node int32) ([]peerState, error) {
		ids := queries[node]
		if node == b.nodeID() {
			return b.localPeerStates(ids), nil
		}
		results, err := b.askPeer[[]peerState](ctx, node, peerStates, ids)
		if err == nil && len(results) != len(ids) {
			err = fmt.Errorf("the response has %d results for %d partitions", len(results), len(ids))
		}
		return results, err
	})
}

// A handoverRequest asks the leader of a partition to transfer its leadership to another node.
type handoverRequest struct {
	ID replication.PartitionID `json:"id"`
	To int32                   `json:"to"`
}

// The number of leadership transfers or voter changes that a node runs concurrently, and the time limit for one
// request that changes voters.
const (
	maxConcurrentMoves = 32
	moveTime           = 2 * time.Second
)

// handOverLocal transfers the leadership of partitions that this node leads to the requested voters. It returns one
// result for each request.
func (b *core) handOverLocal(ctx context.Context, all []handoverRequest) []kafkaerr.Remote {
	return runForEach(ctx, all, func(ctx context.Context, y handoverRequest) error {
		p := b.node.Partition(y.ID)
		if p == nil {
			return fmt.Errorf("node %d has no replica of %v: %w", b.nodeID(), y.ID, kerr.NotLeaderForPartition)
		}
		if !slices.Contains(p.Voters(), y.To) {
			return fmt.Errorf("node %d is not a voter of %v: %w", y.To, y.ID, kerr.PreferredLeaderNotAvailable)
		}
		return p.Transfer(ctx, y.To)
	})
}

// runForEach calls do for each element with limited concurrency, until ctx is done. It returns the
// errors in order, in the form that is sent between brokers.
func runForEach[T any](ctx context.Context, all []T, do func(context.Context, T) error) []kafkaerr.Remote {
	results := make([]kafkaerr.Remote, len(all))
	for i, err := range forEachLimited(all, func(one T) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return do(ctx, one)
	}) {
		results[i] = kafkaerr.ToRemote(err)
	}
	return results
}

// forEachLimited calls do for each element, with at most maxConcurrentMoves calls running concurrently, and returns the
// errors in order.
func forEachLimited[T any](all []T, do func(T) error) []error {
	errs := make([]error, len(all))
	semaphore := make(chan struct{}, maxConcurrentMoves)
	var tasks server.Tasks
	for i, one := range all {
		semaphore <- struct{}{}
		tasks.Start(func() {
			defer func() { <-semaphore }()
			errs[i] = do(one)
		})
	}
	tasks.Wait()
	return errs
}

// askLeaders sends each node its list of requests in one peer call of type what, and returns one error per request, by
// node. For this node it calls local instead. All requests to a node that does not respond fail with NETWORK_EXCEPTION.
func askLeaders[Q any](
	ctx context.Context, b *core, what byte, requests map[int32][]Q, local func(context.Context, []Q) []kafkaerr.Remote,
) map[int32][]error {
	return gather(maps.Keys(requests), func(node int32) ([]error, bool) {
		all := requests[node]
		var out []kafkaerr.Remote
		var err error
		if node == b.nodeID() {
			out = local(ctx, all)
		} else if out, err = b.askPeer[[]kafkaerr.Remote](ctx, node, what, all); err == nil && len(out) != len(all) {
			err = fmt.Errorf("the response has %d results instead of %d: %w", len(out), len(all), kerr.NetworkException)
		}
		each := make([]error, len(all))
		for i := range each {
			if each[i] = err; err == nil {
				each[i] = out[i].Err(node)
			}
		}
		return each, true
	})
}

// electPreferred transfers the leadership of each partition to its preferred replica. It returns one error per
// partition, in order, which is nil if the preferred replica has become the leader. ctx must have a deadline.
//
// Errors: ELECTION_NOT_NEEDED, PREFERRED_LEADER_NOT_AVAILABLE, and REQUEST_TIMED_OUT if the election may still succeed.
// Source: ReplicationControlManager.electLeader.
func (b *core) electPreferred(ctx context.Context, partitions []placedPartition) []error {
	states := b.leadersOf(ctx, partitions)
	each := make([]error, len(partitions))
	yields, requested := map[int32][]handoverRequest{}, map[int32][]int{}
	for i, p := range partitions {
		preferred := p.record().Replicas[0]
		state, led := states[p.id()]
		switch {
		case led && state.Leader == preferred:
			each[i] = kerr.ElectionNotNeeded
		case !led || !slices.Contains(state.InSync, preferred) || !b.node.Hears(preferred):
			each[i] = kerr.PreferredLeaderNotAvailable
		default:
			yields[state.Leader] = append(yields[state.Leader], handoverRequest{p.id(), preferred})
			requested[state.Leader] = append(requested[state.Leader], i)
		}
	}
	var pending []int
	for node, results := range askLeaders(ctx, b, peerHandover, yields, b.handOverLocal) {
		for i, err := range results {
			at := requested[node][i]
			if err == nil || errors.Is(err, kerr.RequestTimedOut) || errors.Is(err, kerr.NetworkException) {
				pending = append(pending, at)
				continue
			}
			b.logger.Info("could not make the preferred replica the leader",
				"topic", partitions[at].topic.Name, "partition", partitions[at].partition, "error", err)
			each[at] = kafkaerr.New(kerr.PreferredLeaderNotAvailable, "%v", err)
		}
	}
	b.awaitPreferred(ctx, partitions, pending, states, each)
	return each
}

// awaitPreferred waits until the elections of the partitions with the indexes in pending have ended, or ctx is done, and
// stores their results at the same indexes of each. before has the leaders from before the elections. After a success,
// the new leader serves. Another replica can still report no leader for a moment.
func (b *core) awaitPreferred(
	ctx context.Context, partitions []placedPartition, pending []int, before map[replication.PartitionID]peerState, each []error,
) {
	for len(pending) > 0 {
		var asked []placedPartition
		for _, at := range pending {
			asked = append(asked, partitions[at])
		}
		states := b.leadersOf(ctx, asked)
		pending = slices.DeleteFunc(pending, func(at int) bool {
			p := partitions[at]
			state, led := states[p.id()]
			ended := led && state.isOwnReport && state.Epoch > before[p.id()].Epoch // followers name a leader before it serves
			if ended && state.Leader != p.record().Replicas[0] {
				each[at] = kafkaerr.New(kerr.PreferredLeaderNotAvailable, "Broker %d has won the election.", state.Leader)
			}
			return ended
		})
		if len(pending) > 0 && !sleep.For(ctx, moveInterval) {
			break
		}
	}
	for _, at := range pending {
		each[at] = kafkaerr.New(kerr.RequestTimedOut, "The election has not ended yet. The preferred replica may still become the leader.")
	}
}

// handoverTime limits how long a broker spends transferring leaderships when it stops, or when it balances them.
const handoverTime = 5 * time.Second

// handOver transfers this node's leaderships to other nodes before it stops (Kafka's controlled shutdown).
func (b *core) handOver(ctx context.Context) {
	if b.node == nil || ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, handoverTime)
	var watching server.Tasks
	watching.Start(func() { // if all brokers stop together, a transfer would wait in vain for its target's election
		defer cancel()
		for sleep.For(ctx, lingerPoll) && anyPeerStays(b.node) {
		}
	})
	b.node.Handover(ctx)
	cancel()
	watching.Wait()
}

// anyPeerStays reports whether n is in contact with another node that is not stopping.
func anyPeerStays(n *replication.Node) bool {
	stays := func(p *transport.Peer) bool { return n.Hears(p.Node()) && !n.IsStopping(p.Node()) }
	return n.Mesh() != nil && slices.ContainsFunc(n.Mesh().Peers(), stays)
}

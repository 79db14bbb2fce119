package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A controller runs while this node leads the metadata. It completes reassignments and moves leaderships to the
// preferred replicas. It has no durable state: the next controller finds everything in the metadata and at the
// partitions' leaders.
//
// Only the goroutine of run uses it.
type controller struct {
	b        *core
	balanced time.Time // when leaders were last balanced
	// silent holds the time since which each partition that may get an unclean election has lacked a majority.
	silent        map[replication.PartitionID]time.Time
	lastLostCheck time.Time // when lost majorities were last checked
	forgetAt      time.Time // when forgetTopics next queries all brokers; zero if nothing is pending
}

// moveInterval is the pause between two checks of running reassignments. takeoverInterval is how soon a new controller
// continues those of its predecessor.
const (
	moveInterval     = 50 * time.Millisecond
	takeoverInterval = time.Second
)

// run is the controller's main loop. Until ctx is done, it continues reassignments, balances leaders, recovers lost
// majorities and forgets deleted topics.
func (c *controller) run(ctx context.Context) {
	c.balanced = time.Now()
	for {
		changed := c.b.metadata.Changed()
		moving := reassigningPartitions(c.b.image())
		rest := c.nextBalance()
		switch {
		case len(moving) == 0:
		case c.isController():
			c.continueReassignments(ctx, moving)
			rest = min(rest, moveInterval)
			changed = nil // ignore the controller's own changes; the pause is short
		default:
			rest = min(rest, takeoverInterval)
		}
		if c.nextBalance() <= 0 {
			c.balanceLeaders(ctx)
		}
		rest = min(rest, c.checkLostMajorities(ctx), c.forgetTopics(ctx))
		select {
		case <-changed:
		case <-time.After(max(rest, 0)):
		case <-ctx.Done():
			return
		}
	}
}

// checkLostMajorities looks for partitions that have lost their Raft majority and need an unclean election, if the
// check interval has passed. It returns the time until the next check, which is an hour for a single broker.
func (c *controller) checkLostMajorities(ctx context.Context) time.Duration {
	if !c.b.plan.Joins {
		return time.Hour
	}
	if wait := time.Until(c.lastLostCheck.Add(uncleanCheckInterval)); wait > 0 {
		return wait
	}
	c.recoverLostMajorities(ctx)
	c.lastLostCheck = time.Now()
	return uncleanCheckInterval
}

func (c *controller) isController() bool { return c.b.metadata.Leader() == c.b.nodeID() }

// reassigningPartitions returns the partitions that have a reassignment in progress.
func reassigningPartitions(image *cluster.Image) []placedPartition {
	var moving []placedPartition
	for _, t := range image.Topics() {
		for i := range t.Partitions {
			if t.Partitions[i].Moving() {
				moving = append(moving, placedPartition{t, int32(i)})
			}
		}
	}
	return moving
}

// A partitionMove is a request to the leader of a partition to change its voters.
type partitionMove struct {
	ID     replication.PartitionID `json:"id"`
	Voters []int32                 `json:"voters"`
}

// continueReassignments asks the leaders of the moving partitions to change their voters, for a limited time, and
// records finished reassignments in the metadata. The caller repeats it until all are done. The order is shuffled each
// time, so that no reassignment waits behind stuck ones.
func (c *controller) continueReassignments(ctx context.Context, moving []placedPartition) {
	rand.Shuffle(len(moving), func(i, j int) { moving[i], moving[j] = moving[j], moving[i] })
	states := c.b.leadersOf(ctx, moving)
	served := c.metadataOffsets(ctx, moving, states)
	var found []cluster.GroupFound
	moves, requested := map[int32][]partitionMove{}, map[int32][]placedPartition{}
	for _, p := range moving {
		state, led := states[p.id()]
		switch {
		case !led:
		case p.record().Recovery != nil && p.record().Recovery.Survivor >= 0: // recoverLostMajorities must first record that the survivor leads
		case !p.record().Founded && served[state.Leader] <= p.record().Since: // it may not have founded the group yet
		case !p.record().Founded:
			found = append(found, cluster.GroupFound{Topic: p.topic.ID, Partition: p.partition})
		case slices.ContainsFunc(c.awaitedNodes(p.record()), func(node int32) bool { return served[node] <= p.record().Since }):
		default:
			moves[state.Leader] = append(moves[state.Leader], partitionMove{p.id(), p.record().Target()})
			requested[state.Leader] = append(requested[state.Leader], p)
		}
	}
	asking, cancel := context.WithTimeout(ctx, 2*moveTime)
	defer cancel()
	for node, results := range askLeaders(asking, c.b, peerMoves, moves, c.b.changeLocalVoters) {
		for i, err := range results {
			p := requested[node][i]
			if err == nil {
				found = append(found, cluster.GroupFound{Topic: p.topic.ID, Partition: p.partition, Voters: p.record().Target()})
				continue
			}
			c.b.logger.Debug("reassignment is still in progress", "topic", p.topic.Name, "partition", p.partition, "leader", node, "why", err)
		}
	}
	if len(found) == 0 {
		return
	}
	if err := c.b.metadata.Moved(ctx, found); err != nil && !errors.Is(err, kerr.NotController) {
		c.b.logger.Warn("could not store the end of reassignments, trying again", "partitions", len(found), "error", err)
	}
}

// awaitedNodes returns the nodes that must have applied p's reassignment to their metadata before its leader changes
// the voters: those that are being added. After an unclean election, it omits those that are not reachable.
func (c *controller) awaitedNodes(p *cluster.Partition) []int32 {
	if p.Recovery != nil {
		return c.b.member.Heard(p.Adding)
	}
	return p.Adding
}

// metadataOffsets returns the metadata offset that each node with a new replica has applied, or -1 if the node does not
// respond. A node that has not yet applied the reassignment may still be removing its old replica, which must not get a
// vote. The leaders of partitions whose Raft group may not have been created yet are queried too, because applying the
// reassignment creates it.
func (c *controller) metadataOffsets(ctx context.Context, moving []placedPartition, leaders map[replication.PartitionID]peerState) map[int32]int64 {
	nodes := map[int32]int64{}
	for _, p := range moving {
		if state, led := leaders[p.id()]; led && !p.record().Founded {
			nodes[state.Leader] = -1
		}
		for _, node := range p.record().Adding {
			nodes[node] = -1
		}
	}
	maps.Copy(nodes, c.b.askNodes(ctx, maps.Keys(nodes), "its metadata", func(ctx context.Context, node int32) (int64, error) {
		if node == c.b.nodeID() {
			return c.b.topics.load().image.Offset, nil
		}
		return c.b.askPeer[int64](ctx, node, peerServed, servedRequest{})
	}))
	return nodes
}

// changeLocalVoters changes the voters of partitions that this node leads, as far as it gets within moveTime. It
// returns one result for each move.
func (b *core) changeLocalVoters(ctx context.Context, all []partitionMove) []kafkaerr.Remote {
	ctx, cancel := context.WithTimeout(ctx, moveTime)
	defer cancel()
	return runForEach(ctx, all, func(ctx context.Context, m partitionMove) error {
		p := b.node.Partition(m.ID)
		if p == nil {
			return kerr.NotLeaderForPartition
		}
		record := b.currentMove(m)
		if record == nil {
			return fmt.Errorf("%v: node %d has no request for the voters %v, or a newer one: %w", m.ID, b.nodeID(), m.Voters, kerr.InvalidUpdateVersion)
		}
		if node, waits := awaitedVoter(record, p.Members()); waits {
			return fmt.Errorf("%v: the replica on node %d stays but is not in sync: %w", m.ID, node, replication.ErrMembers)
		}
		ctx, cancel := context.WithTimeout(ctx, moveTime/4)
		defer cancel()
		return p.SetVoters(ctx, m.Voters)
	})
}

// currentMove returns the partition's metadata record if m matches its current reassignment, as far as this node knows,
// and otherwise nil. A node that is no longer the controller may send an outdated move.
func (b *core) currentMove(m partitionMove) *cluster.Partition {
	t, ok := b.image().TopicByID(m.ID.TopicID)
	if !ok || int(m.ID.Partition) >= len(t.Partitions) {
		return nil
	}
	p := &t.Partitions[m.ID.Partition]
	if !p.Founded || !p.Moving() || p.Recovery != nil && p.Recovery.Survivor >= 0 || !slices.Equal(p.Target(), m.Voters) {
		return nil
	}
	return p
}

// moveLag is how recently a voter must have had its leader's whole log to count as in sync for a move. The ISR is not
// suitable: it keeps a replica that has stopped copying for replica.lag.time.max.ms, as long as its broker responds.
const moveLag = 2 * time.Second

// awaitedVoter returns a lagging voter that the reassignment of p must wait for: one that is being added or, if the
// number of replicas shrinks, any that stays. waits is false if there is none. Source:
// PartitionReassignmentReplicas.maybeCompleteReassignment.
func awaitedVoter(p *cluster.Partition, members []replication.Member) (node int32, waits bool) {
	target, before := p.Target(), 0
	for _, m := range members {
		if m.Voter && !slices.Contains(p.Adding, m.Node) {
			before++
		}
	}
	for _, m := range members {
		needed := m.Voter && slices.Contains(target, m.Node) && (before > len(target) || slices.Contains(p.Adding, m.Node))
		if needed && time.Since(m.CaughtUp) > moveLag {
			return m.Node, true
		}
	}
	return -1, false
}

// nextBalance returns the time until leaders are next balanced, or an hour if balancing is off or the broker is alone.
func (c *controller) nextBalance() time.Duration {
	s := c.b.settings()
	if !s.LeaderRebalance || !c.b.plan.Joins {
		return time.Hour
	}
	return time.Until(c.balanced.Add(time.Duration(s.ImbalanceSeconds) * time.Second))
}

// balanceLeaders moves leaderships back to the preferred replicas where possible (auto.leader.rebalance.enable). It
// does nothing unless this node is the controller.
func (c *controller) balanceLeaders(ctx context.Context) {
	c.balanced = time.Now()
	if !c.isController() {
		return
	}
	var all []placedPartition
	for _, t := range c.b.image().Topics() {
		for i := range t.Partitions {
			if len(t.Partitions[i].Replicas) > 1 && !t.Partitions[i].Moving() {
				all = append(all, placedPartition{t, int32(i)})
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, handoverTime)
	defer cancel()
	elected := 0
	for _, err := range c.b.electPreferred(ctx, all) {
		if err == nil {
			elected++
		}
	}
	if elected > 0 {
		c.b.logger.Info("moved leaders back to the preferred replicas", "partitions", elected)
	}
}

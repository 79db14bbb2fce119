package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// Unclean recovery (unclean.leader.election.enable): a partition whose majority is gone continues from one survivor's
// log, and records that this log lacks are lost. The controller does this automatically for topics that allow it, and
// on an ElectLeaders request. The recovery is recorded in the metadata before any replica acts on it.

const (
	// uncleanTimeout is how long a partition must lack a leader before the controller starts a recovery by itself. It is
	// Kafka's broker.session.timeout.ms.
	uncleanTimeout = 9 * time.Second
	// uncleanCheckInterval is how often the controller checks for such partitions.
	uncleanCheckInterval = time.Second
	// cleanElectionTime is how long a requested recovery waits while a majority of the voters is running.
	cleanElectionTime = 3 * time.Second
	// cleanElectionPoll is how often it checks meanwhile.
	cleanElectionPoll = 200 * time.Millisecond
)

// termsApart is how far a recovery's leader epoch lies above the highest that any survivor knows, because the abandoned
// replicas may have elected leaders since.
const termsApart = 1000

// A termBounds returns an upper bound of the terms that each partition has used.
type termBounds func() map[replication.PartitionID]uint64

// termBounds returns a function that reads the bounds from the metadata log at its first call.
func (b *core) termBounds() termBounds {
	return sync.OnceValue(func() map[replication.PartitionID]uint64 {
		bounds, err := b.metadata.TermBounds(b.image().Offset)
		if err != nil {
			b.logger.Error("unclean elections use only the leader epochs that the running replicas report", "error", err)
		}
		return bounds
	})
}

// silentMajority reports whether this node is in contact with too few of a partition's voters for them to elect a leader.
func (b *core) silentMajority(p *cluster.Partition) bool {
	voted := p.Voted()
	return len(b.member.Heard(voted)) <= len(voted)/2
}

// seemsLed reports whether a partition has a reachable leader with a majority in sync, according to leaders, the states
// that its replicas have reported. If not, only the replicas' logs can decide (logInfosOf).
func (b *core) seemsLed(p placedPartition, leaders map[replication.PartitionID]peerState) bool {
	s, led := leaders[p.id()]
	fewestVoters := min(len(p.record().Voted()), len(p.record().Replicas)-len(p.record().Adding))
	return led && b.node.Hears(s.Leader) && len(b.member.Heard(s.InSync)) > fewestVoters/2
}

// recoverLostMajorities starts an unclean leader election for each partition that has had no leader for uncleanTimeout
// and whose topic allows it, and records in the metadata which such elections are finished. It does nothing unless this
// node is the controller.
func (c *controller) recoverLostMajorities(ctx context.Context) {
	if !c.isController() {
		c.silent = nil
		return
	}
	var allowed []placedPartition
	for _, t := range c.b.topics.load().names {
		for i := range t.Partitions {
			p := placedPartition{t.Topic, int32(i)}
			if r := p.record().Recovery; r != nil && r.Survivor >= 0 {
				c.noteRecovered(ctx, p, *r)
			}
			if t.settings.UncleanElection {
				allowed = append(allowed, p)
			}
		}
	}
	leaders, silent := c.b.leadersOf(ctx, allowed), map[replication.PartitionID]time.Time{}
	bounds := c.b.termBounds()
	for _, p := range allowed {
		if c.b.seemsLed(p, leaders) {
			continue
		}
		since, known := c.silent[p.id()]
		if !known {
			since = time.Now()
		}
		silent[p.id()] = since
		if time.Since(since) < uncleanTimeout {
			continue
		}
		silent[p.id()] = time.Now() // if the recovery fails, wait a full timeout before the next
		if err := c.b.recoverUnclean(ctx, p, bounds, false); err != nil && !errors.Is(err, kerr.ElectionNotNeeded) {
			c.b.logger.Warn("no unclean election", "topic", p.topic.Name, "partition", p.partition, "error", err)
		}
	}
	c.silent = silent
}

// noteRecovered records in the metadata that the unclean leader election r is finished, if the replica that it chose
// now leads the partition in r's generation.
func (c *controller) noteRecovered(ctx context.Context, p placedPartition, r cluster.Recovery) {
	standing, ok := c.b.logInfosOf(ctx, p)[r.Survivor]
	if !ok || standing.Generation != r.Generation || !standing.Led {
		return
	}
	if err := c.b.metadata.Recovered(ctx, p.topic.ID, p.partition, r); err != nil {
		c.b.logger.Debug("could not store the end of an unclean election", "topic", p.topic.Name, "partition", p.partition, "error", err)
	}
}

// recoverUnclean starts an unclean leader election for a partition: it chooses the surviving replica whose log
// continues, and records that in the metadata. requested is set for an operator's request, which alone can restart the
// partition empty while a replica that may have a log is down.
//
// Errors: ELECTION_NOT_NEEDED if the partition has a leader; ELIGIBLE_LEADERS_NOT_AVAILABLE if no replica can continue
// or a running one has not responded; NOT_CONTROLLER.
func (b *core) recoverUnclean(ctx context.Context, p placedPartition, bounds termBounds, requested bool) error {
	logs := b.logInfosOf(ctx, p)
	for _, node := range b.member.Heard(p.record().Replicas) {
		if _, responded := logs[node]; !responded { // its log would be discarded unseen
			return kafkaerr.New(kerr.EligibleLeadersNotAvailable, "broker %d is running but has not described its replica; try again", node)
		}
	}
	r, err := chooseSurvivor(p.record(), logs, requested)
	if err != nil {
		return err
	}
	r.Term = max(r.Term, bounds()[p.id()]) // the replicas that knew the newest term may all be gone
	if err := b.metadata.Recover(ctx, p.topic.ID, p.partition, r); err != nil {
		return err
	}
	b.metrics.unclean.Inc()
	b.logger.Warn("unclean election: committed records that the new leader does not have are lost",
		"topic", p.topic.Name, "partition", p.partition, "voters", p.record().Voted(), "survivor", r.Survivor,
		"generation", r.Generation, "leader_epoch", r.Term)
	return nil
}

// chooseSurvivor returns the record of an unclean leader election for p, naming the replica with the best of the given
// logs: by newest generation (count of earlier such elections), then highest term, then most entries, then replica
// order. If no replica has a log, the partition restarts empty, but only if requested (by an operator) is set or no
// replica is missing.
//
// Errors: ELECTION_NOT_NEEDED, ELIGIBLE_LEADERS_NOT_AVAILABLE.
func chooseSurvivor(p *cluster.Partition, logs map[int32]replication.ReplicaLogInfo, requested bool) (cluster.Recovery, error) {
	r := cluster.Recovery{Generation: p.Generation() + 1, Survivor: -1}
	if p.Recovery != nil {
		r.Term = p.Recovery.Term
	}
	isMissing := func(node int32) bool {
		s, ok := logs[node]
		return !ok || s.Offline
	}
	mayBeEmpty := requested || !slices.ContainsFunc(p.Replicas, isMissing)
	var best replication.ReplicaLogInfo
	for _, node := range p.Replicas {
		s, ok := logs[node]
		switch {
		case !ok:
			continue
		case s.Led:
			return r, kerr.ElectionNotNeeded
		}
		r.Term = max(r.Term, s.Term, s.LastTerm)
		isBetter := r.Survivor < 0 || s.LastIndex > 0 && (best.LastIndex == 0 || s.Compare(best) > 0)
		if isBetter && !s.Offline && (s.LastIndex > 0 || mayBeEmpty) {
			r.Survivor, best = node, s
		}
	}
	if r.Survivor < 0 {
		return r, kafkaerr.New(kerr.EligibleLeadersNotAvailable, "none of the replicas %v is running and has its data", p.Replicas)
	}
	r.Term += termsApart
	return r, nil
}

// logInfosOf queries the reachable replicas of a partition for the state of their logs, and returns it by node. If the
// leader reports that it has lost its majority, that overrides its followers, which do not know it.
func (b *core) logInfosOf(ctx context.Context, p placedPartition) map[int32]replication.ReplicaLogInfo {
	known, hasLeader := b.leadersOf(ctx, []placedPartition{p})[p.id()]
	heard := slices.Values(b.member.Heard(p.record().Replicas))
	logs := b.askNodes(ctx, heard, "its replica", func(ctx context.Context, node int32) (replication.ReplicaLogInfo, error) {
		if node == b.nodeID() {
			return b.localLogInfo(p.id()), nil
		}
		return b.askPeer[replication.ReplicaLogInfo](ctx, node, peerLogInfo, p.id())
	})
	if leader, responded := logs[known.Leader]; hasLeader && responded && !leader.Led {
		for node, s := range logs {
			s.Led = s.Led && s.Term > uint64(known.Epoch)
			logs[node] = s
		}
	}
	return logs
}

// localLogInfo returns the state of this node's replica of a partition, for logInfosOf. It is Offline if no replica is open.
func (b *core) localLogInfo(id replication.PartitionID) replication.ReplicaLogInfo {
	if p := b.node.Partition(id); p != nil {
		return p.LogInfo()
	}
	return replication.ReplicaLogInfo{Offline: true}
}

// electUnclean runs an unclean leader election for each partition that has no leader, waits for the new leaders, and
// returns one error per partition, in order.
//
// Errors: ELECTION_NOT_NEEDED if the partition has a leader; ELIGIBLE_LEADERS_NOT_AVAILABLE if no replica can be
// chosen; REQUEST_TIMED_OUT if the chosen one does not lead yet when ctx is done; NOT_CONTROLLER.
func (b *core) electUnclean(ctx context.Context, partitions []placedPartition) []error {
	each := make([]error, len(partitions))
	states := b.awaitCleanElections(ctx, partitions)
	bounds := b.termBounds()
	var tasks server.Tasks
	slots := make(chan struct{}, maxConcurrentMoves) // each recovery queries the replicas, which must respond in time
	for i, p := range partitions {
		if b.seemsLed(p, states) {
			each[i] = kerr.ElectionNotNeeded
			continue
		}
		tasks.Start(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			if each[i] = b.recoverUnclean(ctx, p, bounds, true); each[i] == nil {
				each[i] = b.awaitLeader(ctx, p, p.record().Generation()+1)
			}
		})
	}
	tasks.Wait()
	return each
}

// awaitCleanElections waits briefly for partitions with a running majority to elect a leader, and
// returns the leaders. No leader is elected if too few replicas have their data.
func (b *core) awaitCleanElections(ctx context.Context, partitions []placedPartition) map[replication.PartitionID]peerState {
	for began := time.Now(); ; {
		leaders := b.leadersOf(ctx, partitions)
		mayElect := func(p placedPartition) bool { return !b.seemsLed(p, leaders) && !b.silentMajority(p.record()) }
		if !slices.ContainsFunc(partitions, mayElect) || time.Since(began) >= cleanElectionTime || !sleep.For(ctx, cleanElectionPoll) {
			return leaders
		}
	}
}

// awaitLeader blocks until the partition has a leader in generation want or a later one, or ctx is done. Each unclean
// leader election starts a new generation.
func (b *core) awaitLeader(ctx context.Context, p placedPartition, want uint32) error {
	for {
		for _, s := range b.logInfosOf(ctx, p) {
			if s.Led && s.Generation >= want {
				return nil
			}
		}
		if !sleep.For(ctx, moveInterval) {
			return fmt.Errorf("the new leader is not ready yet: %w: %w", ctx.Err(), kerr.RequestTimedOut)
		}
	}
}

// recoveryOf returns the partition's most recent unclean recovery, or the zero value if it has had none.
func recoveryOf(p *cluster.Partition) replication.Recovery {
	if p.Recovery == nil {
		return replication.Recovery{}
	}
	return replication.Recovery(*p.Recovery)
}

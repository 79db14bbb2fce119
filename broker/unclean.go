package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/sleep"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// Unclean recovery (unclean.leader.election.enable): a partition whose
// majority is gone goes on from one survivor's log, and what that log lacks is
// lost. The controller does it unasked for topics that allow it, and ElectLeaders
// asks for it. The metadata takes note before anything is done.

const (
	// uncleanPatience is how long a partition must lack a leader before the controller starts
	// a recovery by itself. It is Kafka's broker.session.timeout.ms.
	uncleanPatience = 9 * time.Second
	// uncleanLook is how often the controller checks for such partitions.
	uncleanLook = time.Second
	// cleanElectionTime is how long a requested recovery waits while a majority of the voters is running.
	cleanElectionTime = 3 * time.Second
)

// termsApart is how far a recovery's leader epoch lies above all that survivors
// know: those that were given up may have elected leaders since.
const termsApart = 1000

// silentMajority says whether this node hears too few of a partition's voters for
// them to elect a leader.
func (b *Broker) silentMajority(p *cluster.Partition) bool {
	voted := p.Voted()
	return len(b.heard(voted)) <= len(voted)/2
}

// seemsLed reports whether a partition has a leader with a majority in sync, judging by what
// leadersOf returned. If not, only its replicas' logs can tell (logInfosOf).
func (b *Broker) seemsLed(p placedPartition, leaders map[replication.PartitionID]peerState) bool {
	s, led := leaders[p.id()]
	return led && b.node.Hears(s.Leader) && len(b.heard(s.InSync)) > len(p.record().Voted())/2
}

// recoverLostMajorities starts an unclean recovery where a partition has had no leader for
// long and the topic allows it, and records which recoveries are finished.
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
			if t.settings.uncleanElection {
				allowed = append(allowed, p)
			}
		}
	}
	leaders, silent := c.b.leadersOf(ctx, allowed), map[replication.PartitionID]time.Time{}
	for _, p := range allowed {
		if c.b.seemsLed(p, leaders) {
			continue
		}
		since, known := c.silent[p.id()]
		if !known {
			since = time.Now()
		}
		silent[p.id()] = since
		if time.Since(since) < uncleanPatience {
			continue
		}
		silent[p.id()] = time.Now() // if it does not help, the next survivor has its time
		if err := c.b.recoverUnclean(ctx, p); err != nil && !errors.Is(err, kerr.ElectionNotNeeded) {
			c.b.logger.Warn("no unclean election", "topic", p.topic.Name, "partition", p.partition, "error", err)
		}
	}
	c.silent = silent
}

// noteRecovered looks whether the survivor leads its generation.
func (c *controller) noteRecovered(ctx context.Context, p placedPartition, r cluster.Recovery) {
	standing, ok := c.b.logInfosOf(ctx, p)[r.Survivor]
	if !ok || standing.Generation != r.Generation || !standing.Led {
		return
	}
	if err := c.b.metadata.Recovered(ctx, p.topic.ID, p.partition, r); err != nil {
		c.b.logger.Debug("could not store the end of an unclean election", "topic", p.topic.Name, "partition", p.partition, "error", err)
	}
}

// recoverUnclean has a partition go on from one survivor's log.
//
// Errors: ELECTION_NOT_NEEDED when it has a leader, ELIGIBLE_LEADERS_NOT_AVAILABLE
// when no replica with a log is running, NOT_CONTROLLER.
func (b *Broker) recoverUnclean(ctx context.Context, p placedPartition) error {
	r, err := chooseSurvivor(p.record(), b.logInfosOf(ctx, p))
	if err != nil {
		return err
	}
	if err := b.metadata.Recover(ctx, p.topic.ID, p.partition, r); err != nil {
		return err
	}
	b.metrics.unclean.Inc()
	b.logger.Warn("unclean election: committed records that the new leader does not have are lost",
		"topic", p.topic.Name, "partition", p.partition, "voters", p.record().Voted(), "survivor", r.Survivor, "generation", r.Generation, "leader_epoch", r.Term)
	return nil
}

// chooseSurvivor takes the newest log of those that are there: of the newest
// generation, the highest term, the most entries; the preferred replica before
// others. If every replica is running and none has a log, the partition begins empty.
//
// Errors: ELECTION_NOT_NEEDED, ELIGIBLE_LEADERS_NOT_AVAILABLE.
func chooseSurvivor(p *cluster.Partition, standings map[int32]replication.ReplicaLogInfo) (cluster.Recovery, error) {
	r := cluster.Recovery{Generation: p.Generation() + 1, Survivor: -1}
	if p.Recovery != nil {
		r.Term = p.Recovery.Term
	}
	var best replication.ReplicaLogInfo
	for _, node := range p.Replicas {
		s, ok := standings[node]
		switch {
		case !ok:
			continue
		case s.Led:
			return r, kerr.ElectionNotNeeded
		}
		r.Term = max(r.Term, s.Term, s.LastTerm)
		if s.LastIndex > 0 && !s.Offline && (r.Survivor < 0 || s.Compare(best) > 0) {
			r.Survivor, best = node, s
		}
	}
	mayHaveLog := func(node int32) bool {
		s, ok := standings[node]
		return !ok || s.Offline || s.LastIndex > 0
	}
	if !slices.ContainsFunc(p.Replicas, mayHaveLog) {
		r.Survivor = p.Replicas[0]
	}
	if r.Survivor < 0 {
		return r, refuse(kerr.EligibleLeadersNotAvailable, "none of the replicas %v is running and has its data", p.Replicas)
	}
	r.Term += termsApart
	return r, nil
}

// logInfosOf asks the nodes that hold a partition for the state of their logs.
func (b *Broker) logInfosOf(ctx context.Context, p placedPartition) map[int32]replication.ReplicaLogInfo {
	heard := b.heard(p.record().Replicas)
	return askNodes(ctx, b, slices.Values(heard), "its replica", func(ctx context.Context, node int32) (replication.ReplicaLogInfo, error) {
		if node == b.nodeID() {
			return b.localLogInfo(p.id()), nil
		}
		return askPeer[replication.PartitionID, replication.ReplicaLogInfo](ctx, b, node, peerStanding, p.id())
	})
}

// localLogInfo answers logInfosOf on another node.
func (b *Broker) localLogInfo(id replication.PartitionID) replication.ReplicaLogInfo {
	if p := b.node.Partition(id); p != nil {
		return p.LogInfo()
	}
	return replication.ReplicaLogInfo{Offline: true}
}

// electUnclean has each partition without a leader go on from one survivor, and
// returns what came of each, in their order.
//
// Errors: those of recoverUnclean, ELIGIBLE_LEADERS_NOT_AVAILABLE when the
// survivor does not lead within ctx.
func (b *Broker) electUnclean(ctx context.Context, partitions []placedPartition) []error {
	each := make([]error, len(partitions))
	states := b.leadersOf(ctx, partitions)
	var tasks parallelTasks
	for i, p := range partitions {
		if b.seemsLed(p, states) {
			each[i] = kerr.ElectionNotNeeded
			continue
		}
		tasks.start(func() {
			if !b.silentMajority(p.record()) && b.awaitCleanElection(ctx, p) {
				each[i] = kerr.ElectionNotNeeded
			} else if each[i] = b.recoverUnclean(ctx, p); each[i] == nil {
				each[i] = b.awaitLeader(ctx, p, p.record().Generation()+1)
			}
		})
	}
	tasks.wait()
	return each
}

// awaitCleanElection gives the running voters of a partition time to elect a leader, and
// reports whether they did. They cannot if too few of them have their data.
func (b *Broker) awaitCleanElection(ctx context.Context, p placedPartition) bool {
	ctx, cancel := context.WithTimeout(ctx, cleanElectionTime)
	defer cancel()
	return b.awaitLeader(ctx, p, p.record().Generation()) == nil
}

// awaitLeader waits until a partition is led in the given generation or a later one.
func (b *Broker) awaitLeader(ctx context.Context, p placedPartition, want uint32) error {
	for {
		for _, s := range b.logInfosOf(ctx, p) {
			if s.Led && s.Generation >= want {
				return nil
			}
		}
		if !sleep.For(ctx, moveRest) {
			return fmt.Errorf("the new leader is not ready yet: %w: %w", ctx.Err(), kerr.EligibleLeadersNotAvailable)
		}
	}
}

// recoveryOf is the partition's newest unclean recovery.
func recoveryOf(p *cluster.Partition) replication.Recovery {
	if p.Recovery == nil {
		return replication.Recovery{}
	}
	return replication.Recovery(*p.Recovery)
}

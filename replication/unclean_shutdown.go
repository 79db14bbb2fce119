package replication

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/replication/transport"
)

// After an unclean shutdown the log of a voter may lack records that it acknowledged:
// the power failed before they were synced (see runRecord), or its disk was replaced. A
// majority that counts on this replica may then lack committed records. So the replica
// does not vote and does not campaign until a leader has sent it what it lacks. Kafka
// removes a restarted broker from the ISR for the same reason.
//
// If the voters with complete logs are too few to elect a leader, waiting would not
// help. After uncleanVoteDelay the others vote too, and the replica with the longest log
// leads. Records that only other replicas held are lost then.
//
// A replica that is no voter by its own log may not vote either (non_voter.go).

var errUncleanShutdown = errors.New("after an unclean shutdown this replica may lack acknowledged " +
	"records; it votes again once a leader has brought it up to date")

// uncleanVoteDelay is how long replicas after an unclean shutdown wait for a voter whose
// log is complete.
const uncleanVoteDelay = 5 * time.Second

// hadUncleanShutdown says whether a replica that opens may lack what it acknowledged, as
// its slot tells. A log that is synced before every answer lacks something only if the
// whole disk was lost.
func (p *Partition) hadUncleanShutdown(v *slot) bool {
	if v.value.term == 0 {
		return p.existed && !p.joins
	}
	return (v.value.uncleanShutdown || p.lostEntries) && !p.sync
}

// leavesUnsynced says whether this run ends before it has opened all logs that a killed run
// left, for example because the disk was full. Nobody has synced them.
func (n *Node) leavesUnsynced() bool {
	return n.slots.previousKilled && slices.ContainsFunc(n.slots.unopened(), func(id PartitionID) bool {
		_, err := n.cfg.FS.Stat(n.partitionDir(id))
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// checkMayVote returns why this replica must not vote, or nil if it may.
func (t *groupTransport) checkMayVote() error {
	switch {
	case t.nonVoter.Load():
		return errNonVoter
	case t.uncleanShutdown.Load() && !t.uncleanVoteAllowed.Load():
		return errUncleanShutdown
	default:
		return nil
	}
}

// receiveToRestoreVote takes an append for a replica that may not vote yet. It may vote
// again once it holds the leader's commit index, if the entry there is of the leader's own
// term. The commit index of a new leader may be lower than what was committed before it.
func (t *groupTransport) receiveToRestoreVote(r *raft.AppendEntriesRequest, wait transport.Wait, commit uint64) transport.Wait {
	term := r.Term
	return func(ctx context.Context) (any, error) {
		answer, err := wait(ctx)
		if a, ok := answer.(*raft.AppendEntriesResponse); err == nil && ok && a.Success && t.store.hasEntry(commit, term) {
			t.restoreVote()
		}
		return answer, err
	}
}

// restoreVote lets the replica vote again.
func (t *groupTransport) restoreVote() {
	t.nonVoter.Store(false)
	if (t.uncleanShutdown.Load() || t.store.catchingUp.Load()) && t.background.begin() {
		defer t.background.done()
		t.completed.Do(func() {
			t.uncleanShutdown.Store(false)
			t.store.catchingUp.Store(false)
			t.markComplete()
		})
	}
}

// allowUncleanVote lets a replica vote although its log may lack what it acknowledged.
func (p *Partition) allowUncleanVote(newGroup bool) {
	g := p.group.Load()
	if !g.transport.uncleanShutdown.Load() || g.transport.uncleanVoteAllowed.Swap(true) || newGroup {
		return
	}
	p.node.uncleanVotes.Add(1)
	p.logger.Warn("too few replicas have complete logs, so replicas vote that may lack acknowledged records "+
		"after an unclean shutdown: acknowledged records may be lost",
		"log_end", g.log.EndOffset(), "leader_epoch", g.log.LastTerm())
}

// UncleanVotes counts the replicas that voted although their logs may lack what they
// acknowledged.
func (n *Node) UncleanVotes() int64 { return n.uncleanVotes.Load() }

// needsUncleanVotes says whether replicas must vote although they had an unclean shutdown,
// because the others are too few to elect a leader. newGroup says that all voters answered
// and none has any data: the group is new, so nothing can be lost.
func (q *groupStatus) needsUncleanVotes() (yes, newGroup bool) {
	unclean, said := 0, 0
	newGroup = true
	look := func(w replicaStatus) {
		said++
		if w.uncleanShutdown {
			unclean++
		}
		newGroup = newGroup && w.open && w.lastTerm <= 1
	}
	look(q.own)
	for _, w := range q.replies {
		if w.leader >= 0 && !q.deniesLeading(w.leader) {
			return false, false
		}
		look(w)
	}
	n := len(q.voters)
	return unclean >= n-n/2, newGroup && said == n
}

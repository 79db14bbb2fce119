package replication

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/replication/transport"
)

// A replica is forgetful if it may have lost entries that it confirmed, or votes that it
// gave: the power failed before its writes were synced, its disk was replaced, its directory
// was removed, or it joins a group of which it may have been a member before. All other
// replicas are intact. One rule covers every cause (docs/decisions/0206-forgetful.md):
//
//  1. It refuses appends until other voters have told it their terms, so it cannot help a
//     deposed leader to a majority. forgetful_decision.go decides whose responses suffice.
//  2. It does not vote until its log has everything that it may have confirmed.
//  3. If too few voters are intact, it votes once all of them have responded, and only for
//     the most complete log.
//
// This file enforces the rule. The detector asks the other voters (forgetful_detector.go).

var errForgetful = errors.New("this replica may lack acknowledged records; it votes again once it has caught up")

// errAwaitingTerm refuses an append. The leader waits as it does for a replica that is not open yet, without a backoff.
var errAwaitingTerm = fmt.Errorf("this replica has not learned the group's term yet: %w", transport.ErrNotOpen)

// A readmission is what a forgetful replica has learned from the other voters since it was
// opened. It is replaced as a whole.
type readmission struct {
	term uint64 // the replica has promised nothing in a later term; 0: not known yet
	end  uint64 // last index of the leader of that term when it responded; 0: not known

	// If too few voters are intact, the replica votes in terms above voteAbove, for logs that
	// are at least as complete as voteFloor. voteAbove is 0 otherwise.
	voteAbove uint64
	voteFloor logPosition
}

// accepts reports whether the replica may follow the leader of a term. The leader of the
// learned term may still count entries that the replica confirmed and then lost, so the
// replica must know where that leader's log ended.
func (r *readmission) accepts(term uint64) bool {
	return r.term > 0 && (term > r.term || term == r.term && r.end > 0)
}

// isCaughtUp reports whether a log contains everything that the replica may have confirmed
// and that can still be committed. An entry of a later term follows all such entries.
func (r *readmission) isCaughtUp(at logPosition) bool {
	return r.term > 0 && (at.term > r.term || at.term == r.term && r.end > 0 && at.index >= r.end)
}

// allowsVote reports whether the replica may vote in a term for a candidate with the given log.
func (r *readmission) allowsVote(term uint64, candidate logPosition) bool {
	return r.voteAbove > 0 && term > r.voteAbove && candidate.compare(r.voteFloor) >= 0
}

// markForgetful notes in the slot why a replica that opens may have lost entries, if it may.
// The note is saved before the log changes, so that it also holds after the next restart. A
// slot without a term needs no write: it is saved with its first term, before the first entry.
func (p *Partition) markForgetful(v *slot, empty bool) error {
	next := v.value
	lost := p.existed || v.value.term > 0
	soleFounder := !p.joins && len(p.voters) == 1 // no other replica has a more complete log
	next.catchingUp = next.catchingUp || p.joins && empty || lost && !soleFounder && (empty || v.value.term == 0)
	next.uncleanShutdown = next.uncleanShutdown || p.lostEntries
	if next == v.value {
		return nil
	}
	if v.value.term == 0 {
		v.value = next
		return nil
	}
	if err := p.node.slots.save(v, next); err != nil {
		return fmt.Errorf("store that %v may have lost entries: %w", p.id, err)
	}
	return nil
}

// isForgetful reports whether a slot marks its replica as forgetful. A log that is synced
// before every response loses nothing in a power failure.
func (p *Partition) isForgetful(state hardState) bool {
	return state.catchingUp || state.uncleanShutdown && !p.sync
}

// leavesUnsynced reports whether this run ends before it has opened all logs that a killed run
// left, for example because the disk was full. Those logs have not been synced.
func (n *Node) leavesUnsynced() bool {
	return n.slots.previousKilled && slices.ContainsFunc(n.slots.unopened(), func(id PartitionID) bool {
		_, err := n.cfg.FS.Stat(n.partitionDir(id))
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// refuseLeader returns the response to an append or a snapshot that this replica must not
// pass to Raft, or nil. stale is the response that deposes the leader of an older term.
func (t *groupTransport) refuseLeader(leader raft.RPCHeader, term uint64, stale func(term uint64) any) transport.Wait {
	r := t.forgetful.Load()
	switch {
	case r == nil || r.accepts(term):
		return nil
	case term < r.term:
		return func(context.Context) (any, error) { return stale(r.term), nil }
	}
	if node, ok := nodeOf(raft.ServerID(leader.ID)); ok && t.addInformants(node) {
		t.onInformant()
	}
	return failedWait(errAwaitingTerm)
}

// checkVote returns an error if this replica must not vote in a term for a candidate with
// the given log. The candidate may be this replica.
func (t *groupTransport) checkVote(term uint64, candidate logPosition) error {
	if r := t.forgetful.Load(); r != nil && !r.allowsVote(term, candidate) {
		return errForgetful
	}
	return nil
}

// checkCampaign returns an error if this replica must not be a candidate in a term.
func (t *groupTransport) checkCampaign(term uint64) error {
	return t.checkVote(term, lastPosition(t.store.log))
}

// nextTerm returns the lowest term in which this replica would campaign.
func (t *groupTransport) nextTerm() uint64 { return max(t.term(), t.newestTerm.Load()) + 1 }

// readmitIfCaughtUp makes a forgetful replica intact if its log has caught up. After a write
// it is called before the response, so a leader that sees a follower caught up can count on
// its vote.
func (t *groupTransport) readmitIfCaughtUp() {
	if r := t.forgetful.Load(); r != nil && r.isCaughtUp(lastPosition(t.store.log)) {
		t.becomeIntact()
	}
}

// becomeIntact ends the rule for a replica that has caught up, or has won an election.
func (t *groupTransport) becomeIntact() {
	if t.forgetful.Load() == nil || t.store.failed.Load() || !t.background.begin() {
		return
	}
	defer t.background.done()
	t.completed.Do(func() {
		t.markComplete()
		t.store.catchingUp.Store(false)
		t.forgetful.Store(nil)
	})
}

// addInformants notes nodes that a forgetful replica should ask, because they lead or vote in
// its group. It reports whether any of them is new.
func (t *groupTransport) addInformants(nodes ...int32) (added bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, node := range nodes {
		if node >= 0 && !slices.Contains(t.informants, node) {
			t.informants = append(t.informants, node)
			added = true
		}
	}
	return added
}

// dropConfirmations makes this leader forget what a follower confirmed, because the follower
// has become forgetful. Raft keeps its own count and cannot be told. If that count could
// still commit an entry, Raft is restarted: with up to three voters, a follower's
// confirmation has committed the entry already.
func (g *group) dropConfirmations(node int32) {
	confirmed := g.transport.resetForgetfulFollower(node)
	voters := g.partition.Voters()
	if len(voters) > 3 && slices.Contains(voters, node) && confirmed > g.raft.CommitIndex() {
		g.partition.logger.Info("stepping down: a follower may have lost uncommitted entries that it confirmed", "follower", node)
		g.partition.restartRaft(g, errNotLeader)
	}
}

// UncleanVotes returns how many replicas were allowed to vote although their logs may lack
// what they acknowledged.
func (n *Node) UncleanVotes() int64 { return n.uncleanVotes.Load() }

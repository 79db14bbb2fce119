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
// replicas are intact. One rule covers every cause (decision 0206):
//
//  1. It rejects appends until other voters have reported their terms, so it cannot help a deposed leader to a
//     majority. forgetful_decision.go decides whose responses suffice.
//  2. It does not vote until its log has everything that it may have confirmed.
//  3. If too few voters are intact, it votes once all of them have responded, and only for
//     the most complete log. If a majority may have lost the term too, it votes only above Spec.LostTerm.
//
// This file enforces the rule. The detector queries the other voters (forgetful_detector.go).

var errForgetful = errors.New("this replica may lack acknowledged records; it votes again once it has caught up")

// errAwaitingTerm rejects an append. The leader waits as it does for a replica that is not open yet, without a backoff.
var errAwaitingTerm = fmt.Errorf("this replica has not learned the group's term yet: %w", transport.ErrNotOpen)

// A readmission holds the information that a forgetful replica has gathered from the other voters since it was opened.
// It is replaced as a whole.
type readmission struct {
	term uint64 // the replica has promised nothing in a later term; 0 if not known yet
	end  uint64 // last index of that term's leader when it responded; 0 if unknown

	// If too few voters are intact, the replica votes in terms above voteAbove, for logs that
	// are at least as complete as voteFloor. voteAbove is 0 otherwise.
	voteAbove uint64
	voteFloor logPosition
}

// accepts reports whether a replica that may have lost entries may follow the leader of a term. The leader of r.term,
// the term learned from the other voters, may still count entries that the replica confirmed and then lost, so the
// replica must know where that leader's log ended.
func (r *readmission) accepts(term uint64) bool {
	return r.term > 0 && (term > r.term || term == r.term && r.end > 0)
}

// isCaughtUp reports whether a log that ends at the given position contains everything that the replica may have
// confirmed before it lost entries, and that can still be committed. An entry of a term after r.term follows all such
// entries.
func (r *readmission) isCaughtUp(at logPosition) bool {
	return r.term > 0 && (at.term > r.term || at.term == r.term && r.end > 0 && at.index >= r.end)
}

// allowsVote reports whether a replica that may have lost entries, and has not caught up, may vote in a term for a
// candidate with the given log: only if r.voteAbove is set and below term, and the log is at least as complete as
// r.voteFloor.
func (r *readmission) allowsVote(term uint64, candidate logPosition) bool {
	return r.voteAbove > 0 && term > r.voteAbove && candidate.compare(r.voteFloor) >= 0
}

// markForgetful records in the slot v (the replica's stored term and vote) that a replica being opened may have lost
// entries, if that is the case; empty means that its log is empty. The mark is saved before the log changes, so that it
// survives the next restart. A slot without a term needs no write: it is saved with its first term, before the first
// entry.
func (p *Partition) markForgetful(v *slot, empty bool) error {
	next := v.value
	lost := p.existed || v.value.term > 0
	soleFounder := p.foundsAlone() // no other replica has a more complete log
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

// isForgetful reports whether the stored state marks this replica as possibly having lost entries: it is still catching
// up, or it was shut down uncleanly. The latter does not count for a log that is synced before every response.
func (p *Partition) isForgetful(state hardState) bool {
	return state.catchingUp || state.uncleanShutdown && !p.sync
}

// leavesUnsynced reports whether the node's previous process was killed and this one has not opened all the logs that
// it left, for example because the disk was full. Those logs have not been synced.
func (n *Node) leavesUnsynced() bool {
	return n.slots.previousKilled && slices.ContainsFunc(n.slots.unopened(), func(id PartitionID) bool {
		_, err := n.cfg.FS.Stat(n.partitionDir(id))
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// refuseLeader returns the response to an append or a snapshot that a replica that may have lost entries must not pass
// to Raft yet, or nil if the request may proceed. The response is errAwaitingTerm or, for the leader of an older term,
// the one that stale builds to depose it.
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

// checkVote returns errForgetful if this replica may have lost entries and must not yet vote in term for a candidate
// with the given log. The candidate may be this replica.
func (t *groupTransport) checkVote(term uint64, candidate logPosition) error {
	if r := t.forgetful.Load(); r != nil && !r.allowsVote(term, candidate) {
		return errForgetful
	}
	return nil
}

// refuseCandidate returns the response to a vote request that this replica must not pass to Raft, or nil. A candidate
// whose term is too low learns the right one, because it would otherwise try each term in between.
func (t *groupTransport) refuseCandidate(request *raft.RequestVoteRequest) transport.Wait {
	if r := t.forgetful.Load(); r != nil && request.Term < r.voteAbove {
		return func(context.Context) (any, error) { return &raft.RequestVoteResponse{Term: r.voteAbove}, nil }
	}
	if err := t.checkVoteRequest(request); err != nil {
		return failedWait(err)
	}
	return nil
}

// checkCampaign returns an error if this replica must not yet be a candidate in term: errForgetful if it may have lost
// entries, and errStarting while its node holds its elections.
func (t *groupTransport) checkCampaign(term uint64) error {
	if t.isHeld != nil && t.isHeld() {
		return errStarting
	}
	return t.checkVote(term, lastPosition(t.store.log))
}

// nextTerm returns the lowest term in which this replica would campaign.
func (t *groupTransport) nextTerm() uint64 { return max(t.term(), t.newestTerm.Load()) + 1 }

// readmitIfCaughtUp lets a replica that may have lost entries vote normally again, if its log has caught up. After a
// write it is called before the response is sent, so a leader that sees a follower caught up can rely on its vote.
func (t *groupTransport) readmitIfCaughtUp() {
	if r := t.forgetful.Load(); r != nil && r.isCaughtUp(lastPosition(t.store.log)) {
		t.becomeIntact()
	}
}

// becomeIntact clears, in memory and on disk, the mark that a replica may have lost entries, so that it votes normally
// again after it has caught up or won an election. It does nothing after a disk failure or during shutdown.
func (t *groupTransport) becomeIntact() {
	if t.forgetful.Load() == nil || t.store.failed.Load() || !t.background.begin() {
		return
	}
	defer t.background.done()
	t.completing.Lock()
	defer t.completing.Unlock()
	if t.forgetful.Load() == nil { // a concurrent call has done it
		return
	}
	t.markComplete()
	t.store.catchingUp.Store(false)
	t.forgetful.Store(nil)
}

// addInformants adds nodes to those that a replica that may have lost entries queries for their status, because they
// lead or vote in its Raft group. It reports whether any of them is new.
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

// dropConfirmations makes this leader discard the progress of a follower that has become forgetful (may have lost
// entries). Raft's own match index cannot be reset, so if it could still commit an entry, Raft is restarted. That needs
// more than three voters: with up to three, a follower's confirmation has already committed the entry.
func (g *group) dropConfirmations(node int32) {
	confirmed := g.transport.resetForgetfulFollower(node)
	voters := g.partition.Voters()
	if len(voters) > 3 && slices.Contains(voters, node) && confirmed > g.raft.CommitIndex() {
		g.partition.logger.Info("stepping down: a follower may have lost uncommitted entries that it confirmed", "follower", node)
		g.partition.restartGroup(g, errNotLeader)
	}
}

// UncleanVotes returns the number of times that a replica on this node was allowed to vote although its log may lack
// entries that it acknowledged.
func (n *Node) UncleanVotes() int64 { return n.uncleanVotes.Load() }

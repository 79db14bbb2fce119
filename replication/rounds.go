package replication

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
)

// This file holds the leader's side of an append. It solves one problem: a batch must be checked against the producer
// state of the log before it gets an index, but Raft stores it later, in another goroutine, or not at all. The check
// of a batch assumes that the batches accepted before it are stored. So if one is dropped, all later ones must be dropped too.
//
// A proposal is one caller's request to append an entry. It passes through these phases, or fails in any of them:
//
//	queued -> checking -> proposed -> storing -> stored -> completed
//
// A retry of a batch that the log already has skips proposed and storing.
//
// One caller at a time, the holder of the append token, takes all queued proposals and checks them. It passes the
// accepted ones to Raft together, as a round, and gives each a ticket, which is a serial number. Raft hands them to the
// store, the adapter that writes to the log. The store first claims each proposal by its ticket. If the claim fails,
// it writes a void entry instead, which takes the index but has no records.

// A round is a sequence of checked proposals that pass through Raft together.
//
// Invariants:
//
//   - entries is not empty, and entries[i] has the ticket firstTicket+i.
//   - The store has claimed exactly the entries whose tickets are below nextTicket. A claim out of order, or in another
//     term than that of the check, aborts the round: broken is set, and all unclaimed entries fail. So the stored part
//     of a round is always a prefix of it, and each stored batch follows all batches that it was checked against.
//   - pending is the number of entries in the phases proposed and storing. The round ends when that is 0.
//   - end is the offset after the last batch that the round has stored, or 0 if there is none. A retry in duplicates
//     can succeed only if its last offset is below end, which shows that the round has stored the same batch.
type round struct {
	term        uint64 // in which the proposals were checked
	firstTicket uint64
	nextTicket  uint64
	entries     []*proposal
	duplicates  []*proposal // retries whose originals are in entries; they are not stored, and share the originals' fate
	pending     int
	broken      bool
	end         int64
}

// A proposer serializes the appends of one replica, in rounds. It also publishes the leadership and how far the log is committed.
//
// Invariants, whenever mu is free:
//
//   - Only the holder of the append token checks and proposes. While there is a round, tokenHeld is set, so the next
//     check begins only when each proposal of that round is stored or has failed. It does not wait for their commit.
//   - If queue is not empty, the token is held, or a caller waits for it. Each holder calls runRounds in the end, so no
//     proposal stays queued. After a round, the caller of its first entry does so, even if that entry has failed.
//   - queue, uncommitted and guards are empty unless this replica leads. The end of a leadership fails all proposals
//     that have not completed, except those that are being checked or written, and the duplicates of a round that is
//     being written. These complete when the check or the write is done. A duplicate whose original the round has
//     already stored succeeds if its acks are satisfied.
//   - Proposals are queued only when the leadership is ready, which means that an entry of its own term is committed.
//   - Tickets are never reused, and the current round has the newest ones. So a proposal that has failed while it was
//     still in Raft's queue is never stored, and its caller may reuse the batch's memory.
//   - A proposal with acks=all succeeds only when its entry is committed, and is held by minInSync voters. Until then, it
//     waits in uncommitted. A retry waits likewise for its original, which a new leader could still remove. checkInSync
//     derives minInSync from min.insync.replicas. Transaction markers and entries without records need only the commit.
//   - In the view, lastStable <= highWatermark. Neither falls, unless the disk has lost committed entries (attachGroup).
//
// The token is a flag, not a lock: its holder does not hold mu. Callers run the rounds themselves, so that under load a
// batch costs its caller only one wake-up.
type proposer struct {
	p          *Partition
	checkRound func(*leaderTerm, []*proposal) // checkProposals; tests replace it

	// mu guards the fields below, up to view, and the rounds, proposals, guards and leader terms that they point to. It is
	// held only for a few instructions, also by Raft's goroutines.
	mu       sync.Mutex
	group    *group      // the running Raft instance with its log; notifications from replaced ones are ignored
	lead     *leaderTerm // nil while this replica does not lead
	refusal  error       // the error that callers get while lead is nil
	draining bool        // the partition is about to close, and accepts no more proposals
	closed   bool

	tokenHeld    bool             // a caller holds the append token
	tokenWaiters int              // number of callers without a proposal that wait for the token; they go before the queue
	queue        []*proposal      // in the phase queued
	round        *round           // nil between rounds
	lastTicket   uint64           // the newest ticket that was given out
	uncommitted  []*proposal      // in the phase stored
	watermark    watermark        // the newest entry known to be committed
	applied      uint64           // last index that the state machine has seen
	newestTerm   uint64           // newest term of another replica
	guards       map[int64]*Guard // by producer id; permits a batch to open a transaction

	idle      wakeup // no proposal is pending
	tokenFree wakeup // the append token was released
	moved     wakeup // the view was replaced
	progress  wakeup // a follower caught up further, or the leadership ended

	elected chan error // not nil while a new group elects this node, which the view already names as the leader

	transferring atomic.Bool // Partition.Transfer holds the append token

	view   atomic.Pointer[view] // readers load it without mu; it is replaced with mu held
	timers sync.Pool            // of *time.Timer; not global, since a timer must stay in the synctest bubble of its test
}

// A view is the state of a partition that readers see. It is replaced as a whole.
type view struct {
	leadership    Leadership
	highWatermark int64
	lastStable    int64
}

// A watermark describes the point up to which the log is committed.
type watermark struct {
	index         uint64
	term          uint64
	highWatermark int64
	lastStable    int64
}

// watermarkAt returns the watermark for a committed entry with the given index, term and end offset, adding the last
// stable offset from l. After a restart or an installed snapshot, the log start offset may be above highWatermark; it
// is then used instead, because everything below it is committed.
func watermarkAt(l *log.Log, index, term uint64, highWatermark int64) watermark {
	highWatermark = max(highWatermark, l.StartOffset())
	lastStable := l.LastStableOffset(highWatermark)
	// The last stable offset may be higher, because the log start offset may just have risen.
	return watermark{index: index, term: term, highWatermark: highWatermark, lastStable: min(lastStable, highWatermark)}
}

// runRounds checks the queued proposals and proposes the accepted ones together, as one round. The caller must
// hold the append token. It returns either with a round in progress, which keeps the token, or with the token released
// because the queue is empty or another caller is waiting for it.
func (o *proposer) runRounds() {
	for {
		lead, proposals := o.takeQueue()
		if lead == nil {
			return
		}
		o.checkOrRefuse(lead, proposals)
		if o.propose(lead, proposals) {
			return
		}
	}
}

// takeQueue removes and returns all queued proposals, with the current leader term. If there are none, or a caller is
// waiting in acquireToken, it releases the append token and returns nil. The queue is empty while this replica does not
// lead. The caller must hold the token.
func (o *proposer) takeQueue() (*leaderTerm, []*proposal) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.queue) == 0 || o.tokenWaiters > 0 {
		o.tokenHeld = false
		o.signalIdleLocked()
		return nil, nil
	}
	proposals := o.queue
	o.queue = nil
	for _, q := range proposals {
		q.phase = checking
	}
	return o.lead, proposals
}

// propose passes the accepted proposals to Raft together, as one round, or stores them directly if this node is the
// only member, and completes the rejected ones. The round keeps the append token until it ends. It returns false if no
// round was started, because no proposal was accepted or the leadership has ended since the check.
func (o *proposer) propose(lead *leaderTerm, proposals []*proposal) bool {
	o.mu.Lock()
	r := &round{term: lead.term, firstTicket: o.lastTicket + 1, nextTicket: o.lastTicket + 1, entries: proposals[:0]}
	for _, q := range proposals {
		switch {
		case o.lead != lead:
			o.completeLocked(q, o.notLeaderErrorLocked())
		case q.outcome == refused:
			o.completeLocked(q, q.err)
		case q.outcome == duplicate:
			o.awaitCommitLocked(q)
		case q.outcome == duplicateInRound:
			r.duplicates = append(r.duplicates, q)
		default:
			r.entries = append(r.entries, q) // filters in place; it never gets ahead of the loop
		}
	}
	if len(r.entries) == 0 {
		for _, q := range r.duplicates { // there are none unless a bug has changed the log during the check
			o.completeLocked(q, errNotLeader)
		}
		o.mu.Unlock()
		return false
	}
	r.pending = len(r.entries)
	for _, q := range r.entries {
		o.lastTicket++
		q.ticket = o.lastTicket
		q.phase = proposed
	}
	r.entries[0].startsNextRound = true
	o.round = r
	o.mu.Unlock()
	if lead.group.raft == nil {
		lead.group.storeRound(r)
		return true
	}
	for i, q := range r.entries { // if q has completed in the meantime, its data is no longer read
		lead.group.propose(command{kind: q.kind, term: lead.term, ticket: r.firstTicket + uint64(i), data: q.data})
	}
	return true
}

// notLeaderErrorLocked returns the error for an append while this replica does not lead: the one that ended its last
// leadership, or errNotLeader.
func (o *proposer) notLeaderErrorLocked() error {
	if o.refusal != nil {
		return o.refusal
	}
	return errNotLeader
}

// claimProposal returns the proposal for a Raft command's ticket and marks it as being stored. term
// is the term in which it was checked, and storeTerm that of the Raft entry. It returns nil for a command that must not
// be stored: one that was checked in another term, belongs to an aborted or ended round, or is out of order. The
// store then writes a void entry.
func (o *proposer) claimProposal(term, ticket, storeTerm uint64) *proposal {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.round
	if r == nil || r.broken || ticket < r.firstTicket || ticket >= r.firstTicket+uint64(len(r.entries)) {
		return nil
	}
	if term != storeTerm || ticket != r.nextTicket {
		o.abortRoundLocked(r, errNotLeader)
		return nil
	}
	q := r.entries[ticket-r.firstTicket]
	r.nextTicket++
	q.phase = storing
	return q
}

// abortRoundLocked marks r as broken, and fails with err all of its proposals that the store has not claimed.
func (o *proposer) abortRoundLocked(r *round, err error) {
	if r.broken {
		return
	}
	r.broken = true
	for _, q := range r.entries[r.nextTicket-r.firstTicket:] {
		o.completeLocked(q, err)
		r.pending--
	}
	o.endRoundLocked(r)
}

// finishStore handles the result err of the store's write of the claimed proposals. It fails them, completes them or
// lets them wait for their commit, and ends their round if none remain. If mark is not nil,
// the entries are committed up to it immediately, because this node is the only voter. After an error the store takes the
// replica offline, which fails the rest of the round.
func (o *proposer) finishStore(claimed []*proposal, err error, mark *watermark) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err == nil {
		for _, q := range claimed {
			o.emitAppendEventLocked(q)
		}
	}
	if mark != nil {
		o.advanceWatermarkLocked(*mark)
	} else if err == nil && len(claimed) > 0 {
		o.emitAdvanceEventLocked(*o.view.Load())
	}
	r := o.round
	for _, q := range claimed {
		r.pending--
		if err != nil {
			o.completeLocked(q, err)
			continue
		}
		if q.kind == log.KindBatch { // other entries have no offsets
			r.end = max(r.end, q.last+1)
		}
		o.awaitCommitLocked(q)
	}
	if r != nil {
		o.endRoundLocked(r)
	}
	if mark != nil {
		o.completeCommittedLocked()
	}
}

// awaitCommitLocked completes a stored proposal immediately if its acks allow it, and otherwise adds it to those that
// wait for their commit. It does not block. A duplicate waits like the original, which could still be truncated until
// it is committed.
func (o *proposer) awaitCommitLocked(q *proposal) {
	q.phase = stored
	if q.outcome != accepted {
		o.emitAppendEventLocked(q)
	}
	switch {
	case q.acks != -1 || o.isCommittedLocked(q):
		o.completeLocked(q, nil)
	case o.lead == nil: // the leadership ended while the store was writing it
		o.completeLocked(q, o.notLeaderErrorLocked())
	case q.expired:
		o.completeLocked(q, kerr.RequestTimedOut)
	default:
		if q.timeout > 0 {
			q.storedAt = time.Now()
		}
		o.uncommitted = append(o.uncommitted, q)
	}
}

// endRoundLocked ends r, the current round, if all of its proposals are stored or rejected. It resolves the duplicates
// within the round, and wakes the caller that starts the next round.
func (o *proposer) endRoundLocked(r *round) {
	if r.pending > 0 {
		return
	}
	for _, q := range r.duplicates {
		if q.last < r.end {
			q.coveredBy = r.entries[r.nextTicket-r.firstTicket-1].index
			o.awaitCommitLocked(q)
		} else {
			o.completeLocked(q, errNotLeader)
		}
	}
	o.round = nil
	r.entries[0].roundEnded = true
	wakeCaller(r.entries[0])
}

// isCommittedLocked reports whether q is committed on as many replicas as it requires. An entry that raises the log start
// offset must also be applied.
func (o *proposer) isCommittedLocked(q *proposal) bool {
	switch {
	case q.kind == log.KindLogStart:
		return o.applied >= q.index
	case q.index == 0:
		return o.watermark.highWatermark > q.last && o.hasEnoughReplicas(q, q.coveredBy)
	default:
		return o.watermark.index >= q.index && o.hasEnoughReplicas(q, q.index)
	}
}

// hasEnoughReplicas reports whether as many voters hold the entry at index as q's min.insync.replicas requires.
func (o *proposer) hasEnoughReplicas(q *proposal, index uint64) bool {
	return q.minInSync == 0 || o.p.countHolding(index) >= q.minInSync
}

// completeCommittedLocked completes the waiting proposals that are now committed, and removes them from o.uncommitted.
func (o *proposer) completeCommittedLocked() {
	rest := o.uncommitted[:0]
	for _, q := range o.uncommitted {
		if o.isCommittedLocked(q) {
			o.completeLocked(q, nil)
			continue
		}
		rest = append(rest, q)
	}
	clear(o.uncommitted[len(rest):])
	o.uncommitted = rest
	o.signalIdleLocked()
}

// completeLocked sets the result of q to err and wakes its caller, which may then reuse the batch's memory. An error is
// marked with ErrRefused if the batch is certainly not in the log.
func (o *proposer) completeLocked(q *proposal, err error) {
	if err != nil && q.index == 0 && q.outcome != duplicate && q.outcome != duplicateInRound {
		err = refusedError{err}
	}
	q.phase = completed
	q.err = err
	wakeCaller(q)
}

func wakeCaller(q *proposal) {
	select {
	case q.wake <- struct{}{}:
	default: // a signal is already pending
	}
}

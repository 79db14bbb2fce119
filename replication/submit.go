package replication

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// This file contains the caller's side of an append: it queues a proposal, waits for the result, and sometimes has to
// start the next round.

// submit queues the proposal q, or fails it if this replica does not accept appends. If no other caller holds or awaits
// the append token, this caller acquires it and passes the queued proposals to Raft.
func (o *proposer) submit(q *proposal) {
	o.mu.Lock()
	if o.lead == nil || !o.lead.ready || o.lead.yields > 0 || o.draining {
		o.completeLocked(q, o.notLeaderErrorLocked())
		o.mu.Unlock()
		return
	}
	o.queue = append(o.queue, q)
	leads := !o.tokenHeld && o.tokenWaiters == 0
	o.tokenHeld = o.tokenHeld || leads
	o.mu.Unlock()
	if leads {
		o.runRounds()
	}
}

// await blocks until the proposal q has completed, and passes the next queued proposals to Raft if that falls to this
// caller. While q is queued or waiting for its commit, await gives up when ctx is done. It never gives up while q is
// being checked or stored, because the store may be reading the batch. q's deadline ends only the wait for the commit.
func (o *proposer) await(ctx context.Context, q *proposal) {
	done := ctx.Done()
	var timer *time.Timer
	var late <-chan time.Time
	if !q.deadline.IsZero() {
		timer = o.takeTimer(time.Until(q.deadline))
		defer o.timers.Put(timer)
		defer timer.Stop()
		late = timer.C
	}
	for {
		startRound, isDone := o.nextAction(q)
		if startRound {
			o.runRounds()
			continue
		}
		if isDone {
			return
		}
		select {
		case <-q.wake:
		case <-done:
			done = nil
			o.withdraw(q, ctx.Err())
		case <-late:
			if left := o.handleDeadline(q); left > 0 {
				timer.Reset(left)
			}
		}
	}
}

// handleDeadline ends the wait of q, whose timer has fired. If q has time left, because its timeout begins when it is
// stored, it only returns the time until the next call.
func (o *proposer) handleDeadline(q *proposal) (left time.Duration) {
	o.mu.Lock()
	phase, storedAt := q.phase, q.storedAt
	o.mu.Unlock()
	switch {
	case q.timeout > 0 && phase == queued && o.transferring.Load():
		o.withdraw(q, context.DeadlineExceeded)
		return 0
	case q.timeout > 0 && phase < stored:
		return q.timeout
	case q.timeout > 0 && phase == stored:
		if left := q.timeout - time.Since(storedAt); left > 0 {
			return left
		}
	}
	o.expireProposal(q, context.DeadlineExceeded)
	return 0
}

// takeTimer returns a timer that fires after d, reusing one from the pool if possible.
func (o *proposer) takeTimer(d time.Duration) *time.Timer {
	if timer, ok := o.timers.Get().(*time.Timer); ok {
		timer.Reset(d)
		return timer
	}
	return time.NewTimer(d)
}

// nextAction reports whether the caller waiting for q must now start the next round (pass the queued proposals to
// Raft), or whether q has completed and it may return. If both are false, it must keep waiting.
func (o *proposer) nextAction(q *proposal) (startRound, isDone bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if q.startsNextRound && q.roundEnded {
		q.startsNextRound = false
		return true, false
	}
	return false, q.phase == completed && !q.startsNextRound
}

// withdraw cancels q with a timeout error that wraps cause. A proposal that is still queued is removed and never
// stored; otherwise only the wait for its commit ends.
func (o *proposer) withdraw(q *proposal, cause error) {
	o.mu.Lock()
	if q.phase == queued {
		o.queue = removeProposal(o.queue, q)
		o.completeLocked(q, timedOut(cause))
	}
	o.mu.Unlock()
	o.expireProposal(q, cause)
}

// expireProposal ends the wait for the commit of q with a timeout error that wraps cause. If q is not stored yet, it
// still will be, and awaitCommitLocked then completes it.
func (o *proposer) expireProposal(q *proposal, cause error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	q.expired = true
	if q.phase == stored {
		o.uncommitted = removeProposal(o.uncommitted, q)
		o.completeLocked(q, timedOut(cause))
	}
	o.signalIdleLocked() // a closing partition may have waited only for q
}

func timedOut(cause error) error {
	return fmt.Errorf("%w: %w", cause, kerr.RequestTimedOut)
}

func removeProposal(list []*proposal, q *proposal) []*proposal {
	return slices.DeleteFunc(list, func(other *proposal) bool { return other == q })
}

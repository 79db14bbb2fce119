package txn

import (
	"container/heap"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/replication/shard"
)

const (
	// abortRetry is the delay before a failed abort of a timed-out transaction, or a failed search for such transactions, is retried.
	abortRetry = 500 * time.Millisecond
	// maxConcurrentAborts limits the concurrent aborts in one partition.
	maxConcurrentAborts = 64
)

// updateTimeout schedules the timeout of a transaction that has just started, and cancels it when the transaction is no
// longer open. It is called for each stored change: the start, an added partition, the end. Each of them sets
// LastUpdate. Adding the same partition again, or records to it, stores nothing. As in Kafka, the timeout counts from
// the start.
func (v *view) updateTimeout(e *entry, now time.Time) {
	switch {
	case e.txn.State != Ongoing:
		v.cancelTimeout(e)
	case e.heapIndex < 0: // it has just started: every open transaction is in the heap
		v.scheduleTimeout(e, e.timesOutAt(now, 0))
	}
}

// resumeTimeout schedules the remaining timeout of an open transaction on a new leader, which has only the stored
// times, StartTime and LastUpdate.
func (v *view) resumeTimeout(e *entry, now time.Time) {
	if e.txn.State == Ongoing {
		v.scheduleTimeout(e, e.timesOutAt(now, now.Sub(time.UnixMilli(e.txn.StartTime))))
	}
}

// timesOutAt returns when a transaction times out if it has already been open for the duration open at now; the result
// is never before now. open can be negative, because the clocks of two leaders may differ, and then counts as zero.
func (e *entry) timesOutAt(now time.Time, open time.Duration) time.Time {
	left := e.txn.Timeout - max(open, 0)
	return now.Add(max(left, 0))
}

// scheduleTimeout sets when an open transaction times out.
func (v *view) scheduleTimeout(e *entry, due time.Time) {
	v.cancelTimeout(e)
	e.due = due
	heap.Push(&v.due, e)
	if v.nextCheck.IsZero() || due.Before(v.nextCheck) {
		v.term.partition.wakeTimeouts()
	}
}

func (v *view) cancelTimeout(e *entry) {
	if e.heapIndex >= 0 {
		heap.Remove(&v.due, e.heapIndex)
	}
}

func (p *partition) wakeTimeouts() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// watchTimeouts aborts transactions as they time out, until the partition is closed. It sleeps until the earliest
// timeout in the heap of all open transactions.
func (p *partition) watchTimeouts() {
	var aborts sync.WaitGroup
	defer aborts.Wait()
	slots := make(chan struct{}, maxConcurrentAborts)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-p.wake:
		case <-timer.C:
		case <-p.ctx.Done():
			return
		}
		over, next := p.findTimedOut()
		for _, one := range over {
			select {
			case slots <- struct{}{}:
			case <-p.ctx.Done():
				return
			}
			aborts.Go(func() {
				p.tryAbort(one)
				<-slots
			})
		}
		timer.Stop()
		if !next.IsZero() {
			timer.Reset(next.Sub(p.c.now()))
		}
	}
}

// findTimedOut returns the transactions that have timed out, and when to check again. A zero next means that no check
// is needed until a new leadership or transaction wakes watchTimeouts.
func (p *partition) findTimedOut() (over []timedOut, next time.Time) {
	err := p.shard.View(p.ctx, func(v *view) { over, next = v.takeTimedOut(p.c.now()) })
	if err != nil && (!errors.Is(err, kerr.NotCoordinator) || errors.Is(err, shard.ErrFenced)) {
		next = p.c.now().Add(abortRetry)
	}
	return over, next
}

// takeTimedOut returns the transactions that have timed out, and reschedules them in case their abort fails. next is
// when to check again, or zero if no transaction is open.
func (v *view) takeTimedOut(now time.Time) (timedOut []timedOut, next time.Time) {
	for len(v.due) > 0 && !v.due[0].due.After(now) {
		e := v.due[0]
		timedOut = append(timedOut, newTimedOut(e))
		e.due = now.Add(abortRetry)
		heap.Fix(&v.due, 0)
	}
	if len(v.due) > 0 {
		next = v.due[0].due
	}
	v.nextCheck = next
	return timedOut, next
}

// findLate returns, after the cluster's clock was moved forward, the transactions that have timed out and whose abort
// is not complete. It computes timeouts from StartTime, so that it includes those that watchTimeouts has already found.
func (p *partition) findLate() (late []timedOut) {
	_ = p.shard.View(p.ctx, func(v *view) { // watchTimeouts looks again if this fails
		now := p.c.now()
		for _, e := range v.entries {
			one := newTimedOut(e)
			one.late = now.Sub(time.UnixMilli(e.txn.StartTime)) - e.txn.Timeout
			switch {
			case one.late < 0:
			case e.txn.State == Ongoing:
				late = append(late, one)
			case e.txn.State == PrepareAbort:
				one.late = 0 // it may have been aborted for another reason
				late = append(late, one)
			}
		}
	})
	return late
}

// A timedOut identifies a transaction that has timed out.
type timedOut struct {
	id            string
	producerID    int64
	producerEpoch int16
	start         int64
	late          time.Duration // time since it timed out
}

func newTimedOut(e *entry) timedOut {
	return timedOut{id: e.id, producerID: e.txn.ProducerID, producerEpoch: e.txn.ProducerEpoch, start: e.txn.StartTime}
}

// is reports whether t is the transaction that o identifies and is still open.
func (o timedOut) is(t *Transaction) bool {
	return t != nil && t.State == Ongoing && t.ProducerID == o.producerID && t.ProducerEpoch == o.producerEpoch && t.StartTime == o.start
}

// tryAbort makes one attempt to abort a timed-out transaction, and logs the result. After a failure, the transaction
// stays scheduled for a retry.
func (p *partition) tryAbort(o timedOut) {
	aborted, err := p.abortTimedOut(p.ctx, o)
	switch {
	case err != nil && p.ctx.Err() == nil:
		p.logger.Info("could not abort a timed-out transaction, trying again", "transactional_id", o.id, "err", err)
	case aborted:
		p.logger.Info("transaction timed out, aborting it",
			"transactional_id", o.id, "producer_id", o.producerID, "producer_epoch", o.producerEpoch)
	}
}

// abortTimedOut aborts a transaction that timed out and fences its producer (KIP-98,
// KIP-588), unless the transaction has ended already.
func (p *partition) abortTimedOut(ctx context.Context, o timedOut) (aborted bool, err error) {
	_, err = p.update(ctx, o.id, func(t *Transaction, newID int64, now time.Time) (outcome, error) {
		if aborted = o.is(t); !aborted {
			return outcome{}, nil
		}
		out, err := decideFence(t, fenceRequest{newID: newID, serverVersion: p.c.cfg.TransactionVersion(), now: now})
		out.reason = whyTimeout
		return out, err
	})
	return aborted && err == nil, err
}

// A dueHeap is a heap of open transactions, the next to time out first.
type dueHeap []*entry

func (h dueHeap) Len() int           { return len(h) }
func (h dueHeap) Less(i, j int) bool { return h[i].due.Before(h[j].due) }

func (h dueHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex, h[j].heapIndex = i, j
}

// Push adds an *entry (heap.Interface).
func (h *dueHeap) Push(x any) {
	e := x.(*entry)
	e.heapIndex = len(*h)
	*h = append(*h, e)
}

// Pop removes the last entry (heap.Interface).
func (h *dueHeap) Pop() any {
	old := *h
	e := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	e.heapIndex = -1
	return e
}

package explain

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/history"
	"github.com/oncelog/oncelog/protocol/event"
)

// partials returns an explanation for each transaction that has ended without a part of its records, and satisfies wanted.
func (a *Audit) partials(wanted func(*event.Event) bool) (found []Explanation) {
	for _, t := range a.history.Transactions {
		if t.End == nil {
			continue
		}
		cause, evidence := lateEnd(t)
		x, outcome := Explanation{Problem: Partial, Cause: cause}, map[bool]string{true: "committed", false: "aborted"}[t.Committed]
		if cause != "" {
			outcome += ", and may be incomplete"
		} else if failed := history.First(a.attempts, func(one *attempt) bool { return a.lacks(t, one) }); failed != nil {
			x.Cause, x.Batch, evidence = SendFailed, failed.Event.Event, []*history.Event{failed.Event}
			outcome += " without records that were sent to " + failed.Place()
		} else {
			continue
		}
		evidence = append(evidence, t.End)
		wantsEvidence := slices.ContainsFunc(evidence, func(e *history.Event) bool { return wantsWith(wanted, e, t) })
		if wantsEvidence || slices.ContainsFunc(t.Offsets, func(c *history.Commit) bool { return wanted(c.Event.Event) }) {
			x.Range, x.Because, x.Do = contentsOf(t), factsOf(evidence...), x.Cause.Do()
			x.Range.title = fmt.Sprintf("a transaction of %s was %s", t.ID, outcome)
			found = append(found, x)
		}
	}
	return found
}

// contentsOf returns the range of the first batch of t, with a text that also names the others.
func contentsOf(t *history.Transaction) *Range {
	r := &Range{Partition: -1, First: -1, Last: -1, TransactionalID: t.ID, Client: t.Begin.Client, subject: *t.End.Event}
	if len(t.Batches) > 0 {
		b := t.Batches[0]
		r.Topic, r.Partition, r.First, r.Last = b.Topic, b.Partition, b.Offset, b.LastOffset
		r.Text = "its end " + map[bool]string{true: "commits ", false: "aborts "}[t.Committed] + someOf(batchNames(t))
	}
	return r
}

// lacks reports whether t is committed without a batch that was sent for it.
func (a *Audit) lacks(t *history.Transaction, one *attempt) bool {
	if !t.Committed || one.Result == history.TakenForRetry || !one.SameEpoch(t.Begin) {
		return false
	}
	// Under TV2, the coordinator does not know a transaction before its first valid batch, but each transaction has its own epoch.
	hasOwnEpoch := t.End.ProducerEpoch != t.Begin.ProducerEpoch
	if !one.Before(t.End) || one.Before(t.Begin) && !hasOwnEpoch {
		return false
	}
	if one.fate == fateMissing {
		return true
	}
	untraced := one.Sequence >= 0 && (one.fate == fateUnknown || one.write.After(t.End))
	return untraced && !slices.ContainsFunc(t.Batches, one.BeginsIn) && a.history.CoversWritesSince(t.Begin)
}

// lateEnd returns a cause and its evidence if the EndTxn that ended t seems to be that of an earlier transaction. Under TV1,
// both have the same epoch, so the coordinator cannot tell them apart.
func lateEnd(t *history.Transaction) (cause Cause, evidence []*history.Event) {
	if !t.EndedByClient() || t.Previous == nil || !t.End.SameEpoch(t.Previous.Begin) {
		return "", nil
	}
	for _, r := range history.After(t.Rejections, t.End) {
		if takesForOpen(r, t) {
			cause, evidence = MaybeLateEnd, append(evidence, r.Event)
		}
	}
	if fault := t.End.InTransitAt(t.Begin.At); fault != nil {
		return LateEnd, append(evidence, fault)
	}
	return cause, evidence
}

// takesForOpen reports whether the rejection r shows that the producer went on as if the ended transaction t were open.
func takesForOpen(r *history.Rejection, t *history.Transaction) bool {
	notOpen := r.Err() == kerr.InvalidTxnState || r.Err() == kerr.TransactionAbortable
	if !notOpen || !r.SameEpoch(t.End) || r.InTransitAt(t.End.At) != nil {
		return false
	}
	return r.API == t.End.API || t.End.Connection() != t.Begin.Connection() // a late request comes on an abandoned connection
}

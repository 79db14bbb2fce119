package explain

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// partials returns an explanation for each transaction that has ended without a part of its records, and satisfies wanted.
func (a *Audit) partials(wanted func(*event.Event) bool) (found []Explanation) {
	for _, t := range a.history.Transactions {
		if t.End == nil {
			continue
		}
		cause, evidence := lateEnd(t)
		x := Explanation{Problem: Partial, Cause: cause, Do: cause.Do()}
		if cause == "" {
			failed, cause := a.lackedBy(t)
			if failed == nil {
				continue
			}
			x.Cause, x.Batch, evidence = cause, failed.Event.Event, []*history.Event{failed.Event}
			x.Records, x.Do = failed.fate.text(failed.write), cause.Do()+resendAdvice[failed.fate]
		}
		outcome := map[bool]string{true: "committed", false: "aborted"}[t.Committed] + ", and may be incomplete"
		if x.Cause == SendFailed {
			outcome = "committed without records that were sent to " + x.Batch.Place()
		}
		evidence = append(evidence, t.End)
		wantsEvidence := slices.ContainsFunc(evidence, func(e *history.Event) bool { return wantsWith(wanted, e, t) })
		if wantsEvidence || slices.ContainsFunc(t.Offsets, func(c *history.Commit) bool { return wanted(c.Event.Event) }) {
			x.Range, x.Because = contentsOf(t), factsOf(evidence...)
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

// resendAdvice ends the advice for a transaction that lacks records, unless they were stored later.
var resendAdvice = map[fate]string{
	fateMissing: ". Send the missing records again",
	fateUnknown: ". Send the records again if they are missing",
}

// lackedBy returns the newest batch with the worst fate among those that t lacks, or nil. The cause is SendFailed if any of them has it.
func (a *Audit) lackedBy(t *history.Transaction) (worst *attempt, cause Cause) {
	for _, one := range a.attempts {
		own := a.lacks(t, one)
		if own != "" && (worst == nil || one.fate > worst.fate) {
			worst = one
		}
		if own == SendFailed || cause == "" {
			cause = own
		}
	}
	return worst, cause
}

// lacks returns SendFailed if t is committed without a batch that was sent for it, also if a later transaction has its records.
// Under TV2, a client can give up a transaction whose first send has failed, and send no EndTxn, so that its next one has the same
// epoch. Unless its records are missing, such a batch gets MaybeSendFailed, and only if t has not reused its sequence number.
func (a *Audit) lacks(t *history.Transaction, one *attempt) Cause {
	if !t.Committed || one.Result == history.TakenForRetry || !one.SameEpoch(t.Begin) {
		return ""
	}
	// Under TV2, the coordinator does not know a transaction before its first valid batch, but each transaction has its own epoch.
	hasOwnEpoch := t.End.ProducerEpoch != t.Begin.ProducerEpoch
	if !one.Before(t.End) || one.Before(t.Begin) && !hasOwnEpoch {
		return ""
	}
	isInside := !hasOwnEpoch || len(t.Batches) > 0 && t.Batches[0].Before(one.Event) || len(t.Offsets) > 0 && t.Offsets[0].Before(one.Event)
	isSkipped := one.Sequence >= 0 && !slices.ContainsFunc(t.Batches, one.BeginsIn)
	isAbsent := (one.write.After(t.End) || one.fate == fateUnknown && isSkipped) && a.history.CoversWritesSince(t.Begin)
	switch {
	case one.fate == fateMissing, isAbsent && isInside:
		return SendFailed
	case isAbsent && isSkipped:
		return MaybeSendFailed
	}
	return ""
}

// lateEnd returns a cause and its evidence if the EndTxn that ended t seems to be that of an earlier transaction. Under TV1,
// both have the same epoch, so the coordinator cannot tell them apart.
//
// It finds a late request only if a fault rule has delayed it, or if the producer's next request is
// rejected.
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

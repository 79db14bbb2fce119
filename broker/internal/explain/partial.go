package explain

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// partials returns an explanation for each transaction that has ended without a part of its records, and satisfies wanted.
func (a *Audit) partials(wanted func(*event.Event) bool) (found []Explanation) {
	for _, t := range a.requests.transactions {
		if t.ended < 0 {
			continue
		}
		p, outcome := past{all: a.all}, map[bool]string{true: "committed", false: "aborted"}[t.committed]
		x := Explanation{Problem: Partial}
		x.Cause, p.shown = a.lateEnd(t)
		if i := slices.IndexFunc(a.attempts, func(one *attempt) bool { return a.lacks(t, one) }); i >= 0 && x.Cause == "" && t.committed {
			x.Cause, x.Batch, p.shown = SendFailed, &a.attempts[i].Event, []int{a.attempts[i].at}
			outcome += " without records that were sent to " + x.Batch.Place()
		} else if x.Cause == "" {
			continue
		} else {
			outcome += ", and may be incomplete"
		}
		p.show(t.ended)
		if slices.ContainsFunc(slices.Concat(p.shown, t.writes, t.offsets), func(i int) bool { return wanted(&a.all[i]) }) {
			x.Range, x.Because, x.Do = a.contentsOf(t), p.because(), x.Cause.Do()
			x.Range.title = fmt.Sprintf("a transaction of %s was %s", t.id, outcome)
			found = append(found, x)
		}
	}
	return found
}

// contentsOf returns the range of the first batch of t, with a text that also names the others.
func (a *Audit) contentsOf(t *transaction) *Range {
	r := &Range{Partition: -1, First: -1, Last: -1, TransactionalID: t.id, Client: a.all[t.began].Client, subject: a.all[t.ended]}
	var names []string
	for _, i := range t.writes {
		names = append(names, event.Offsets(a.all[i].Offset, a.all[i].LastOffset)+" of "+a.all[i].Place())
	}
	if len(names) > 0 {
		e := &a.all[t.writes[0]]
		r.Topic, r.Partition, r.First, r.Last = e.Topic, e.Partition, e.Offset, e.LastOffset
		r.Text = "its end " + map[bool]string{true: "commits ", false: "aborts "}[t.committed] + someOf(names)
	}
	return r
}

// lacks reports whether a batch was sent for the ended transaction t, and is not stored in it. Under TV2, the coordinator
// does not know a transaction before its first valid batch, but each transaction has its own epoch.
func (a *Audit) lacks(t *transaction, one *attempt) bool {
	first, last := &a.all[t.began], &a.all[t.ended]
	belongs := one.ProducerID == first.ProducerID && one.ProducerEpoch == first.ProducerEpoch && one.at < t.ended &&
		(one.at > t.began || last.ProducerEpoch != first.ProducerEpoch)
	if !belongs || one.Kind == event.Duplicate {
		return false
	}
	retried := slices.ContainsFunc(t.writes, func(i int) bool { return one.hasSequence(&write{Event: &a.all[i]}) })
	untraced := one.Sequence >= 0 && (one.fate == fateUnknown || one.write > t.ended)
	return one.fate == fateMissing || untraced && !retried && seesWritesSince(a.all, t.began)
}

// lateEnd returns a cause and its evidence if the EndTxn that ended t seems to be that of an earlier transaction. Under TV1,
// both have the same epoch, so the coordinator cannot tell them apart.
func (a *Audit) lateEnd(t *transaction) (cause Cause, evidence []int) {
	if t.ended < 0 || t.previous == nil {
		return "", nil
	}
	end := &a.all[t.ended]
	sameEpoch := func(e *event.Event) bool {
		return e.ProducerID == end.ProducerID && e.ProducerEpoch == end.ProducerEpoch
	}
	if end.API != kmsg.EndTxn.Int16() || !sameEpoch(&a.all[t.previous.began]) {
		return "", nil
	}
	for _, i := range t.rejected { // the producer goes on as if t were open
		e := &a.all[i]
		goesOn := e.API == end.API || connectionOf(end) != connectionOf(&a.all[t.began])
		notOpen := realCode(e) == kerr.InvalidTxnState.Code || realCode(e) == kerr.TransactionAbortable.Code
		if i > t.ended && goesOn && sameEpoch(e) && notOpen && a.requests.delayedSince(e, end.At) < 0 {
			cause, evidence = MaybeLateEnd, append(evidence, i)
		}
	}
	if fault := a.requests.delayedSince(end, a.all[t.began].At); fault >= 0 {
		return LateEnd, append(evidence, fault)
	}
	return cause, evidence
}

// delayedSince returns the index of a fault event that shows that the request of e was sent before the time at, or -1.
func (x *requestIndex) delayedSince(e *event.Event, at int64) int {
	for _, i := range x.injected[e.TransactionalID] {
		o := &x.all[i]
		same := o.API == e.API && o.Correlation == e.Correlation // a copy comes on another connection
		if same && o.At-int64(o.Took) < at && at <= o.At && max(o.At-e.At, e.At-o.At) <= moment {
			return i
		}
	}
	return -1
}

// endedBy returns the transaction that the event e has ended, or nil. a may be nil.
func (a *Audit) endedBy(e *event.Event) *transaction {
	if a != nil {
		for _, t := range a.requests.transactions {
			if t.ended >= 0 && a.all[t.ended] == *e {
				return t
			}
		}
	}
	return nil
}

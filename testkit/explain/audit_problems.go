package explain

import (
	"fmt"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// duplicates returns an explanation for each range of copies or of suspicious equal records whose write satisfies wanted.
func (a *Audit) duplicates(wanted func(*event.Event) bool, limit int) (found []Explanation) {
	newest := slices.SortedStableFunc(slices.Values(a.Copies), func(c, d Copy) int { return d.later.Compare(c.later) })
	count := map[Problem]int{}
	for _, c := range newest {
		problem := Duplicated
		if !c.proven() {
			problem = Equal
		}
		if count[problem] == limit || !wanted(c.later.Event) {
			continue
		}
		count[problem]++
		x := aboutBatch(problem, c.Cause, c.later, c.earlier, c.later, c.evidence)
		x.Batch.Offset, x.Batch.LastOffset = c.Second, c.Second+c.Count-1
		x.Do, x.copy = c.advice(), &c
		found = append(found, x)
	}
	return found
}

// advice returns the advice for a copy that the audit has found.
func (c *Copy) advice() string {
	switch first, second := c.earlier, c.later; {
	case c.Cause == Reconnected && c.followsFault():
		return ifResentOrRetried
	case second.ProducerID < 0 || c.Cause == Forgotten || c.Cause == NewProducer || c.Cause == Crashed:
		return c.Cause.Do()
	case c.Cause == Delayed && !c.repeatsTransaction:
		return ifResent
	case first.TransactionalID != "":
		return CommitRepeated.Do()
	case first.ProducerID != second.ProducerID:
		return "idempotence cannot prevent a duplicate from a new producer: " + ownKeys
	case first.ProducerEpoch != second.ProducerEpoch:
		return "the producer sent it again in a new epoch, as some do after a record has timed out. " +
			"Let it retry for longer (delivery.timeout.ms), and " + ownKeys
	}
	return ownKeys
}

// losses returns an explanation for each batch that satisfies wanted, and that was dropped on its way and is not known to be stored,
// or that was wrongly taken for a retry. It includes the transactions that lack records.
func (a *Audit) losses(wanted func(*event.Event) bool) (found []Explanation) {
	listed := map[string]bool{} // a client can send the same records many times in vain
	for _, one := range a.attempts {
		records, before := fmt.Sprintf("%q %q %x", one.Client, one.Topic, one.Records), len(found)
		switch {
		case one.fate == fateStored || !wanted(one.Event.Event):
		case one.isMistaken(): // the sentence of its own event repeats the broker's mistake
			found = append(found, aboutBatch(Lost, ReusedID, one.Event, one.write))
		case one.Result == history.Rejected: // the client got an error, which is explained as a rejection
		case one.Result == history.Dropped && one.isUncommitted(a.history):
		case one.Records != nil && listed[records]:
		case one.fate == fateOtherHeaders:
			x := aboutBatch(Unknown, NeverArrived, one.Event, one.Event, one.write)
			if one.Result == history.TakenForRetry {
				x = aboutBatch(Unknown, ReusedID, one.Event, one.write)
			}
			x.Records, x.Do = one.fate.text(one.write), ifSameRecords
			found = append(found, x)
		case one.Result != history.Dropped:
		case one.fate == fateMissing:
			found = append(found, a.explainMissing(one))
		default:
			x := aboutBatch(Unknown, NeverArrived, one.Event, one.Event)
			x.Do = "look for the records with oncelog find: the events and the log no longer show whether the client sent them again"
			found = append(found, x)
		}
		listed[records] = listed[records] || len(found) > before
	}
	return append(found, a.partials(wanted)...)
}

// explainMissing explains a batch that was dropped on its way, and whose records no other request has stored.
func (a *Audit) explainMissing(one *attempt) Explanation {
	x := aboutBatch(Lost, NeverArrived, one.Event, one.Event)
	switch {
	case one.TransactionalID != "" && !one.hasCommittedEpoch(a.history):
		x.Problem, x.Do = Unknown, ifNotRepeated
	case one.TransactionalID == "" && a.mayHaveEndedWaiting(one):
		x.Problem, x.Do, x.onlyDropped = Unknown, "", true
		return x
	case one.Action == event.NoResponse:
		x.Do += ". With acks=0, it cannot notice a loss, so " + library.UseAcksAll
	}
	if a.mayStillRetry(one.Attempt) {
		x.Do = ifStillRetrying + x.Do
	}
	return x
}

// mayHaveEndedWaiting reports whether a rule has left a batch without a response, and nothing shows that its producer went on:
// neither a later batch with its producer id, nor other records of its connection that were sent again. A program that is killed
// at that point gets its input again, and may write other records for it.
func (a *Audit) mayHaveEndedWaiting(one *attempt) bool {
	conn := one.Connection()
	hang := history.First(a.history.Hits(), func(hit *history.Hit) bool { return hit.Hangs() && hit.Connection() == conn })
	if hang == nil {
		return false
	}
	isOwn := func(b *history.Batch) bool { return one.ProducerID >= 0 && b.ProducerID == one.ProducerID }
	isResent := func(other *attempt) bool { return other.Connection() == conn && other.fate < fateUnknown }
	isCopied := func(c Copy) bool { return c.evidence == hang.Event }
	return !slices.ContainsFunc(history.After(a.history.Batches, one.Event), isOwn) &&
		!slices.ContainsFunc(a.attempts, isResent) && !slices.ContainsFunc(a.Copies, isCopied)
}

// isMistaken reports whether the broker took the batch for a retry, although it was none.
func (a *attempt) isMistaken() bool {
	return a.Result == history.TakenForRetry && a.fate == fateMissing
}

const ifNotRepeated = "check that the program has repeated this work: the events show no commit of its transaction"

// hasCommittedEpoch reports whether a transaction with the batch's producer epoch is committed. Otherwise the program may
// have aborted, and repeated the work with other records.
func (a *attempt) hasCommittedEpoch(h *history.History) bool {
	return slices.ContainsFunc(h.Transactions, func(t *history.Transaction) bool { return t.Committed && t.Begin.SameEpoch(a.Event) })
}

// isUncommitted reports whether the batch was sent for a transaction that is open or aborted. No
// read_committed consumer would have got it, so its absence is no loss. If the program passes the
// transaction's input nevertheless, that is an InputPassed.
func (a *attempt) isUncommitted(h *history.History) bool {
	if a.TransactionalID == "" {
		return false
	}
	ofID := func(t *history.Transaction) bool { return t.ID == a.TransactionalID }
	if t := history.Last(h.Transactions, func(t *history.Transaction) bool {
		return ofID(t) && t.Begin.Before(a.Event) && t.Begin.SameEpoch(a.Event)
	}); t != nil {
		return !t.Committed
	}
	// Under TV2, the coordinator does not learn of a transaction whose first request is dropped, so no
	// other rule checks its input. A new producer begins at the offsets of the last committed one.
	next := history.First(h.Transactions, func(t *history.Transaction) bool { return ofID(t) && t.Begin.After(a.Event) })
	restart := history.First(history.After(h.Fences, a.Event), func(f *history.Fence) bool {
		return f.TransactionalID == a.TransactionalID && f.ByClient
	})
	return h.SendsOffsets(a.TransactionalID) && (next == nil || restart != nil && restart.Before(next.Begin))
}

// amend adds to the explanation of a rejected request what the logs and the cluster show: whether its records were stored by
// another request, and whether a retry can succeed.
func (a *Audit) amend(x *Explanation) {
	r := x.rejection
	if x.Cause == NotAdded || x.Cause == NothingOpen {
		for _, t := range a.history.Transactions {
			if cause, evidence := lateEnd(t); slices.Contains(evidence, r.Event) {
				x.Cause, x.Do = cause, cause.Do()
			}
		}
	}
	stored := a.nameFate(x)
	if r.Aborted != nil {
		a.nameAborted(x, r.Aborted)
	}
	for _, o := range a.outages {
		if !stored && o.explains(r) {
			x.Cause, x.Do = NoMajority, o.advice()
		}
	}
}

// fatesOf returns the fates of the batches of a rejection, and the newest write that has stored any of them.
func (a *Audit) fatesOf(r *history.Rejection) (fates map[fate]bool, write *history.Event) {
	fates = map[fate]bool{}
	for _, one := range a.attempts {
		if !one.Is(r.Event) {
			continue
		}
		fates[one.fate] = true
		if one.write.After(write) {
			write = one.write
		}
	}
	return fates, write
}

// nameFate sets x.Records if the rejected request had records, and reports whether another request has stored them.
func (a *Audit) nameFate(x *Explanation) (stored bool) {
	fates, write := a.fatesOf(x.rejection)
	if len(fates) == 0 {
		return false
	}
	worst := slices.Max(slices.Collect(maps.Keys(fates)))
	x.Records, x.mayBeLoss = worst.text(write), fates[fateMissing] || fates[fateOtherHeaders]
	if worst == fateMissing && x.Cause == RepeatedLate {
		x.Cause, x.Do = ReusedID, ReusedID.Do()
	} else if worst < fateUnknown && x.Cause == Overtaken {
		x.Do = "check whether the order of the records matters: later ones were stored first"
	}
	return worst == fateStored
}

package explain

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
)

// duplicates returns an explanation for each range of copies or of suspicious equal records whose write satisfies wanted.
func (a *Audit) duplicates(wanted func(*event.Event) bool, limit int) (found []Explanation) {
	newest := slices.SortedStableFunc(slices.Values(a.Copies), func(c, d Copy) int { return d.later - c.later })
	count := map[Problem]int{}
	for _, c := range newest {
		problem := Duplicated
		if !c.proven() {
			problem = Equal
		}
		if count[problem] == limit || !wanted(&a.all[c.later]) {
			continue
		}
		count[problem]++
		p := past{all: a.all, at: c.later, e: &a.all[c.later], shown: []int{c.earlier, c.later}}
		if c.evidence >= 0 {
			p.show(c.evidence)
		}
		x := p.explanation(problem, c.Cause)
		x.Batch.Offset, x.Batch.LastOffset = c.Second, c.Second+c.Count-1
		x.Do = a.adviceFor(&c)
		found = append(found, x)
	}
	return found
}

// adviceFor returns the advice for a copy that the audit has found.
func (a *Audit) adviceFor(c *Copy) string {
	switch first, second := &a.all[c.earlier], &a.all[c.later]; {
	case second.ProducerID < 0 || c.Cause == Forgotten:
		return c.Cause.Do()
	case first.TransactionalID != "":
		return CommitRepeated.Do()
	case first.ProducerID != second.ProducerID:
		return "idempotence cannot prevent a copy from a new producer: " + ownKeys
	case first.ProducerEpoch != second.ProducerEpoch:
		return "the producer sent it again in a new epoch, as some do after a record has timed out. Raise delivery.timeout.ms, and " + ownKeys
	}
	return ownKeys
}

// losses returns an explanation for each batch that satisfies wanted, and that was dropped on its way and is not known to be stored,
// or that was wrongly taken for a retry. It includes the transactions that lack records.
func (a *Audit) losses(wanted func(*event.Event) bool) (found []Explanation) {
	listed := map[string]bool{} // a client can send the same records many times in vain
	for _, one := range a.attempts {
		records, before := fmt.Sprintf("%q %q %x", one.Client, one.Topic, one.digests), len(found)
		p := past{all: a.all, at: one.at, e: &one.Event, shown: []int{one.at}}
		switch {
		case one.fate == fateStored || !wanted(p.e):
		case neverPassedOn(p.e) && one.digests != nil && listed[records]:
		case one.isMistaken():
			p.shown = []int{one.write} // the sentence of the event itself repeats the broker's mistake
			found = append(found, p.explanation(Lost, ReusedID))
		case neverPassedOn(p.e) && one.fate == fateMissing:
			found = append(found, p.explanation(Lost, NeverArrived))
		case neverPassedOn(p.e):
			x := p.explanation(Unknown, NeverArrived)
			x.Do = "look for the records with oncelog find: the events and the log no longer show whether the client sent them again"
			found = append(found, x)
		}
		listed[records] = listed[records] || len(found) > before
	}
	return append(found, a.partials(wanted)...)
}

// isMistaken reports whether the broker took the batch for a retry, although it was none.
func (a *attempt) isMistaken() bool { return a.Kind == event.Duplicate && a.fate == fateMissing }

// amend adds to the explanation of a rejected request what the logs and the cluster show: whether its records were stored by
// another request, and whether a retry can succeed.
func (a *Audit) amend(x *Explanation) {
	if x.Cause == NotAdded || x.Cause == NothingOpen {
		for _, t := range a.requests.transactions {
			if cause, evidence := a.lateEnd(t); slices.ContainsFunc(evidence, func(i int) bool { return a.all[i] == *x.Refused }) {
				x.Cause, x.Do = cause, cause.Do()
			}
		}
	}
	fates, write := map[fate]bool{}, -1
	for _, one := range a.attempts {
		if a.all[one.at] == *x.Refused {
			fates[one.fate] = true
			write = max(write, one.write)
		}
	}
	switch {
	case fates[fateMissing]:
		x.Records = "not stored: no other request of this client has stored all of them so far"
		if x.Cause == RepeatedLate {
			x.Cause, x.Do = ReusedID, ReusedID.Do()
		}
	case fates[fateUnknown]:
		x.Records = "it is not known whether another request has stored them"
	case fates[fateStored]:
		x.Records = "stored by another request, at " + timeOf(&a.all[write])
		if x.Cause == Overtaken {
			x.Do = "check whether the order of the records matters: later ones were stored first"
		}
		return
	}
	for _, o := range a.outages {
		if o.explains(x.Refused) {
			x.Cause, x.Do = NoMajority, o.advice()
		}
	}
}

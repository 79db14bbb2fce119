package explain

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/txn"
)

// transactional returns the cause of the rejected request p.e from the history of its transactional id, or "" if there
// is none. It marks the causing events for display in the explanation.
func (p *past) transactional() Cause {
	var own []event.Event
	var at []int
	for i := range p.all[:p.at] {
		if p.all[i].TransactionalID == p.e.TransactionalID || isClock(&p.all[i]) {
			own = append(own, p.all[i])
			at = append(at, i)
		}
	}
	cause, since := causeOf(p.e, own)
	if since >= 0 {
		p.show(at[since])
		if next := since + 1; next < len(own) && own[next].Kind == event.Fence {
			p.show(at[next])
			if _, rule := fencedBy(&own[next], own); rule >= 0 {
				p.show(at[rule])
			}
		}
	}
	return cause
}

// causeOf returns the cause of the rejection e, given the earlier events of its transactional id, and the index in past
// of the causing event or -1. The cause is "" if the error is not about transactions.
func causeOf(e *event.Event, past []event.Event) (cause Cause, at int) {
	switch realCode(e) {
	case kerr.OutOfOrderSequenceNumber.Code:
		return SequenceGap, -1
	case kerr.ConcurrentTransactions.Code:
		return Concurrent, -1
	case kerr.InvalidProducerIDMapping.Code, kerr.UnknownProducerID.Code:
		return mappingOf(e, past)
	case kerr.ProducerFenced.Code, kerr.InvalidProducerEpoch.Code:
		return epochEnd(e, past)
	case kerr.InvalidTxnState.Code, kerr.TransactionAbortable.Code:
		if cause, at = epochEnd(e, past); cause == TimedOut || cause == EndedByRule || cause == NewerInstance {
			return cause, at
		}
		if e.API == kmsg.EndTxn.Int16() {
			return NothingOpen, -1
		}
		return NotAdded, -1
	}
	return "", -1
}

// realCode returns the error code of a rejection before any translation for old clients.
func realCode(e *event.Event) int16 {
	return cmp.Or(e.RealCode, e.Code)
}

// mappingOf returns ExpiredID and the index of the expiry event if the transactional id expired with e's producer id.
// Otherwise it returns UnknownMapping and -1.
func mappingOf(e *event.Event, past []event.Event) (Cause, int) {
	expired := lastBefore(past, len(past), func(o *event.Event) bool {
		return o.Kind == event.Transaction && o.State == txn.Dead.String() && o.ProducerID == e.ProducerID
	})
	if expired >= 0 {
		return ExpiredID, expired
	}
	return UnknownMapping, -1
}

// epochEnd returns what ended the producer epoch of the request e, such as a timeout or a newer instance, and the index
// of that event in past. It returns "" and -1 if no event shows it.
func epochEnd(e *event.Event, past []event.Event) (Cause, int) {
	held := false
	for i := range past {
		p := &past[i]
		if p.Kind != event.Transaction {
			continue
		}
		ours := p.ProducerID == e.ProducerID
		if ours && p.ProducerEpoch <= e.ProducerEpoch {
			held = true
			continue
		}
		if !held && !(ours && p.ProducerEpoch == e.ProducerEpoch+1) {
			continue
		}
		if fence := fenceOf(p, past[i+1:]); fence != nil {
			cause, _ := fencedBy(fence, past)
			return cause, i
		}
		return EpochBump, i
	}
	return "", -1
}

// fenceOf returns the fence event, among the later events, that has the producer id and epoch of the state transition
// moved, or nil if there is none.
func fenceOf(moved *event.Event, behind []event.Event) *event.Event {
	for i := range behind {
		f := &behind[i]
		if f.Kind == event.Fence && f.ProducerID == moved.ProducerID && f.ProducerEpoch == moved.ProducerEpoch {
			return f
		}
	}
	return nil
}

// Fences returns explanations for the producers that were fenced in the middle of a transaction and whose fence event
// satisfies wanted. It omits harmless fences between transactions, and those that the explanation of a later rejection
// covers.
func Fences(all []event.Event, wanted func(*event.Event) bool) (found []Explanation) {
	for i := range all {
		if all[i].Kind != event.Fence || !wanted(&all[i]) || isCoveredByRefusal(all[i+1:], &all[i], wanted) {
			continue
		}
		p := past{all: all, at: i, e: &all[i]}
		moved := p.newest(func(o *event.Event) bool {
			return o.Kind == event.Transaction && o.TransactionalID == p.e.TransactionalID
		})
		if moved < 0 || all[moved].State != txn.PrepareAbort.String() {
			continue
		}
		fence := all[i]
		cause, rule := fencedBy(&fence, all)
		if rule >= 0 {
			p.show(rule)
		}
		found = append(found, Explanation{Problem: Fenced, Fence: &fence, Cause: cause, Because: p.because(), Do: cause.Do()})
	}
	return found
}

// isCoveredByRefusal reports whether later has a rejected request of the fenced producer that satisfies wanted. The
// explanation of that rejection already covers the fence.
func isCoveredByRefusal(later []event.Event, fence *event.Event, wanted func(*event.Event) bool) bool {
	return slices.ContainsFunc(later, func(e event.Event) bool {
		return e.Kind == event.Refused && e.ProducerID == fence.ProducerID && e.ProducerEpoch < fence.ProducerEpoch && wanted(&e)
	})
}

// fencedBy returns why a producer was fenced: NewerInstance if a client's request caused it, EndedByRule if an injected
// fault or a move of the test clock did, and otherwise TimedOut. rule is the index in all of that fault or clock event,
// or -1.
func fencedBy(fence *event.Event, all []event.Event) (cause Cause, rule int) {
	if fence.API >= 0 {
		return NewerInstance, -1
	}
	cause, rule = TimedOut, -1
	for i := range all {
		o := &all[i]
		ofID := o.TransactionalID == fence.TransactionalID
		switch {
		case ofID && o.Kind == event.Transaction && o.State == txn.Ongoing.String():
			if o.ProducerEpoch >= fence.ProducerEpoch {
				return cause, rule // it belongs to the next transaction
			}
			cause, rule = TimedOut, -1
		case isClock(o), ofID && o.Kind == event.Fault && o.State == string(fault.Expire):
			cause, rule = EndedByRule, i
		}
	}
	return cause, rule
}

// isClock reports whether the event is a move of the test clock, after which transactions can time out.
func isClock(e *event.Event) bool {
	return (e.Kind == event.Fault || e.Kind == event.Broker) && e.State == string(fault.Clock)
}

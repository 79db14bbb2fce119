package history

import (
	"cmp"
	"slices"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/txn"
)

// A Fence is a new epoch of a transactional id, after which its earlier producers may no longer write.
type Fence struct {
	*Event
	Transition  *Event       // the coordinator's change of state; nil if it is not known
	Interrupted bool         // a transaction was open
	Transaction *Transaction // that transaction, if it is known
	ByClient    bool         // a newer producer has started; otherwise the transaction has timed out
	ForcedBy    *Event       // the fault or the move of the test clock that ended it before its time; nil if there is none
}

func movesClock(e *Event) bool {
	return (e.Kind == event.Fault || e.Kind == event.Broker) && e.State == string(fault.Clock)
}

func (h *History) findFences() {
	var forcing []*Event
	for e := range h.all {
		switch {
		case movesClock(e), e.Kind == event.Fault && e.State == string(fault.Expire):
			forcing = append(forcing, e)
		case e.Kind == event.Transaction:
			p := entry(h.producers, e.TransactionalID)
			p.transitions = append(p.transitions, e)
		case e.Kind == event.Fence:
			p := entry(h.producers, e.TransactionalID)
			f := &Fence{Event: e, Transition: Newest(p.transitions), ByClient: e.API >= 0}
			if f.Interrupted = f.Transition != nil && f.Transition.State == txn.PrepareAbort.String(); f.Interrupted {
				f.Transaction = Last(p.transactions, func(t *Transaction) bool { return t.End == f.Transition })
			}
			p.fences, h.Fences = append(p.fences, f), append(h.Fences, f)
		}
	}
	for _, f := range h.Fences {
		if !f.ByClient {
			f.ForcedBy = h.producers[f.TransactionalID].forcedBy(f, forcing)
		}
	}
}

// StartsProducer reports whether the connection that has caused f got a producer epoch afterwards. The request that aborts
// a transaction gets none, so a new producer repeats it.
func (h *History) StartsProducer(f *Fence) bool {
	return !f.Interrupted || slices.ContainsFunc(After(h.producers[f.TransactionalID].transitions, f.Event), func(e *Event) bool {
		return e.State == txn.Empty.String() && e.Connection() == f.Connection()
	})
}

// forcedBy returns the newest of the forcing events that came after the last change of the fenced transaction, and before the
// next transaction, and prefers a fault rule. A fault is reported after its effect, so it can follow the fence.
func (p *producer) forcedBy(f *Fence, forcing []*Event) *Event {
	isOngoing := func(e *Event) bool { return e.State == txn.Ongoing.String() }
	forcing = After(forcing, Last(Before(p.transitions, f.Event), isOngoing))
	if next := First(After(p.transitions, f.Event), isOngoing); next != nil {
		forcing = Before(forcing, next)
	}
	isRule := func(e *Event) bool {
		return e.Kind == event.Fault && (movesClock(e) || e.TransactionalID == f.TransactionalID)
	}
	return cmp.Or(Last(forcing, isRule), Last(forcing, movesClock))
}

// EpochEnd returns the change that had ended the producer epoch of the request e before it, and its fence. The fence is nil if
// the producer itself has moved on, and both are nil if no event shows the end.
func (h *History) EpochEnd(e *Event) (transition *Event, fence *Fence) {
	p, held := entry(h.producers, e.TransactionalID), false
	for _, t := range Before(p.transitions, e) {
		sameID := t.ProducerID == e.ProducerID
		if sameID && t.ProducerEpoch <= e.ProducerEpoch {
			held = true
		} else if held || sameID && t.ProducerEpoch == e.ProducerEpoch+1 {
			return t, First(After(p.fences, t), func(f *Fence) bool { return f.SameEpoch(t) })
		}
	}
	return nil, nil
}

// Expiry returns the change in which the transactional id of the request e had expired with its producer id, or nil.
func (h *History) Expiry(e *Event) *Event {
	return Last(Before(entry(h.producers, e.TransactionalID).transitions, e), func(t *Event) bool {
		return t.State == txn.Dead.String() && t.ProducerID == e.ProducerID
	})
}

// DecisionFor returns the coordinator's decision that led to the write of a marker, or nil.
func (h *History) DecisionFor(marker *Event) *Event {
	decisions := []string{txn.PrepareCommit.String(), txn.PrepareAbort.String()}
	return Last(Before(entry(h.producers, h.TransactionalID(marker.ProducerID)).transitions, marker), func(t *Event) bool {
		return t.ProducerID == marker.ProducerID && slices.Contains(decisions, t.State)
	})
}

package explain

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// This file finds the fences and the broker's rejections that follow from a fault rule. The test has asked for them, so they get
// no advice to change the program.

// proxyClientID is the client id with which the rule bump-epoch starts its producer.
const proxyClientID = "oncelog-proxy"

const (
	onlyLate        = "nothing: a fault rule has delayed or repeated this request"
	abortsToBeSafe  = "nothing: after a fault rule, the client did not know whether a transaction was open"
	ifStillRetrying = "nothing, if the client is still retrying: a fault rule has dropped its retries too. Otherwise "
	spareFirstBatch = "A fault rule has hit this first batch of its producer, and Kafka 4.4 then does the same. To spare it, add nth=2 to the rule"
	checkRejoin     = "check that the consumer joins again: a fault rule held up its requests or its coordinator"
)

// isOfRule reports whether c is a fault rule, or a fence that one has caused.
func (c Cause) isOfRule() bool {
	return slices.Contains([]Cause{Injected, EndedByRule, FencedByRule, TimedOutByRule}, c)
}

// explainFence is like fenceCause, but also finds the faults that have led to f indirectly. The fault may be nil.
func explainFence(h *history.History, f *history.Fence) (cause Cause, fault *history.Event) {
	switch cause = fenceCause(f); cause {
	case NewerInstance:
		if fault = cmp.Or(repeatedBy(f.Event), abandonedStart(h, f)); fault != nil {
			return FencedByRule, fault
		}
		if f.Client == commandClientID && !h.StartsProducer(f) { // unlike oncelog produce --txn
			return EndedByCommand, nil
		}
	case TimedOut:
		if fault = cmp.Or(strayBegin(h, f.Transaction), diagnosis.TransactionBlocker(h, f)); fault != nil {
			return TimedOutByRule, fault
		}
	}
	return cause, f.ForcedBy
}

// repeatedBy returns the fault that has sent the request of e, or nil if a client has.
func repeatedBy(e *history.Event) *history.Event {
	if e.Request == nil || e.Request.CopyOf == nil {
		return nil
	}
	return e.Request.Evidence
}

// heldBy returns the fault that has held back the request of e, in the proxy or by an outage that has just ended, or nil.
func heldBy(h *history.History, e *history.Event) *history.Event {
	if fault := e.Outcome().HeldBy; fault != nil {
		return fault
	}
	for _, o := range h.Outages() {
		keptRequests := o.Cause != nil && o.Node == e.Node && o.State != "killed"
		if keptRequests && o.End != nil && max(e.At-o.End.At, o.End.At-e.At) <= history.ResponseWindow {
			return o.Cause.Event
		}
	}
	return nil
}

// isOvertaken reports whether the event other came after the fault had begun, and before e. fault and other may be nil.
func isOvertaken(e, fault, other *history.Event) bool {
	return fault != nil && other != nil && fault.Began() <= other.At && other.Before(e)
}

// abandonedStart returns the fault that held back the InitProducerId request of f until its client had repeated it, or nil.
// A second instance can have the same client id, but would go on to use its epoch or its connection.
func abandonedStart(h *history.History, f *history.Fence) *history.Event {
	fault := heldBy(h, f.Event)
	goesOn := func(t *history.Transaction) bool {
		return t.Begin.After(f.Event) && (t.Begin.SameEpoch(f.Event) || t.End != nil && t.End.Connection() == f.Connection())
	}
	if fault == nil || slices.ContainsFunc(h.Transactions, goesOn) {
		return nil
	}
	for i := f.Position() - 1; i >= 0 && h.At(i).At > fault.Began(); i-- {
		e := h.At(i)
		isStart := e.Kind == event.Transaction && e.API == kmsg.InitProducerID.Int16() && e.TransactionalID == f.TransactionalID
		if isStart && e.Client == f.Client && !e.SameRequest(f.Event) {
			return fault
		}
	}
	return nil
}

// strayBegin returns the fault whose late request has opened t without its producer's knowledge, or nil. t may be nil.
func strayBegin(h *history.History, t *history.Transaction) *history.Event {
	if t == nil || t.Begin == nil || t.Previous == nil || len(t.Batches)+len(t.Offsets) > 0 {
		return nil
	}
	if fault := heldBy(h, t.Begin); isOvertaken(t.Begin, fault, t.Previous.End) {
		return fault
	}
	return repeatedBy(t.Begin)
}

// lateBy returns the fault that held back the request of e until its producer had ended the transaction, or nil.
func lateBy(h *history.History, e *history.Event) *history.Event {
	fault := heldBy(h, e)
	for _, t := range h.Transactions {
		if t.ID == e.TransactionalID && t.EndedByClient() && isOvertaken(e, fault, t.End) {
			return fault
		}
	}
	return nil
}

// faultSinceLastBegin returns the newest fault before e, unless a transaction of e's producer has begun after it. It may be nil.
func faultSinceLastBegin(h *history.History, e *history.Event) *history.Event {
	hit := history.Newest(history.Before(h.Hits(), e))
	beganSince := func(t *history.Transaction) bool {
		return t.ID == e.TransactionalID && t.Begin != nil && t.Begin.After(hit.Event) && t.Begin.Before(e)
	}
	if hit == nil || slices.ContainsFunc(h.Transactions, beganSince) {
		return nil
	}
	return hit.Event
}

// findFault returns the fault that has led to the broker's rejection p.e, and the advice that replaces that of its cause.
// The fault is nil if there is none.
func (p *past) findFault(cause Cause) (fault *history.Event, do string) {
	switch fault = repeatedBy(p.e.Event); {
	case fault != nil:
		return fault, onlyLate
	case cause == EpochBump, cause == NotAdded, cause == NothingOpen:
		fault = lateBy(p.h, p.e.Event)
		if fault == nil && cause == NothingOpen && p.e.State == "abort" {
			return faultSinceLastBegin(p.h, p.e.Event), abortsToBeSafe
		}
		return fault, onlyLate
	case p.e.Err() != kerr.UnknownMemberID:
		return nil, ""
	}
	group := p.h.Group(p.e.Group)
	removal := history.Last(history.Before(group.Removals, p.e.Event), p.concerns)
	change := cmp.Or(removal, history.Newest(history.Before(group.Changes, p.e.Event)))
	return cmp.Or(diagnosis.GroupBlocker(p.h, change), p.heldPastMembership(removal), p.killedCoordinator(removal)), checkRejoin
}

// killedCoordinator returns the fault that killed the broker of p.e before it had stored the member, or nil. A coordinator stores
// its members only when a rebalance ends, and a client can repeat its request with the id from before the restart.
func (p *past) killedCoordinator(removal *history.Event) *history.Event {
	if removal != nil {
		return nil
	}
	stable := history.Last(history.Before(p.h.Group(p.e.Group).Changes, p.e.Event), func(e *history.Event) bool {
		return e.Assigned && p.concerns(e)
	})
	for _, o := range slices.Backward(p.h.Outages()) {
		if o.Cause != nil && o.State == "killed" && o.Before(p.e.Event) && (stable == nil || stable.Before(o.Event)) {
			return o.Cause.Event
		}
	}
	return nil
}

// heldPastMembership returns the fault that held back the request p.e for a whole session, in which its member id ceased to
// exist, or nil. removal is nil for a member that had not finished joining.
func (p *past) heldPastMembership(removal *history.Event) *history.Event {
	const shortestSession = int64(6 * time.Second) // that brokers allow by default
	fault := heldBy(p.h, p.e.Event)
	if fault == nil || p.e.At-fault.Began() < shortestSession || removal != nil && !isOvertaken(p.e.Event, fault, removal) {
		return nil
	}
	return fault
}

// mayStillRetry reports whether last is a recent retry of a batch that a rule had dropped. No event shows that a client gives up.
func (a *Audit) mayStillRetry(last *history.Attempt) bool {
	const requestTimeout = int64(time.Minute) // at least the default of the clients
	isOriginal := func(o *history.Attempt) bool {
		return o.Result == history.Dropped && o.Client == last.Client && o.Topic == last.Topic && slices.Equal(o.Records, last.Records)
	}
	isRecent := a.until-last.At < requestTimeout
	return isRecent && last.Records != nil && slices.ContainsFunc(history.Before(a.history.Attempts, last.Event), isOriginal)
}

package explain

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// transactionalCause returns the cause of the rejection e from the history of its transactional id, and the evidence, which begins
// with the coordinator's change of state. The cause is "" if the error is not about transactions.
func transactionalCause(h *history.History, e *history.Event) (cause Cause, evidence []*history.Event) {
	switch e.Err() {
	case kerr.OutOfOrderSequenceNumber:
		return SequenceGap, nil
	case kerr.ConcurrentTransactions:
		return Concurrent, nil
	case kerr.InvalidProducerIDMapping, kerr.UnknownProducerID:
		if expiry := h.Expiry(e); expiry != nil {
			return ExpiredID, []*history.Event{expiry}
		}
		return UnknownMapping, nil
	case kerr.ProducerFenced, kerr.InvalidProducerEpoch:
		return epochEnd(h, e)
	case kerr.InvalidTxnState, kerr.TransactionAbortable:
		if cause, evidence = epochEnd(h, e); cause != "" && cause != EpochBump {
			return cause, evidence
		}
		if e.API == kmsg.EndTxn.Int16() {
			return NothingOpen, nil
		}
		return NotAdded, nil
	}
	return "", nil
}

// epochEnd returns what ended the producer epoch of the request e, such as a timeout or a newer instance, or "" if no event shows it.
func epochEnd(h *history.History, e *history.Event) (Cause, []*history.Event) {
	switch transition, fence := h.EpochEnd(e); {
	case fence != nil:
		cause, fault := explainFence(h, fence)
		return cause, []*history.Event{transition, fence.Event, fault}
	case transition != nil:
		return EpochBump, []*history.Event{transition}
	}
	return "", nil
}

// fences returns explanations for the producers that were fenced in the middle of a transaction, and satisfy wanted. A fence
// between transactions does no harm. The explanation of a later rejection in listed already covers its fence.
func fences(h *history.History, wanted func(*event.Event) bool, listed []*history.Rejection) (found []Explanation) {
	for _, f := range h.Fences {
		covers := func(r *history.Rejection) bool {
			isFenced := r.ProducerID == f.ProducerID && r.ProducerEpoch < f.ProducerEpoch
			return isFenced && !r.Injected && r.After(f.Event)
		}
		if !f.Interrupted || !wantsWith(wanted, f.Event, f.Transaction) || slices.ContainsFunc(listed, covers) {
			continue
		}
		cause, fault := explainFence(h, f)
		because := factsOf(f.Transition, fault)
		found = append(found, Explanation{Problem: Fenced, Fence: new(*f.Event.Event), Cause: cause, Because: because, Do: fenceAdvice(cause)})
	}
	return found
}

// fenceAdvice returns the advice for a fence if no later request shows that the producer is still running.
func fenceAdvice(cause Cause) string {
	if cause.isOfRule() {
		return cause.Do()
	}
	return "if the producer had crashed or exited, check that its work was repeated. Otherwise " + cause.Do()
}

// transactionalAdvice returns the advice for a result of transactionalCause.
func transactionalAdvice(h *history.History, e *history.Event, cause Cause) string {
	if cause != UnknownMapping {
		return cause.Do()
	}
	do := cause.Do()
	if h.CoversProducer(e) { // so it has not expired
		do = startAnew
	}
	if !h.KnowsTransactionalID(e) {
		do += ". The events show no earlier use of this transactional id, so the broker may have restarted without its data"
	}
	return do
}

// fenceCause returns the cause that f shows by itself.
func fenceCause(f *history.Fence) Cause {
	switch {
	case f.ByClient && f.Client == proxyClientID:
		return FencedByRule
	case f.ByClient:
		return NewerInstance
	case f.ForcedBy != nil && f.ForcedBy.Kind == event.Fault: // a test that moves the clock lets time go by
		return EndedByRule
	}
	return TimedOut
}

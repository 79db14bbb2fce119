package fault

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
)

// Done records that the fault of h, one firing of a rule, was carried out, with a description of its outcome.
func (h *Hit) Done(outcome string) { h.finish(outcome) }

// Fail records that the fault of h, one firing of a rule, could not be carried out because of err.
func (h *Hit) Fail(err error) {
	h.Failed = true
	h.finish(fmt.Sprint("nothing was done: ", err))
}

// Begin records that h, one firing of a rule, has started a lasting fault, described by outcome. The caller then calls
// Last and, after it has ended the fault, Over.
func (h *Hit) Begin(outcome string) {
	h.next, h.Lasting = make(chan struct{}), true
	h.finish(outcome)
}

// Last blocks until the lasting fault started with Begin is due to end: the rule's for= time has passed, the rule is
// removed, or Set.Next releases it. It returns an error only if ctx ends first.
func (h *Hit) Last(ctx context.Context) error {
	var over <-chan time.Time
	if h.Rule.For > 0 {
		timer := time.NewTimer(h.Rule.For)
		defer timer.Stop()
		over = timer.C
	}
	select {
	case <-over:
	case <-h.rule.gone:
	case <-h.next:
	case <-ctx.Done():
		return ctx.Err()
	}
	s := h.set
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := slices.IndexFunc(s.hits, func(kept Hit) bool { return kept.N == h.N }); at >= 0 {
		s.hits[at].Ended = time.Now()
	}
	return nil
}

// NothingHeld is the description for Over of a fault that was to hold back transactions, but met none. Set.Finish does
// not count it as a fault that has happened.
const NothingHeld = "no transaction that matches it has ended"

// Over records that the lasting fault started with Begin has ended. how describes the end.
func (h *Hit) Over(how string) {
	s := h.set
	s.mu.Lock()
	defer s.mu.Unlock()
	h.emitEventLocked(how, false)
	if how == NothingHeld {
		h.rule.failed++
		h.rule.reason = how
	}
	h.rule.Lasting--
	s.lasts--
	h.rule.last = slices.DeleteFunc(h.rule.last, func(c chan struct{}) bool { return c == h.next })
	s.signalChangeLocked()
}

func (h *Hit) finish(outcome string) {
	s := h.set
	s.mu.Lock()
	defer s.mu.Unlock()
	if h.Rule.Crashes() && !h.Failed && !h.missed {
		outcome += ", and the service was killed"
		if h.Action == event.Hang {
			h.Action = event.Crash
		}
	}
	h.emitEventLocked(outcome, h.next != nil)
	h.Outcome = outcome
	if len(s.hits) == maxHits {
		s.hits = slices.Delete(s.hits, 0, 1)
	}
	s.hits = append(s.hits, *h)
	h.rule.Hits++
	h.rule.undone--
	if h.Failed || h.missed {
		h.rule.failed++
		h.rule.reason = outcome
	} else if h.Rule.Crashes() {
		s.crashLocked(h)
	}
	if h.next != nil {
		h.rule.Lasting++
		s.lasts++
		h.rule.last = append(h.rule.last, h.next)
	}
	s.signalChangeLocked()
}

// emitEventLocked emits a Fault event with the outcome of h, one firing of a rule; lasting says that the fault is still in
// effect. The caller holds the set's mutex until it has updated the rule, so that readers of the event find the new counts,
// and readers of the counts find the event.
func (h *Hit) emitEventLocked(outcome string, lasting bool) {
	sink := h.set.events.Sink(h.Event.Node)
	if !sink.On() {
		return
	}
	e := event.Of(event.Fault)
	e.Client = h.Event.ClientID
	e.Conn = h.Event.Conn
	e.Port = h.Event.Port
	e.Correlation = h.Event.Correlation
	if e.API = h.Event.Key; e.API == SchemaRegistry {
		e.API = -1 // not a Kafka API
	}
	e.TransactionalID = h.Event.TransactionalID
	e.ProducerID = h.Event.ProducerID
	e.ProducerEpoch = h.Event.ProducerEpoch
	if len(h.Event.Groups) > 0 {
		e.Group = h.Event.Groups[0]
	}
	if part := h.Rule.Match.part(&h.Event); part != nil {
		e.Topic, e.Partition, e.Sequence = part.Topic, part.Partition, part.Sequence
	}
	if h.Act == Error {
		e.Code = h.Rule.Code
		e.Rejected, e.Served = strings.Join(h.Rejected, " "), strings.Join(h.Served, " ")
		if e.Code == kerr.UnknownMemberID.Code { // the rule has removed this member
			e.Member = h.Event.Member
		}
	}
	e.State = string(h.Act)
	e.Rule = h.RuleID
	e.Outcome = outcome
	if e.Lasting = lasting; lasting {
		e.ForMillis = int32(min((h.Rule.For + time.Millisecond - 1).Milliseconds(), math.MaxInt32))
	}
	e.Took = time.Since(h.At)
	e.Action = h.Action
	e.Forwarded = h.Forwarded
	if h.Action != event.NoResponse {
		e.Delivered = h.Delivered
	}
	if h.Forwarded != event.Delayed { // the broker gets a delayed request, and reports its records itself
		e.Digests, e.DigestsWithoutHeaders = h.Digests, h.Event.DigestsWithoutHeaders
	}
	e.Reason = fmt.Sprintf("rule %s: %s: %s", h.RuleID, h.Rule, outcome)
	sink.Add(&e)
}

// Discarded emits an event for a request that is dropped because the rule with the given id has ended its connection. It does not
// count as a hit. digests is as in a Hit.
func (s *Set) Discarded(id string, request Event, digests string) {
	h := Hit{At: time.Now(), RuleID: id, Rule: Rule{Act: Drop}, Act: Drop, Event: request, Digests: digests, set: s}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range slices.Concat(s.rules, s.removed) {
		if r.ID == id {
			h.Act, h.Rule.Act = r.Rule.Act, r.Rule.Act
		}
	}
	h.Forwarded, h.Delivered = event.Dropped, event.Dropped
	h.emitEventLocked("dropped, because the fault had ended its connection", false)
}

package explain

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

const (
	// newestAudited is the number of a partition's newest batches that each audit of the page sees again.
	newestAudited = 64
	// maxWindow limits the events that are kept for the next audit.
	maxWindow = 8192
)

// A window has the events that the page's next audit needs: the new ones, and those whose batches can still get a copy.
type window struct {
	after  uint64 // the newest event that was read
	events []event.Event
}

// read adds the new events of ring that are about writes, and passes each to note. It reports whether there were any.
func (w *window) read(ring *event.Ring, ignored map[string]bool, note func(*event.Event)) (changed bool) {
	var buffer [32]event.Event
	for last := ring.Last(); w.after < last; {
		n, _ := ring.Read(w.after, buffer[:])
		for i := range buffer[:n] {
			e := &buffer[i]
			if w.after = e.N; !isAboutWrites(e) || ignored[e.Topic] {
				continue
			}
			if e.Deletes(e.Topic) {
				w.events = slices.DeleteFunc(w.events, func(old event.Event) bool { return old.Topic != "" && e.Deletes(old.Topic) })
			}
			note(e)
			w.events, changed = append(w.events, *e), true
		}
	}
	if changed {
		slices.SortStableFunc(w.events, func(a, b event.Event) int { return cmp.Compare(a.At, b.At) })
	}
	return changed
}

func isAboutWrites(e *event.Event) bool {
	switch e.Kind {
	case event.Append, event.Duplicate, event.Advance, event.Truncate, event.Fault, event.Broker, event.Transaction:
		return true
	case event.Request, event.Refused:
		return e.API == kmsg.Produce.Int16() || e.API == kmsg.EndTxn.Int16()
	}
	return false
}

// A selection has the events of an audit that stay in the window.
type selection struct {
	window   *window
	history  *history.History
	kept     []bool                                 // by the position of an event, which begins at 1
	oldest   map[history.PartitionID]*history.Event // of the batches that stay
	requests map[*history.Request]bool
}

// selectFrom decides which events of an audit stay. isOpen reports whether the result for a write may still change.
func (w *window) selectFrom(a *Audit, isOpen func(*write) bool) *selection {
	s := &selection{
		w, a.history, make([]bool, len(w.events)+1), map[history.PartitionID]*history.Event{}, map[*history.Request]bool{},
	}
	inCopy := map[*history.Event]bool{}
	for _, c := range a.Copies {
		inCopy[c.later] = true // or its original would account for another copy
	}
	newer := map[history.PartitionID]int{}
	for _, writes := range a.writes {
		for _, one := range slices.Backward(writes) {
			id := one.PartitionID()
			newer[id]++
			isNeeded := s.isRecent(one.Event) && (one.mayComeAgain() || inCopy[one.Event] || isOpen(one))
			if newer[id] <= newestAudited || isNeeded {
				s.keep(one.Event, one.evidence, one.Outcome().Evidence, one.Outcome().HeldBy)
				if t := one.Transaction; t != nil {
					s.keep(t.Begin, t.End, t.Completion, t.EndRetry)
				}
				s.oldest[id] = one.Event
			}
		}
	}
	for _, one := range a.attempts {
		if oldest := s.oldest[one.PartitionID()]; s.isRecent(one.Event) || oldest != nil && one.After(oldest) {
			s.keep(one.Event)
		}
	}
	s.keepSurroundings()
	s.limit()
	return s
}

// mayComeAgain reports whether the events give a reason to compare later records with those of w.
func (w *write) mayComeAgain() bool {
	awaitsCommit := w.Transaction != nil && (w.Transaction.End == nil || awaitsResponse(w.Transaction.End))
	mayBeResent := !w.isIdempotent() && (w.evidence != nil || w.lastOnConnection || w.Outcome().HeldBy != nil)
	return w.retryReason != "" || awaitsResponse(w.Event) || awaitsCommit || mayBeResent
}

func awaitsResponse(e *history.Event) bool { return e.Request != nil && e.Request.Response == nil }

// displaces reports whether w leaves the window although its retry is expected, which no audit could then recognize.
func (s *selection) displaces(w *write) bool {
	return w.retryReason != "" && !w.recognized && s.isRecent(w.Event) && !s.has(w.Event)
}

// isRecent reports whether a retry of the request of e can still come.
func (s *selection) isRecent(e *history.Event) bool {
	return s.window.events[len(s.window.events)-1].At-e.At <= history.RetryTime
}

// keep selects events, which may be nil, with the responses and the faults of their requests.
func (s *selection) keep(events ...*history.Event) {
	for _, e := range events {
		if e == nil {
			continue
		}
		s.kept[e.Position()] = true
		if e.Request == nil || s.requests[e.Request] {
			continue
		}
		s.requests[e.Request] = true
		for _, other := range e.Request.Events {
			s.kept[other.Position()] = s.kept[other.Position()] || other.Kind != event.Append
		}
	}
}

// keepSurroundings selects the changes of brokers, the recent faults, and where each leader's log began and ended.
func (s *selection) keepSurroundings() {
	type leadership struct {
		history.PartitionID
		epoch int32
	}
	newest := map[leadership]*history.Event{}
	for i := range s.window.events {
		switch e := s.history.At(i); e.Kind {
		case event.Broker, event.Truncate:
			s.kept[e.Position()] = true
		case event.Fault:
			s.kept[e.Position()] = s.kept[e.Position()] || s.isRecent(e)
		case event.Advance:
			key := leadership{e.PartitionID(), e.LeaderEpoch}
			s.kept[e.Position()], newest[key] = newest[key] == nil, e
		}
	}
	for _, e := range newest {
		s.kept[e.Position()] = true
	}
}

// limit deselects the oldest events beyond maxWindow.
func (s *selection) limit() {
	count := 0
	for i := len(s.kept) - 1; i > 0; i-- {
		if s.kept[i] {
			count++
			s.kept[i] = count <= maxWindow
		}
	}
}

func (s *selection) has(e *history.Event) bool { return s.kept[e.Position()] }

// apply removes the other events from the window. The audit is no longer valid afterwards.
func (s *selection) apply() {
	var kept []event.Event
	for i := range s.window.events {
		if s.kept[i+1] {
			kept = append(kept, s.window.events[i])
		}
	}
	s.window.events = kept
}

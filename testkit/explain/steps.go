package explain

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/txn"
)

// A stepBuilder converts the events of a transactional id into steps.
type stepBuilder struct {
	past    []event.Event
	history *history.History // of past
	of      []int            // index of the step for past[i]; -1 if none
	steps   []Step
}

func buildSteps(all []event.Event) []Step {
	t := stepBuilder{past: all, history: history.New(all), steps: []Step{}}
	for i := range all {
		t.addEvent(i)
		t.of = append(t.of, len(t.steps)-1)
	}
	return t.steps
}

// addEvent adds the event t.past[i] as a step (an entry) to the history of a transactional id, or merges it into an
// earlier step of the same request. Events that are not of interest are skipped.
func (t *stepBuilder) addEvent(i int) {
	e := &t.past[i]
	s := Step{At: time.Unix(0, e.At).UTC(), What: triggerOf(e), Client: e.Client, Text: e.String(), Times: 1}
	switch e.Kind {
	case event.Append, event.Duplicate, event.Commit, event.Fault:
	case event.Transaction:
		if t.joins(i) {
			t.steps[len(t.steps)-1].Text += ", " + e.Place()
			return
		}
	case event.Fence:
		t.fence(i)
		return
	case event.Refused:
		t.refused(i, &s)
	case event.Marker:
		if e.Code == 0 {
			return // the state transition after the last marker covers it
		}
	default:
		return
	}
	t.add(s)
}

// add appends an entry to the history of a transactional id. If s repeats the last entry, add increments that entry's
// Times instead.
func (t *stepBuilder) add(s Step) {
	if n := len(t.steps); n > 0 {
		last := &t.steps[n-1]
		repeats := last.What == s.What && last.Client == s.Client && last.Text == s.Text
		if repeats && last.Fences == "" {
			last.Times++
			return
		}
	}
	t.steps = append(t.steps, s)
}

// joins reports whether the event t.past[i] adds one more partition to a transaction in the same request as the previous event.
func (t *stepBuilder) joins(i int) bool {
	if i == 0 || t.past[i].Topic == "" {
		return false
	}
	a, b := t.history.At(i-1), t.history.At(i)
	bothAdd := a.Kind == event.Transaction && a.Topic != "" && b.From == b.State
	together := a.SameRequest(b) || a.At == b.At
	return bothAdd && together && a.API == b.API
}

// triggerOf returns the label of an event in a transaction's history: the name of the request that caused it, or a word
// such as "timeout", "expiry", "marker" or "fault".
func triggerOf(e *event.Event) string {
	switch {
	case e.Kind == event.Fault:
		return "fault"
	case e.Kind == event.Marker:
		return "marker"
	case e.API >= 0:
		return kmsg.NameForKey(e.API)
	case e.State == txn.Dead.String():
		return "expiry"
	case isResumed(e):
		return "coordinator"
	case e.State == txn.CompleteCommit.String() || e.State == txn.CompleteAbort.String():
		return "markers"
	}
	return "timeout"
}

// fence copies the reason of the producer fencing event t.past[i] into Fences of the history entry for the last state
// transition before it.
func (t *stepBuilder) fence(i int) {
	for j := i - 1; j >= 0; j-- {
		if t.past[j].Kind == event.Transaction && t.of[j] >= 0 {
			t.steps[t.of[j]].Fences = t.past[i].Reason
			return
		}
	}
}

// refused fills in the history entry s for the rejected request t.past[i]: its cause, the advice and, if known, the
// earlier entry that caused it.
func (t *stepBuilder) refused(i int, s *Step) {
	e := &t.past[i]
	if s.Cause, s.Do = permission(e); s.Cause != "" {
		return
	}
	cause, evidence := transactionalCause(t.history, t.history.At(i))
	s.Cause = cause
	s.Do = t.history.Libraries().Of(e).Reword(transactionalAdvice(t.history, t.history.At(i), cause))
	if len(evidence) == 0 {
		return
	}
	if at := evidence[0].Position() - 1; t.of[at] >= 0 {
		since := t.steps[t.of[at]]
		s.Since = &since
	}
}

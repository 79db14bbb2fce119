package verdict

import (
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/try/judge"
)

// ApplyDuplicates is like Apply for the run that has the same event twice in its input. Nothing has failed in that run, so
// the duplicate is the cause of any harm.
func (r *Run) ApplyDuplicates(e *judge.Observation) {
	r.Outcome = Kept
	r.Apply(e)
	r.Causes = nil
	if r.Outcome == Broken {
		r.Causes = []judge.Cause{{
			Name: "repeated-event", Run: r.N,
			What:   "The copy of an event has another offset, and the program did not skip it.",
			Advice: "To prevent that, skip duplicates by event id, not offset.",
		}}
	}
}

// DropHazardsOfInput removes from the unchecked hazards those that the runs after r.Tried have checked.
func (r *Result) DropHazardsOfInput() {
	judged := func(bad *BadRecords) bool { return bad != nil && bad.Outcome != BadUnknown }
	checked := map[string]bool{"poison-record": judged(r.BadRecords) && judged(r.Tombstone)}
	if run := r.DuplicateEvent; run != nil {
		checked["repeated-event"] = run.Outcome == Kept || run.Outcome == Broken
	}
	at := slices.Index(r.Unchecked, r.HazardsSentence())
	r.UncheckedHazards = slices.DeleteFunc(r.UncheckedHazards, func(h Caveat) bool { return checked[h.ID] })
	if at >= 0 {
		r.Unchecked[at] = r.HazardsSentence()
	}
}

// IsDuplicateEvent reports whether run n is the one with the same event twice in its input.
func (r *Result) IsDuplicateEvent(n int) bool {
	return n > 0 && r.DuplicateEvent != nil && r.DuplicateEvent.N == n
}

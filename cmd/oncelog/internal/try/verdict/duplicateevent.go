package verdict

import (
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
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
			What:   "The duplicate of an event has another offset, and the program did not skip it.",
			Advice: "To prevent that, skip duplicates by event id, not offset.",
		}}
	}
}

// IsDuplicateEvent reports whether run n is the one with the same event twice in its input.
func (r *Result) IsDuplicateEvent(n int) bool {
	return n > 0 && r.DuplicateEvent != nil && r.DuplicateEvent.N == n
}

package report

import (
	"fmt"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/junit"
)

// duplicateEventLines returns the result of the run with a duplicate event, and its advice. run may be nil.
func duplicateEventLines(run *verdict.Run) []string {
	const label = "With the same event twice in the input"
	switch {
	case run == nil:
		return nil
	case run.Outcome == verdict.Untried:
		return []string{label + ": not checked, because " + run.Problem + "."}
	}
	line := fmt.Sprintf("%s (run %d): %s.", label, run.N, run.Result())
	for _, c := range run.Causes {
		line += " " + c.Advice
	}
	return []string{line}
}

// duplicateEventSuite returns a suite with one test for r.DuplicateEvent. Harm makes it skipped, because it does not count
// in the verdict.
func duplicateEventSuite(r *verdict.Result) junit.Suite {
	const name = "oncelog try duplicate event"
	run := r.DuplicateEvent
	c := junit.Case{Name: run.What, ClassName: name, Time: junit.Seconds(run.Seconds), Output: run.Result()}
	if run.Outcome != verdict.Kept {
		c.Skipped = &junit.Message{Message: c.Output}
	}
	return junit.Suite{Name: name, Time: c.Time, Timestamp: r.Began.Format(junit.Timestamp), Cases: []junit.Case{c}}
}

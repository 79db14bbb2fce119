package report

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/junit"
)

// JUnit writes the result as JUnit XML: a suite for each output of the program, and a test for each run. A test fails
// if the run breaks the expected delivery guarantee; "" allows only duplicates.
func JUnit(r *verdict.Result, w io.Writer, expected verdict.Guarantee) error {
	root := junit.Suites{Time: junit.Seconds(r.Seconds)}
	for i := range r.Effects {
		root.Suites = append(root.Suites, junitSuite(r, &r.Effects[i], expected))
	}
	for _, bad := range r.BadRuns() {
		root.Suites = append(root.Suites, badRecordsSuite(bad, r, expected))
	}
	if r.Transactions != nil {
		root.Suites = append(root.Suites, transactionsSuite(r))
	}
	if r.DuplicateEvent != nil {
		root.Suites = append(root.Suites, duplicateEventSuite(r))
	}
	if why := r.Unproven(expected); why != "" && r.Fails(expected) == "" {
		const name = "oncelog try --expect"
		title := cmp.Or(string(expected), "the verdict") + " holds only so far"
		c := junit.Case{Name: title, ClassName: name, Failure: &junit.Message{Message: why}}
		root.Suites = append(root.Suites, junit.Suite{Name: name, Timestamp: r.Began.Format(junit.Timestamp), Cases: []junit.Case{c}})
	}
	return junit.Write(w, root)
}

func junitSuite(r *verdict.Result, e *verdict.Effect, expected verdict.Guarantee) junit.Suite {
	name := "oncelog try " + e.Name
	suite := junit.Suite{Name: name, Time: junit.Seconds(r.Seconds), Timestamp: r.Began.Format(junit.Timestamp)}
	for i := range r.Tried {
		run := &r.Tried[i]
		if run.Beside {
			continue
		}
		c := junit.Case{Name: fmt.Sprintf("run %d: %s", run.N, run.What), ClassName: name, Time: junit.Seconds(run.Seconds)}
		if run.Outcome != verdict.Kept && run.Outcome != verdict.Broken {
			c.Skipped = &junit.Message{Message: run.Problem}
		}
		wrong := run.Wrong(e.Name)
		c.Output = harm(run, e.Name)
		if run.Unfinished {
			c.Output = run.Result()
		}
		if run.Unconfirmed {
			c.Skipped = &junit.Message{Message: run.Result()}
		} else if verdict.Breaks(&wrong, expected) || !e.Inferred && (run.Stops != nil || run.FailsUnfinished()) {
			c.Skipped = nil
			c.Failure = &junit.Message{Message: c.Output, Text: advice(run, r.Settings.AgainCommand(run.N))}
		}
		suite.Cases = append(suite.Cases, c)
	}
	if r.Untried > 0 {
		text := r.Shortfall() + stillOpen(e) + r.NeverTried()
		left := junit.Case{Name: "failures that were not tried", ClassName: name, Skipped: &junit.Message{Message: text}}
		suite.Cases = append(suite.Cases, left)
	}
	skip := func(title, text string) {
		suite.Cases = append(suite.Cases, junit.Case{Name: title, ClassName: name, Skipped: &junit.Message{Message: text}})
	}
	for _, m := range e.MissingEvidence {
		c := junit.Case{Name: "missing evidence: " + m.ID, ClassName: name, Skipped: &junit.Message{Message: m.String()}}
		if m.IsNeededFor(expected) && !e.Inferred {
			c.Failure, c.Skipped = c.Skipped, nil
		}
		suite.Cases = append(suite.Cases, c)
	}
	for _, condition := range e.Conditions {
		c := junit.Case{Name: "condition: " + condition.ID, ClassName: name, Skipped: &junit.Message{Message: condition.Text}}
		if condition.ID == e.WeakAcks && e.FailsByAcks(expected) {
			c.Failure, c.Skipped = c.Skipped, nil
		}
		suite.Cases = append(suite.Cases, c)
	}
	for _, h := range r.UncheckedHazards {
		skip("not checked: "+h.ID, h.Text)
	}
	for _, text := range r.Unchecked {
		if text != r.HazardsSentence() {
			skip("not checked: "+text, text)
		}
	}
	return suite
}

func badRecordsSuite(r *verdict.BadRecords, of *verdict.Result, expected verdict.Guarantee) junit.Suite {
	name, input := "oncelog try "+r.Name(), "records that cannot be read"
	if r.NullValue {
		input = "a record with a null value"
	}
	c := junit.Case{Name: fmt.Sprintf("run %d: %s", r.Run, input), ClassName: name, Time: junit.Seconds(r.Seconds)}
	c.Output = r.What
	switch {
	case r.Outcome == verdict.BadUnknown, r.NullValue && len(r.Lost) > 0:
		c.Skipped = &junit.Message{Message: r.What}
	case r.Breaks(expected):
		c.Failure = &junit.Message{Message: r.What, Text: r.Advice + "\nRepeat it: " + of.Settings.AgainCommand(r.Run)}
	}
	return junit.Suite{Name: name, Time: c.Time, Timestamp: of.Began.Format(junit.Timestamp), Cases: []junit.Case{c}}
}

// advice returns the text of a failed JUnit test: the run's details, its causes with their advice, and the command
// again, which repeats it.
func advice(r *verdict.Run, again string) string {
	var lines []string
	for _, detail := range details(r, r.Effects...) {
		lines = append(lines, detail[0]+": "+detail[1])
	}
	for _, c := range r.Causes {
		lines = append(lines, c.What+" "+c.Advice)
	}
	return strings.Join(append(lines, "Repeat it: "+again), "\n")
}

package report

import (
	"fmt"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/junit"
)

// transactionLines returns the result for input from transactions, and its causes unless the verdict already shows them.
func transactionLines(r *verdict.Result) []string {
	t := r.Transactions
	if t == nil {
		return nil
	}
	if t.Outcome != verdict.Broken || r.Settings.TransactionalInput {
		return []string{"With input from transactions: " + t.What}
	}
	lines := []string{fmt.Sprintf("With input from transactions (run %d): %s", t.Run, t.What)}
	last := "To count this in the verdict, use --transactional-input."
	for _, c := range t.Causes {
		if c.Name == "reads-uncommitted" { // A condition of the verdict already describes it.
			last = c.Advice + " " + last
		} else {
			lines = append(lines, "Why: "+c.What+" "+c.Advice)
		}
	}
	return append(lines, last)
}

// transactionsSuite returns a suite with one test for r.Transactions. Harm that does not count in the verdict makes it skipped.
func transactionsSuite(r *verdict.Result) junit.Suite {
	const name = "oncelog try transactional input"
	c := junit.Case{Name: "input from transactions", ClassName: name, Output: r.Transactions.What}
	switch t := r.Transactions; {
	case t.Outcome == verdict.Kept:
	case r.Settings.TransactionalInput && (t.Outcome == verdict.Untried || len(t.Aborted) > 0):
		c.Failure = &junit.Message{Message: t.What}
	default:
		c.Skipped = &junit.Message{Message: t.What}
	}
	return junit.Suite{Name: name, Timestamp: r.Began.Format(junit.Timestamp), Cases: []junit.Case{c}}
}

package report

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/oncelog/oncelog/conformance"
)

// A Change is one case whose verdict differs between two reports, or that has become worse since the first.
type Change struct {
	ID     string              `json:"id"`
	Title  string              `json:"title"`
	Level  conformance.Level   `json:"level"`
	Before conformance.Verdict `json:"before,omitempty"` // "" if the case was absent or not run
	After  conformance.Verdict `json:"after,omitempty"`
	Why    string              `json:"why,omitempty"` // the first failed check, in the later report if it has one

	worse, dropped bool
}

// Worse reports whether both reports have checked the case, and the later one would fail it with the earlier one as its
// conformance.Config.Baseline.
func (c Change) Worse() bool { return c.worse }

// Dropped reports whether only the earlier report has checked the case.
func (c Change) Dropped() bool { return c.dropped }

// Diff lists the cases whose verdicts differ or that have become worse, in the order of the second report, and then
// those that only the first has.
func Diff(before, after conformance.Report) []Change {
	old := map[string]conformance.Result{}
	for _, r := range before.Results {
		old[r.ID] = r
	}
	var changes []Change
	add := func(about, was, now conformance.Result) {
		since := now.Since(was)
		c := Change{
			ID: about.ID, Title: about.Title, Level: about.Level, Before: reached(was), After: reached(now), Why: why(was, now),
			worse: was.Checked() && since.Verdict == conformance.Fail, dropped: since.CheckedBefore,
		}
		if c.worse {
			c.Why = why(was, since) // not a difference that both have
		}
		if c.worse || c.Before != c.After {
			changes = append(changes, c)
		}
	}
	for _, now := range after.Results {
		add(now, old[now.ID], now)
		delete(old, now.ID)
	}
	for _, was := range before.Results {
		if _, gone := old[was.ID]; gone {
			add(was, was, conformance.Result{})
		}
	}
	return changes
}

// why explains a changed verdict: it describes the first failed check of the later result now, or else returns its
// Reason. If now has neither, it does the same with the earlier result was.
func why(was, now conformance.Result) string {
	if s := firstDifference(now); s != "" {
		return s
	}
	return firstDifference(was)
}

// DiffText writes changes as a table for a terminal.
func DiffText(w io.Writer, changes []Change) error {
	table := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(table, "CASE\tBEFORE\tAFTER\tRULE\tWHY")
	for _, c := range changes {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", c.ID, orDash(c.Before), orDash(c.After), c.Title, c.Why)
	}
	return table.Flush()
}

// DiffMarkdown writes changes as a Markdown table.
func DiffMarkdown(w io.Writer, changes []Change) error {
	var b strings.Builder
	b.WriteString("| case | rule | before | after | why |\n|---|---|---|---|---|\n")
	for _, c := range changes {
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", c.ID, escapeMarkdown(c.Title), orDash(c.Before), orDash(c.After), escapeMarkdown(c.Why))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func orDash(v conformance.Verdict) conformance.Verdict {
	if v == "" {
		return "-"
	}
	return v
}

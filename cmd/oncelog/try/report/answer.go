package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/try/verdict"
	"github.com/oncelog/oncelog/protocol"
)

// lineWidth is the length at which the list of unchecked hazards is cut.
const lineWidth = 150

// Write prints the result to w as text: the verdicts with their conditions, the runs that prove them, the results beside
// the verdict, and one line on what was not checked. Only JSON, JUnit and HTML have the full lists.
func Write(r *verdict.Result, w io.Writer) {
	fmt.Fprintln(w)
	writeVerdicts(r, w)
	hasFindings := writeProofs(r, w)
	for _, bad := range r.BadRuns() {
		fmt.Fprintln(w)
		WriteBadRecords(bad, w)
		if bad.Advice != "" || bad.Outcome == verdict.BadUnknown {
			writeCommands(r, w, bad.Run)
		}
		hasFindings = true
	}
	rest := slices.Concat(besideVerdict(r), uncheckedLine(r))
	for _, note := range r.Warnings() {
		rest = append(rest, "Note: "+note)
	}
	if hasFindings && len(rest) > 0 {
		fmt.Fprintln(w)
	}
	for _, line := range rest {
		fmt.Fprintf(w, "  %s\n", line)
	}
}

// writeVerdicts prints the verdict on each output. A condition that all outputs share is printed once, below the last.
func writeVerdicts(r *verdict.Result, w io.Writer) {
	wide := 0
	for _, e := range r.Effects {
		wide = max(wide, len(protocol.Shorten(e.Name, judge.MaxName)))
	}
	for i := range r.Effects {
		e := &r.Effects[i]
		fmt.Fprintf(w, "  %-*s  %s   %s\n", wide, protocol.Shorten(e.Name, judge.MaxName), e.Title(), summary(e, r.Runs))
		for _, m := range e.MissingEvidence {
			fmt.Fprintf(w, "  Missing evidence: %s\n", protocol.Printable(m.String()))
		}
		for _, c := range e.Conditions {
			lacks := func(other verdict.Effect) bool { return !slices.Contains(other.Conditions, c) }
			switch {
			case len(r.Effects) == 1, slices.ContainsFunc(r.Effects, lacks):
				fmt.Fprintf(w, "  Condition: %s\n", c.Text)
			case i == len(r.Effects)-1:
				fmt.Fprintf(w, "  Condition for each: %s\n", c.Text)
			}
		}
	}
}

// writeProofs prints the runs that prove the verdicts, with their causes, and reports whether there are any.
func writeProofs(r *verdict.Result, w io.Writer) bool {
	var runs []int
	for i := range r.Effects {
		e := &r.Effects[i]
		for _, n := range proofs(e) {
			run := &r.Tried[n-1]
			fmt.Fprintf(w, "  run %-3d %s: %s\n", n, harm(run, e.Name), run.What)
			writeDetails(run, w, run.Wrong(e.Name))
			writeCauses(w, slices.Concat(e.CausesIn(n), whyStops(run)))
			runs = append(runs, n)
		}
		for _, text := range remarks(r, e) {
			fmt.Fprintf(w, "  %s\n", text)
		}
	}
	if len(runs) > 0 {
		writeCommands(r, w, runs[0])
	}
	return len(runs) > 0
}

func writeCommands(r *verdict.Result, w io.Writer, run int) {
	fmt.Fprintf(w, "  Repeat it:  %s          See it:  oncelog try show %d\n", r.Settings.AgainCommand(run), run)
}

// besideVerdict returns the results of the runs with input from transactions, and with a duplicate event. Harmless ones
// share a line. Those that were not tried are among the unchecked hazards.
func besideVerdict(r *verdict.Result) (lines []string) {
	var harmless []string
	switch t := r.Transactions; {
	case t == nil:
	case t.Outcome == verdict.Kept:
		harmless = append(harmless, "input written in transactions")
	case t.Outcome == verdict.Broken, r.Settings.TransactionalInput:
		lines = transactionLines(r)
	}
	switch run := r.DuplicateEvent; {
	case run == nil, run.Outcome == verdict.Untried:
	case run.Outcome == verdict.Kept:
		harmless = append(harmless, "a duplicate event")
	default:
		lines = append(lines, duplicateEventLines(run)...)
	}
	if len(harmless) > 0 {
		lines = append(lines, "No harm came from "+strings.Join(harmless, ", or from ")+".")
	}
	return lines
}

// uncheckedLine returns the line on what was not checked, if anything. It always names the gaps of this try's own setup, and
// as many hazards as fit.
func uncheckedLine(r *verdict.Result) []string {
	own, other := r.UncheckedInBrief()
	all := slices.Concat(own, other)
	for n := len(all); n > 0; n-- {
		line := "Not checked: " + strings.Join(all[:n], "; ")
		if n < len(all) {
			line += fmt.Sprintf("; %d more (--html)", len(all)-n)
		}
		if len(line) < lineWidth || n <= max(len(own), 1) {
			return []string{protocol.Printable(line) + "."}
		}
	}
	return nil
}

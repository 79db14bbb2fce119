package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/phrase"
)

// lineWidth is the length at which the list of gaps is cut.
const lineWidth = 150

// Write prints the result to w as text: the verdicts with their conditions and gaps, the runs that prove them, one line on
// what was tried, and harm that does not count in the verdict. Only JSON, JUnit and HTML have the full lists.
func Write(r *verdict.Result, w io.Writer) {
	fmt.Fprintln(w)
	writeVerdicts(r, w)
	if line := uncheckedLine(r); line != "" {
		fmt.Fprintf(w, "  %s\n", line)
	}
	hasFindings := writeProofs(r, w)
	for _, bad := range r.BadRuns() {
		fmt.Fprintln(w)
		WriteBadRecords(bad, w)
		if bad.Advice != "" || bad.Outcome == verdict.BadUnknown {
			writeCommands(r, w, bad.Run)
		}
		hasFindings = true
	}
	rest := slices.Concat(triedLine(r), besideVerdict(r))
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

// WriteDuration prints to w how long the runs took, and how many of them the counts of the verdict refer to.
func WriteDuration(r *verdict.Result, w io.Writer) {
	took := time.Duration(r.Seconds * float64(time.Second)).Round(time.Second)
	fmt.Fprintf(w, "%s took %v. The verdict counts %d of them.\n", phrase.Count(r.Performed(), "run"), took, r.Runs)
}

// writeVerdicts prints the verdict on each output. A condition that all outputs share is printed once, below the last.
func writeVerdicts(r *verdict.Result, w io.Writer) {
	wide := 0
	for _, e := range r.Effects {
		wide = max(wide, len(phrase.Shorten(e.Name, judge.MaxName)))
	}
	for i := range r.Effects {
		e := &r.Effects[i]
		fmt.Fprintf(w, "  %-*s  %s   %s\n", wide, phrase.Shorten(e.Name, judge.MaxName), e.Title(), summary(e, r.Runs))
		for _, m := range e.MissingEvidence {
			fmt.Fprintf(w, "  Missing evidence: %s\n", phrase.Printable(m.String()))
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
			run := new(r.Tried[n-1])
			if slices.Contains(runs, n) { // A stop belongs to no output, so it is printed once.
				run.Stops = nil
			}
			if harm(run, e.Name) == "" {
				continue
			}
			fmt.Fprintf(w, "  run %-3d %s: %s\n", n, harm(run, e.Name), run.What)
			writeDetails(run, w, proofIn(run, e))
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

// proofIn returns what went wrong in the output e in run. It omits the steps if they can only be those of a harm for which the verdict
// cites another run.
func proofIn(run *verdict.Run, e *verdict.Effect) judge.Wrong {
	wrong, causes := run.Wrong(e.Name), e.CausesIn(run.N)
	isCitedOnce := (e.LostRun == run.N) != (e.DoubledRun == run.N) && e.DiffersRun != run.N && e.AbortedRun != run.N
	if isCitedOnce && len(causes) > 0 {
		wrong.Steps = nil
	}
	return wrong
}

func writeCommands(r *verdict.Result, w io.Writer, run int) {
	fmt.Fprintf(w, "  Repeat it:  %s          See it:  oncelog try show %d\n", r.Settings.AgainCommand(run), run)
}

// triedLine returns the line that names the kinds of failure that a guarantee has withstood, if there may be a guarantee.
func triedLine(r *verdict.Result) []string {
	tried := r.TriedInBrief()
	if len(tried) == 0 || !r.HasGuaranteeLeft() {
		return nil
	}
	return []string{"Tried: " + strings.Join(tried, ", ") + "."}
}

// besideVerdict returns the results of the runs with input from transactions, and with the same event twice. Harmless ones
// are in triedLine, and those that were not tried in uncheckedLine.
func besideVerdict(r *verdict.Result) (lines []string) {
	if t := r.Transactions; t != nil && (t.Outcome == verdict.Broken || t.Outcome != verdict.Kept && r.Settings.TransactionalInput) {
		lines = transactionLines(r)
	}
	if run := r.DuplicateEvent; run != nil && run.Outcome != verdict.Untried && run.Outcome != verdict.Kept {
		lines = append(lines, duplicateEventLines(run)...)
	}
	return lines
}

// uncheckedLine returns the line on the gaps that are specific to this program, or "" if there are none. It always names
// those of the try's own setup, and as many others as fit.
func uncheckedLine(r *verdict.Result) string {
	own, other := r.UncheckedInBrief()
	all := slices.Concat(own, other)
	for n := len(all); n > 0; n-- {
		line := "Not checked: " + strings.Join(all[:n], "; ")
		if n < len(all) {
			line += fmt.Sprintf("; %d more (--html)", len(all)-n)
		}
		if len(line) < lineWidth || n <= max(len(own), 1) {
			return phrase.Printable(line) + "."
		}
	}
	return ""
}

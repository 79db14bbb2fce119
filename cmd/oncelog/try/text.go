package try

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/protocol"
)

// title is a guarantee as people say it.
var title = map[Guarantee]string{
	None: "NO GUARANTEE", AtMostOnce: "AT MOST ONCE", AtLeastOnce: "AT LEAST ONCE", EffectivelyOnce: "EFFECTIVELY ONCE",
}

// maxName is how much of a command is shown as the name of its effect.
const maxName = 40

// Write tells what the try came to.
func (r *Result) Write(w io.Writer) {
	wide := 0
	for _, e := range r.Effects {
		wide = max(wide, len(protocol.Shorten(e.Name, maxName)))
	}
	for i := range r.Effects {
		e := &r.Effects[i]
		fmt.Fprintf(w, "\n  %-*s  %s   %s\n", wide, protocol.Shorten(e.Name, maxName), e.title(), e.summary(r.Runs))
		if r.Untried > 0 {
			fmt.Fprintf(w, "  %s%s\n", r.shortfall(), e.open())
		}
		proofs := e.proofs()
		for _, n := range proofs {
			run := &r.Tried[n-1]
			fmt.Fprintf(w, "  run %-3d %s: %s\n", n, run.wrong(e.Name), run.What)
			writeCauses(w, e.why(n))
		}
		if len(proofs) > 0 {
			fmt.Fprintf(w, "  Repeat it:  %s          See it:  oncelog try show %d\n", r.Settings.again(proofs[0]), proofs[0])
		}
	}
	if bad := r.BadRecords; bad != nil {
		fmt.Fprintln(w)
		bad.Write(w)
		fmt.Fprintf(w, "  Repeat it:  %s          See it:  oncelog try show %d\n", r.Settings.again(bad.Run), bad.Run)
	}
	for _, note := range r.Notes {
		fmt.Fprintf(w, "\n  Note: %s\n", note)
	}
}

// title is the guarantee in large letters. Other failures may show a worse one.
func (e *Effect) title() string {
	if len(e.Open) > 0 {
		return title[e.Guarantee] + " SO FAR"
	}
	return title[e.Guarantee]
}

// shortfall says how many failures were tried.
func (r *Result) shortfall() string {
	return fmt.Sprintf("Only %d of %s were tried.", r.Planned-r.Untried, protocol.Count(r.Planned, "failure"))
}

// open says, as one more sentence, what was not tried.
func (e *Effect) open() string {
	switch {
	case len(e.Open) == 2:
		return " The others might lose or duplicate records."
	case slices.Contains(e.Open, Doubled):
		return " None of them duplicated a record; the others might."
	case slices.Contains(e.Open, Lost):
		return " None of them lost a record; the others might."
	}
	return ""
}

// proofs are the simplest runs that lost a record and that duplicated one, if there are any.
func (e *Effect) proofs() []int {
	return slices.DeleteFunc(slices.Compact([]int{e.LostRun, e.DoubledRun}), func(n int) bool { return n == 0 })
}

// summary counts the runs in which the effect went wrong.
func (e *Effect) summary(of int) string {
	runs := protocol.Count(of, "run")
	switch e.Guarantee {
	case AtMostOnce:
		return fmt.Sprintf("records were lost in %d of %s%s", e.Lost, runs, e.unless(Doubled, ", and never duplicated"))
	case AtLeastOnce:
		return fmt.Sprintf("records were duplicated in %d of %s%s", e.Doubled, runs, e.unless(Lost, ", and never lost"))
	case EffectivelyOnce:
		return fmt.Sprintf("no record was lost or duplicated in %s", runs)
	}
	return fmt.Sprintf("records were lost in %d of %s, and duplicated in %d", e.Lost, runs, e.Doubled)
}

// unless gives a text if nothing is left to try that could prove it wrong.
func (e *Effect) unless(open Harm, text string) string {
	if slices.Contains(e.Open, open) {
		return ""
	}
	return text
}

// Write tells what came of one run.
func (r *Run) Write(w io.Writer) {
	result := r.Result()
	if r.Outcome == Kept && r.Attempts > 1 {
		result += fmt.Sprintf(", in each of %d attempts", r.Attempts)
	}
	fmt.Fprintf(w, "run %d: %s\n  %s\n", r.N, r.What, result)
	writeCauses(w, r.Causes)
}

func writeCauses(w io.Writer, causes []Cause) {
	for _, c := range causes {
		why := "Why"
		if len(causes) > 1 && c.Harm != "" { // earlier releases did not store it
			why = map[Harm]string{Lost: "Why lost", Doubled: "Why duplicated"}[c.Harm]
		}
		fmt.Fprintf(w, "  %s: %s %s\n", why, c.What, c.Advice)
	}
}

// Result is the outcome of a run in a few words.
func (r *Run) Result() string {
	var all []string
	switch r.Outcome {
	case Broken:
	case Kept:
		all = append(all, "every record once")
	default:
		return "not judged: " + r.Problem
	}
	for _, w := range r.Effects { // of a kept guarantee, such as in an aborted transaction
		all = append(all, w.String())
	}
	return strings.Join(all, "; ")
}

// String says what went wrong, such as "order-1 is missing from receipts"; "" if nothing did.
func (w Wrong) String() string {
	if len(w.Uncommitted) > 0 && !w.broken() {
		return fmt.Sprintf("%s also in an aborted transaction in %s", subject(w.Uncommitted), w.Effect)
	}
	var all []string
	for _, f := range fates(w) {
		all = append(all, f.String())
	}
	return strings.Join(all, "; ")
}

func (f fate) String() string {
	effect := protocol.Shorten(f.effect, maxName)
	if f.lost {
		return fmt.Sprintf("%s missing from %s", subject(f.keys), effect)
	}
	return fmt.Sprintf("%s in %s twice", subject(f.keys), effect)
}

// subject begins a sentence about some records.
func subject(keys []string) string {
	if len(keys) == 1 {
		return inLine.Replace(keys[0]) + " is"
	}
	return listOf(keys, len(keys)) + " are"
}

// inLine keeps a key with line breaks in the line that names it.
var inLine = strings.NewReplacer("\n", `\n`, "\r", `\r`)

// listOf names a few of n things.
func listOf(names []string, n int) string {
	const most = 3
	shown := names[:min(len(names), most)]
	text := inLine.Replace(strings.Join(shown, ", "))
	if n > len(shown) {
		text += fmt.Sprintf(" and %d more", n-len(shown))
	}
	return text
}

// WriteStory tells what happened in a run, a line each.
func WriteStory(w io.Writer, story []Line) {
	for i := range story {
		l := &story[i]
		who := ""
		if l.Program > 0 {
			who = fmt.Sprintf("program %d", l.Program)
		}
		fmt.Fprintf(w, "%9.3f s  %-10s  %s\n", l.Ms/1000, who, l)
	}
}

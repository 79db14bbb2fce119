// Package report writes the result of oncelog try as text (answer.go, text.go), HTML (report.go) and JUnit XML (junit.go), and one
// run as a page of the console (show.go, finding.go). timeline.go follows one record through a run.
package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/phrase"
)

// WriteBadRecords prints to w, as text, how the program under test handled unreadable records: the outcome, its description and the advice.
func WriteBadRecords(r *verdict.BadRecords, w io.Writer) {
	fmt.Fprintf(w, "  %s  %s\n  run %-3d %s\n", r.Name(), r.Title(), r.Run, r.What)
	if r.Advice != "" {
		fmt.Fprintf(w, "  What to do: %s\n", r.Advice)
	}
}

// remarks returns sentences on the findings about the output e that do not change its delivery guarantee: reordered
// results, dead letters, and records diverted to another topic.
func remarks(r *verdict.Result, e *verdict.Effect) (all []string) {
	if e.Reordered > 0 {
		run := &r.Tried[e.ReorderedRun-1]
		keys := run.Wrong(e.Name).Reordered
		all = append(all, fmt.Sprintf("Order: in %s, the results of a key came in another order, such as those of %s in run %d: %s.",
			phrase.Count(e.Reordered, "run"), story.ListOf(keys, len(keys)), run.N, run.What))
	}
	for i := range r.Tried {
		if why := r.Tried[i].Wrong(e.Name).DeadLetter; why != "" && r.Tried[i].Judged() {
			all = append(all, fmt.Sprintf("Dead letters: in run %d, %s.", r.Tried[i].N, why))
			break
		}
	}
	if e.Aside > 0 {
		run := &r.Tried[e.AsideRun-1]
		w := run.Wrong(e.Name)
		all = append(all, fmt.Sprintf("Put aside: in %s, a record went to %s instead, such as %s in run %d: %s. That does not count as lost.",
			phrase.Count(e.Aside, "run"), w.AsideIn, story.ListOf(w.Aside, len(w.Aside)), run.N, run.What))
	}
	return all
}

// stillOpen returns a sentence, with a leading space, on the harm that untried failures might still do, or "" if there is none.
func stillOpen(e *verdict.Effect) string {
	switch {
	case len(e.Open) == 2:
		return " The others might lose or duplicate records."
	case slices.Contains(e.Open, judge.Doubled):
		return " None of them duplicated a record; the others might."
	case slices.Contains(e.Open, judge.Lost):
		return " None of them lost a record; the others might."
	}
	return ""
}

// proofs returns the distinct numbers of the simplest runs that lost a record, duplicated one, stopped the program and
// changed a value, if there are any.
func proofs(e *verdict.Effect) (runs []int) {
	for _, n := range []int{e.LostRun, e.DoubledRun, e.AbortedRun, e.StopsRun, e.DiffersRun} {
		if n > 0 && !slices.Contains(runs, n) {
			runs = append(runs, n)
		}
	}
	return runs
}

// summary returns a phrase that states in how many runs records of the output were lost, duplicated or changed, or the
// program stopped. of is the total number of runs.
func summary(e *verdict.Effect, of int) string {
	runs := phrase.Count(of, "run")
	var parts []string
	certain := e.Stops+e.Aborted+e.Differs == 0
	lost := "records were lost"
	if e.MayBeClaimed {
		lost = "records were lost or still claimed"
	}
	if e.OnlyLongOutages {
		lost += " only in long outages,"
	}
	switch {
	case e.Lost > 0 && e.Doubled > 0:
		parts = append(parts, fmt.Sprintf("%s in %d of %s, and duplicated in %d", lost, e.Lost, runs, e.Doubled))
	case e.Lost > 0:
		parts = append(parts, fmt.Sprintf("%s in %d of %s%s", lost, e.Lost, runs, unless(e, judge.Doubled, ", and never duplicated")))
	case e.Doubled > 0:
		parts = append(parts, fmt.Sprintf("records were duplicated in %d of %s%s", e.Doubled, runs, unless(e, judge.Lost, ", and never lost")))
	case certain:
		parts = append(parts, "no record was lost or duplicated in "+runs)
	}
	if e.Aborted > 0 {
		parts = append(parts, fmt.Sprintf("aborted records had results in %d of %s", e.Aborted, runs))
	}
	if e.Stops > 0 {
		parts = append(parts, fmt.Sprintf("the program made no more progress in %d of %s", e.Stops, runs))
	}
	if e.Differs > 0 {
		parts = append(parts, fmt.Sprintf("a value was not what it is without a failure in %d of %s", e.Differs, runs))
	}
	if e.Inferred && e.Lost == 0 {
		parts = append(parts, "only a loss fails --expect here")
	}
	return strings.Join(parts, "; ")
}

// unless returns text, a claim that the harm open never happened, or "" if the claim could be wrong: an untried failure
// might cause that harm, or a run stopped or changed a value.
func unless(e *verdict.Effect, open judge.Harm, text string) string {
	if slices.Contains(e.Open, open) || e.CannotTell(open) || e.Stops+e.Differs > 0 {
		return ""
	}
	return text
}

// WriteRun prints the run's failure, its outcome and its causes to w as text.
func WriteRun(r *verdict.Run, w io.Writer) {
	result := r.Result()
	if r.Outcome == verdict.Kept && r.Attempts > 1 {
		result += fmt.Sprintf(", in each of %d attempts", r.Attempts)
	}
	fmt.Fprintf(w, "run %d: %s\n  %s\n", r.N, r.What, result)
	writeDetails(r, w, r.Effects...)
	writeCauses(w, r.Causes)
}

// details returns pairs of a heading and a text: the last error of a program that got stuck and, for each output in
// wrong, the steps of a harm without a cause, a changed value, its usual value, and the --ignore flags that would hide it.
func details(r *verdict.Run, wrong ...judge.Wrong) (all [][2]string) {
	if r.Stops != nil && r.Stops.Error != "" {
		all = append(all, [2]string{"Last error", story.InLine(r.Stops.Error)})
	}
	for _, w := range wrong {
		for i, step := range w.Steps {
			all = append(all, [2]string{fmt.Sprint("Step ", i+1), step})
		}
		mayBeLoss := w.MayHideLoss() // Such a value is the better example.
		at := slices.IndexFunc(w.Values, func(v judge.Value) bool { return v.Harm == "" && v.Overshoots != mayBeLoss })
		if at < 0 {
			continue
		}
		v := w.Values[at]
		all = append(all, [2]string{"It is", cmp.Or(story.InLine(v.Got), "(nothing)")})
		all = append(all, [2]string{"Without a failure", cmp.Or(story.InLine(v.Usual), "(nothing)")})
		if !slices.Equal(words(v.Got), words(v.Usual)) {
			continue // A changed word, such as a status, is no sum, and --ignore would hide a real fault.
		}
		if v.Overshoots {
			all = append(all, [2]string{"Possible cause", "A record or a request was repeated in this run. A sum or a count may include it twice."})
		} else {
			all = append(all, [2]string{"Check first", "A part of the record's work may be lost or overwritten, which --ignore would hide."})
		}
		var flags []string
		for _, pattern := range v.Ignore {
			flags = append(flags, "--ignore '"+strings.ReplaceAll(story.InLine(pattern), "'", `'\''`)+"'")
		}
		if len(flags) > 0 {
			all = append(all, [2]string{"If it may change", strings.Join(flags, " ")})
		}
	}
	return all
}

// words returns the words of text, without numbers, times and ids.
func words(text string) []string {
	all := strings.FieldsFunc(text, func(r rune) bool { return !unicode.In(r, unicode.Letter, unicode.Digit, unicode.Dash) })
	return slices.DeleteFunc(all, func(word string) bool { return strings.ContainsFunc(word, unicode.IsDigit) })
}

func writeDetails(r *verdict.Run, w io.Writer, wrong ...judge.Wrong) {
	for _, detail := range details(r, wrong...) {
		fmt.Fprintf(w, "  %s: %s\n", detail[0], detail[1])
	}
}

// whyStops returns the cause for which the program got stuck in the run, which belongs to no output, or nil if it did
// not get stuck.
func whyStops(r *verdict.Run) []judge.Cause {
	if r.Stops == nil {
		return nil
	}
	return r.Causes[max(len(r.Causes)-1, 0):]
}

// harm describes what went wrong in the run with the output named effect, and where the program got stuck. It returns
// "" if there was neither.
func harm(r *verdict.Run, effect string) string {
	all := []string{r.Wrong(effect).String()}
	if r.Stops != nil {
		all = append(all, r.Stops.String())
	}
	return strings.Join(slices.DeleteFunc(all, func(text string) bool { return text == "" }), "; ")
}

func writeCauses(w io.Writer, causes []judge.Cause) {
	for _, c := range causes {
		why := "Why"
		if len(causes) > 1 && c.Harm != "" && c.Harm != judge.Aborted {
			why = map[judge.Harm]string{judge.Lost: "Why lost", judge.Doubled: "Why duplicated"}[c.Harm]
		}
		fmt.Fprintf(w, "  %s: %s %s\n", why, c.What, c.Advice)
	}
}

// WriteStory prints story, the log of a run's requests and process events, to w, one line each with its time and its
// program instance.
func WriteStory(w io.Writer, lines []story.Line) {
	for i := range lines {
		l := &lines[i]
		who := ""
		if l.Program > 0 {
			who = fmt.Sprintf("program %d", l.Program)
		}
		fmt.Fprintf(w, "%9.3f s  %-10s  %s\n", l.Ms/1000, who, l)
	}
}

package try

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/explain"
	"github.com/oncelog/oncelog/protocol"
)

// title holds the headline for each guarantee.
var title = map[Guarantee]string{
	None: "NO GUARANTEE", AtMostOnce: "AT MOST ONCE", AtLeastOnce: "AT LEAST ONCE", EffectivelyOnce: "EFFECTIVELY ONCE",
}

// maxName limits the displayed length of a name, such as a command that names its output.
const maxName = 40

// Write prints the verdict to w as text: each output's delivery guarantee with the runs that prove it, what was not
// checked, and the notes.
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
		r.writeProofs(w, e)
	}
	if bad := r.BadRecords; bad != nil {
		fmt.Fprintln(w)
		bad.Write(w)
		fmt.Fprintf(w, "  Repeat it:  %s          See it:  oncelog try show %d\n", r.Settings.againCommand(bad.Run), bad.Run)
	}
	if len(r.Unchecked) > 0 {
		fmt.Fprintln(w)
	}
	for _, text := range r.Unchecked {
		fmt.Fprintf(w, "  Not checked: %s\n", explain.Printable(text))
	}
	for _, note := range r.Notes {
		fmt.Fprintf(w, "\n  Note: %s\n", note)
	}
}

// writeProofs prints the runs that prove the verdict on the output e, with their causes and the command to repeat them.
func (r *Result) writeProofs(w io.Writer, e *Effect) {
	proofs := e.proofs()
	for _, n := range proofs {
		run := &r.Tried[n-1]
		fmt.Fprintf(w, "  run %-3d %s: %s\n", n, run.harm(e.Name), run.What)
		run.writeDetails(w, run.wrong(e.Name))
		writeCauses(w, slices.Concat(e.causesIn(n), run.whyStops()))
	}
	for _, text := range r.remarks(e) {
		fmt.Fprintf(w, "  %s\n", text)
	}
	if len(proofs) > 0 {
		fmt.Fprintf(w, "  Repeat it:  %s          See it:  oncelog try show %d\n", r.Settings.againCommand(proofs[0]), proofs[0])
	}
}

// remarks returns sentences on the findings about the output e that do not change its delivery guarantee: reordered
// results, dead letters, and records diverted to another topic.
func (r *Result) remarks(e *Effect) (all []string) {
	if e.Reordered > 0 {
		run := &r.Tried[e.ReorderedRun-1]
		keys := run.wrong(e.Name).Reordered
		all = append(all, fmt.Sprintf("Order: in %s, the results of a key came in another order, such as those of %s in run %d: %s.",
			protocol.Count(e.Reordered, "run"), listOf(keys, len(keys)), run.N, run.What))
	}
	for i := range r.Tried {
		if why := r.Tried[i].wrong(e.Name).DeadLetter; why != "" && r.Tried[i].judged() {
			all = append(all, fmt.Sprintf("Dead letters: in run %d, %s.", r.Tried[i].N, why))
			break
		}
	}
	if e.Aside > 0 {
		run := &r.Tried[e.AsideRun-1]
		all = append(all, fmt.Sprintf("Put aside: in %s, a record went to %s instead, such as in run %d: %s. That does not count as lost.",
			protocol.Count(e.Aside, "run"), run.wrong(e.Name).AsideIn, run.N, run.What))
	}
	return all
}

// title returns the verdict as an uppercase headline, such as "AT LEAST ONCE". It adds "SO FAR" if untried failures may
// show a worse one.
func (e *Effect) title() string {
	text := title[e.Guarantee]
	if text != "" && len(e.Open) > 0 {
		text += " SO FAR"
	}
	switch {
	case e.Stops > 0 && text != "":
		return text + ", AND STOPS"
	case e.Stops > 0:
		return "STOPS"
	case text == "" && e.Differs > 0:
		return "DIFFERS"
	}
	return cmp.Or(text, "NOT KNOWN")
}

// Verdict returns the verdict as a short lowercase phrase, such as "at-least-once so far" or "stops".
func (e *Effect) Verdict() string {
	verdict := strings.ToLower(e.title())
	if e.Guarantee == "" {
		return verdict
	}
	return strings.Replace(verdict, strings.ToLower(title[e.Guarantee]), string(e.Guarantee), 1)
}

// shortfall returns a sentence that states how many of the planned failures were tried.
func (r *Result) shortfall() string {
	return fmt.Sprintf("Only %d of %s were tried.", r.Planned-r.Untried, protocol.Count(r.Planned, "failure"))
}

// open returns a sentence, with a leading space, on the harm that untried failures might still do, or "" if there is none.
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

// proofs returns the distinct numbers of the simplest runs that lost a record, duplicated one, stopped the program and
// changed a value, if there are any.
func (e *Effect) proofs() (runs []int) {
	for _, n := range []int{e.LostRun, e.DoubledRun, e.StopsRun, e.DiffersRun} {
		if n > 0 && !slices.Contains(runs, n) {
			runs = append(runs, n)
		}
	}
	return runs
}

// summary returns a phrase that states in how many runs records of the output were lost, duplicated or changed, or the
// program stopped. of is the total number of runs.
func (e *Effect) summary(of int) string {
	runs := protocol.Count(of, "run")
	var parts []string
	certain := e.Stops+e.Differs == 0
	switch {
	case e.Lost > 0 && e.Doubled > 0:
		parts = append(parts, fmt.Sprintf("records were lost in %d of %s, and duplicated in %d", e.Lost, runs, e.Doubled))
	case e.Lost > 0:
		parts = append(parts, fmt.Sprintf("records were lost in %d of %s%s", e.Lost, runs, e.unless(Doubled, ", and never duplicated")))
	case e.Doubled > 0:
		parts = append(parts, fmt.Sprintf("records were duplicated in %d of %s%s", e.Doubled, runs, e.unless(Lost, ", and never lost")))
	case certain:
		parts = append(parts, "no record was lost or duplicated in "+runs)
	}
	if e.Stops > 0 {
		parts = append(parts, fmt.Sprintf("the program stopped for good in %d of %s", e.Stops, runs))
	}
	if e.Differs > 0 {
		parts = append(parts, fmt.Sprintf("a value was not what it is without a failure in %d of %s", e.Differs, runs))
	}
	return strings.Join(parts, "; ")
}

// unless returns text, a claim that the harm open never happened, or "" if the claim could be wrong: an untried failure
// might cause that harm, or a run stopped or changed a value.
func (e *Effect) unless(open Harm, text string) string {
	if slices.Contains(e.Open, open) || e.Stops+e.Differs > 0 {
		return ""
	}
	return text
}

// Write prints the run's failure, its outcome and its causes to w as text.
func (r *Run) Write(w io.Writer) {
	result := r.Result()
	if r.Outcome == Kept && r.Attempts > 1 {
		result += fmt.Sprintf(", in each of %d attempts", r.Attempts)
	}
	fmt.Fprintf(w, "run %d: %s\n  %s\n", r.N, r.What, result)
	r.writeDetails(w, r.Effects...)
	writeCauses(w, r.Causes)
}

// details returns pairs of a heading and a text: the last error of a program that got stuck and, for each output in
// wrong, a changed value, its usual value, and the --ignore flags that would hide the difference.
func (r *Run) details(wrong ...Wrong) (all [][2]string) {
	if r.Stops != nil && r.Stops.Error != "" {
		all = append(all, [2]string{"Last error", inLine(r.Stops.Error)})
	}
	for _, w := range wrong {
		at := slices.IndexFunc(w.Values, func(v Value) bool { return v.Harm == "" })
		if at < 0 {
			continue
		}
		v := w.Values[at]
		all = append(all, [2]string{"It is", cmp.Or(inLine(v.Got), "(nothing)")})
		all = append(all, [2]string{"Without a failure", cmp.Or(inLine(v.Usual), "(nothing)")})
		var flags []string
		for _, pattern := range v.Ignore {
			flags = append(flags, "--ignore '"+strings.ReplaceAll(inLine(pattern), "'", `'\''`)+"'")
		}
		if len(flags) > 0 {
			all = append(all, [2]string{"If it may change", strings.Join(flags, " ")})
		}
	}
	return all
}

func (r *Run) writeDetails(w io.Writer, wrong ...Wrong) {
	for _, detail := range r.details(wrong...) {
		fmt.Fprintf(w, "  %s: %s\n", detail[0], detail[1])
	}
}

// whyStops returns the cause for which the program got stuck in the run, which belongs to no output, or nil if it did
// not get stuck.
func (r *Run) whyStops() []Cause {
	if r.Stops == nil {
		return nil
	}
	return r.Causes[max(len(r.Causes)-1, 0):]
}

// harm describes what went wrong in the run with the output named effect, and where the program got stuck. It returns
// "" if there was neither.
func (r *Run) harm(effect string) string {
	all := []string{r.wrong(effect).String()}
	if r.Stops != nil {
		all = append(all, r.Stops.String())
	}
	return strings.Join(slices.DeleteFunc(all, func(text string) bool { return text == "" }), "; ")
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

// Result returns a short description of the run's outcome.
func (r *Run) Result() string {
	var all []string
	switch r.Outcome {
	case Broken:
	case Kept:
		all = append(all, "every record once")
	default:
		return "not judged: " + r.Problem
	}
	for _, w := range r.Effects { // also if the guarantee was kept, such as copies in an aborted transaction
		all = append(all, w.String())
	}
	if r.Stops != nil {
		all = append(all, r.Stops.String())
	}
	if r.Unfinished {
		all = append(all, r.Problem)
	}
	return strings.Join(all, "; ")
}

// String describes what went wrong, such as "order-1 is missing from receipts". It returns "" if nothing did.
func (w Wrong) String() string {
	var all []string
	for _, f := range incidents(w) {
		all = append(all, f.String())
	}
	effect := protocol.Shorten(w.Effect, maxName)
	if len(w.Differs) > 0 {
		names := slices.Clone(w.Differs)
		names[0] = cmp.Or(names[0], "a line without a key")
		all = append(all, fmt.Sprintf("%s different in %s", subject(names), effect))
	}
	if len(w.Uncommitted) > 0 && len(all) == 0 {
		all = append(all, fmt.Sprintf("%s also in an aborted transaction in %s", subject(w.Uncommitted), w.Effect))
	}
	if len(w.Aside) > 0 {
		all = append(all, fmt.Sprintf("%s in %s instead of %s", subject(w.Aside), w.AsideIn, effect))
	}
	if len(w.Reordered) > 0 {
		all = append(all, fmt.Sprintf("the results of %s are in another order in %s", listOf(w.Reordered, len(w.Reordered)), effect))
	}
	return strings.Join(all, "; ")
}

func (f incident) String() string {
	if f.other != "" {
		return f.other
	}
	effect := protocol.Shorten(f.effect, maxName)
	if v := f.value; v != nil {
		text := fmt.Sprintf("%s is %s in %s, but %s without a failure", inLine(v.Key), v.Got, effect, v.Usual)
		if len(f.keys) > 1 {
			text += fmt.Sprintf(" (and %d more)", len(f.keys)-1)
		}
		return text
	}
	switch {
	case f.calls && f.lost:
		return fmt.Sprintf("%s never reached %s", listOf(f.keys, len(f.keys)), effect)
	case f.calls:
		return fmt.Sprintf("%s reached %s twice", listOf(f.keys, len(f.keys)), effect)
	case f.lost:
		return fmt.Sprintf("%s missing from %s", subject(f.keys), effect)
	}
	return fmt.Sprintf("%s in %s twice", subject(f.keys), effect)
}

// subject returns the beginning of a sentence about the keys, such as "order-1 is" or "order-1, order-2 are".
func subject(keys []string) string {
	if len(keys) == 1 {
		return inLine(keys[0]) + " is"
	}
	return listOf(keys, len(keys)) + " are"
}

// inLine escapes the line breaks and control characters of a key or a value.
func inLine(text string) string { return explain.Printable(text) }

// listOf joins up to three names with commas, and appends "and N more" if the total n is larger.
func listOf(names []string, n int) string {
	const most = 3
	shown := names[:min(len(names), most)]
	text := inLine(strings.Join(shown, ", "))
	if n > len(shown) {
		text += fmt.Sprintf(" and %d more", n-len(shown))
	}
	return text
}

// WriteStory prints story, the log of a run's requests and process events, to w, one line each with its time and its
// program instance.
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

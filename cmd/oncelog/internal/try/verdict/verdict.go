package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/phrase"
)

// Keeps reports whether g is at least as strong as the expected guarantee.
func (g Guarantee) Keeps(expected Guarantee) bool {
	return g == EffectivelyOnce || g == expected || expected == None
}

// Fails returns why the result does not show the expected guarantee, or "" if it does. If expected is "", it returns only a harm
// that the runs have shown, other than duplicates.
func (r *Result) Fails(expected Guarantee) string {
	if expected == "" {
		return r.harm()
	}
	for i := range r.Effects {
		e := &r.Effects[i]
		switch {
		case e.Inferred && e.Lost > 0 && expected.forbids(judge.Lost):
			return fmt.Sprintf("%s loses records in run %d, but --expect is %s. If that topic is only a log, turn it off for the try, "+
				`or pass a --match that fits the results but not its lines, such as --match '^(\S+)$' for results that are just a key`,
				e.Name, e.LostRun, expected)
		case e.Inferred:
			continue
		case e.Guarantee == None && expected != None:
			return fmt.Sprintf("%s has no guarantee, but --expect is %s", e.Name, expected)
		case e.Guarantee != "" && !e.Guarantee.Keeps(expected):
			return fmt.Sprintf("%s is %s, but --expect is %s", e.Name, e.Guarantee, expected)
		case e.Stops > 0:
			return fmt.Sprintf("the program stops in run %d, but --expect is %s", e.StopsRun, expected)
		case e.Differs > 0 && expected.forbidsDifference(r.Tried[e.DiffersRun-1].Wrong(e.Name)):
			return fmt.Sprintf("%s differs in run %d, which may be a loss or a duplicate, but --expect is %s. "+
				"If the value may change, leave it out with --ignore", e.Name, e.DiffersRun, expected)
		}
		if why := e.failsWithoutGuarantee(expected); why != "" {
			return why
		}
		if e.FailsByAcks(expected) {
			return fmt.Sprintf("%s is written with %s, which can lose records, but --expect is %s. Set acks=all",
				e.Name, strings.Replace(e.WeakAcks, "-", "=", 1), expected)
		}
	}
	if at := slices.IndexFunc(r.Tried, func(one Run) bool { return one.FailsUnfinished() && !one.Beside }); at >= 0 {
		return fmt.Sprintf("run %d could not be judged after its failure, so --expect %s is not shown: %s", at+1, expected, r.Tried[at].Problem)
	}
	if t := r.Transactions; t != nil && t.Outcome == Untried && !t.holdsSoFar && r.Settings.TransactionalInput {
		return fmt.Sprintf("--expect %s is not shown with input from transactions: %s", expected, t.What)
	}
	if bad := r.BadRecords; bad != nil && bad.Breaks(expected) {
		return fmt.Sprintf("good records were not processed because of bad ones, but --expect is %s", expected)
	}
	return ""
}

// harm describes the first harm in the verdict that is worse than a duplicate, or returns "" if there is none.
func (r *Result) harm() string {
	const mayLose = "If the program may lose records, pass --expect at-most-once"
	for i := range r.Effects {
		switch e := &r.Effects[i]; {
		case e.Lost > 0 && !e.CannotTell(judge.Lost) && e.Doubled > 0 && !e.Inferred:
			return fmt.Sprintf("%s loses records in run %d, and has duplicates in run %d", e.Name, e.LostRun, e.DoubledRun)
		case e.Lost > 0 && !e.CannotTell(judge.Lost):
			return fmt.Sprintf("%s loses records in run %d. %s", e.Name, e.LostRun, mayLose)
		case e.Aborted > 0:
			return fmt.Sprintf("%s has results of aborted records in run %d", e.Name, e.AbortedRun)
		case e.Stops > 0:
			return fmt.Sprintf("the program stops in run %d", e.StopsRun)
		case e.Differs > 0 && r.Tried[e.DiffersRun-1].Wrong(e.Name).MayHideLoss():
			return fmt.Sprintf("%s differs in run %d, which may be a loss. If the value may change, leave it out with --ignore",
				e.Name, e.DiffersRun)
		}
	}
	if bad := r.BadRecords; bad != nil && bad.Breaks("") {
		return "good records were not processed because of bad ones. " + mayLose
	}
	return ""
}

// FailsByAcks reports whether the acks with which the topic e is written rule out the expected guarantee.
func (e *Effect) FailsByAcks(expected Guarantee) bool {
	return e.WeakAcks != "" && !e.Inferred && expected != "" && expected.forbids(judge.Lost)
}

// RejectBaseline stores the causes of losses in a run without a failure, and returns them as an error, or nil if there are none.
func (r *Result) RejectBaseline(causes []judge.Cause) error {
	if r.BaselineCauses = causes; len(causes) == 0 {
		return nil
	}
	return fmt.Errorf("the program loses records even without a failure.\n  Why: %s %s\n  See it:  oncelog try show %d",
		causes[0].What, causes[0].Advice, causes[0].Run)
}

// Admits reports whether the runs with a failure have shown each kind of harm that w has, in the same output.
func (r *Result) Admits(w *judge.Wrong) bool {
	return slices.ContainsFunc(r.Effects, func(e Effect) bool {
		admitsValues := len(w.Differs) == 0 || e.Differs > 0 || e.Guarantee == None
		return e.Name == w.Effect && (len(w.Lost) == 0 || e.Lost > 0) && (len(w.Doubled) == 0 || e.Doubled > 0) && admitsValues
	})
}

// Unproven returns sentences on why the expected guarantee, which Fails has accepted, holds only so
// far: a value differs, a loss and a duplicate may hide each other, untried failures could still break it, a wait was cut short,
// or an output or the run with bad records was not judged. It returns "" if the guarantee was shown. If expected is "", missing
// evidence is such a reason too.
func (r *Result) Unproven(expected Guarantee) string {
	for i := range r.Effects {
		e := &r.Effects[i]
		if e.Differs > 0 {
			return fmt.Sprintf("%s differs in run %d, where a record was delivered again. If the value may change, use --ignore.",
				e.Name, e.DiffersRun)
		}
		mayHideHarm := e.Lost == 0 && expected.forbids(judge.Lost) || e.Doubled == 0 && !e.Inferred && expected.forbids(judge.Doubled)
		if gaps := r.sharedKeyGaps(e); len(gaps) > 0 && mayHideHarm {
			return gaps[0].text
		}
		if expected == "" && (!e.Inferred || e.Lost > 0) && len(e.MissingEvidence) > 0 {
			return e.MissingEvidence[0].String()
		}
		if e.Inferred || !slices.ContainsFunc(e.Open, expected.forbids) {
			continue
		}
		if gaps := r.timerGaps(); len(gaps) > 0 && expected.forbids(judge.Lost) {
			return gaps[0].text
		}
		return r.Shortfall() + cmp.Or(r.HowToTryMore(), " The notes name the reason. If a run has missed its failure, run the try again.")
	}
	if len(r.Unseen) > 0 {
		return r.whyUnseen(r.Unseen[0])
	}
	if t := r.Transactions; expected == "" && t != nil && t.Outcome == Untried && r.Settings.TransactionalInput {
		return "With input from transactions: " + t.What
	}
	if bad := r.BadRecords; bad != nil && bad.Outcome == BadUnknown && expected.forbids(judge.Lost) {
		return "The run with bad records was not judged. " + bad.What
	}
	return ""
}

// whyUnseen returns sentences on an output that the user has named, and that got no results without a failure.
func (r *Result) whyUnseen(name string) string {
	subject, otherwise := name+" of --effects", "leave it out"
	switch {
	case slices.Contains(r.Settings.Outputs, name):
		subject, otherwise = "The topic "+name+" of --output", "name it with --topic or --dead-letter-topic"
	case slices.Contains(r.Settings.Calls, name):
		subject, otherwise = name+" of --calls", "leave it out, and set the variable yourself"
	}
	return fmt.Sprintf("%s got no results without a failure, so it has no verdict. If the program writes it after more than %v, "+
		"use a longer --quiet. If it is only for failures, %s.", subject, r.Settings.Patience(), otherwise)
}

// HowToTryMore returns a sentence, with a leading space, if the user's limits or the system have left failures out, or else "".
func (r *Result) HowToTryMore() string {
	switch {
	case r.Interrupted():
		return " Let the try run to its end."
	case r.OutOfTime:
		return " Allow more time with --budget."
	case r.Settings.Runs > 0 && r.Settings.Runs < r.Planned:
		return " Raise --runs, or leave it out."
	case slices.ContainsFunc(r.Tried, func(one Run) bool { return one.lacksSignals() }):
		return " " + NoSignals + ", so run the try on Linux or macOS."
	}
	return ""
}

// uncompared returns a sentence that explains which values of the output y were not compared, or "" if all were.
func uncompared(s *config.Settings, y *judge.Yield, l *plan.Learned) string {
	name := phrase.Shorten(y.Effect, judge.MaxName)
	unstable := slices.DeleteFunc(slices.Clone(l.Unstable[y.Effect]), func(label string) bool { return strings.HasPrefix(label, "the name ") })
	switch {
	case y.IsEmpty():
		return ""
	case y.Inferred:
		return fmt.Sprintf("The results in %s were only counted, and only their loss fails --expect. "+
			"To judge that topic in full, add --output %s.", name, y.Effect)
	case l.Places[y.Effect].Many:
		return fmt.Sprintf("The records in %s were only counted, because a result holds several of them.", name)
	case y.Values == nil:
		return fmt.Sprintf("The results in %s were only counted: they are larger than %d MB.", name, judge.MaxValues>>20)
	case !y.ComparesValues(s.EffectSource(y.Effect)):
		return fmt.Sprintf("The lines of %s were only counted, as log lines are.", name)
	case slices.Contains(l.Aggregates, y.Effect):
		return fmt.Sprintf("%s is an aggregate, so only the last committed value of each key was compared.", name)
	case len(unstable) > 0:
		return fmt.Sprintf("Not compared in %s, because they differ even without a failure: %s.", name, story.ListOf(unstable, len(unstable)))
	}
	return ""
}

// Breaks reports whether the deviations in w violate the expected guarantee.
func Breaks(w *judge.Wrong, expected Guarantee) bool {
	switch {
	case len(w.Lost) > 0 && expected.forbids(judge.Lost), len(w.Binding().Doubled) > 0 && expected.forbids(judge.Doubled):
		return true
	case len(w.Aborted) > 0:
		return expected != None
	}
	return expected.forbidsDifference(*w)
}

// forbidsDifference reports whether a value in w differs in a way that may break g.
func (g Guarantee) forbidsDifference(w judge.Wrong) bool {
	return len(w.Differs) > 0 && g.forbids(judge.Doubled) || w.MayHideLoss() && g.forbids(judge.Lost)
}

package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
	"github.com/oncelog/oncelog/protocol"
)

// Keeps reports whether g is at least as strong as the expected guarantee.
func (g Guarantee) Keeps(expected Guarantee) bool {
	return g == EffectivelyOnce || g == expected || expected == None
}

// Fails returns why the result does not show the expected guarantee, or "" if it does.
func (r *Result) Fails(expected Guarantee) string {
	for i := range r.Effects {
		e := &r.Effects[i]
		switch {
		case e.Guarantee != "" && !e.Guarantee.Keeps(expected):
			return fmt.Sprintf("%s is %s, but --expect is %s", e.Name, e.Guarantee, expected)
		case e.Stops > 0:
			return fmt.Sprintf("the program stops in run %d, but --expect is %s", e.StopsRun, expected)
		case e.Differs > 0 && expected == EffectivelyOnce:
			return fmt.Sprintf("%s differs in run %d, but --expect is %s", e.Name, e.DiffersRun, expected)
		}
		if why := e.failsWithoutGuarantee(expected); why != "" {
			return why
		}
	}
	if at := slices.IndexFunc(r.Tried, func(one Run) bool { return one.Unfinished && !one.Beside }); at >= 0 {
		return fmt.Sprintf("run %d could not be judged after its failure, so --expect %s is not shown: %s", at+1, expected, r.Tried[at].Problem)
	}
	if t := r.Transactions; t != nil && t.Outcome == Untried && r.Settings.TransactionalInput {
		return fmt.Sprintf("--expect %s is not shown with input from transactions: %s", expected, t.What)
	}
	if bad := r.BadRecords; bad != nil && bad.Breaks(expected) {
		return fmt.Sprintf("good records were not processed because of bad ones, but --expect is %s", expected)
	}
	return ""
}

// RejectBaseline stores the causes of losses in a run without a failure, and returns them as an error, or nil if there are none.
func (r *Result) RejectBaseline(causes []judge.Cause) error {
	if r.BaselineCauses = causes; len(causes) == 0 {
		return nil
	}
	return fmt.Errorf("the program loses records even without a failure.\n  Why: %s %s\n  See it:  oncelog try show %d",
		causes[0].What, causes[0].Advice, causes[0].Run)
}

// Unproven returns a sentence on why the expected guarantee is not proven, because untried failures could still break
// it or a value differs. It returns "" otherwise.
func (r *Result) Unproven(expected Guarantee) string {
	for i := range r.Effects {
		e := &r.Effects[i]
		if e.Differs > 0 {
			return fmt.Sprintf("%s differs in run %d, which may be a loss or a duplicate.", e.Name, e.DiffersRun)
		}
		if slices.ContainsFunc(e.Open, expected.forbids) {
			return r.Shortfall()
		}
	}
	return ""
}

// Unchecked returns sentences on what the verdict in r does not cover, such as a database that never failed, an
// unjudged output topic, or values that were not compared.
func Unchecked(r *Result) (all []string) {
	s, l := &r.Settings, &r.Learned
	if s.IsProducer() && !l.Remembers {
		all = append(all, "The program was not killed, because it does not continue where it was when it is started again.")
	}
	all = append(all, uncheckedSignals(l, s)...)
	all = append(all, uncheckedOutages(r)...)
	if len(s.Uses) == 0 && (len(s.Effects) > 0 || l.Remembers) {
		all = append(all, "The program's database did not fail. If it has one on a TCP port, name the variable with its address: "+
			"--uses DATABASE_URL.")
	}
	var others []string
	for _, step := range l.Steps {
		if step.API == "Produce" && !story.IsState(step.Topic) && !slices.Contains(slices.Concat(s.Inputs, s.Outputs, others), step.Topic) {
			others = append(others, step.Topic)
			all = append(all, fmt.Sprintf("The program also writes to the topic %s. To judge it, add --output %[1]s.", step.Topic))
		}
	}
	for _, name := range s.Uses {
		switch {
		case !slices.ContainsFunc(l.ServiceSteps, func(step plan.ServiceStep) bool { return step.Service == name }):
			all = append(all, fmt.Sprintf("%s did not fail, because the program sent nothing there while it worked on the input.", name))
		case slices.Contains(l.Encrypted, name):
			all = append(all, fmt.Sprintf("TLS hides the steps at %s, so they were only counted, and some may not have failed. "+
				"Turn TLS off for this test, such as with sslmode=disable.", name))
		}
	}
	for i := range l.Yields {
		if text := uncompared(s, &l.Yields[i], l); text != "" {
			all = append(all, text)
		}
	}
	return all
}

// uncheckedOutages returns a sentence on the limit of the long outages, if the program still retried when one ended.
func uncheckedOutages(r *Result) (all []string) {
	const open = " A program that retries for longer may still give a record up."
	for _, one := range r.Tried {
		switch {
		case !one.Outlasted || one.HasLoss():
		case one.Outage < r.Settings.Outage().Seconds():
			return []string{fmt.Sprintf("The outage of run %d ended after %.0fs, because the program sent too many requests."+open,
				one.N, one.Outage)}
		default:
			all = []string{fmt.Sprintf("No outage lasted longer than %v."+open, r.Settings.Outage())}
		}
	}
	return all
}

// uncheckedSignals returns a sentence for each failure that was left out because the system has no signals.
func uncheckedSignals(l *plan.Learned, s *config.Settings) (all []string) {
	if l.NoSignals && l.Stays {
		all = append(all, "The program was never asked to end, because Windows has no SIGTERM. "+
			"It was killed at the end of each run, so its shutdown code did not run.")
	}
	if l.NoSignals && plan.StaysInGroup(nil, l, s) {
		all = append(all, "The program was not paused until a second instance had taken over, "+
			"because oncelog cannot pause a process on Windows. To try this failure too, run oncelog on Linux or macOS.")
	}
	return all
}

// uncompared returns a sentence that explains which values of the output y were not compared, or "" if all were.
func uncompared(s *config.Settings, y *judge.Yield, l *plan.Learned) string {
	name := protocol.Shorten(y.Effect, judge.MaxName)
	unstable := slices.DeleteFunc(slices.Clone(l.Unstable[y.Effect]), func(label string) bool { return strings.HasPrefix(label, "the name ") })
	switch {
	case y.IsEmpty():
		return ""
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
	case len(w.Lost) > 0 && expected.forbids(judge.Lost), len(w.Doubled) > 0 && expected.forbids(judge.Doubled):
		return true
	case len(w.Aborted) > 0:
		return expected != "" && expected != None
	}
	return len(w.Differs) > 0 && expected == EffectivelyOnce
}

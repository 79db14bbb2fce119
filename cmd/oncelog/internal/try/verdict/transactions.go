package verdict

import (
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
)

// Transactions is the result of the runs whose input comes from committed and aborted transactions. JUnit
// reports have a suite for it.
type Transactions struct {
	Outcome Outcome       `json:"outcome"`           // Kept, Broken or Untried
	What    string        `json:"what"`              // what happened, in words
	Run     int           `json:"run,omitempty"`     // that shows the harm
	Aborted []string      `json:"aborted,omitempty"` // keys of the aborted records that have a result in it
	Causes  []judge.Cause `json:"causes,omitempty"`  // of that harm

	holdsSoFar bool // Untried: each run that the system allows was compared, so --expect does not fail
}

// SetTransactions sets r.Transactions, if the program reads a topic. After SIGTERM, only a harm counts that no run with plain
// input has shown. planned is the whole plan.
func (r *Result) SetTransactions(planned []plan.Failure) {
	if len(r.Settings.Inputs) == 0 {
		return
	}
	t := &Transactions{Outcome: Kept, What: "no aborted record had a result."}
	r.Transactions = t
	for _, act := range []plan.Act{plan.TxnInput, plan.TxnInputStop} {
		run := Run{Problem: r.whyEnded()}
		if at := slices.IndexFunc(r.Tried, func(one Run) bool { return one.Failure.Act == act }); at >= 0 {
			run = r.Tried[at]
		} else if act == plan.TxnInputStop && !slices.ContainsFunc(planned, func(f plan.Failure) bool { return f.Act == act }) {
			continue
		}
		when := map[plan.Act]string{plan.TxnInputStop: "after SIGTERM, "}[act]
		if harms := r.ownHarms(&run); len(harms) > 0 {
			*t = Transactions{Outcome: Broken, What: when + strings.Join(harms, "; ") + ".", Run: run.N, Causes: run.Causes}
			for _, w := range run.Effects {
				t.Aborted = slices.Compact(slices.Sorted(slices.Values(append(t.Aborted, w.Aborted...))))
			}
			return
		}
		if t.Outcome == Kept && (run.Outcome != Kept && run.Outcome != Broken || run.Unfinished) {
			t.Outcome, t.What = Untried, when+"not checked, because "+run.Problem+"."
			t.holdsSoFar = true
		}
		t.holdsSoFar = t.holdsSoFar && (run.LacksSituation() || run.wasCompared() || run.lacksSignals())
	}
}

// Settled is the Problem of a run that was left out because no output had a guarantee left.
const Settled = "the verdict could not get worse"

// whyEnded returns why r.Tried lacks the last runs of the plan.
func (r *Result) whyEnded() string {
	var now Result
	now.Effects, _ = Tally(r.Learned.JudgedYields(), r.Tried)
	switch {
	case r.Interrupted():
		return "the try was interrupted"
	case r.Settings.Runs == 0 && !r.CutShort && len(now.Effects) > 0 && !now.HasGuaranteeLeft():
		return Settled
	}
	return "--runs or --budget left no run for it"
}

// ownHarms describes what went wrong in run, whose input comes from transactions, unless its failure alone may explain it.
// So a harm after SIGTERM counts only if no run with plain input had the same kind of harm.
func (r *Result) ownHarms(run *Run) (all []string) {
	isNew := func(shows func(Run) bool) bool {
		return run.Failure.Act == plan.TxnInput ||
			!slices.ContainsFunc(r.Tried, func(other Run) bool { return !other.Failure.Kind().Transactional && shows(other) })
	}
	for _, w := range run.Effects {
		for _, harm := range []judge.Wrong{{Aborted: w.Aborted}, {Lost: w.Lost}, {Doubled: w.Binding().Doubled}, {Differs: w.Differs}} {
			harm.Effect = w.Effect
			if Breaks(&harm, EffectivelyOnce) && isNew(func(other Run) bool { return Alike(other.Effects, []judge.Wrong{harm}) }) {
				all = append(all, w.String())
				break
			}
		}
	}
	if run.Stops != nil && isNew(func(other Run) bool { return other.Stops != nil }) {
		all = append(all, run.Stops.String())
	}
	return all
}

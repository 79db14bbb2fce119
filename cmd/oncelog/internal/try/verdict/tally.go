package verdict

import (
	"cmp"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// Judged reports whether the run had an injected failure and ended with a verdict on the program's delivery guarantee,
// Kept or Broken. A run beside the verdict has none.
func (r *Run) Judged() bool {
	return r.Failure.Act != plan.Nothing && !r.Beside && (r.Outcome == Kept || r.Outcome == Broken)
}

// Wrong returns the lost, duplicated or otherwise wrong records of the run in the output named effect. The lists are
// empty if there were none.
func (r *Run) Wrong(effect string) judge.Wrong {
	for _, w := range r.Effects {
		if w.Effect == effect {
			return w
		}
	}
	return judge.Wrong{Effect: effect}
}

// Alike reports whether a and b have the same kind of harm in some output: both lost records, both duplicated records,
// or both changed a value.
func Alike(a, b []judge.Wrong) bool {
	return slices.ContainsFunc(a, func(x judge.Wrong) bool {
		return slices.ContainsFunc(b, func(y judge.Wrong) bool {
			both := func(x, y []string) bool { return len(x) > 0 && len(y) > 0 }
			return x.Effect == y.Effect && (both(x.Lost, y.Lost) || both(x.Binding().Doubled, y.Doubled) || both(x.Differs, y.Differs) ||
				both(x.Aborted, y.Aborted))
		})
	})
}

// Tally derives from runs the delivery guarantee of each output that is not empty in want, the results without
// failures. It also returns the number of runs that could be judged.
func Tally(want []judge.Yield, runs []Run) (effects []Effect, judged int) {
	for i := range want {
		if !want[i].IsEmpty() {
			effects = append(effects, Effect{Name: want[i].Effect, Inferred: want[i].Inferred})
		}
	}
	for i := range runs {
		r := &runs[i]
		if !r.Judged() {
			continue
		}
		judged++
		if r.Unconfirmed {
			continue
		}
		for j := range effects {
			effects[j].add(runs, r)
		}
	}
	for i := range effects {
		effects[i].conclude(runs)
	}
	return effects, judged
}

// add counts the kinds of harm, such as losses or duplicates, that r, one of runs, did to the output e, and updates the
// simplest example run for each kind.
func (e *Effect) add(runs []Run, r *Run) {
	w := r.Wrong(e.Name)
	if len(w.Uncommitted) > 0 && !w.Broken() {
		e.Uncommitted++
	}
	if len(w.Lost) > 0 {
		e.Lost++
		e.LostRun = e.clearer(runs, e.LostRun, r.N, judge.Lost, func(w judge.Wrong) int { return len(w.Lost) })
	}
	if len(w.Doubled) > 0 {
		e.Doubled++
		e.DoubledRun = e.clearer(runs, e.DoubledRun, r.N, judge.Doubled, func(w judge.Wrong) int { return len(w.Doubled) })
	}
	if len(w.Differs) > 0 {
		e.Differs++
		e.DiffersRun = e.clearer(runs, e.DiffersRun, r.N, "", func(judge.Wrong) int { return 0 })
	}
	count := func(n, simplest *int, happened bool) {
		if happened {
			*n++
			*simplest = simpler(runs, *simplest, r.N, func(judge.Wrong) int { return 0 })
		}
	}
	count(&e.Aborted, &e.AbortedRun, len(w.Aborted) > 0)
	count(&e.Stops, &e.StopsRun, r.Stops != nil)
	count(&e.Reordered, &e.ReorderedRun, len(w.Reordered) > 0)
	count(&e.Aside, &e.AsideRun, len(w.Aside) > 0)
}

// HasNewGroup reports whether the run's failure needs a group that has never committed. That happens once in a service's life.
func (r *Run) HasNewGroup() bool { return r.Failure.Act == plan.KillNewGroup }

// isPlainRebalance reports whether the run's failure is the rebalance act, and no instance has ended. Each deployment has one.
func (r *Run) isPlainRebalance(act plan.Act) bool {
	return r.Failure.Act == act && !slices.ContainsFunc(r.Changes, func(c story.Change) bool { return c != story.Started })
}

// clearer is like simpler, but first prefers a failure that can happen on any day, then a duplicate that needs only a rebalance,
// or a loss that needs only a short error, and then a run that shows a cause of the harm in the output e.
// An empty harm stands for a value that differs. A difference that may be a loss then comes before all of these.
func (e *Effect) clearer(runs []Run, a, b int, harm judge.Harm, size func(judge.Wrong) int) int {
	if a == 0 {
		return b
	}
	for _, isPreferred := range []func(n int) bool{
		func(n int) bool { return harm == "" && runs[n-1].Wrong(e.Name).MayHideLoss() },
		func(n int) bool { return !runs[n-1].HasNewGroup() },
		func(n int) bool { return harm == judge.Doubled && runs[n-1].isPlainRebalance("rebalance-amid-input") },
		func(n int) bool { return harm == judge.Doubled && runs[n-1].isPlainRebalance("rebalance") }, // which delays a request too
		func(n int) bool { return harm == judge.Doubled && runs[n-1].isPlainRebalance(plan.RebalanceAtWrite) },
		func(n int) bool {
			k := runs[n-1].Failure.Kind()
			return k.Survived && !k.Long && slices.ContainsFunc(e.causesOf(runs, n, harm), judge.Cause.IgnoresError)
		},
		func(n int) bool { return len(e.causesOf(runs, n, harm)) > 0 },
	} {
		switch {
		case isPreferred(a) == isPreferred(b):
		case isPreferred(a):
			return a
		default:
			return b
		}
	}
	return simpler(runs, a, b, size)
}

// simpler returns whichever of the run numbers a and b is the clearer example of a fault, or b if a is 0. It prefers,
// in this order: a failure with a lower rank, a run that only lost or only duplicated records, fewer affected records
// according to size, and the earlier run.
func simpler(runs []Run, a, b int, size func(judge.Wrong) int) int {
	if a == 0 {
		return b
	}
	rank := func(n int) int { return runs[n-1].Failure.Kind().Rank }
	mixed := func(n int) int {
		found := judge.Incidents(runs[n-1].Effects...)
		if slices.ContainsFunc(found, func(f judge.Incident) bool { return f.Lost != found[0].Lost }) {
			return 1
		}
		return 0
	}
	total := func(n int) (sum int) {
		for _, w := range runs[n-1].Effects {
			sum += size(w)
		}
		return sum
	}
	if cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(mixed(a), mixed(b)), cmp.Compare(total(a), total(b)), cmp.Compare(a, b)) < 0 {
		return a
	}
	return b
}

// conclude sets the delivery guarantee of the output e from its counts of losses and duplicates, and the causes from
// the simplest runs that show them.
func (e *Effect) conclude(runs []Run) {
	switch {
	case e.Lost > 0 && e.Doubled > 0, e.Aborted > 0:
		e.Guarantee = None
	case e.Lost > 0:
		e.Guarantee = AtMostOnce
	case e.Doubled > 0:
		e.Guarantee = AtLeastOnce
	case e.Stops+e.Differs == 0:
		e.Guarantee = EffectivelyOnce
	}
	e.Causes = slices.Concat(e.causesOf(runs, e.LostRun, judge.Lost), e.causesOf(runs, e.DoubledRun, judge.Doubled),
		e.causesOf(runs, e.AbortedRun, judge.Aborted), e.causesOf(runs, e.DiffersRun, ""))
	if len(e.Causes) > 0 {
		e.Cause = e.Causes[0].Name
	}
}

// causesOf returns the causes that run number n (from 1) found for the given harm in the output e, or nil if n is 0.
func (e *Effect) causesOf(runs []Run, n int, harm judge.Harm) (found []judge.Cause) {
	if n == 0 {
		return nil
	}
	for _, c := range runs[n-1].Causes {
		if c.Harm == harm && slices.Contains(c.Effects, e.Name) {
			found = append(found, c)
		}
	}
	return found
}

// CausesIn returns those of e.Causes that were found in the given run.
func (e *Effect) CausesIn(run int) []judge.Cause {
	return slices.DeleteFunc(slices.Clone(e.Causes), func(c judge.Cause) bool { return c.Run != run })
}

// LeaveOpen sets r.Untried to the number of planned failures that were not tried. If there are any, it adds to each
// output's Open the harms (losses, duplicates) that were not seen but are still possible. A wait that was cut short
// leaves a loss open too, and results that cannot be told apart leave both open.
func (r *Result) LeaveOpen() {
	r.Untried = r.Planned
	for i := range r.Tried {
		if r.counts(&r.Tried[i]) {
			r.Untried--
		}
	}
	r.Untried = max(r.Untried, 0)
	for i := range r.Effects {
		e := &r.Effects[i]
		if e.Lost == 0 && r.Untried+len(r.cutWaits())+len(r.sharedKeyGaps(e)) > 0 {
			e.Open = append(e.Open, judge.Lost)
		}
		if e.Doubled == 0 && r.Untried+len(r.sharedKeyGaps(e)) > 0 {
			e.Open = append(e.Open, judge.Doubled)
		}
	}
}

// counts reports whether the run one counts as a tried failure. It does if it was judged and finished. A run that never
// reached the request to be failed counts if another run had the same failure at a request of that kind, because
// clients batch records into varying numbers of requests.
func (r *Result) counts(one *Run) bool {
	if one.Outcome != Missed || one.LacksSituation() {
		return one.Judged() && !one.Unfinished
	}
	return slices.ContainsFunc(r.Tried, func(other Run) bool {
		return other.Judged() && other.Failure.Case() == one.Failure.Case() && other.Failure.Step.Kind() == one.Failure.Step.Kind()
	})
}

// minRuns is the number of judged runs needed to state that nothing has gone wrong so far. The first failures find the most.
const minRuns = 5

// HasTooFewRuns reports whether too few runs were judged for a verdict, and not because the user limited them. A single
// run that shows a fault is enough.
func (r *Result) HasTooFewRuns() bool {
	harmless := !slices.ContainsFunc(r.Effects, func(e Effect) bool { return e.Lost+e.Doubled+e.Aborted+e.Stops+e.Differs > 0 })
	failed := slices.ContainsFunc(r.Tried, func(one Run) bool { return one.Outcome == Crashed || one.Outcome == Late })
	lacking := r.runsWithoutSituation()
	return harmless && r.Runs+lacking < minRuns && r.Untried > lacking && (r.Settings.Runs == 0 || r.CutShort || failed)
}

// Apply stores in r what went wrong according to e. A loss, a duplicate, a changed value or a stop makes r Broken.
func (r *Run) Apply(e *judge.Observation) {
	r.Stops, r.Traits, r.Changes = e.Stop, e.Traits(), changesIn(e.Story)
	r.WeakAcks = e.WeakAcks()
	r.noteSituations(e)
	if e.Control {
		r.BaselineCauses = e.HarmWithoutFailure(r.N)
	}
	r.Effects, r.Causes = e.Judge(r.N)
	r.LostUnsent = e.LostOnlyUnsent(r.Effects)
	r.Ambiguous = e.AmbiguousKeys(r.Effects)
	if r.Stops != nil || slices.ContainsFunc(r.Effects, func(w judge.Wrong) bool { return w.Binding().Broken() || len(w.Differs) > 0 }) {
		r.Outcome = Broken
	}
}

// HasHarm reports whether the run is Broken, or has duplicates in an inferred output.
func (r *Run) HasHarm() bool {
	return r.Outcome == Broken || r.Outcome == Kept && slices.ContainsFunc(r.Effects, judge.Wrong.Broken)
}

// HasLoss reports whether the run lost records.
func (r *Run) HasLoss() bool {
	return slices.ContainsFunc(r.Effects, func(w judge.Wrong) bool { return len(w.Lost) > 0 })
}

// SetPlan stores in r how many of the planned failures there are, and which kinds of them r.Tried lacks.
func (r *Result) SetPlan(planned []plan.Failure) {
	r.Planned, r.UntriedKinds = len(planned), nil
	r.LongPauses = 0
	for _, f := range planned {
		if f.Act == plan.LongPause {
			r.LongPauses++
		}
		tried := slices.ContainsFunc(r.Tried, func(one Run) bool { return one.Failure.Case() == f.Case() && one.Judged() && !one.Unfinished })
		if !tried && !slices.Contains(r.UntriedKinds, f.Case()) {
			r.UntriedKinds = append(r.UntriedKinds, f.Case())
		}
	}
}

// ExplainRestarts changes the cause of each run's harm from "offset is committed separately" to "never-commits" if the
// program under test turned out never to commit offsets. Runs may have ended before that was known.
func (r *Result) ExplainRestarts() {
	e := judge.Observation{Outputs: r.Settings.Outputs, Client: r.Learned.Client.Name}
	for i := range r.Tried {
		run := &r.Tried[i]
		if r.Learned.NeverCommits {
			run.Causes = e.WithoutCommits(run.Causes)
		}
	}
}

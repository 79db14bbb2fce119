package try

import (
	"cmp"
	"maps"
	"slices"
)

// judged says that the run had a failure, and shows what it did.
func (r *Run) judged() bool {
	return r.Failure.Act != Nothing && (r.Outcome == Kept || r.Outcome == Broken)
}

// wrong is what went wrong with one effect.
func (r *Run) wrong(effect string) Wrong {
	for _, w := range r.Effects {
		if w.Effect == effect {
			return w
		}
	}
	return Wrong{Effect: effect}
}

// broken says that the effect is not what it was without a failure.
func (w Wrong) broken() bool { return len(w.Lost)+len(w.Doubled) > 0 }

// isNotable reports whether there is anything to tell.
func (w Wrong) isNotable() bool {
	return w.broken() || len(w.Uncommitted)+len(w.Differs)+len(w.Reordered)+len(w.Aside) > 0
}

// A fate is what became of some input records in an effect.
type fate struct {
	effect string
	keys   []string
	lost   bool   // else they are there twice
	value  *Value // of the first key, if its number shows the fate
	calls  bool   // the effect is a service of --calls
	other  string // what became of them, if they are neither lost nor there twice
}

// fates are those of the records that a run has lost or duplicated.
func fates(wrong ...Wrong) (all []fate) {
	for _, w := range wrong {
		if len(w.Lost) > 0 {
			all = append(all, w.fate(w.Lost, Lost))
		}
		if len(w.Doubled) > 0 {
			all = append(all, w.fate(w.Doubled, Doubled))
		}
	}
	return all
}

func (w *Wrong) fate(keys []string, harm Harm) fate {
	f := fate{effect: w.Effect, keys: keys, lost: harm == Lost, calls: w.Calls}
	if at := slices.IndexFunc(w.Values, func(v Value) bool { return v.Key == keys[0] && v.Harm == harm }); at >= 0 {
		f.value = &w.Values[at]
	}
	return f
}

// inOrder lists keys as people count them: order-9 stands before order-10.
func inOrder(counts map[string]int) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
}

// alike says that two runs have both lost records of an effect, both doubled some, or both changed a value.
func alike(a, b []Wrong) bool {
	return slices.ContainsFunc(a, func(x Wrong) bool {
		return slices.ContainsFunc(b, func(y Wrong) bool {
			both := func(x, y []string) bool { return len(x) > 0 && len(y) > 0 }
			return x.Effect == y.Effect && (both(x.Lost, y.Lost) || both(x.Doubled, y.Doubled) || both(x.Differs, y.Differs))
		})
	})
}

// judge says which guarantee each effect has, by all runs.
func judge(want []Yield, runs []Run) (effects []Effect, judged int) {
	for i := range want {
		if !want[i].isEmpty() {
			effects = append(effects, Effect{Name: want[i].Effect})
		}
	}
	for i := range runs {
		r := &runs[i]
		if !r.judged() {
			continue
		}
		judged++
		for j := range effects {
			effects[j].add(runs, r)
		}
	}
	for i := range effects {
		effects[i].conclude(runs)
	}
	return effects, judged
}

// add counts what one of the runs did to the effect.
func (e *Effect) add(runs []Run, r *Run) {
	w := r.wrong(e.Name)
	if len(w.Uncommitted) > 0 && !w.broken() {
		e.Uncommitted++
	}
	count := func(n, simplest *int, happened bool, size func(Wrong) int) {
		if happened {
			*n++
			*simplest = simpler(runs, *simplest, r.N, size)
		}
	}
	first := func(Wrong) int { return 0 }
	count(&e.Lost, &e.LostRun, len(w.Lost) > 0, func(w Wrong) int { return len(w.Lost) })
	count(&e.Doubled, &e.DoubledRun, len(w.Doubled) > 0, func(w Wrong) int { return len(w.Doubled) })
	count(&e.Stops, &e.StopsRun, r.Stops != nil, first)
	count(&e.Differs, &e.DiffersRun, len(w.Differs) > 0, first)
	count(&e.Reordered, &e.ReorderedRun, len(w.Reordered) > 0, first)
	count(&e.Aside, &e.AsideRun, len(w.Aside) > 0, first)
}

// simpler picks the run that shows a fault best: one whose failure has a low rank; one that only lost or only doubled
// records; one with few of them; of two alike the first.
func simpler(runs []Run, a, b int, size func(Wrong) int) int {
	if a == 0 {
		return b
	}
	rank := func(n int) int {
		if k, err := kindOf(runs[n-1].Failure.Act); err == nil {
			return k.rank
		}
		return 0 // of another release of oncelog
	}
	mixed := func(n int) int {
		fates := fates(runs[n-1].Effects...)
		if slices.ContainsFunc(fates, func(f fate) bool { return f.lost != fates[0].lost }) {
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

// conclude names the guarantee, and the causes that the simplest runs show.
func (e *Effect) conclude(runs []Run) {
	switch {
	case e.Lost > 0 && e.Doubled > 0:
		e.Guarantee = None
	case e.Lost > 0:
		e.Guarantee = AtMostOnce
	case e.Doubled > 0:
		e.Guarantee = AtLeastOnce
	case e.Stops+e.Differs == 0:
		e.Guarantee = EffectivelyOnce
	}
	e.explain(runs, e.LostRun, Lost)
	e.explain(runs, e.DoubledRun, Doubled)
	if len(e.Causes) > 0 {
		e.Cause = e.Causes[0].Name
	}
}

// explain adds the cause of what a run proves. The run may have done other harm, too.
func (e *Effect) explain(runs []Run, n int, harm Harm) {
	if n == 0 {
		return
	}
	for _, c := range runs[n-1].Causes {
		if c.Harm == harm && slices.Contains(c.effects, e.Name) {
			e.Causes = append(e.Causes, c)
		}
	}
}

// why has the causes of what a run proves about the effect.
func (e *Effect) why(run int) []Cause {
	return slices.DeleteFunc(slices.Clone(e.Causes), func(c Cause) bool { return c.Run != run })
}

// leaveOpen notes what the failures that were not tried could still do.
func (r *Result) leaveOpen() {
	r.Untried = r.Planned
	for i := range r.Tried {
		if r.counts(&r.Tried[i]) {
			r.Untried--
		}
	}
	if r.Untried <= 0 {
		r.Untried = 0
		return
	}
	for i := range r.Effects {
		e := &r.Effects[i]
		if e.Lost == 0 {
			e.Open = append(e.Open, Lost)
		}
		if e.Doubled == 0 {
			e.Open = append(e.Open, Doubled)
		}
	}
}

// counts reports whether a run counts as a failure that was tried. One that missed its step does if another run had the same
// failure at a step of that kind: clients pack records into more requests or fewer.
func (r *Result) counts(one *Run) bool {
	if one.Outcome != Missed {
		return one.judged() && !one.Unfinished
	}
	return slices.ContainsFunc(r.Tried, func(other Run) bool {
		return other.judged() && other.Failure.Act == one.Failure.Act && other.Failure.Step.kind() == one.Failure.Step.kind()
	})
}

// fewestRuns are enough to say that nothing went wrong so far. The first failures find most.
const fewestRuns = 5

// hasTooFewRuns says that too few runs were judged to tell anything, and not by the user's wish.
// One that shows a fault is enough.
func (r *Result) hasTooFewRuns() bool {
	harmless := !slices.ContainsFunc(r.Effects, func(e Effect) bool { return e.Lost+e.Doubled+e.Stops+e.Differs > 0 })
	failed := slices.ContainsFunc(r.Tried, func(one Run) bool { return one.Outcome == Crashed || one.Outcome == Late })
	return harmless && r.Runs < fewestRuns && r.Untried > 0 && (r.Settings.Runs == 0 || r.cutShort || failed)
}

package try

import (
	"cmp"
	"maps"
	"slices"
)

// compare says what a run did wrong: each input record must have as many effects as
// without a failure.
func compare(want, got []Yield) (wrong []Wrong) {
	for i, w := range want {
		one := Wrong{Effect: w.Effect}
		for _, key := range inOrder(w.Counts) {
			switch n := got[i].Counts[key]; {
			case n < w.Counts[key]:
				one.Lost = append(one.Lost, key)
			case n > w.Counts[key]:
				one.Doubled = append(one.Doubled, key)
			}
		}
		for _, key := range inOrder(got[i].Counts) {
			if w.Counts[key] == 0 {
				one.Doubled = append(one.Doubled, key)
			}
		}
		for _, key := range inOrder(got[i].Raw) {
			if got[i].Raw[key] > w.Raw[key] && !slices.Contains(one.Doubled, key) {
				one.Uncommitted = append(one.Uncommitted, key)
			}
		}
		if one.broken() || len(one.Uncommitted) > 0 {
			wrong = append(wrong, one)
		}
	}
	return wrong
}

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

// A fate is what became of some input records in an effect.
type fate struct {
	effect string
	keys   []string
	lost   bool // else they are there twice
}

// fates are those of the records that a run has lost or duplicated.
func fates(wrong ...Wrong) (all []fate) {
	for _, w := range wrong {
		if len(w.Lost) > 0 {
			all = append(all, fate{w.Effect, w.Lost, true})
		}
		if len(w.Doubled) > 0 {
			all = append(all, fate{w.Effect, w.Doubled, false})
		}
	}
	return all
}

// inOrder lists keys as people count them: order-9 stands before order-10.
func inOrder(counts map[string]int) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
}

// alike says that two runs have both lost records of an effect, or both doubled some.
func alike(a, b []Wrong) bool {
	return slices.ContainsFunc(a, func(x Wrong) bool {
		return slices.ContainsFunc(b, func(y Wrong) bool {
			return x.Effect == y.Effect && (len(x.Lost) > 0 && len(y.Lost) > 0 || len(x.Doubled) > 0 && len(y.Doubled) > 0)
		})
	})
}

// judge says which guarantee each effect has, by all runs.
func judge(want []Yield, runs []Run) (effects []Effect, judged int) {
	for _, y := range want {
		effects = append(effects, Effect{Name: y.Effect})
	}
	for i := range runs {
		r := &runs[i]
		if !r.judged() {
			continue
		}
		judged++
		for _, w := range r.Effects {
			e := &effects[slices.IndexFunc(effects, func(e Effect) bool { return e.Name == w.Effect })]
			if !w.broken() {
				e.Uncommitted++
			}
			if len(w.Lost) > 0 {
				e.Lost++
				e.LostRun = simpler(runs, e.LostRun, r.N, func(w Wrong) int { return len(w.Lost) })
			}
			if len(w.Doubled) > 0 {
				e.Doubled++
				e.DoubledRun = simpler(runs, e.DoubledRun, r.N, func(w Wrong) int { return len(w.Doubled) })
			}
		}
	}
	for i := range effects {
		effects[i].conclude(runs)
	}
	return effects, judged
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
	default:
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
		one := &r.Tried[i]
		if one.Failure.Act != Nothing && one.Outcome != Untried && one.Outcome != Late {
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

// fewestRuns are enough to say that nothing went wrong so far. The first failures find most.
const fewestRuns = 5

// hasTooFewRuns says that the budget was over before the runs could tell anything. One that shows a fault is enough.
func (r *Result) hasTooFewRuns() bool {
	harmless := !slices.ContainsFunc(r.Effects, func(e Effect) bool { return e.Lost+e.Doubled > 0 })
	return harmless && r.Runs < fewestRuns && r.Untried > 0 && r.Settings.Runs == 0
}

// Unproven says what was not tried of that which a guarantee excludes; "" if all was.
func (r *Result) Unproven(expected Guarantee) string {
	for i := range r.Effects {
		for _, harm := range r.Effects[i].Open {
			w := Wrong{Lost: []string{""}}
			if harm == Doubled {
				w = Wrong{Doubled: []string{""}}
			}
			if w.breaks(expected) {
				return r.shortfall()
			}
		}
	}
	return ""
}

// Keeps says whether a guarantee is as good as the one that is expected.
func (g Guarantee) Keeps(expected Guarantee) bool {
	switch g {
	case EffectivelyOnce:
		return true
	case expected:
		return true
	}
	return expected == None
}

package try

import (
	"cmp"
	"maps"
	"slices"
)

// judged reports whether the run had an injected failure and ended with a verdict on the program's delivery guarantee,
// Kept or Broken.
func (r *Run) judged() bool {
	return r.Failure.Act != Nothing && (r.Outcome == Kept || r.Outcome == Broken)
}

// wrong returns the lost, duplicated or otherwise wrong records of the run in the output named effect. The lists are
// empty if there were none.
func (r *Run) wrong(effect string) Wrong {
	for _, w := range r.Effects {
		if w.Effect == effect {
			return w
		}
	}
	return Wrong{Effect: effect}
}

// broken reports whether records were lost or duplicated.
func (w Wrong) broken() bool { return len(w.Lost)+len(w.Doubled) > 0 }

// isNotable reports whether w has any deviation to report, including those that do not break a guarantee.
func (w Wrong) isNotable() bool {
	return w.broken() || len(w.Uncommitted)+len(w.Differs)+len(w.Reordered)+len(w.Aside) > 0
}

// An incident describes input records that suffered the same harm in one output.
type incident struct {
	effect string
	keys   []string
	lost   bool   // false if they were duplicated
	value  *Value // of the first key, if a number shows the harm
	calls  bool   // the effect is a service of --calls
	other  string // describes the harm if it is neither a loss nor a duplicate
}

// incidents returns, for each output in wrong, one incident for its lost records and one for its duplicated records, if it has any.
func incidents(wrong ...Wrong) (all []incident) {
	for _, w := range wrong {
		if len(w.Lost) > 0 {
			all = append(all, w.incident(w.Lost, Lost))
		}
		if len(w.Doubled) > 0 {
			all = append(all, w.incident(w.Doubled, Doubled))
		}
	}
	return all
}

func (w *Wrong) incident(keys []string, harm Harm) incident {
	f := incident{effect: w.Effect, keys: keys, lost: harm == Lost, calls: w.Calls}
	if at := slices.IndexFunc(w.Values, func(v Value) bool { return v.Key == keys[0] && v.Harm == harm }); at >= 0 {
		f.value = &w.Values[at]
	}
	return f
}

// inOrder returns the keys of counts sorted by length and then alphabetically, so that order-9 comes before order-10.
func inOrder(counts map[string]int) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
}

// alike reports whether a and b have the same kind of harm in some output: both lost records, both duplicated records,
// or both changed a value.
func alike(a, b []Wrong) bool {
	return slices.ContainsFunc(a, func(x Wrong) bool {
		return slices.ContainsFunc(b, func(y Wrong) bool {
			both := func(x, y []string) bool { return len(x) > 0 && len(y) > 0 }
			return x.Effect == y.Effect && (both(x.Lost, y.Lost) || both(x.Doubled, y.Doubled) || both(x.Differs, y.Differs))
		})
	})
}

// judge derives from runs the delivery guarantee of each output that is not empty in want, the results without
// failures. It also returns the number of runs that could be judged.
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

// add counts the kinds of harm, such as losses or duplicates, that r, one of runs, did to the output e, and updates the
// simplest example run for each kind.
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

// simpler returns whichever of the run numbers a and b is the clearer example of a fault, or b if a is 0. It prefers,
// in this order: a failure with a lower rank, a run that only lost or only duplicated records, fewer affected records
// according to size, and the earlier run.
func simpler(runs []Run, a, b int, size func(Wrong) int) int {
	if a == 0 {
		return b
	}
	rank := func(n int) int {
		if k, err := kindOf(runs[n-1].Failure.Act); err == nil {
			return k.rank
		}
		return 0 // a failure of another release of oncelog
	}
	mixed := func(n int) int {
		found := incidents(runs[n-1].Effects...)
		if slices.ContainsFunc(found, func(f incident) bool { return f.lost != found[0].lost }) {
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

// explain appends to e.Causes the causes that run number n (from 1) found for the given harm, Lost or Doubled, in the
// output e. It does nothing if n is 0.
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

// causesIn returns those of e.Causes that were found in the given run.
func (e *Effect) causesIn(run int) []Cause {
	return slices.DeleteFunc(slices.Clone(e.Causes), func(c Cause) bool { return c.Run != run })
}

// leaveOpen sets r.Untried to the number of planned failures that were not tried. If there are any, it adds to each
// output's Open the harms (losses, duplicates) that were not seen but are still possible.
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

// counts reports whether the run one counts as a tried failure. It does if it was judged and finished. A run that never
// reached the request to be failed counts if another run had the same failure at a request of that kind, because
// clients batch records into varying numbers of requests.
func (r *Result) counts(one *Run) bool {
	if one.Outcome != Missed {
		return one.judged() && !one.Unfinished
	}
	return slices.ContainsFunc(r.Tried, func(other Run) bool {
		return other.judged() && other.Failure.Act == one.Failure.Act && other.Failure.Step.kind() == one.Failure.Step.kind()
	})
}

// minRuns is the number of judged runs needed to state that nothing has gone wrong so far. The first failures find the most.
const minRuns = 5

// hasTooFewRuns reports whether too few runs were judged for a verdict, and not because the user limited them. A single
// run that shows a fault is enough.
func (r *Result) hasTooFewRuns() bool {
	harmless := !slices.ContainsFunc(r.Effects, func(e Effect) bool { return e.Lost+e.Doubled+e.Stops+e.Differs > 0 })
	failed := slices.ContainsFunc(r.Tried, func(one Run) bool { return one.Outcome == Crashed || one.Outcome == Late })
	return harmless && r.Runs < minRuns && r.Untried > 0 && (r.Settings.Runs == 0 || r.cutShort || failed)
}

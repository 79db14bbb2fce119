package judge

import (
	"maps"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/values"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// An aggregate is a topic whose records each replace the previous one with their key, and combine as many input records as
// happened to arrive together. One run cannot tell it from the output of a filter or a join, whose records must be counted. So
// the control run gets its input in parts: only an aggregate then has other records.

// Combines reports whether, without a failure, the results of some key come from several input records.
func (e *Observation) Combines() bool {
	return slices.ContainsFunc(e.Usual, func(y Yield) bool {
		return y.OwnKeys || slices.ContainsFunc(inOrder(y.Counts), func(key string) bool { return len(e.inputsOf(key)) > 1 })
	})
}

// MayAggregate reports whether some output may be an aggregate.
func (e *Observation) MayAggregate() bool { return slices.ContainsFunc(e.Usual, e.hasFewerResults) }

// hasFewerResults reports whether y is a topic in which some key has fewer results than input records.
func (e *Observation) hasFewerResults(y Yield) bool {
	if y.Values == nil || !slices.Contains(e.Outputs, y.Effect) {
		return false
	}
	results := 0
	for key, n := range y.Counts {
		if !y.OwnKeys && n < len(e.inputsOf(key)) {
			return true
		}
		results += n
	}
	return y.OwnKeys && results < len(e.Input)
}

// FindAggregates returns the outputs that e, the control run, shows to be aggregates. It cannot show that for the outputs in
// atShutdown, which are written only then. They get no guarantee anyway, so they are included rather than accused of duplicates.
func (e *Observation) FindAggregates(atShutdown []string) (names []string) {
	distinct := func(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }
	for i, want := range e.Usual {
		got := &e.Yields[i]
		hasOtherUpdates := func(key string) bool { // a mere repetition is a duplicate
			return got.Counts[key] != want.Counts[key] && !slices.Equal(distinct(got.Values[key]), distinct(want.Values[key]))
		}
		shown := slices.ContainsFunc(inOrder(want.Counts), hasOtherUpdates)
		if e.hasFewerResults(want) && (shown || slices.Contains(atShutdown, want.Effect)) {
			names = append(names, want.Effect)
		}
	}
	return names
}

// lastValues returns y.Values without the records that a later one has replaced.
func (y *Yield) lastValues() values.Texts {
	last := maps.Clone(y.Values)
	if last != nil {
		maps.Copy(last, y.Last)
	}
	return last
}

// compared returns the results that count: of an aggregate, only the last value of each of its own keys.
func (e *Observation) compared(yields []Yield) []Yield {
	yields = slices.Clone(yields)
	for i := range yields {
		y := &yields[i]
		if y.Values == nil || !slices.Contains(e.Aggregates, y.Effect) {
			continue
		}
		y.Values, y.Counts, y.Raw = y.lastValues(), maps.Clone(y.Counts), maps.Clone(y.Raw)
		for key, last := range y.Last {
			if y.Raw != nil {
				y.Raw[key] -= y.Counts[key] - len(last)
			}
			y.Counts[key] = len(last)
		}
	}
	return yields
}

// baseline returns the expected values, from the run without failures, and the actual values of this run.
func (e *Observation) baseline(want, got *Yield) (*values.Baseline, values.Texts) {
	b := &values.Baseline{Texts: want.Values, Initial: want.Initial, Ignore: e.Ignore, Inputs: e.inputValues}
	b.InitialUnstable = want.InitialUnstable
	b.Originals = e.Producer && !e.Posted
	b.LastValues = want.OwnKeys || slices.Contains(e.Aggregates, want.Effect)
	if !want.OwnKeys || got.Values == nil {
		return b, got.Values
	}
	// A new key gets records from several partitions, in any order. So either its results are the same, or they are running
	// totals. Then only the last total is the same in each run.
	usual, last := want.lastValues(), got.lastValues()
	for key := range usual {
		countDecides := got.Counts[key] != want.Counts[key]
		if countDecides || b.SameResults(key, got.Values[key]) {
			last[key] = usual[key]
		}
	}
	b.Texts = usual
	return b, last
}

// changedTotals returns the differences between two runs without a failure that must not be ignored as unstable fields, because
// losses and duplicates would show in those fields.
func (e *Observation) changedTotals(b *values.Baseline, again values.Texts) []values.Difference {
	switch {
	case b.LastValues:
		return b.ChangedFields(again)
	case e.Combines() && e.Traits().Has(WritesChangelog): // Any number may come from the state store.
		return b.ChangedNumbers(again)
	}
	return b.CarriedOver(again)
}

// continuesOwnKey reports whether the instances before and after a restart at a commit both wrote some key of their own.
func (e *Observation) continuesOwnKey() bool {
	return e.KilledAfterCommit && slices.ContainsFunc(e.Usual, func(y Yield) bool {
		return y.OwnKeys && slices.ContainsFunc(inOrder(y.Counts), func(key string) bool { return byTwoInstances(e.workOn(key, y.Effect)) })
	})
}

// forgotState returns the mistake of a program whose next instance did not continue with a value that had been written, or "".
// harm is Lost, or "" for a value that only differs.
func (e *Observation) forgotState(w Wrong, harm Harm) string {
	at := slices.IndexFunc(e.Yields, func(y Yield) bool { return y.Effect == w.Effect })
	for _, v := range w.Values {
		writes := slices.DeleteFunc(e.workOn(v.Key, w.Effect), func(l *story.Line) bool { return !e.applied(l) })
		if at < 0 || v.Harm != harm || !byTwoInstances(writes) {
			continue
		}
		onlyRestarted := e.KilledAfterCommit && slices.Contains(e.Aggregates, w.Effect)
		if onlyRestarted || values.StartedOver(e.Yields[at].Values[v.Key], v.Got, v.Usual) {
			return "state-not-restored"
		}
	}
	return ""
}

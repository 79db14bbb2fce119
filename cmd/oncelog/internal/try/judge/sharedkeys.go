package judge

import (
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/values"
)

// AmbiguousKeys returns, by output, a key under which a loss and a duplicate may have hidden each other in this run, whose
// deviations are wrong. Several records have that key, and their results cannot be told apart.
func (e *Observation) AmbiguousKeys(wrong []Wrong) map[string]string {
	keys := map[string]string{}
	for _, want := range e.compared(e.Usual) {
		var harmed []string
		if at := slices.IndexFunc(wrong, func(w Wrong) bool { return w.Effect == want.Effect }); at >= 0 {
			harmed = slices.Concat(wrong[at].Lost, wrong[at].Doubled)
		}
		shared := e.sharedKeys(&want)
		if len(shared) == 0 {
			continue
		}
		distinction := e.distinctions(&want)
		at := slices.IndexFunc(shared, func(key string) bool {
			d := distinction(key)
			return d == values.Indistinct || d == values.DistinctByValue && slices.Contains(harmed, key)
		})
		if at >= 0 {
			keys[want.Effect] = shared[at]
		}
	}
	return keys
}

// sharedKeys returns the keys that have several results in y without a failure, which may come from several records.
func (e *Observation) sharedKeys(y *Yield) []string {
	isShared := func(key string) bool { return y.OwnKeys || len(e.inputsOf(key)) > 1 }
	if e.Producer && !e.Posted {
		// An inferred topic is left out, because only --output could tell its results apart, and that also forbids its duplicates.
		isShared = func(key string) bool { return !y.Inferred && e.Sent[key] > 1 }
	}
	results := y.Results()
	return slices.DeleteFunc(inOrder(results), func(key string) bool { return results[key] < 2 || !isShared(key) })
}

// distinctions returns a function that classifies the shared keys of y.
func (e *Observation) distinctions(y *Yield) func(key string) values.Distinction {
	b := &values.Baseline{Texts: y.Values, Unstable: e.Unstable[y.Effect], Ignore: e.Ignore, Inputs: e.inputValues}
	b.Originals = e.Producer && !e.Posted
	switch {
	case !y.ComparesValues(e.Sources[y.Effect]):
		return func(string) values.Distinction { return values.Indistinct }
	case slices.Contains(e.Aggregates, y.Effect): // Each of these results is a final state, as of one window.
		return func(string) values.Distinction { return values.DistinctByValue }
	case y.OwnKeys, b.Originals: // No input record can be found in these results.
		classify := b.Distinctions()
		return func(key string) values.Distinction {
			if b.HasEqualResults(key) {
				return values.Indistinct
			}
			return max(classify(key), values.DistinctByValue)
		}
	}
	return b.Distinctions()
}

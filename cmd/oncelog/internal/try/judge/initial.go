package judge

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/values"
)

// Results returns the number of results of each key. A row that is still as --before left it is no result, and its deletion is one.
func (y *Yield) Results() map[string]int {
	if y.Changes != nil {
		return y.Changes
	}
	return y.Counts
}

// Lacks reports whether key has fewer results in y than in want, the same output in the run without a failure.
func (y *Yield) Lacks(want *Yield, key string) bool { return y.Results()[key] < want.Results()[key] }

// LacksAny is like Lacks, for any key.
func (y *Yield) LacksAny(want *Yield) bool {
	return !want.IsEmpty() && slices.ContainsFunc(inOrder(want.Results()), func(key string) bool { return y.Lacks(want, key) })
}

// FindInitialUnstable sets y.InitialUnstable from first and second, the same output after two runs of --before.
// Two runs of the program would not serve, because a random token may be its whole work.
func (y *Yield) FindInitialUnstable(first, second *Yield, ignore []*regexp.Regexp) {
	b := values.Baseline{Texts: y.Values, Initial: first.Values, Ignore: ignore}
	y.InitialUnstable = b.FindInitialUnstable(second.Values)
}

// SetInitial relates y, an output of the run without a failure, to initial, the same output after --before alone.
func (y *Yield) SetInitial(initial *Yield, ignore []*regexp.Regexp) {
	y.Initial, y.Changes, y.Unchanged = nil, nil, false
	switch {
	case y.Values == nil || initial.Values == nil: // The results are only counted, so no update shows.
		y.Unchanged = len(y.Counts) > 0 && maps.Equal(y.Counts, initial.Counts)
	case len(initial.Values) > 0:
		y.Initial = initial.Values
		y.Unchanged = !y.CountChanges(y, ignore)
	}
}

// CountChanges sets y.Changes from the initial contents of want, the same output in the run without a failure. It reports
// whether any line has changed, including those without a key.
func (y *Yield) CountChanges(want *Yield, ignore []*regexp.Regexp) (changed bool) {
	b := values.Baseline{Texts: y.Values, Initial: want.Initial, InitialUnstable: want.InitialUnstable, Ignore: ignore}
	y.Changes = b.CountChanges()
	changed = len(y.Changes) > 0
	delete(y.Changes, "")
	return changed
}

// OmitInitial makes the rows of those keys keyless that only --before has written. The keys are of records that the run without a
// failure lacked, such as aborted ones, so want has their rows without a key, or not at all.
func (y *Yield) OmitInitial(want *Yield, keys []string, ignore []*regexp.Regexp) {
	b := values.Baseline{Initial: want.Initial, InitialUnstable: want.InitialUnstable, Ignore: ignore}
	for _, key := range keys {
		if rows := y.Values[key]; len(rows) > 0 && b.WereKeyless(rows) {
			delete(y.Values, key)
			delete(y.Counts, key)
			if len(want.Values[""]) > 0 {
				y.Values[""] = append(y.Values[""], rows...)
			}
		}
	}
}

// compareWithInitial adds to w the keys whose update or deletion is lost in got. It also corrects what the number of their
// rows has suggested: a row too many is no duplicate if the program should have deleted it.
// Rows are compared one by one, so a new row in an inbox table does not make up for the lost update of the same key.
func (e *Observation) compareWithInitial(w *Wrong, b *values.Baseline, got values.Texts) {
	if len(b.Initial) == 0 {
		return
	}
	old := b.OldRows(got, e.redeliveries())
	for _, key := range slices.Concat(w.Lost, w.Doubled, w.Differs) {
		switch {
		case old[key] > 0 && len(got[key])-old[key] <= len(b.Texts[key]):
			w.forget(key)
		case b.OnlyDeletes(key):
			w.forget(key)
			w.addDifference(values.Difference{Key: key, Got: strings.Join(got[key], "; "), Want: strings.Join(b.Texts[key], "; ")})
		}
	}
	w.Unchanged = inOrder(old)
	w.Lost = union(w.Lost, w.Unchanged)
}

// forget removes key from the losses, duplicates and differences of w.
func (w *Wrong) forget(key string) {
	for _, keys := range []*[]string{&w.Lost, &w.Doubled, &w.Differs} {
		*keys = slices.DeleteFunc(*keys, func(other string) bool { return other == key })
	}
	w.Values = slices.DeleteFunc(w.Values, func(v Value) bool { return v.Key == key })
}

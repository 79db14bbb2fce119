package values

import (
	"maps"
	"math"
	"slices"
)

// SameResults reports whether got has the results of key in the baseline, in any order.
func (b *Baseline) SameResults(key string, got []string) bool {
	return len(changed(b.rows(got), b.rows(b.Texts[key]), nil)) == 0
}

// CarriedOver returns the differences in again, the results of a second run without a failure, if a field there has added the
// whole input to its value in the baseline. The program has then kept its totals from one run to the next.
func (b *Baseline) CarriedOver(again Texts) []Difference {
	second := Baseline{Texts: again, Initial: b.Texts, Ignore: b.Ignore, Inputs: b.Inputs}
	return b.differencesIn(again, func(label string) bool {
		moves := second.moves(label)
		return slices.ContainsFunc(second.sums(label, moves), func(s sum) bool {
			// Equal moves fit some factor by chance, as those of a serial id or a process id do.
			return varies(moves) || near(math.Abs(s.factor), 1) && b.isMultipleOf(label, moves)
		})
	})
}

// ChangedNumbers returns the differences in the numeric fields of again, the results of a second run without a failure.
func (b *Baseline) ChangedNumbers(again Texts) []Difference {
	return b.differencesIn(again, func(label string) bool { return len(b.moves(label)) > 0 })
}

// ChangedFields is like ChangedNumbers, but for all fields.
func (b *Baseline) ChangedFields(again Texts) []Difference {
	return b.differencesIn(again, func(string) bool { return true })
}

// isMultipleOf reports whether the field label has changed by a whole multiple of moves for each key.
func (b *Baseline) isMultipleOf(label string, moves map[string]float64) bool {
	for key, move := range b.moves(label) {
		if times := move / moves[key]; !near(times, math.Round(times)) {
			return false
		}
	}
	return true
}

// differencesIn returns a difference for each key whose results in again have changed in a selected field.
func (b *Baseline) differencesIn(again Texts, selected func(label string) bool) (all []Difference) {
	unstable := b.FindUnstable(again)
	skip := setOf(slices.DeleteFunc(slices.Clone(unstable), selected)...)
	if len(skip) == len(unstable) {
		return nil
	}
	pairs := b.changedKeys(again, skip)
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		all = append(all, pairs[key][0].difference(key, skip))
	}
	return all
}

// StartedOver reports whether a total restarted from zero. That is the case if the expected total (want) minus the
// actual one (got) equals the value of the same field in an earlier result of the key.
func StartedOver(results []string, got, want string) bool {
	now, isNumber := number(got)
	usual, _ := number(want)
	if !isNumber || len(results) == 0 {
		return false
	}
	has := func(text, label string, n float64) bool {
		value, ok := number(parse(text).fields[label].value)
		return ok && format(value) == format(n)
	}
	earlier, last := results[:len(results)-1], results[len(results)-1]
	for label := range parse(last).fields {
		if has(last, label, now) && slices.ContainsFunc(earlier, func(text string) bool { return has(text, label, usual-now) }) {
			return true
		}
	}
	return false
}

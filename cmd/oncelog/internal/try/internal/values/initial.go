package values

import (
	"maps"
	"slices"
)

// FindInitialUnstable returns the sorted labels of the fields that differ between b.Initial and again, the contents before
// another start, such as serial ids. It omits a field that the program has set to one value in all rows.
func (b *Baseline) FindInitialUnstable(again Texts) []string {
	pairs := map[string][]pair{}
	for key, texts := range b.Initial {
		if key != "" && len(texts) == len(again[key]) {
			pairs[key] = changed(b.rows(again[key]), b.rows(texts), nil)
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(keysByLabel(pairs))), func(label string) bool {
		return b.isConstant(b.Texts, label) && !b.isConstant(b.Initial, label)
	})
}

// isConstant reports whether several results in texts have the field label, all with the same value.
func (b *Baseline) isConstant(texts Texts, label string) bool {
	var all []string
	for key := range texts {
		for _, r := range b.rows(texts[key]) {
			if f, found := r.fields[label]; found && key != "" {
				all = append(all, f.value)
			}
		}
	}
	return len(all) > 1 && len(slices.Compact(all)) == 1
}

// edits returns the rows of key that the program has added to b.Initial, and those that it has removed. An update does both.
func (b *Baseline) edits(key string) (added, removed []row) {
	rows, initial, skip := b.rows(b.Texts[key]), b.rows(b.Initial[key]), setOf(b.InitialUnstable...)
	return unmatched(rows, initial, skip), unmatched(initial, rows, skip)
}

// CountChanges returns the number of rows that the program has added, updated or deleted, for each key that has any.
func (b *Baseline) CountChanges() map[string]int {
	counts := map[string]int{}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(b.Texts)), maps.Keys(b.Initial))
	for key := range setOf(keys...) {
		if added, removed := b.edits(key); len(added)+len(removed) > 0 {
			counts[key] = max(len(added), len(removed))
		}
	}
	return counts
}

// OnlyDeletes reports whether the program's whole work on key is to delete rows.
func (b *Baseline) OnlyDeletes(key string) bool {
	added, removed := b.edits(key)
	return len(added) == 0 && len(removed) > 0
}

// OldRows returns, for each key that has any, the number of rows in got that are still as in b.Initial, although the run
// without a failure has updated or deleted them. redelivered is as for Compare.
func (b *Baseline) OldRows(got Texts, redelivered func(key string) bool) map[string]int {
	counts, skip, sums := map[string]int{}, setOf(b.InitialUnstable...), map[string][]sum{}
	for key := range b.Initial {
		if key == "" || slices.Equal(got[key], b.Texts[key]) {
			continue
		}
		_, removed := b.edits(key)
		unexpected := unmatched(b.rows(got[key]), b.rows(b.Texts[key]), skip)
		n := len(unexpected) - len(unmatched(unexpected, removed, skip))
		if n > 0 && !(redelivered(key) && b.mayCancelOut(key, got[key], sums)) {
			counts[key] = n
		}
	}
	return counts
}

// mayCancelOut reports whether duplicates can have brought the totals of key back to their values in got, as a repeated
// withdrawal can. sums caches the sums by label.
func (b *Baseline) mayCancelOut(key string, got []string, sums map[string][]sum) bool {
	return len(b.Inputs(key)) > 1 && allNumbers(changed(b.rows(got), b.rows(b.Texts[key]), setOf(b.InitialUnstable...)),
		func(label string, change float64) bool {
			if _, known := sums[label]; !known {
				sums[label] = b.sums(label, b.moves(label))
			}
			return b.accountsFor(key, sums[label], change)
		})
}

// WereKeyless reports whether all the texts are among the rows of b.Initial that name no input record.
func (b *Baseline) WereKeyless(texts []string) bool {
	return len(unmatched(b.rows(texts), b.rows(b.Initial[""]), setOf(b.InitialUnstable...))) == 0
}

package values

import (
	"maps"
	"slices"
)

// Replaced returns the sorted keys for which one input record has no result, while another one has too many. The number of
// a key's results hides one of the two, or both. Results are told apart by the fields that they copy from the input.
func (b *Baseline) Replaced(got Texts) (keys []string) {
	skip := setOf(b.Unstable...)
	for _, key := range slices.Sorted(maps.Keys(b.Texts)) {
		if key == "" || len(b.Texts[key]) < 2 || len(b.Texts[key]) != len(b.Inputs(key)) {
			continue
		}
		usual, rows := b.rows(b.Texts[key]), b.rows(got[key])
		for _, r := range usual {
			for label := range r.fields {
				if _, checked := skip[label]; !checked {
					skip[label] = !b.isCopied(label)
				}
			}
		}
		if replacesAnother(rows, usual, skip) {
			keys = append(keys, key)
		}
	}
	return keys
}

// replacesAnother reports whether got has only rows of want, but one of them twice and another one never. The rows of want
// must all differ.
func replacesAnother(got, want []row, skip map[string]bool) bool {
	count := map[string]int{}
	for _, r := range want {
		count[r.signature(skip)] = 0
	}
	distinct := len(count)
	for _, r := range got {
		count[r.signature(skip)]++
	}
	counts := slices.Collect(maps.Values(count))
	return distinct == len(want) && len(count) == distinct && slices.Min(counts) == 0 && slices.Max(counts) > 1
}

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
		if usual := b.distinctRows(key, skip); usual != nil && replacesAnother(b.rows(got[key]), usual, skip) {
			keys = append(keys, key)
		}
	}
	return keys
}

// distinctRows returns the rows of key if it has several, one for each input record, which differ in the fields that they copy.
// Otherwise it returns nil. It notes in skip whether each of their fields is not copied.
func (b *Baseline) distinctRows(key string, skip map[string]bool) []row {
	if key == "" || len(b.Texts[key]) < 2 || len(b.Texts[key]) != len(b.Inputs(key)) {
		return nil
	}
	usual, signatures := b.rows(b.Texts[key]), map[string]bool{}
	for _, r := range usual {
		for label := range r.fields {
			if _, checked := skip[label]; !checked {
				skip[label] = !b.Originals && !b.isCopied(label)
			}
		}
		signatures[r.signature(skip)] = true
	}
	if len(signatures) < len(usual) {
		return nil
	}
	return usual
}

// replacesAnother reports whether got has only rows of want, but one of them twice and another one never. The rows of want
// must all differ.
func replacesAnother(got, want []row, skip map[string]bool) bool {
	count := map[string]int{}
	for _, r := range want {
		count[r.signature(skip)] = 0
	}
	for _, r := range got {
		count[r.signature(skip)]++
	}
	counts := slices.Collect(maps.Values(count))
	return len(count) == len(want) && slices.Min(counts) == 0 && slices.Max(counts) > 1
}

package values

import (
	"maps"
	"slices"
)

// Reordered returns the sorted keys with several input records whose results first appear in another order than in the baseline.
func (b *Baseline) Reordered(got Texts) (keys []string) {
	var skip map[string]bool
	for _, key := range slices.Sorted(maps.Keys(b.Texts)) {
		if key == "" || len(b.Texts[key]) < 2 || len(b.Inputs(key)) < 2 {
			continue
		}
		if skip == nil {
			skip = b.unordered()
		}
		if !inOrder(b.rows(got[key]), b.rows(b.Texts[key]), skip) {
			keys = append(keys, key)
		}
	}
	return keys
}

// unordered returns the labels of the fields to ignore when the order of results is compared: those that differ between
// runs without a failure, and auto-incremented IDs. A number that the input records have too does not count as such an
// ID.
func (b *Baseline) unordered() map[string]bool {
	skip, checked := setOf(b.Unstable...), map[string]bool{}
	for key, texts := range b.Texts {
		for label := range b.rows(texts[:1])[0].fields {
			if key != "" && !checked[label] {
				checked[label] = true
				skip[label] = skip[label] || b.isSerial(label) && !b.isCopied(label)
			}
		}
	}
	return skip
}

// isCopied reports whether, in every result, the field label has a value that also occurs in an input record of the same key.
func (b *Baseline) isCopied(label string) bool {
	for key, texts := range b.Texts {
		given := map[string]bool{}
		for _, text := range b.Inputs(key) {
			for _, f := range parse(text).fields {
				given[f.value] = true
			}
		}
		if key != "" && slices.ContainsFunc(b.rows(texts), func(r row) bool { return !given[r.fields[label].value] }) {
			return false
		}
	}
	return true
}

// inOrder reports whether the rows of got first appear in the same order as in want, ignoring the fields in skip. It
// considers only rows that occur once in want, because equal ones cannot be told apart.
func inOrder(got, want []row, skip map[string]bool) bool {
	const ambiguous = -1
	position := map[string]int{}
	for i, r := range want {
		signature := r.signature(skip)
		if _, twice := position[signature]; twice {
			i = ambiguous
		}
		position[signature] = i
	}
	newest := 0
	for _, r := range got {
		signature := r.signature(skip)
		at, first := position[signature]
		delete(position, signature)
		if !first || at == ambiguous {
			continue
		}
		if at < newest {
			return false
		}
		newest = at
	}
	return true
}

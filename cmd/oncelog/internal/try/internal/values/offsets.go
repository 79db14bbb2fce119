package values

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Offsets returns the offsets of the input records that a key's results come from.
type Offsets func(key string) []int64

// OffsetFields returns the sorted labels of the fields that contain the offset of their record, or the next offset, in
// every result of both the baseline and got. usual has the offsets of the baseline, and moved those of got.
func (b *Baseline) OffsetFields(got Texts, usual, moved Offsets) []string {
	labels := map[string]bool{}
	for _, ahead := range []int64{0, 1} {
		inBaseline := b.matchOffsets(b.Texts, usual, ahead)
		for label, matches := range b.matchOffsets(got, moved, ahead) {
			if matches && inBaseline[label] {
				labels[label] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(labels))
}

// matchOffsets reports for each label whether its values all end with an offset of their key plus ahead, as 17 and orders-0-17 do.
func (b *Baseline) matchOffsets(texts Texts, offsetsOf Offsets, ahead int64) map[string]bool {
	matches := map[string]bool{}
	for key := range b.Texts {
		offsets := offsetsOf(key)
		for _, r := range b.rows(texts[key]) {
			for label, f := range r.fields {
				prefix := strings.TrimRight(f.value, "0123456789")
				n, err := strconv.ParseInt(f.value[len(prefix):], 10, 64)
				if err != nil && key == "" {
					continue // It may be the heading of a column.
				}
				if soFar, seen := matches[label]; soFar || !seen {
					matches[label] = err == nil && slices.Contains(offsets, n-ahead)
				}
			}
		}
	}
	return matches
}

package shard

import (
	"math"
	"testing"
)

// PartitionFor computes the same hash as Java, also for an empty id, non-ASCII ids and an id whose hash is math.MinInt32.
func TestPartitionFor(t *testing.T) {
	for id, want := range map[string]int32{
		"":                   0,
		"group":              98629247,
		"caf\u00e9":          3045921,
		"\U0001F600":         1772899, // two UTF-16 code units
		"polygenelubricants": 0,       // its hash is math.MinInt32
	} {
		if got := PartitionFor(id, math.MaxInt32); got != want {
			t.Errorf("%q: %d, want %d", id, got, want)
		}
	}
}

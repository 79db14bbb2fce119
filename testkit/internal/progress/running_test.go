package progress

import (
	"math/rand/v2"
	"testing"
)

// A running tally stays small. Its counts are right if it calls them exact, and otherwise not too low.
func TestARunningTallyHasExactCountsOrUpperBounds(t *testing.T) {
	const offsets, open = 100_000, 30_001
	random, tally := rand.New(rand.NewPCG(1, 2)), NewRunningTally(0)
	before := make([]int64, offsets+1) // the committed records before each offset
	for offset := range int64(offsets) {
		before[offset+1] = before[offset]
		if offset == open {
			tally.Open[7] = []Span{{offset, offset, 1}}
		} else if random.IntN(3) > 0 {
			tally.Committed = tally.extend(tally.Committed, Span{offset, offset, 1})
			before[offset+1]++
		}
	}
	if len(tally.Committed) > maxSpans+1 {
		t.Errorf("%d spans", len(tally.Committed))
	}
	for _, r := range [][2]int64{{0, offsets}, {0, open}, {offsets - 100, offsets}} {
		if c, want := tally.Between(r[0], r[1]), before[r[1]]-before[r[0]]; !c.Exact || c.Committed != want {
			t.Errorf("%v: %+v, want exactly %d", r, c, want)
		}
	}
	bounds := 0
	for from := int64(0); from < offsets; from += 97 {
		c, want := tally.Between(from, offsets), before[offsets]-before[from]
		if c.Committed < want || c.Exact && c.Committed != want {
			t.Fatalf("from %d: %+v, want %d", from, c, want)
		}
		if !c.Exact {
			bounds++
		}
	}
	if bounds == 0 || tally.DeleteBefore(100) {
		t.Errorf("%d counts are bounds, or a deletion inside joined spans leaves an exact count", bounds)
	}
}

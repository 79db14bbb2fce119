package log

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"testing"

	"github.com/oncelog/oncelog/protocol/record"
)

// spanning returns a batch with one record that occupies the given number of offsets, as a stand-in for that many records.
func spanning(offsets int32, text string) record.Batch {
	const crcAt, lastOffsetDeltaAt = 17, 23
	b := keyed(record.NoProducer(), compactionTime.UnixMilli(), text)
	binary.BigEndian.PutUint32(b[lastOffsetDeltaAt:], uint32(offsets-1))
	binary.BigEndian.PutUint32(b[crcAt:], b.Checksum())
	return b
}

// The indexes of a segment store offsets relative to its base in 32 bits. The records that compaction keeps must stay
// readable even if it removes more offsets than that before them, or between them.
func TestCompactionRemovesMoreOffsetsThanASegmentCanIndex(t *testing.T) {
	for _, keepsFirst := range []bool{false, true} {
		for _, gap := range []int64{math.MaxInt32 - 1, math.MaxInt32, math.MaxInt32 + 1, 1 << 32, 1 << 33} {
			t.Run(fmt.Sprintf("gap of %d, first record kept %t", gap, keepsFirst), func(t *testing.T) {
				l := mustOpen(t, newDisk(), compactConfig)
				if keepsFirst {
					put(t, l, spanning(1, "first=kept"))
				}
				for left := gap; left > 0; left -= 1 << 30 {
					put(t, l, spanning(int32(min(left, 1<<30)), "key=old"))
				}
				newest := put(t, l, spanning(1, "key=new"))
				for range 2 { // the second compaction reads the result of the first
					sealAll(t, l)
					want := committedView(t, l)
					if result := mustCompact(t, l, compactionTime); result.UpTo <= newest {
						t.Fatalf("the compaction ended before offset %d: %+v", newest, result)
					}
					if err := l.Close(); err != nil {
						t.Fatal(err)
					}
					l = mustOpen(t, l.fs, compactConfig)
					if got := committedView(t, l); !maps.Equal(got, want) {
						t.Fatalf("after the compaction, the log has %.30q, want %.30q", got, want)
					}
					checkInvariants(t, l)
					offset, _, _, found, err := l.OffsetForTime(compactionTime.UnixMilli(), l.EndOffset())
					if first := baseOffsets(t, l)[0]; offset != first || !found || err != nil {
						t.Fatalf("the lookup by time gives offset %d (%t, %v), want %d", offset, found, err, first)
					}
				}
			})
		}
	}
}

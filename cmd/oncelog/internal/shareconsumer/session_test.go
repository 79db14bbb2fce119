package shareconsumer

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// For random logs, acquired ranges and limits, each acquired offset is acknowledged once. Only the selected records are
// accepted, and an offset is a gap only if it is known to have no record.
func TestOnlySelectedRecordsAreAccepted(t *testing.T) {
	type ack struct {
		offset  int64
		ackType int8
	}
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 2000 {
		end, limit := random.Int64N(21), random.IntN(12)
		var records, wantRecords []*kgo.Record
		var acquired []acquiredRange
		var got, want []ack
		for offset := range int64(20) {
			r, exists := &kgo.Record{Offset: offset}, offset < end && random.IntN(4) > 0
			if exists {
				records = append(records, r)
			}
			if random.IntN(4) == 0 {
				continue
			}
			if n := len(acquired); n == 0 || acquired[n-1].LastOffset < offset-1 || random.IntN(4) == 0 {
				acquired = append(acquired, acquiredRange{FirstOffset: offset})
			}
			acquired[len(acquired)-1].LastOffset = offset
			switch {
			case exists && len(wantRecords) < limit:
				wantRecords = append(wantRecords, r)
				want = append(want, ack{offset, accept})
			case exists || offset >= end:
				want = append(want, ack{offset, release})
			default:
				want = append(want, ack{offset, gap})
			}
		}
		selected, batches := selectAcquired(records, end, acquired, limit)
		for _, b := range batches {
			for offset := b.FirstOffset; offset <= b.LastOffset; offset++ {
				got = append(got, ack{offset, b.AcknowledgeTypes[0]})
			}
		}
		if !slices.Equal(selected, wantRecords) || !slices.Equal(got, want) {
			t.Fatalf("round %d: %d records and %v, want %d and %v", round, len(selected), got, len(wantRecords), want)
		}
	}
}

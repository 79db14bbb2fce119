package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
)

// allocations returns the average number of allocations per call of do after a warm-up, including those of other
// goroutines. It skips the test under the race detector.
func allocations(t *testing.T, do func()) float64 {
	t.Helper()
	if raceDetector {
		t.Skip("the race detector allocates on its own")
	}
	for range 100 {
		do() // fills the pools and grows the slices
	}
	return testing.AllocsPerRun(500, do)
}

// TestProduceAllocates bounds the allocations of a Produce request, both in total and beyond the append itself, which
// is mostly Raft's work.
func TestProduceAllocates(t *testing.T) {
	t.Run("nobody listens", func(t *testing.T) { produceAllocates(t, onDisk(t)) })
	t.Run("events are kept", func(t *testing.T) { produceAllocates(t, onDiskWithEvents(t, 100)) })
}

func produceAllocates(t *testing.T, b *core) {
	p := newProducer(t, b, record.NoProducer(), 1<<10, nil)
	whole := allocations(t, func() { p.produce(t) })
	p.check(t)
	batch := batchOf(record.NoProducer(), string(make([]byte, 1<<10)))
	partition := withTopic(t, b, "t", 1).partitions[0]
	alone := allocations(t, func() {
		if _, err := partition.Append(t.Context(), replication.Append{Batch: batch, Acks: -1}); err != nil {
			t.Fatal(err)
		}
	})
	t.Logf("%.0f allocations, %.0f of them in the append", whole, alone)
	if own := whole - alone; own > 4 {
		t.Errorf("a Produce allocates %.0f times beside its append, want 4 at most", own)
	}
	if whole > 36 {
		t.Errorf("a Produce allocates %.0f times, want 36 at most", whole)
	}
}

// In a fetch session, a Fetch that names no partition allocates at most once, for its context. One that names a
// partition allocates at most twice, because kmsg also allocates the list of partitions.
func TestFetchAllocates(t *testing.T) {
	for _, isolation := range []int8{0, readCommitted} {
		f := newFetcher(t, onDisk(t), 64, 16<<10, isolation)
		if got := allocations(t, func() { f.fetch(t) }); got > 2 {
			t.Errorf("isolation %d: a Fetch of a named partition allocates %.0f times, want 2 at most", isolation, got)
		}
		f.check(t, 1000<<10)
		r := kmsg.NewPtrFetchRequest()
		r.Version, r.MaxBytes, r.MinBytes, r.IsolationLevel, r.SessionID = fetchVersion, 1<<20, 1, isolation, f.session
		f.frame = frameOf(r)
		if got := allocations(t, func() { f.fetch(t) }); got > 1 {
			t.Errorf("isolation %d: a Fetch that names nothing allocates %.0f times, want 1", isolation, got)
		}
		f.check(t, 1000<<10)
	}
}

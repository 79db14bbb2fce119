package store

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/oncelog/oncelog/broker/share/delivery"
)

// After apply has merged random updates into a share partition's snapshot, each offset has its latest state, and the
// batches stay merged and sorted.
func TestLatestFateCounts(t *testing.T) {
	type fate struct {
		state      delivery.RecordState
		deliveries int16
	}
	rapid.Check(t, func(t *rapid.T) {
		model := map[int64]fate{}
		s := delivery.Snapshot{}
		for range rapid.IntRange(1, 20).Draw(t, "updates") {
			first := rapid.Int64Range(0, 30).Draw(t, "first")
			b := delivery.Batch{
				First: first, Last: first + rapid.Int64Range(0, 10).Draw(t, "more"),
				State:      rapid.SampledFrom([]delivery.RecordState{delivery.Available, delivery.Acknowledged}).Draw(t, "state"),
				Deliveries: rapid.Int16Range(1, 2).Draw(t, "deliveries"),
			}
			u := delivery.Update{Start: rapid.Int64Range(-1, 20).Draw(t, "start"), Batches: []delivery.Batch{b}}
			apply(&s, &u)
			for offset := b.First; offset <= b.Last; offset++ {
				known := model[offset]
				if b.Deliveries > known.deliveries || b.Deliveries == known.deliveries && b.State > known.state {
					model[offset] = fate{b.State, b.Deliveries}
				}
			}
			for offset := range model {
				if offset < s.Start {
					delete(model, offset)
				}
			}
		}
		known := 0
		for i, b := range s.Batches {
			for offset := b.First; offset <= b.Last; offset++ {
				known++
				if model[offset] != (fate{b.State, b.Deliveries}) {
					t.Fatalf("offset %d is %v in %v, want %v", offset, b, s.Batches, model[offset])
				}
			}
			if i > 0 && (s.Batches[i-1].Last >= b.First || s.Batches[i-1].Last == b.First-1 && haveSameState(s.Batches[i-1], b)) {
				t.Fatalf("%v and %v overlap, or should be one", s.Batches[i-1], b)
			}
		}
		if known != len(model) {
			t.Fatalf("%d offsets are known of %d: %v", known, len(model), s.Batches)
		}
	})
}

package event_test

import (
	"slices"
	"testing"

	"github.com/oncelog/oncelog/protocol/event"
)

func TestEventsThatStandAsideEvictOnlyTheirLikes(t *testing.T) {
	ring := event.NewRing(4)
	add := func(kind event.Kind, state string, times int) {
		for range times {
			e := event.Of(kind)
			e.State = state
			ring.Sink(1).Add(&e)
		}
	}
	add(event.Commit, "", 1)
	add(event.Strict, event.LateMetadata, 1)
	add(event.Append, "", 1)
	add(event.Registry, event.SchemaRefused, 1)
	add(event.Strict, event.CutBatch, 100)
	add(event.Registry, event.SchemaNotFound, 100)
	add(event.Commit, "", 1)

	buffer := make([]event.Event, 100)
	n, dropped := ring.Read(0, buffer)
	var got []uint64
	for _, e := range buffer[:n] {
		got = append(got, e.N)
	}
	if want := []uint64{1, 2, 3, 4, 101, 102, 103, 104, 201, 202, 203, 204, 205}; !slices.Equal(got, want) || dropped != 0 {
		t.Errorf("read %v with a gap up to %d, want %v without one", got, dropped, want)
	}
}

package cluster

import (
	"slices"
	"testing"
)

func TestDeadTopicsAreSorted(t *testing.T) {
	want := []DeadTopic{{ID: UUID{3}, Deleted: 1}, {ID: UUID{1}, Deleted: 2}, {ID: UUID{2}, Deleted: 2}}
	img := newImage()
	for _, topic := range want {
		img.dead[topic.ID] = topic
	}
	if got := img.DeadTopics(); !slices.Equal(got, want) {
		t.Errorf("dead topics %v, want %v", got, want)
	}
}

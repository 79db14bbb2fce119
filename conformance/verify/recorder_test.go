package verify

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Recorder.Tally counts a partition as waiting from its first send, and again after each repair of the cluster (a
// Healed event), until a record is acknowledged in it. Output partitions of consume-transform-produce pipelines are
// counted separately.
func TestTallyOfPartitionsThatWait(t *testing.T) {
	r := NewRecorder()
	for i, step := range []struct {
		e              Event
		waiting, piped int
	}{
		{Event{Kind: Send, Topic: "t", Value: "a"}, 1, 0},
		{Event{Kind: Send, Topic: "t", Value: "b"}, 1, 0},
		{Event{Kind: Send, Topic: "t", Partition: 1, Value: "c"}, 2, 0},
		{Event{Kind: Send, Topic: "made", Value: "d", Source: "a"}, 2, 1},
		{Event{Kind: Ack, Topic: "t", Value: "a"}, 1, 1},
		{Event{Kind: Healed}, 2, 1},
		{Event{Kind: Ack, Topic: "t", Value: "b"}, 1, 1},
		{Event{Kind: Ack, Topic: "made", Value: "d", Source: "a"}, 1, 0},
		{Event{Kind: Ack, Topic: "t", Partition: 1, Value: "c"}, 0, 0},
		{Event{Kind: Healed}, 2, 1},
	} {
		r.Add(step.e)
		if got := r.Tally(); got.Waiting != step.waiting || got.Piped != step.piped {
			t.Errorf("step %d, %s: %d wait, %d of pipelines; want %d and %d", i, step.e.Kind, got.Waiting, got.Piped, step.waiting, step.piped)
		}
	}
}

// watermarkEvents returns one event for a high watermark and a last stable offset of the same leader epoch, and
// separate events if the epochs differ.
func TestEndsToldByTwoLeaders(t *testing.T) {
	listed := func(offset int64, epoch int32) kadm.ListedOffset {
		return kadm.ListedOffset{Topic: "t", Partition: 2, Offset: offset, LeaderEpoch: epoch}
	}
	both := Event{Kind: Watermark, Topic: "t", Partition: 2, HighWatermark: 7, LastStable: 5, LeaderEpoch: 80}
	if got := watermarkEvents(listed(7, 80), listed(5, 80)); !reflect.DeepEqual(got, []Event{both}) {
		t.Errorf("one leader told %+v", got)
	}
	high, stable := both, both
	high.LastStable = -1
	stable.HighWatermark, stable.LeaderEpoch = -1, 79
	if got := watermarkEvents(listed(7, 80), listed(5, 79)); !reflect.DeepEqual(got, []Event{high, stable}) {
		t.Errorf("two leaders told %+v", got)
	}
}

// Load.noteLosses records a Loss event for the fetch errors ErrDataLoss and OFFSET_OUT_OF_RANGE, but not for
// NOT_LEADER_FOR_PARTITION.
func TestLossesAreRecorded(t *testing.T) {
	l := &Load{recorder: NewRecorder()}
	for i, err := range []error{&kgo.ErrDataLoss{Topic: "t"}, kerr.OffsetOutOfRange, kerr.NotLeaderForPartition} {
		l.noteLosses("committed", kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: "t", Partitions: []kgo.FetchPartition{{Partition: int32(i), Err: err}}}}}})
	}
	h := l.recorder.History()
	if len(h) != 2 || h[0].Kind != Loss || h[0].Process != "committed" || h[1].Partition != 1 {
		t.Errorf("%+v, want two losses", h)
	}
}

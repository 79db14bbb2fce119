package explain_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

func every(*event.Event) bool { return true }

// Losses reports a batch if a broker accepted it and a newer leader does not have it.
// It ignores unacknowledged batches and re-created topics.
func TestLosses(t *testing.T) {
	port := int32(40000)
	batch := func(offset int64, epoch int32) event.Event {
		port++
		e := event.Of(event.Append)
		e.Topic, e.Partition, e.Client, e.Port, e.Correlation, e.API = topic, 0, "app", port, 1, kmsg.Produce.Int16()
		e.Offset, e.LastOffset, e.LeaderEpoch = offset, offset+1, epoch
		return e
	}
	answer := func(to event.Event, code int16) event.Event {
		e := event.Of(event.Request)
		e.Client, e.Port, e.Correlation, e.API, e.Code = to.Client, to.Port, to.Correlation, to.API, code
		return e
	}
	truncate := event.Of(event.Truncate)
	truncate.Topic, truncate.Partition, truncate.Offset, truncate.LastOffset, truncate.LeaderEpoch = topic, 0, 4, 5, 3
	old, newer, again := batch(4, 2), batch(4, 3), batch(4, 2)
	advance := func(end int64, epoch int32) event.Event {
		e := event.Of(event.Advance)
		e.Topic, e.Partition, e.HighWatermark, e.LogEndOffset, e.LeaderEpoch = topic, 0, end, end, epoch
		return e
	}
	elsewhere := truncate
	elsewhere.Node = 3
	for _, c := range []struct {
		name   string
		events []event.Event
		want   explain.Cause
	}{
		{"removed by the old leader", []event.Event{old, answer(old, 0), truncate}, explain.LeaderReplaced},
		{"replaced by the new leader", []event.Event{old, answer(old, 0), newer, answer(newer, 0)}, explain.LeaderReplaced},
		{"the new leader's log ends before it", []event.Event{old, answer(old, 0), advance(4, 3)}, explain.LeaderReplaced},
		{"accepted after the election", []event.Event{advance(4, 3), old, answer(old, 0)}, explain.LeaderReplaced},
		{"replicated before", []event.Event{old, advance(6, 2), answer(old, 0), advance(0, 3)}, explain.UncleanElection},
		{"the new leader has it", []event.Event{old, answer(old, 0), advance(6, 3)}, ""},
		{"another replica removes older records", []event.Event{old, answer(old, 0), elsewhere}, ""},
		{"an earlier topic had a higher epoch", []event.Event{advance(0, 3), advance(0, 2), old, answer(old, 0)}, ""},
		{"never acknowledged", []event.Event{old, answer(old, kerr.RequestTimedOut.Code), truncate}, ""},
		{"in a topic that was created again", []event.Event{old, answer(old, 0), again, newer}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			found := explain.Losses(history.New(c.events), every)
			if c.want == "" && len(found) == 0 {
				return
			}
			if len(found) != 1 || found[0].Cause != c.want || found[0].Do == "" || len(found[0].Because) == 0 {
				t.Errorf("%+v, want %q", found, c.want)
			}
		})
	}
}

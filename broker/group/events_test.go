package group

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/testing/scenario"
	"github.com/oncelog/oncelog/protocol/event"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

// The offset commit of a classic consumer that hung for longer than its session timeout is rejected, and the
// coordinator's events about its removal and the rejection match a golden file.
func TestTheStoryOfAConsumerThatHangsIsTold(t *testing.T) {
	ring := event.NewRing(0)
	bubble(t, Config{Events: ring.Sink(1), InitialRebalanceDelay: -1}, func(w *world) {
		hangs := w.client()
		w.stable(hangs)
		want(t, "commit", hangs.commit(0, 5), nil)
		time.Sleep(11 * time.Second)
		w.settle()
		next := w.client()
		w.stable(next)
		want(t, "late commit", hangs.commit(0, 9), kerr.UnknownMemberID)
		next.generation = 1
		want(t, "commit of an old generation", next.commit(0, 9), kerr.IllegalGeneration)
		want(t, "leave", next.leave(), nil)
		want(t, "delete", w.deleteGroup("g"), nil)
		w.settle()
		all := make([]event.Event, 100)
		n, _ := ring.Read(0, all)
		var got []string
		for _, e := range all[:n] {
			line := fmt.Sprintf("%v %s %s %d %d %s", e.Kind, e.From, e.State, e.Generation, e.Offset, e.Reason)
			got = append(got, strings.NewReplacer(hangs.id, "HANGS", next.id, "NEXT").Replace(line))
		}
		scenario.Compare(t, "testdata/story.txt", strings.Join(got, "\n")+"\n", *golden)
	})
}

// As members join and leave a KIP-848 consumer group, the coordinator's events, which show how partitions move between
// them, match a golden file.
func TestTheStoryOfAGroupOfTheNewProtocolIsTold(t *testing.T) {
	ring := event.NewRing(0)
	newProtocol(t, func(w *world) {
		w.config.Events = ring.Sink(1)
		w.restart()
		first, second := w.modern("FIRST"), w.modern("SECOND")
		want(t, "join", first.beat(), nil)
		want(t, "join", second.beat(), nil)
		time.Sleep(2 * time.Second) // longer than the minimum interval between two assignments
		for range 2 {
			want(t, "heartbeat", second.beat(), nil)
			want(t, "heartbeat", first.beat(), nil)
		}
		want(t, "heartbeat", second.beat(), nil)
		old := second.epoch
		second.epoch = old - 2
		want(t, "heartbeat of an old epoch", second.beat(), kerr.FencedMemberEpoch)
		second.epoch = old
		want(t, "leave", second.leave(), nil)
		time.Sleep(time.Minute)
		w.settle()
		scenario.Compare(t, "testdata/consumer_story.txt", strings.Join(stories(ring), "\n")+"\n", *golden)
	})
}

func TestEventsKeepTheReasonsOfAClient(t *testing.T) {
	ring := event.NewRing(0)
	bubble(t, Config{Events: ring.Sink(1), InitialRebalanceDelay: -1}, func(w *world) {
		c := w.client()
		c.reason = new("started")
		w.stable(c)
		c.reason = new("poll timeout")
		want(t, "leave", c.leave(), nil)
		var got []string
		for _, e := range ring.Kept() {
			if e.ClientReason != "" {
				got = append(got, e.Action+":"+e.ClientReason)
			}
		}
		if want := ":started, leave:poll timeout"; strings.Join(got, ", ") != want {
			t.Errorf("reasons %q, want %q", got, want)
		}
	})
}

func stories(ring *event.Ring) (report []string) {
	all := make([]event.Event, 100)
	n, _ := ring.Read(0, all)
	for _, e := range all[:n] {
		report = append(report, fmt.Sprintf("%v %s %s %d %s", e.Kind, e.From, e.State, e.Generation, e.Reason))
	}
	return report
}

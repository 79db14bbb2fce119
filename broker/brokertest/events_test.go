package brokertest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/event"
)

// eventsOf returns the ring's events of the given kinds about a topic, in order.
func eventsOf(ring *event.Ring, topic string, kinds ...event.Kind) []event.Event {
	all := make([]event.Event, 1<<12)
	n, _ := ring.Read(0, all)
	return slices.DeleteFunc(all[:n], func(e event.Event) bool { return e.Topic != topic || !slices.Contains(kinds, e.Kind) })
}

// A committed transaction emits the expected events in order. The event of its batch names the sender. The events of
// the batch and of the commit marker each precede the event that advances the log's offsets.
func TestATransactionIsToldFromItsBatchToItsMarker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ring := event.NewRing(0)
		s := brokertest.Start(t, brokertest.Options{Events: ring})
		client := newClient(t, s, kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("t"), kgo.TransactionalID("pay"), kgo.ClientID("app"))
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := client.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := client.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // the marker is written after the response
		var got []string
		for _, e := range eventsOf(ring, "t", event.Leader, event.Append, event.Advance, event.Marker) {
			got = append(got, strings.TrimSpace(fmt.Sprintln(e.Kind, e.Client, e.TransactionalID, e.State, e.Offset, e.HighWatermark, e.LastStableOffset, e.LogEndOffset)))
		}
		want := []string{"leader    -1 -1 -1 -1", "advance    -1 0 0 0", "append app pay  0 -1 -1 -1", "advance    -1 1 0 1", "marker   commit 1 -1 -1 -1", "advance    -1 2 2 2", "marker  pay commit -1 -1 -1 -1"}
		if !slices.Equal(got, want) {
			t.Errorf("told\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	})
}

// When a broker rejects an oversized batch, it emits one Refused event that names the batch, its sender and the reason.
func TestARefusedBatchIsToldWithItsReason(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ring := event.NewRing(0)
		s := brokertest.Start(t, brokertest.Options{Events: ring, Properties: map[string]string{"message.max.bytes": "100"}})
		if err := s.EnsureTopic(t.Context(), "t", 1); err != nil {
			t.Fatal(err)
		}
		client := newClient(t, s, kgo.DefaultProduceTopic("t"), kgo.ClientID("app"), kgo.ProducerBatchCompression(kgo.NoCompression()))
		err := client.ProduceSync(t.Context(), kgo.StringRecord(strings.Repeat("a", 200))).FirstErr()
		if !errors.Is(err, kerr.MessageTooLarge) {
			t.Fatal(err)
		}
		all := eventsOf(ring, "t", event.Refused)
		if len(all) != 1 {
			t.Fatalf("%d refusals: %+v", len(all), all)
		}
		if e := all[0]; e.Client != "app" || e.Code != kerr.MessageTooLarge.Code || e.Sequence != 0 || e.ProducerID < 0 || e.Conn < 1 || !strings.Contains(e.Reason, "limit 100") {
			t.Errorf("%+v", e)
		}
	})
}

// A leader that is cut off stores a batch that no other replica has. When it returns, it emits an event for the
// truncation. The leader events agree on one leader per epoch.
func TestAReplicaTellsWhatItDrops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ring := event.NewRing(0)
		c := brokertest.StartCluster(t, 3, brokertest.Options{Events: ring})
		if err := c.Servers[0].EnsureTopic(t.Context(), "t", 1); err != nil {
			t.Fatal(err)
		}
		old := metadataOf(t, c, 1).Topics["t"].Partitions[0].Leader
		client := clusterClient(t, c, kgo.DefaultProduceTopic("t"), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		if err := client.ProduceSync(t.Context(), kgo.StringRecord("everywhere")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		cutOff(c, old)
		if err := client.ProduceSync(t.Context(), kgo.StringRecord("here alone")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		for _, other := range []int32{1, 2, 3} {
			c.Network.Heal(brokertest.HostName(old), brokertest.HostName(other))
			c.Network.Heal(brokertest.HostName(other), brokertest.HostName(old))
		}
		time.Sleep(time.Minute)
		cut := eventsOf(ring, "t", event.Truncate)
		if len(cut) != 1 || cut[0].Node != old || cut[0].Offset != 1 || cut[0].LastOffset != 1 {
			t.Errorf("dropped: %+v, want offset 1 on node %d", cut, old)
		}
		epochs := map[int32]int32{}
		for _, e := range eventsOf(ring, "t", event.Leader) {
			if e.Leader >= 0 {
				if was, ok := epochs[e.LeaderEpoch]; ok && was != e.Leader {
					t.Errorf("epoch %d is led by %d and %d", e.LeaderEpoch, was, e.Leader)
				}
				epochs[e.LeaderEpoch] = e.Leader
			}
		}
		if len(epochs) < 2 {
			t.Errorf("leaders by epoch: %v, want two", epochs)
		}
	})
}

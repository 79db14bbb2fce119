package broker_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// After __consumer_offsets and __transaction_state are deleted, their contents are gone, and the next offset commit and
// transaction recreate them. That transaction completes, although the coordinator epochs start over, below those that
// partitions have seen.
func TestInternalTopicsAreRecreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, brokertest.Options{})
		end(t, client(t, s, kgo.TransactionalID("shop")), kgo.TryCommit, "a")
		for range 3 {
			s = again(t, s) // each start is a new coordinator epoch
			end(t, client(t, s, kgo.TransactionalID("shop")), kgo.TryCommit, "b")
		}
		admin := kadm.NewClient(client(t, s))
		commitOffset(t, admin, "readers", 2)
		time.Sleep(time.Second) // markers follow the response, and a deleted coordinator writes none

		deleted, err := admin.DeleteTopics(t.Context(), "__consumer_offsets", "__transaction_state")
		if err != nil || deleted.Error() != nil {
			t.Fatal(err, deleted.Error())
		}
		if topics, err := admin.ListTopicsWithInternal(t.Context()); err != nil || len(topics) != 2 {
			t.Errorf("topics %v, %v; want bills and orders alone", topics.Names(), err)
		}

		offsets, err := admin.FetchOffsets(t.Context(), "readers")
		if err != nil || len(offsets) != 0 {
			t.Errorf("the group has %v, %v; want no offsets", offsets, err)
		}
		commitOffset(t, admin, "readers", 3)
		end(t, client(t, s, kgo.TransactionalID("shop")), kgo.TryCommit, "c")
		time.Sleep(time.Second)
		c := client(t, s)
		if lso, hw := stableOffset(t, c), endOffset(t, c); lso != hw {
			t.Errorf("last stable offset %d, high watermark %d: a transaction hangs", lso, hw)
		}
	})
}

// If the segment size configured for an internal topic is too small, the broker starts and logs the topic and the
// cause. Groups and transactions would otherwise wait forever without explanation, as with Kafka.
func TestTooSmallSegmentsOfInternalTopicsAreLogged(t *testing.T) {
	for setting, topic := range map[string]string{
		"offsets.topic.segment.bytes": "__consumer_offsets", "transaction.state.log.segment.bytes": "__transaction_state",
		"share.coordinator.state.topic.segment.bytes": "__share_group_state",
	} {
		synctest.Test(t, func(t *testing.T) {
			var lines bytes.Buffer
			brokertest.Start(t, brokertest.Options{Properties: map[string]string{setting: "1000"}, Logger: slog.New(slog.NewTextHandler(&lines, nil))})
			synctest.Wait()
			if text := lines.String(); !strings.Contains(text, "topic="+topic) || !strings.Contains(text, "segment.bytes: Value must be at least 1048576") {
				t.Errorf("%s=1000: the log does not name the cause: %s", setting, text)
			}
		})
	}
}

// A group stays on its partition when partitions are added to __consumer_offsets, even after a restart. On another
// partition it would have no offsets.
func TestGroupsStayWherePartitionsAreAdded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, brokertest.Options{})
		admin := kadm.NewClient(client(t, s))
		groups := []string{"a", "b", "c", "d"}
		for _, group := range groups {
			commitOffset(t, admin, group, 2)
		}
		grown, err := admin.CreatePartitions(t.Context(), 7, "__consumer_offsets")
		if err != nil || grown.Error() != nil {
			t.Fatal(err, grown.Error())
		}
		for range 2 {
			admin := kadm.NewClient(client(t, s))
			for _, group := range groups {
				offsets, err := admin.FetchOffsets(t.Context(), group)
				if at, ok := offsets.Lookup("orders", 0); err != nil || !ok || at.At != 2 {
					t.Errorf("group %s is at %+v, %v; want 2", group, at, err)
				}
			}
			s = again(t, s)
		}
	})
}

func commitOffset(t *testing.T, admin *kadm.Client, group string, at int64) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, at, -1)
	if err := admin.CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
}

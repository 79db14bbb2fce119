package console_test

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/console"
)

func countOf(t *testing.T, page http.Handler) (count, offsets int64) {
	t.Helper()
	topic := fetchJSON[console.TopicOverview](t, page, "/api/topic?name=orders")
	return topic.Count, topic.Records
}

func deleteBefore(t *testing.T, client *kgo.Client, offset int64) {
	t.Helper()
	before := kadm.Offsets{}
	before.AddOffset("orders", 0, offset, -1)
	deleted, err := kadm.NewClient(client).DeleteRecords(t.Context(), before)
	succeed(t, errors.Join(err, deleted.Error()))
}

func TestTheCountOmitsMarkersAndDeletedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		succeed(t, r.broker.EnsureTopic(t.Context(), "orders", 2))
		admin, shop := connect(t, r.client(kgo.ProducerLinger(time.Second))...), connect(t, r.client(kgo.TransactionalID("shop"))...)
		check := func(what string, want int64, exactLag bool) {
			t.Helper()
			if count, _ := countOf(t, r.page); count != want {
				t.Errorf("%s: the count is %d, want %d", what, count, want)
			}
			if g := fetchJSON[console.GroupOverview](t, r.page, "/api/group?name=g"); g.ExactLag != exactLag {
				t.Errorf("%s: %+v, want ExactLag %v", what, g, exactLag)
			}
		}
		commitAt(t, admin, "g", 0, 0)
		check("without records", 0, false)
		oneBatch := []*kgo.Record{{Topic: "orders"}, {Topic: "orders"}, {Topic: "orders"}}
		succeed(t, admin.ProduceSync(t.Context(), oneBatch...).FirstErr())
		writeTo(t, admin, 1, 1)
		check("without transactions", 4, true)
		deleteBefore(t, admin, 2)
		check("after a deletion inside a batch", 2, true)
		for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
			succeed(t, shop.BeginTransaction())
			writeTo(t, shop, 0, 2)
			succeed(t, shop.EndTransaction(t.Context(), end))
		}
		check("with markers and aborted records", 6, true)
	})
}

// Compaction removes records without moving the start or the end of the log.
func TestTheCountFollowsCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		client := connect(t, r.client()...)
		settings := map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("60000"), "min.compaction.lag.ms": new("600000")}
		_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, settings, "orders")
		succeed(t, err)
		for _, key := range []string{"a", "a", "a", "b"} {
			time.Sleep(61 * time.Second) // for a new segment
			succeed(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte(key), Value: []byte("v")}).FirstErr())
		}
		if count, offsets := countOf(t, r.page); count != 4 || offsets != 4 {
			t.Fatalf("before compaction: %d records in %d offsets, want 4 in 4", count, offsets)
		}
		wantCounts(t, r.page, "before compaction", 4, 4)
		time.Sleep(20 * time.Minute)
		wantCounts(t, r.page, "after compaction", 2, 2)
		if batches := ordersOf(t, r.page).Batches; batches[0].Records != nil && batches[0].Base == 0 {
			t.Errorf("a removed record is still shown: %+v", batches)
		}
		if count, offsets := countOf(t, r.page); count != 2 || offsets != 4 {
			t.Errorf("after compaction: %d records in %d offsets, want 2 in 4", count, offsets)
		}
	})
}

// A large log takes several refreshes in the broker's process, and is not counted from another one. Until then, its count is a bound.
func TestLargeLogsAndOtherBrokersHaveBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		client := connect(t, r.client()...)
		writeTo(t, client, 0, 1)
		outside := console.New(console.Config{Client: r.client()})
		defer outside.Close()
		if count, offsets := countOf(t, outside); count != -1 || offsets != 1 {
			t.Errorf("from another process: the count is %d for %d offsets, want -1 for 1", count, offsets)
		}
		value := make([]byte, 900_000)
		_, err := rand.NewChaCha8([32]byte{}).Read(value) // so that it is not compressed
		succeed(t, err)
		for range 25 {
			succeed(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: value}).FirstErr())
		}
		if c := ordersOf(t, r.page).Counts; !c.AtMost || !c.Counting || c.Stored != 26 {
			t.Errorf("the first state has %+v, want a bound of 26 that will improve", c)
		}
		wantCounts(t, r.page, "in the next state", 26, 26)
		if c := ordersOf(t, outside).Counts; !c.AtMost || c.Counting || c.Stored != 26 {
			t.Errorf("from another process: %+v, want a bound of 26 that stays", c)
		}
	})
}

// The log grows by more than compaction removes, and by more batches than a State shows.
func TestTheCountFollowsCompactionInAGrowingLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		client := connect(t, r.client()...)
		settings := map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("60000")}
		_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, settings, "orders")
		succeed(t, err)
		write := func(key string) {
			succeed(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte(key), Value: []byte("v")}).FirstErr())
		}
		for range 10 {
			write("a")
		}
		wantCounts(t, r.page, "before compaction", 10, 10)
		time.Sleep(2 * time.Minute)
		for i := range 600 {
			write(strconv.Itoa(i))
		}
		time.Sleep(20 * time.Minute)
		wantCounts(t, r.page, "after compaction", 601, 601)
	})
}

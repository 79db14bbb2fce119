package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/console"
)

// ordersOf returns the first partition of orders in a new State.
func ordersOf(t *testing.T, page *console.Server) console.Partition {
	t.Helper()
	time.Sleep(time.Second) // until the cached state expires
	s, err := page.State(t.Context())
	succeed(t, err)
	return s.Topics[len(s.Topics)-1].Partitions[0]
}

func wantCounts(t *testing.T, page *console.Server, what string, stored, readable int64) {
	t.Helper()
	if c := ordersOf(t, page).Counts; c.Stored != stored || c.Replicated != stored || c.Readable != readable || c.AtMost {
		t.Errorf("%s: %+v, want exactly %d stored and %d readable", what, c, stored, readable)
	}
}

// writeTransactions writes transactions of one record, and aborts every fifth.
func writeTransactions(t *testing.T, client *kgo.Client, count int) {
	t.Helper()
	for i := range count {
		succeed(t, client.BeginTransaction())
		writeTo(t, client, 0, 1)
		succeed(t, client.EndTransaction(t.Context(), i%5 != 4))
	}
}

func TestTheCountsOfAStateCoverTheWholeLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		outside := console.New(console.Config{Client: r.client()})
		defer outside.Close()
		check := func(what string, stored, readable int64) {
			t.Helper()
			wantCounts(t, r.page, what, stored, readable)
			wantCounts(t, outside, what+", from another process", stored, readable)
		}
		plain, shop := connect(t, r.client()...), connect(t, r.client(kgo.TransactionalID("shop"))...)
		writeTo(t, plain, 0, 2)
		succeed(t, shop.BeginTransaction())
		writeTo(t, shop, 0, 1)
		writeTo(t, plain, 0, 600)
		check("behind an open transaction", 603, 2)
		succeed(t, shop.EndTransaction(t.Context(), kgo.TryAbort))
		check("after its abort", 603, 602)
		deleteBefore(t, plain, 10)
		check("after a deletion", 593, 593)
		deleteBefore(t, plain, -1)
		check("without records", 0, 0)
		_, err := kadm.NewClient(plain).DeleteTopic(t.Context(), "orders")
		succeed(t, err)
		writeTo(t, connect(t, r.client()...), 0, 700)
		check("in a longer topic of the same name", 700, 700)
	})
}

func TestTheLagOfALongLogCountsRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		shop := connect(t, r.client(kgo.TransactionalID("shop"))...)
		writeTransactions(t, shop, 150)
		commitAt(t, shop, "g", 0, 23) // after ten committed records
		g := fetchJSON[console.GroupOverview](t, r.page, "/api/group?name=g")
		if g.Lag != 110 || !g.ExactLag || g.Offsets[0].Skipped != 167 {
			t.Errorf("%+v, want exactly 110 records and 167 other offsets", g)
		}
	})
}

// metered counts the bytes that the console reads from replicas.
type metered struct {
	within
	bytes *atomic.Int64
}

type meteredCopy struct {
	console.Copy
	bytes *atomic.Int64
}

func (m metered) Replica(node int32, topic string, partition int32) console.Copy {
	if held := m.within.Replica(node, topic, partition); held != nil {
		return meteredCopy{held, m.bytes}
	}
	return nil
}

func (c meteredCopy) Read(from int64, maxBytes int) ([]byte, error) {
	raw, err := c.Copy.Read(from, maxBytes)
	c.bytes.Add(int64(len(raw)))
	return raw, err
}

func TestARefreshDoesNotReadTheLogAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, bytes := newRig(t), new(atomic.Int64)
		page := console.New(console.Config{Client: r.client(), Inside: metered{within{r.broker}, bytes}})
		defer page.Close()
		client := connect(t, r.client()...)
		writeTo(t, client, 0, 600)
		wantCounts(t, page, "at first", 600, 600)
		whole := bytes.Swap(0)
		for i := range int64(3) {
			time.Sleep(time.Minute) // the console closes its connections
			writeTo(t, client, 0, 1)
			wantCounts(t, page, "after a write", 601+i, 601+i)
			countOf(t, page)
		}
		if again := bytes.Load(); whole == 0 || again > whole/100 {
			t.Errorf("three more batches cost %d bytes, and the first 600 cost %d", again, whole)
		}
	})
}

func TestEarlierBatchesHaveTheOutcomesOfTheirTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		plain := connect(t, r.client()...)
		var open []*kgo.Client
		for _, id := range []string{"commits", "aborts", "waits"} {
			client := connect(t, r.client(kgo.TransactionalID(id))...)
			succeed(t, client.BeginTransaction())
			writeTo(t, client, 0, 1)
			open = append(open, client)
		}
		writeTo(t, plain, 0, 100)
		succeed(t, open[0].EndTransaction(t.Context(), kgo.TryCommit))
		succeed(t, open[1].EndTransaction(t.Context(), kgo.TryAbort))
		synctest.Wait()
		const path = "/api/batches?topic=orders&partition=0&before="
		got := formatPartition(console.Partition{Batches: fetchJSON[[]console.Batch](t, r.page, path+"4")})
		if want := " 0-0:committed =v 1-1:aborted =v 2-2:open =v 3-3:plain =v"; !strings.HasSuffix(got, want) {
			t.Errorf("%s, want%s", got, want)
		}
		for before, want := range map[int]int{0: 0, 60: 40, 1000: 40} {
			if got := fetchJSON[[]console.Batch](t, r.page, fmt.Sprint(path, before)); len(got) != want {
				t.Errorf("%d batches before %d, want %d", len(got), before, want)
			}
		}
		for target, want := range map[string]int{path + "x": http.StatusBadRequest, "/api/batches?topic=no&partition=0&before=1": http.StatusNotFound} {
			if w := get(r.page, target); w.Code != want {
				t.Errorf("%s: %d %s, want %d", target, w.Code, w.Body, want)
			}
		}
	})
}

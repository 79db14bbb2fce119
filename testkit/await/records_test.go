package await_test

import (
	"context"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestTheOldestRecordsAreReturned(t *testing.T) {
	onStage(t, func(s stage) {
		client := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if _, err := kadm.NewClient(client).CreateTopic(s.Context(), 2, 1, nil, "receipts"); err != nil {
			s.Fatal(err)
		}
		for partition, ages := range [][]time.Duration{{30, 60, 10}, {50, 40, 20}} { // 60 was written after 30
			for _, age := range ages {
				r := &kgo.Record{Topic: "receipts", Partition: int32(partition), Value: fmt.Append(nil, int(age))}
				r.Timestamp = time.Now().Add(-age * time.Second)
				if err := client.ProduceSync(s.Context(), r).FirstErr(); err != nil {
					s.Fatal(err)
				}
			}
		}
		for count, want := range []string{"30 60 10 50 40 20", "50", "50 40", "30 50 40", "30 60 50 40", "30 60 50 40 20"} {
			records, err := s.server.Records(s.Context(), "receipts", count)
			var values []string
			for _, r := range records {
				values = append(values, string(r.Value))
			}
			if got := strings.Join(values, " "); got != want || err != nil {
				s.Errorf("count %d: %s, %v; want %s", count, got, err, want)
			}
		}
	})
}

func TestFurtherRecordsAreNoted(t *testing.T) {
	onStage(t, func(s stage) {
		s.produce(s.client(), 4)
		for count, noted := range []bool{false, true, true, true, false} {
			response := s.get(s.Context(), fmt.Sprint("/api/wait/records?topic=orders&count=", count))
			note := response.Header().Get("Oncelog-Note")
			if response.Code != 200 || strings.HasPrefix(note, "orders has more than the") != noted {
				s.Errorf("count %d of 4 records: status %d, note %q", count, response.Code, note)
			}
		}
	})
}

// Records returns only the records of committed transactions, even if one producer's aborted and committed transactions
// alternate within one Fetch response.
func TestOnlyCommittedRecordsAreReturned(t *testing.T) {
	onStage(t, func(s stage) {
		producer := s.transaction("pay", 1)
		for _, how := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
			s.end(producer, how)
			s.begin(producer)
		}
		records, err := s.server.Records(s.Context(), "orders", 0)
		if err != nil || len(records) != 2 || records[0].Offset != 2 || records[1].Offset != 6 {
			s.Errorf("%v, %v; want the offsets 2 and 6", records, err)
		}
	})
}

// /api/wait/records allocates at most 150 MiB for a topic of 200 MB that compress into one Fetch response: it returns a
// single record, and rejects a request for all with status 400. The test is not parallel, because it measures the whole
// process.
func TestRecordsTakeBoundedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, brokertest.Start(t, brokertest.Options{}))
		if err := s.server.EnsureTopic(t.Context(), "orders", 1); err != nil {
			t.Fatal(err)
		}
		producer, value := s.client(kgo.ProducerBatchCompression(kgo.ZstdCompression())), make([]byte, 800_000)
		for range 250 {
			if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: value}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		for query, want := range map[string]int{"count=1": http.StatusOK, "count=1000000": http.StatusBadRequest, "": http.StatusBadRequest} {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			response := s.get(t.Context(), "/api/wait/records?topic=orders&"+query)
			runtime.ReadMemStats(&after)
			if allocated := (after.TotalAlloc - before.TotalAlloc) >> 20; response.Code != want || allocated > 150 {
				t.Errorf("%q: status %d after allocating %d MiB, want %d", query, response.Code, allocated, want)
			}
		}
	})
}

func TestAWaitEndsWhenItsClientHasGone(t *testing.T) {
	onStage(t, func(s stage) {
		s.produce(s.client(), 1)
		targets := []string{"records?topic=orders&count=9", "group?group=g&topic=orders", "group?group=g&members=1", "transaction?id=x"}
		for _, target := range targets {
			ctx, leave := context.WithCancel(s.Context())
			s.after(time.Second, leave)
			began := time.Now()
			if response := s.get(ctx, "/api/wait/"+target); time.Since(began) != time.Second || response.Code < 400 {
				s.Errorf("%s: status %d after %v, want an error after 1 s", target, response.Code, time.Since(began))
			}
		}
	})
}

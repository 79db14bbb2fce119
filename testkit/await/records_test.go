package await_test

import (
	"context"
	"fmt"
	"net/http"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestAReadWithACountReturnsAllRecords(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		client := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		_, err := kadm.NewClient(client).CreatePartitions(s.Context(), 1, "orders")
		s.must(err)
		write := func(partition int32) {
			r := &kgo.Record{Topic: "orders", Partition: partition, Key: fmt.Append(nil, partition)}
			s.must(client.ProduceSync(s.Context(), r).FirstErr())
		}
		write(1)
		write(1)
		s.after(time.Second, func() { write(0) })
		for _, count := range []int{3, 2, 1, 0} {
			if keys := s.keys("orders", count); keys != "011" || notes.take() != "" {
				s.Errorf("count %d: the partitions are %q, want 011 without a note", count, keys)
			}
		}
	})
}

func TestAReadOfAMissingTopic(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		notes.expectFailure(0, s.read("order", 0, ""), "topic order does not exist; did you mean orders? If", "--topic", "a count")
		notes.expectFailure(0, s.read("mails", 0, ""), "topic mails does not exist. If")
		if response := s.get(s.Context(), "/api/wait/records?topic=order"); response.Code != http.StatusNotFound {
			s.Errorf("status %d, want 404", response.Code)
		}
		notes.expect(0, "", s.read("orders", 0, ""))
		s.after(time.Second, func() { s.must(s.server.Send(s.Context(), "mails", "a")) })
		notes.expect(time.Second, "", s.read("mails", 1, "0"))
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

// /api/wait/records allocates at most 150 MiB for a topic of 200 MB that compress into one Fetch response: it rejects
// the request with status 400. The test is not parallel, because it measures the whole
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
		const want = http.StatusBadRequest
		for _, query := range []string{"count=1", "count=1000000", ""} {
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

package integration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	. "github.com/oncelog/oncelog/testkit/search"
)

func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) { test(newWorld(t, nil)) })
}

func valuesOf(records []*Record) string {
	var values []string
	for _, r := range records {
		values = append(values, r.Value.Text)
	}
	return strings.Join(values, " ")
}

func (w *world) wantIncomplete(end End, warning string) {
	w.Helper()
	if end.Complete || end.Why == "" || !strings.Contains(strings.Join(end.Warnings, "\n"), warning) {
		w.Errorf("the page ends with %+v; want it incomplete, with a warning of %q", end, warning)
	}
}

func (w *world) same(got, want string) {
	w.Helper()
	if got != want {
		w.Errorf("got %q, want %q", got, want)
	}
}

func TestJumpToATime(t *testing.T) {
	inWorld(t, func(w *world) {
		w.create("t", 2)
		for i := range int64(6) {
			r := &kgo.Record{Topic: "t", Partition: int32(i % 2), Value: fmt.Append(nil, i), Timestamp: time.UnixMilli(1000 + 10*i)}
			w.must(w.Client.ProduceSync(w.Context(), r).FirstErr())
		}
		for at, want := range map[int64]string{0: "", 1029: "2 1 0", 1030: "3 2 1 0", 1<<63 - 1: "5 4 3 2 1 0"} {
			records, _ := w.page(Query{AtTime: &at})
			w.same(valuesOf(records), want)
		}
	})
}

// A search that starts at a time finds older records that follow newer ones in the log, such as transaction markers or
// records from a fast clock. Without a search text, it gives up after LookAhead newer records and reports that it is
// incomplete.
func TestAJumpFindsEarlierTimesBehindLaterOnes(t *testing.T) {
	inWorld(t, func(w *world) {
		w.create("t", 1)
		write := func(client *kgo.Client, millis int64) {
			r := &kgo.Record{Topic: "t", Value: fmt.Append(nil, "v", millis), Timestamp: time.UnixMilli(millis)}
			w.must(client.ProduceSync(w.Context(), r).FirstErr())
		}
		txn := w.begin("id")
		write(txn, 1)
		w.end(txn, kgo.TryCommit)
		for _, millis := range []int64{2, 9, 3, 4, 8} {
			write(w.Client, millis)
		}
		check := func(text, want string, complete bool) {
			t.Helper()
			first, page := w.page(Query{AtTime: new(int64(5)), Text: text, Limit: 1})
			rest, end := w.page(Query{Cursor: page.Next, Text: text})
			if w.same(valuesOf(append(first, rest...)), want); end.Complete != complete || complete != (end.Why == "") {
				t.Errorf("%q ends with %+v", text, end)
			}
		}
		check("", "v4 v3 v2 v1", true)
		w.write(w.Client, "t", slices.Repeat([]string{"now"}, LookAhead)...)
		write(w.Client, 5)
		check("", "v4 v3 v2 v1", false)
		check("v", "v5 v4 v3 v2 v1", true)
	})
}

func TestFollowReportsAPartitionThatReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		w := worldAt(t, kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial))
		w.create("t", 3)
		writeToAll := func(value string) {
			for i := range int32(3) {
				w.must(w.Client.ProduceSync(w.Context(), &kgo.Record{Topic: "t", Partition: i, Value: []byte(value)}).FirstErr())
			}
		}
		writeToAll("old")
		before := w.follow(Query{}, func() {})
		w.same(before(), "old, old, old")
		w.must(c.Kill(2))
		time.Sleep(30 * time.Second)
		during := w.follow(Query{}, func() {})
		w.must(c.Start(w.Context(), 2))
		time.Sleep(30 * time.Second)
		for events, want := range map[string]string{before(): "", during(): "old, old, outdated t"} {
			var others []string
			warned, unresolved := 0, 0
			for event := range strings.SplitSeq(events, ", ") {
				if strings.HasPrefix(event, "temporary ") {
					warned++
					unresolved++
				} else if strings.HasPrefix(event, "resolved ") {
					unresolved--
				} else {
					others = append(others, event)
				}
			}
			if w.same(strings.Join(others, ", "), want); unresolved != 0 || warned == 0 && want == "" {
				t.Errorf("the warnings do not come and go: %s", events)
			}
		}
		writeToAll("new")
		w.same(before(), "new, new, new")
		w.same(during(), "new, new, new")
	})
}

func TestWhatCannotBeDecodedIsReported(t *testing.T) {
	inWorld(t, func(w *world) {
		w.create("t", 1)
		w.write(w.Client, "t", "x 1", "x 2", "\x00\x00\x00\x00\x07packed", "x 3")
		_, end := w.page(Query{Text: "secret"})
		w.wantIncomplete(end, "t-0 offset 2 with schema 7: no schema registry")

		_, first := w.page(Query{Text: "x", Limit: 2})
		records, end := w.page(Query{Text: "x", Limit: 2, Cursor: first.Next})
		w.same(valuesOf(records), "x 1")
		w.wantIncomplete(end, "earlier pages")

		if records, end = w.page(Query{}); !end.Complete || records[1].Value.Error == "" || records[1].Value.Format != "bytes" {
			t.Errorf("the table has %+v and ends with %+v", records[1].Value, end)
		}

		w.Deserialize = func(context.Context, Serialized) (Deserialized, error) {
			return Deserialized{JSON: []byte(`{"word":{"string":"secret"}}`), Format: "avro"}, nil
		}
		if records, end = w.page(Query{Text: "word=secret"}); !end.Complete || len(records) != 1 || records[0].Value.SchemaID != 7 {
			t.Errorf("%d records and %+v", len(records), end)
		}
	})
}

func TestABatchBeyondTheLimitIsReported(t *testing.T) {
	inWorld(t, func(w *world) {
		w.create("t", 1)
		for _, value := range []string{"old needle", "needle" + strings.Repeat("x", 20_000), "new needle"} {
			w.write(w.Client, "t", value)
		}
		w.Limits.Batch = 10_000
		records, end := w.page(Query{Text: "needle"})
		w.same(valuesOf(records), "new needle old needle")
		w.wantIncomplete(end, "t-0 offset 1 was not searched, and perhaps others: it is larger than")
		if strings.Contains(end.Warnings[0], "corrupt") {
			t.Errorf("the batch is sound, but: %s", end.Warnings[0])
		}
		if _, err := w.Record(w.Context(), "t", 0, 1); err == nil || errors.Is(err, ErrNotFound) {
			t.Errorf("the record is there, but: %v", err)
		}
	})
}

func TestAPartitionWithoutLeaderIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		w := worldAt(t, kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial))
		w.create("t", 3)
		for i := range int32(6) {
			w.must(w.Client.ProduceSync(w.Context(), &kgo.Record{Topic: "t", Partition: i % 3, Value: []byte("v")}).FirstErr())
		}
		started, err := w.Start(w.Context(), Query{Text: "nothing"})
		w.must(err)
		w.must(c.Kill(2))
		end, err := started.Page(w.Context(), func(Event) error { return nil })
		w.must(err)
		w.wantIncomplete(end, "cannot read t-")

		records, end := w.page(Query{Text: "v"})
		if w.wantIncomplete(end, "cannot read t-"); len(records) != 4 {
			t.Errorf("%d records of the other partitions were found", len(records))
		}

		_, first := w.page(Query{Limit: 1})
		w.must(c.Start(w.Context(), 2))
		time.Sleep(30 * time.Second)
		if records, end = w.page(Query{Cursor: first.Next}); len(records) != 5 || !end.Complete {
			t.Errorf("after the broker is back, the next page has %d records and ends with %+v", len(records), end)
		}
	})
}

func TestDeletionsDuringASearch(t *testing.T) {
	inWorld(t, func(w *world) {
		w.create("t", 1)
		for i := range 6 {
			w.write(w.Client, "t", fmt.Sprint(i))
		}
		var runs []*Run
		for range 2 {
			run, err := w.Start(w.Context(), Query{Form: Brief})
			w.must(err)
			runs = append(runs, run)
		}
		_, first := w.page(Query{Limit: 1})
		w.deleteBefore("t", 0, 4)
		end, err := runs[0].Page(w.Context(), func(Event) error { return nil })
		if err != nil || !end.Complete || end.Matches != 2 {
			t.Errorf("%+v, %v", end, err)
		}

		_, err = w.admin.DeleteTopic(w.Context(), "t")
		w.must(err)
		w.create("t", 1)
		w.write(w.newClient(), "t", "a", "b", "c", "d", "e", "f")
		end, err = runs[1].Page(w.Context(), func(e Event) error {
			if e.Record != nil {
				t.Errorf("a record of the new topic: %+v", e.Record)
			}
			return nil
		})
		w.must(err)
		w.wantIncomplete(end, "the topic was deleted")
		records, end := w.page(Query{Cursor: first.Next})
		w.same(valuesOf(records), "")
		w.wantIncomplete(end, "were deleted")
	})
}

func TestRecordSaysWhyThereIsNone(t *testing.T) {
	inWorld(t, func(w *world) {
		w.create("t", 1)
		txn := w.begin("id")
		w.write(txn, "t", "gone", "\xff\x00")
		w.end(txn, kgo.TryAbort)
		w.deleteBefore("t", 0, 1)
		r, err := w.Record(w.Context(), "t", 0, 1)
		w.must(err)
		w.same(fmt.Sprintf("%s %s %s %d", r.State, r.Value.Text, *r.Value.Base64, r.Sequence), "aborted ff00 /wA= 1")
		for offset, want := range map[int64]string{0: "were deleted", 2: "marker", 3: "ends before", 1<<63 - 1: "ends before"} {
			if _, err := w.Record(w.Context(), "t", 0, offset); !errors.Is(err, ErrNotFound) || !strings.Contains(err.Error(), want) {
				t.Errorf("offset %d: %v", offset, err)
			}
		}
	})
}

// A search that is blocked in its event callback does not hold the shared semaphore, so another search can complete. It
// ends when its context is canceled.
func TestAStalledSearchBlocksNoOther(t *testing.T) {
	inWorld(t, func(w *world) {
		w.create("t", 1)
		w.write(w.Client, "t", slices.Repeat([]string{"v"}, 100)...)
		w.Slots = make(chan struct{}, 1)
		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		run, err := w.Start(ctx, Query{})
		w.must(err)
		end, err := run.Page(ctx, func(Event) error {
			if _, other := w.page(Query{}); !other.Complete {
				t.Errorf("the other search ends with %+v", other)
			}
			cancel()
			return nil
		})
		if err != context.Canceled || end.Complete || end.Matches != 1 {
			t.Errorf("%+v, %v", end, err)
		}
	})
}

func TestFollowReportsRecordsAndTransactions(t *testing.T) {
	inWorld(t, func(w *world) {
		w.create("t", 1)
		early := w.begin("early")
		w.write(early, "t", "a")
		events := w.follow(Query{}, func() { w.write(w.Client, "t", "b") })
		w.same(events(), "a open, b")
		late := w.begin("late")
		w.write(late, "t", "c")
		w.same(events(), "c open")
		w.end(early, kgo.TryAbort)
		w.same(events(), "marker 3 aborted")
		w.end(late, kgo.TryCommit)
		w.same(events(), "marker 4 committed")
		w.must(late.BeginTransaction())
		w.write(late, "t", "d")
		w.end(late, kgo.TryAbort)
		w.same(events(), "d aborted")
	})
}

func TestFollowSkipsNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		w.create("t", 1)
		w.Limits.Pending = 3000
		events := w.follow(Query{Text: "7"}, func() {})
		var values, want []string
		for i := range 1000 {
			if values = append(values, fmt.Sprint(i)); strings.Contains(values[i], "7") {
				want = append(want, values[i])
			}
		}
		w.write(w.Client, "t", values...)
		w.same(events(), strings.Join(want, ", "))
	})
}

func TestFollowReportsDeletions(t *testing.T) {
	inWorld(t, func(w *world) {
		w.create("t", 1)
		w.write(w.Client, "t", "a", "b")
		events := w.follow(Query{Topics: []string{"t"}}, func() {})
		w.same(events(), "b, a")
		w.write(w.Client, "t", "unseen")
		w.deleteBefore("t", 0, 3)
		w.same(events(), "deleted before 3, the records of t-0 from offset 2 to 2 were deleted before they were searched")
		_, err := w.admin.DeleteTopic(w.Context(), "t")
		w.must(err)
		w.same(events(), "deleted t")
		for range 2 { // the second time, no poll observes that the topic is missing
			w.create("t", 1)
			w.write(w.newClient(), "t", "new")
			if got := events(); strings.TrimPrefix(got, "deleted t, ") != "new" {
				t.Errorf("the new topic: %s", got)
			}
			_, err = w.admin.DeleteTopic(w.Context(), "t")
			w.must(err)
		}
	})
}

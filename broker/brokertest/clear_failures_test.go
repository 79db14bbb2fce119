package brokertest_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/explain"
)

// clear begins the next test with a clear.
func (s *sharedBroker) clear() {
	s.nextTest()
	_, err := s.Broker.Clear(s.t.Context())
	s.must(err)
	<-time.After(time.Millisecond)
}

// expectNothingAboutDeletions ends the test as failed, and asserts that its output has want, and blames nothing on a deletion.
func (s *sharedBroker) expectNothingAboutDeletions(want string) {
	s.t.Helper()
	got := s.test.end(true)
	for _, word := range []string{"clear", "delet", "retention", "no longer", "never sent", "OUT_OF_RANGE", "Not everything", "duplicate"} {
		if strings.Contains(got, word) || !strings.Contains(got, want) {
			s.t.Fatalf("want %q, and not %q, in %s", want, word, got)
		}
	}
}

func TestFailuresAfterAClear(t *testing.T) {
	onSharedBroker(t, "the earlier test had a duplicate", func(s *sharedBroker) {
		writeTwice(s.t, s.Server)
		s.clear()
		s.must(s.write(s.client()))
		s.expectNothingAboutDeletions("1 record, written by kgo")
	})
	onSharedBroker(t, "a new group begins at the log start", func(s *sharedBroker) {
		s.must(s.write(s.client()))
		s.clear()
		s.must(s.write(s.client()))
		s.member()
		s.expectNothingAboutDeletions("was sent 1 record")
	})
	for name, reset := range map[string]kgo.Offset{"earliest": kgo.NewOffset().AtStart(), "latest": kgo.NewOffset().AtEnd()} {
		onSharedBroker(t, "a group was behind, with "+name, func(s *sharedBroker) {
			producer := s.client()
			s.must(s.write(producer))
			first := s.member()
			s.must(first.CommitUncommittedOffsets(s.t.Context()))
			first.Close()
			s.must(s.write(producer))
			s.clear()
			s.must(s.write(producer))
			second := s.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(reset))
			s.pollFor(second, 3*time.Second)
			s.must(s.write(producer))
			s.pollFor(second, 3*time.Second)
			if name == "earliest" {
				s.expectNothingAboutDeletions("was sent 2 records")
			} else {
				s.expect("the record at offset 2 was never sent to group billing\n  cause   it was behind at a clear")
			}
		})
	}
	onSharedBroker(t, "a group was behind, and DeleteRecords has deleted the next records", func(s *sharedBroker) {
		producer := s.client()
		s.must(s.write(producer))
		first := s.member()
		s.must(first.CommitUncommittedOffsets(s.t.Context()))
		first.Close()
		s.must(s.write(producer))
		s.clear()
		s.must(s.write(producer))
		var all kadm.Offsets
		all.AddOffset("orders", 0, -1, -1)
		_, err := kadm.NewClient(producer).DeleteRecords(s.t.Context(), all)
		s.must(err)
		s.must(s.write(producer))
		s.pollFor(s.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")), 3*time.Second)
		s.expect("were deleted before it read them")
	})
	onSharedBroker(t, "a retry follows the clear of its original", func(s *sharedBroker) {
		const rule = "lose-response api=Produce topic=orders"
		s.Fault(s.t, rule)
		producer := s.client(kgo.DisableIdempotentWrite(), kgo.RetryBackoffFn(func(int) time.Duration { return 3 * time.Second }))
		producer.Produce(s.t.Context(), &kgo.Record{Topic: "orders"}, nil)
		s.must(s.WaitForHit(s.t.Context(), rule))
		s.clear()
		s.must(producer.Flush(s.t.Context()))
		s.expect("Duplicated or lost records may have been missed")
	})
	onSharedBroker(t, "a consumer asks for an offset beyond the end", func(s *sharedBroker) {
		s.must(s.write(s.client()))
		s.clear()
		s.must(s.write(s.client()))
		beyond := map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().At(9)}}
		s.pollFor(s.client(kgo.ConsumePartitions(beyond)), 3*time.Second)
		s.expect("OFFSET_OUT_OF_RANGE")
	})
	onSharedBroker(t, "the test has written before its clear", func(s *sharedBroker) {
		s.nextTest()
		s.must(s.write(s.client()))
		<-time.After(time.Millisecond)
		s.must(s.Clear(s.t.Context()))
		s.expect("was cleared; the other lines cover only the time since then")
	})
	onSharedBroker(t, "the test has failed before its clear", func(s *sharedBroker) {
		s.nextTest()
		writeTwice(s.t, s.Server)
		s.test.failed = true
		s.must(s.Clear(s.t.Context()))
		s.expect("is a duplicate of offset 0")
	})
	onSharedBroker(t, "a duplicate after the clear", func(s *sharedBroker) {
		s.must(s.write(s.client()))
		s.clear()
		writeTwice(s.t, s.Server)
		s.expect("the record at offset 2 is a duplicate of offset 1")
	})
}

func TestWhyNamesAClear(t *testing.T) {
	onSharedBroker(t, "a cleared record", func(s *sharedBroker) {
		s.must(s.write(s.client()))
		s.clear()
		question, err := explain.ParseQuestion("orders:0@0")
		s.must(err)
		answer := explain.Ask(s.t.Context(), s.client(), s.Events().Kept(), []explain.Question{question})[0]
		if !strings.HasPrefix(answer.Text, "No longer stored: a clear deleted offset 0 of orders-0 at ") {
			s.t.Errorf("got %+v", answer)
		}
	})
}

func TestTheListOfProblemsBeginsAtAClear(t *testing.T) {
	onSharedBroker(t, "a rejection", func(s *sharedBroker) {
		_, err := kadm.NewClient(s.client()).CreateTopic(s.t.Context(), 1, 1, nil, "no name")
		if err == nil {
			s.t.Fatal("the broker has accepted an invalid name")
		}
		query := explain.Query{Events: func(context.Context) ([]event.Event, []string, error) { return s.Events().Kept(), nil, nil }}
		for _, want := range []int{1, 0} {
			if found, _, err := explain.Problems(s.t.Context(), s.client(), query, 10); len(found) != want || err != nil {
				s.t.Errorf("got %v, %v; want %d problems", found, err, want)
			}
			s.clear()
		}
	})
}

// A wait treats a cleared topic like a new one: it allows for a producer that was not flushed, and says if it has checked nothing.
func TestAWaitAfterAClear(t *testing.T) {
	onSharedBroker(t, "no record, then a late one", func(s *sharedBroker) {
		producer := s.client(kgo.TransactionalID("shop"))
		s.must(producer.BeginTransaction())
		s.must(s.write(producer))
		s.must(producer.EndTransaction(s.t.Context(), kgo.TryCommit))
		s.must(s.member().CommitUncommittedOffsets(s.t.Context()))
		s.clear()

		var notes string
		waits := await.Cluster{Client: s.client(kgo.ClientID(await.ClientID)), Note: func(text string) { notes += text }}
		s.must(waits.Group(s.t.Context(), "billing", "orders"))
		if !strings.HasPrefix(notes, "the wait has checked nothing: orders has no committed records") {
			s.t.Errorf("the notes are %q", notes)
		}
		s.client(kgo.ProducerLinger(50*time.Millisecond)).Produce(s.t.Context(), &kgo.Record{Topic: "orders"}, nil)
		ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Second)
		defer cancel()
		if err := waits.Group(ctx, "billing", "orders"); err == nil || !strings.Contains(err.Error(), "has committed 0 of 1 record") {
			s.t.Errorf("the wait for a record that the group does not commit: %v", err)
		}
	})
}

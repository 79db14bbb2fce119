package explain_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/explain"
)

// summary returns what oncelog why -n limit prints for the given events.
func (s *stage) summary(all []event.Event, limit int) (*explain.Summary, string) {
	s.t.Helper()
	return s.summaryOf(queryOf(all), limit)
}

func (s *stage) summaryOf(q explain.Query, limit int) (*explain.Summary, string) {
	s.t.Helper()
	client, err := kgo.NewClient(s.optionsFor(await.ClientID)...)
	s.must(err)
	defer client.Close()
	summary, err := explain.Summarize(s.t.Context(), client, q)
	s.must(err)
	var text strings.Builder
	s.must(summary.Write(&text, limit))
	return summary, text.String()
}

// queryOf returns a query for all problems in the given events.
func queryOf(all []event.Event) explain.Query {
	return explain.Query{Events: func(context.Context) ([]event.Event, []string, error) { return all, nil, nil }}
}

func (s *stage) optionsFor(client string, more ...kgo.Opt) []kgo.Opt {
	seeds := []string{s.servers[0].Address()}
	if s.cluster != nil {
		seeds = s.cluster.Addresses()
	}
	return append(more, anyLibrary, kgo.SeedBrokers(seeds...), kgo.Dialer(s.servers[0].Dial), kgo.ClientID(client))
}

// startService starts a worker, which copies input to results in transactions, or a reader of results in a group of its own.
// Both handle one record at a time, and so have fetched ahead when stop shuts them down cleanly.
func (s *stage) startService(name string) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	options := s.optionsFor(name, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.DisableAutoCommit())
	// A commit during a rebalance waits for a mutex of kgo, which would stop the virtual time.
	options = append(options, eager, kgo.BlockRebalanceOnPoll())
	var step func() error
	var closeClient func()
	if strings.HasPrefix(name, "worker") {
		session, err := kgo.NewGroupTransactSession(append(options,
			kgo.ConsumerGroup("workers"), kgo.ConsumeTopics("input"), kgo.TransactionalID(name))...)
		s.must(err)
		closeClient, step = session.Close, func() error {
			defer session.AllowRebalance()
			records := session.PollRecords(ctx, 1).Records()
			if len(records) == 0 {
				return nil
			}
			if err := session.Begin(); err != nil {
				return err
			}
			failed := session.ProduceSync(s.t.Context(), &kgo.Record{Topic: "results", Value: records[0].Value}).FirstErr()
			time.Sleep(50 * time.Millisecond)
			_, err := session.End(s.t.Context(), failed == nil)
			return err
		}
	} else {
		client, err := kgo.NewClient(append(options, kgo.ConsumerGroup(name), kgo.ConsumeTopics("results"))...)
		s.must(err)
		closeClient, step = client.Close, func() error {
			defer client.AllowRebalance()
			records := client.PollRecords(ctx, 1).Records()
			time.Sleep(80 * time.Millisecond)
			return client.CommitRecords(s.t.Context(), records...)
		}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer closeClient()
		for ctx.Err() == nil {
			if err := step(); err != nil {
				s.t.Logf("%s stops until its next restart: %v", name, err)
				if !errors.As(err, new(*net.OpError)) { // kgo does not always retry if a broker is down
					s.t.Fail()
				}
				return
			}
		}
	}()
	return func() { cancel(); <-done }
}

// runHealthyApplication restarts each of two workers and two readers three times, and each broker of a cluster once.
// It fails the test unless each input has exactly one committed result.
func (s *stage) runHealthyApplication() {
	const rounds, burst = 12, 20
	ctx := s.t.Context()
	s.must(s.servers[0].EnsureTopic(ctx, "input", 2))
	s.must(s.servers[0].EnsureTopic(ctx, "results", 2))
	source, err := kgo.NewClient(s.optionsFor("source", kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))...)
	s.must(err)
	defer source.Close()
	names, stops := []string{"worker-1", "mail", "worker-2", "audit"}, map[string]func(){}
	for _, name := range names {
		stops[name] = s.startService(name)
		defer func() { stops[name]() }()
		tick()
	}
	for round := range rounds {
		time.Sleep(8 * time.Second)
		for i := range burst {
			s.must(source.ProduceSync(ctx, &kgo.Record{Topic: "input", Value: fmt.Append(nil, round, i)}).FirstErr())
		}
		time.Sleep(200 * time.Millisecond)
		if node := int32(round/3 + 1); s.cluster != nil && round%3 == 1 && node <= 3 {
			s.must(s.cluster.Stop(node))
			time.Sleep(3 * time.Second)
			s.must(s.cluster.Start(ctx, node))
		}
		name := names[round%len(names)]
		stops[name]()
		stops[name] = s.startService(name)
	}
	s.must(s.servers[0].WaitFor(ctx, "workers", "input"))
	results, err := s.servers[0].Records(ctx, "results", 0)
	s.must(err)
	distinct := map[string]bool{}
	for _, r := range results {
		distinct[string(r.Value)] = true
	}
	if len(results) != rounds*burst || len(distinct) != len(results) {
		s.t.Fatalf("%d inputs have %d results, of which %d differ", rounds*burst, len(results), len(distinct))
	}
}

func TestAHealthyApplicationHasFewEntriesAndALossComesFirst(t *testing.T) {
	harmless := map[explain.Problem]bool{explain.Redelivered: true, explain.Refused: true, explain.Fenced: true}
	for _, brokers := range sweep.Slice(0, []int{1, 3}) {
		for _, losses := range sweep.Slice(1, []int{0, 1}) {
			t.Run(fmt.Sprintf("%d brokers, %d lost", brokers, losses), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, brokers, nil)
					if losses > 0 {
						s.behindFaults("drop").play("0 a") // older than all other problems
					}
					s.runHealthyApplication()
					summary, text := s.summary(s.ring.Kept(), 5)
					t.Logf("%d entries\n%s%q", len(summary.Entries), text, summary.Unknown)
					allowed := losses
					if brokers > 1 {
						allowed += 3 // their restarts interrupt requests
					}
					if len(summary.Entries) > allowed || !strings.Contains(text, "Sent again after a clean stop") {
						t.Errorf("want at most %d entries, and the count of the redeliveries", allowed)
					}
					for i, entry := range summary.Entries {
						if problem := entry[0].Problem; (problem == explain.Lost) != (i < losses) || i >= losses && !harmless[problem] {
							t.Errorf("entry %d is %s", i+1, problem)
						}
					}
				})
			})
		}
	}
}

func TestAFloodOfErrorsDoesNotHideADuplicate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, map[string]string{"message.max.bytes": "200"})
		s.behindFaults("lose-response").play("a / a")
		for range 510 {
			if s.send(sending{id: -1, epoch: -1, first: -1, value: strings.Repeat("a", 300)}) == nil {
				t.Fatal("the large record was accepted")
			}
		}
		summary, text := s.summary(s.ring.Kept(), 1)
		wantPhrases(t, text, "is a duplicate", "Not shown: 1 more problem. Use -n 2")
		wantPhrases(t, strings.Join(summary.Unknown, " "), "Only the newest 500 errors with MESSAGE_TOO_LARGE")
		_, text = s.summary(s.ring.Kept(), 2)
		wantPhrases(t, text, "500 times for app in orders")
	})
}

func wantPhrases(t *testing.T, text string, phrases ...string) {
	t.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			t.Errorf("no %q in:\n%s", phrase, text)
		}
	}
}

func TestRecoveryNeedsALaterSuccess(t *testing.T) {
	request := func(client string, key kmsg.Key, code int16) event.Event {
		e := event.Of(event.Request)
		e.Client, e.API, e.Code = client, key.Int16(), code
		return e
	}
	moved, fetched := request("a", kmsg.Fetch, kerr.NotLeaderForPartition.Code), request("a", kmsg.Fetch, 0)
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		for name, all := range map[string][]event.Event{
			"an earlier success": {fetched, moved},
			"another client":     {moved, request("b", kmsg.Fetch, 0)},
			"another request":    {moved, request("a", kmsg.Produce, 0)},
			"a permanent error":  {request("a", kmsg.Fetch, kerr.OffsetOutOfRange.Code), fetched},
			"a missing topic":    {request("a", kmsg.Metadata, kerr.UnknownTopicOrPartition.Code), fetched},
			"other records":      {request("a", kmsg.Produce, moved.Code), request("a", kmsg.Produce, 0)},
		} {
			if summary, text := s.summary(all, 5); len(summary.Entries) != 1 || len(summary.Recovered) > 0 {
				t.Errorf("%s: %s", name, text)
			}
		}
		const want = "Clients recovered from 2 errors: NOT_LEADER_"
		if _, text := s.summary([]event.Event{moved, moved, fetched}, 5); !strings.HasPrefix(text, want) {
			t.Errorf("got %q, want %q", text, want)
		}
	})
}

package await_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
)

// A stage is a test fixture: a broker with the topic orders, running in virtual time.
type stage struct {
	*testing.T
	server  *brokertest.Server
	delayed *sync.WaitGroup // the calls of after
}

func newStage(t *testing.T, server *brokertest.Server) stage {
	return stage{t, server, new(sync.WaitGroup)}
}

func onStage(t *testing.T, test func(s stage)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, brokertest.Start(t, brokertest.Options{Events: event.NewRing(1000)}))
		if err := s.server.EnsureTopic(t.Context(), "orders", 1); err != nil {
			t.Fatal(err)
		}
		defer s.delayed.Wait()
		test(s)
	})
}

// after calls do in the background after delay. onStage waits for it before the clients are closed.
func (s stage) after(delay time.Duration, do func()) {
	s.delayed.Go(func() {
		time.Sleep(delay)
		do()
	})
}

func (s stage) client(options ...kgo.Opt) *kgo.Client {
	s.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(s.server.Address()), kgo.Dialer(s.server.Dial)}, options...)...)
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(client.Close)
	return client
}

// produce writes count records to orders, each with its own key.
func (s stage) produce(client *kgo.Client, count int) {
	s.Helper()
	for i := range count {
		r := &kgo.Record{Topic: "orders", Key: fmt.Append(nil, i), Value: []byte("v")}
		if err := client.ProduceSync(s.Context(), r).FirstErr(); err != nil {
			s.Fatal(err)
		}
	}
}

// transaction starts a transaction with the transactional id id, writes count records to the topic orders, and returns
// the producer with the transaction still open.
func (s stage) transaction(id string, count int) *kgo.Client {
	s.Helper()
	client := s.client(kgo.TransactionalID(id))
	if err := client.BeginTransaction(); err != nil {
		s.Fatal(err)
	}
	s.produce(client, count)
	return client
}

func (s stage) end(client *kgo.Client, how kgo.TransactionEndTry) {
	s.Helper()
	if err := client.EndTransaction(s.Context(), how); err != nil {
		s.Fatal(err)
	}
}

func (s stage) commit(group string, offset int64) {
	s.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, offset, -1)
	if err := kadm.NewClient(s.client()).CommitAllOffsets(s.Context(), group, offsets); err != nil {
		s.Fatal(err)
	}
}

// within runs wait with a timeout of one second. It returns the text of the MissingError, or "" if wait succeeded. It
// fails the test if wait takes longer or returns another error.
func (s stage) within(wait func(ctx context.Context) error) string {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), time.Second)
	defer cancel()
	began := time.Now()
	err := wait(ctx)
	if took := time.Since(began); took > time.Second {
		s.Errorf("waited for %v, want at most 1s", took)
	}
	var missing *await.MissingError
	if err != nil && !errors.As(err, &missing) {
		s.Fatal(err)
	} else if err != nil {
		return err.Error()
	}
	return ""
}

func (s stage) hasRead(group string) string {
	s.Helper()
	return s.within(func(ctx context.Context) error { return s.server.WaitFor(ctx, group, "orders") })
}

// Waiting for a group to read a topic succeeds once its committed offset is past the last committed record, and not
// before. Markers and records of aborted or open transactions need not be read.
func TestAGroupHasReadAllThatIsCommitted(t *testing.T) {
	for _, test := range []struct {
		name  string
		write func(s stage)
		at    int64 // the committed offset at which the group has read all visible records
	}{
		{"records", func(s stage) { s.produce(s.client(), 3) }, 3},
		{"a marker at the end", func(s stage) { s.end(s.transaction("pay", 2), kgo.TryCommit) }, 2},
		{"aborted records", func(s stage) {
			s.produce(s.client(), 1)
			s.end(s.transaction("pay", 1500), kgo.TryAbort)
		}, 1},
		{"an open transaction", func(s stage) {
			s.produce(s.client(), 1)
			s.transaction("pay", 2)
		}, 1},
		{"a record behind an open transaction", func(s stage) {
			s.transaction("pay", 1)
			s.produce(s.client(), 1)
		}, 2},
		{"two transactions that end in another order", func(s stage) {
			first, second := s.transaction("a", 1), s.transaction("b", 1)
			s.end(second, kgo.TryAbort)
			s.end(first, kgo.TryCommit)
		}, 1},
		{"nothing", func(stage) {}, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			onStage(t, func(s stage) {
				test.write(s)
				if test.at > 0 {
					s.commit("billing", test.at-1)
					if missing := s.hasRead("billing"); !strings.Contains(missing, "has committed ") {
						t.Errorf("at offset %d: %q, want that a record is missing", test.at-1, missing)
					}
				}
				s.commit("billing", test.at)
				if missing := s.hasRead("billing"); missing != "" {
					t.Errorf("at offset %d: %s", test.at, missing)
				}
			})
		})
	}
}

// WaitFor returns within 10 ms of the group's offset commit, and records that arrive after the call do not prolong it.
func TestAWaitEndsAtOnce(t *testing.T) {
	onStage(t, func(s stage) {
		producer := s.client()
		s.produce(producer, 2)
		ended := make(chan time.Time, 1)
		go func() {
			if err := s.server.WaitFor(s.Context(), "billing", "orders"); err != nil {
				s.Error(err)
			}
			ended <- time.Now()
		}()
		time.Sleep(time.Second)
		s.produce(producer, 1)
		s.commit("billing", 2)
		committed := time.Now()
		if late := (<-ended).Sub(committed); late > 10*time.Millisecond {
			s.Errorf("the wait ended %v after the commit", late)
		}
	})
}

func TestWhatIsMissingIsSaid(t *testing.T) {
	onStage(t, func(s stage) {
		want := func(got, want string) {
			s.Helper()
			if got != want {
				s.Errorf("%q, want %q", got, want)
			}
		}
		s.produce(s.client(), 4)
		want(s.hasRead("billing"), "billing has committed 0 of 4 records of orders; group billing does not exist")
		s.commit("billing", 3)
		want(s.hasRead("billing"), "billing has committed 3 of 4 records of orders; it has no members\n"+
			"  group billing  was sent no record of orders and committed offset 3")
		want(s.hasRead("biling"), "biling has committed 0 of 4 records of orders; group biling does not exist; did you mean billing?")
		member := s.client(kgo.ClientID("worker"), kgo.ConsumerGroup("slow"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
		member.PollFetches(s.Context())
		time.Sleep(7 * time.Second)
		const facts = "\n  group slow  was sent 4 records of orders, committed nothing, and is still connected"
		want(s.hasRead("slow"), "slow has committed 0 of 4 records of orders; worker was sent offset 0 of orders-0 7.9 s ago, "+
			"and has not committed past it. If the program has processed the records, check that it commits, and how often "+
			"(kgo.AutoCommitInterval)"+facts)
		members := func(count int) string {
			return s.within(func(ctx context.Context) error { return s.server.WaitForMembers(ctx, "slow", count) })
		}
		want(members(2), "slow has 1 member instead of 2: worker"+facts)
		want(members(1), "")
		records := func(topic string, count int) string {
			return s.within(func(ctx context.Context) error {
				_, err := s.server.Records(ctx, topic, count)
				return err
			})
		}
		open := s.transaction("pay", 1)
		want(records("orders", 5), "orders has 4 committed records instead of 5; "+
			"transaction pay is open, and read_committed consumers stop at its first record. "+
			"End the transaction before the read. If its producer was killed, skip its timeout with clock")
		want(records("order", 5), "topic order does not exist; did you mean orders?")
		ended := func(id string) string {
			return s.within(func(ctx context.Context) error {
				_, err := s.server.WaitForTransaction(ctx, id)
				return err
			})
		}
		want(ended("pay"), "transaction pay is open: its producer has neither committed nor aborted it")
		want(ended("other"), "no producer has used the transactional id other")
		s.end(open, kgo.TryCommit)
		want(ended("pay"), "")
		want(records("orders", 5), "")
	})
}

// Waiting for a group to read a topic includes a transaction's records as soon as its commit is acknowledged, although
// its markers are written later.
func TestACommitWithoutMarkersCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		held := make(chan struct{})
		s := newStage(t, brokertest.Start(t, brokertest.Options{HoldTransaction: func(context.Context, string, string, int32) { <-held }}))
		if err := s.server.EnsureTopic(t.Context(), "orders", 1); err != nil {
			t.Fatal(err)
		}
		s.end(s.transaction("pay", 1), kgo.TryCommit)
		if missing := s.hasRead("billing"); missing == "" {
			t.Error("the group has read nothing, and a record is committed")
		}
		close(held)
		s.commit("billing", 1)
		if missing := s.hasRead("billing"); missing != "" {
			t.Error(missing)
		}
	})
}

// Waiting for a share group to read a topic succeeds only once it has acknowledged the records, not when it has fetched them.
func TestAShareGroupIsWaitedFor(t *testing.T) {
	onStage(t, func(s stage) {
		fromStart := kmsg.NewPtrIncrementalAlterConfigsRequest()
		fromStart.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
		}}
		if _, err := fromStart.RequestWith(s.Context(), s.client()); err != nil {
			s.Fatal(err)
		}
		s.produce(s.client(), 2)
		member := s.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"))
		for got := 0; got < 2; {
			got += len(member.PollFetches(s.Context()).Records())
		}
		if missing := s.hasRead("workers"); !strings.HasPrefix(missing, "workers has acknowledged 0 of 2 records") {
			s.Errorf("%q, want that no record is acknowledged", missing)
		}
		member.MarkAcks(kgo.AckAccept)
		if err := member.FlushAcks(s.Context()); err != nil {
			s.Fatal(err)
		}
		if missing := s.hasRead("workers"); missing != "" {
			s.Error(missing)
		}
	})
}

// A slowConn delays each write by 100 ms.
type slowConn struct{ net.Conn }

func (c slowConn) Write(b []byte) (int, error) {
	time.Sleep(100 * time.Millisecond)
	return c.Conn.Write(b)
}

// Cluster.Members, waiting for a group to have no members, never succeeds while one is alive, even if the timeout
// expires before a slow broker responds.
func TestMembersThatNobodyDescribesAreNotGone(t *testing.T) {
	onStage(t, func(s stage) {
		s.produce(s.client(), 1)
		//lint:ignore SA1029 the client library asks for this key
		newProtocol := context.WithValue(s.Context(), "opt_in_kafka_next_gen_balancer_beta", true)
		member := s.client(kgo.WithContext(newProtocol), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
		member.PollFetches(s.Context())
		slow := s.client(kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := s.server.Dial(ctx, network, address)
			return slowConn{c}, err
		}))
		for timeout := 50 * time.Millisecond; timeout < 2*time.Second; timeout += 30 * time.Millisecond {
			ctx, cancel := context.WithTimeout(s.Context(), timeout)
			if err := (&await.Cluster{Client: slow}).Members(ctx, "billing", 0); err == nil {
				s.Errorf("after %v, the group has no members, but one is alive", timeout)
			}
			cancel()
		}
		slow.Close()
		time.Sleep(time.Second) // for its last request
	})
}

// WaitFor succeeds if the records that the group has not read are deleted, by retention or a reset, while it waits.
func TestDeletedRecordsAreNotWaitedFor(t *testing.T) {
	file := filepath.Join(t.TempDir(), "shop.jsonl")
	text := `{"topic": "orders", "value": "new"}` + "\n" + `{"group": "billing", "topic": "orders"}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, remove := range map[string]func(s stage) error{
		"by the retention": func(s stage) error { return s.server.Clock(s.Context(), 8*24*time.Hour) },
		"by a reset":       func(s stage) error { return s.server.ResetTo(s.Context(), file) },
	} {
		t.Run(name, func(t *testing.T) {
			onStage(t, func(s stage) {
				s.produce(s.client(), 5)
				s.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
				ended := make(chan error, 1)
				go func() { ended <- s.server.WaitFor(s.Context(), "billing", "orders") }()
				time.Sleep(time.Second)
				if err := remove(s); err != nil {
					s.Fatal(err)
				}
				if err := <-ended; err != nil {
					s.Error(err)
				}
			})
		})
	}
}

func TestDeletedRecordsOfABatchAreNotCounted(t *testing.T) {
	onStage(t, func(s stage) {
		client := s.client(kgo.ProducerLinger(time.Second), kgo.DefaultProduceTopic("orders"))
		var batch []*kgo.Record
		for range 10 {
			batch = append(batch, kgo.StringRecord("v"))
		}
		if err := client.ProduceSync(s.Context(), batch...).FirstErr(); err != nil {
			s.Fatal(err)
		}
		before := kadm.Offsets{}
		before.AddOffset("orders", 0, 7, -1)
		if _, err := kadm.NewClient(client).DeleteRecords(s.Context(), before); err != nil {
			s.Fatal(err)
		}
		s.commit("billing", 8)
		if got := s.hasRead("billing"); !strings.Contains(got, "1 of 3 records") {
			s.Errorf("got %q, want 1 of 3 records", got)
		}
	})
}

func TestAShortWaitNamesTheMissingTopic(t *testing.T) {
	onStage(t, func(s stage) {
		s.produce(s.client(), 1)
		for _, timeout := range []time.Duration{100 * time.Millisecond, 500 * time.Millisecond, time.Second, 3 * time.Second} {
			ctx, cancel := context.WithTimeout(s.Context(), timeout)
			err := s.server.WaitFor(ctx, "billing", "orders", "order")
			cancel()
			if want := "topic order does not exist"; err == nil || !strings.HasPrefix(err.Error(), want) {
				s.Errorf("within %v: %v, want %q", timeout, err, want)
			}
		}
	})
}

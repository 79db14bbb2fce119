package await_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/testkit/await"
)

func TestAnOffsetBeyondTheEndDoesNotCount(t *testing.T) {
	onStage(t, func(s stage) {
		producer := s.client()
		s.produce(producer, 2)
		s.commit("billing", 5)
		const want = "billing has committed 0 of 2 records of orders; its offset 5 was beyond the end of orders-0"
		if missing := s.hasRead("billing"); !strings.HasPrefix(missing, want) {
			s.Errorf("%q, want %q", missing, want)
		}
		s.after(inputTime+100*time.Millisecond, func() { s.produce(producer, 4) })
		if missing := s.hasRead("billing"); !strings.HasPrefix(missing, want) {
			s.Errorf("while the log grows: %q, want %q", missing, want)
		}
		s.after(100*time.Millisecond, func() {
			s.produce(producer, 1)
			s.commit("billing", 7)
		})
		if missing := s.hasRead("billing"); missing != "" {
			s.Errorf("an offset behind records that came during the wait: %s", missing)
		}
	})
}

// worker starts a member of the share group workers, which reads committed records from the start.
func (s stage) worker() *kgo.Client {
	s.configureWorkers()
	return s.member("share", "workers")
}

func (s stage) configureWorkers() {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")},
			{Name: "share.isolation.level", Value: new("read_committed")},
		},
	}}
	if _, err := request.RequestWith(s.Context(), s.client()); err != nil {
		s.Fatal(err)
	}
}

func TestAShareGroupHasReadWhatItHasAcknowledged(t *testing.T) {
	for name, write := range sweep.Map("an aborted transaction lies between", map[string]func(s stage){
		"an open transaction follows": func(s stage) { s.produce(s.client(), 3) },
		"an aborted transaction lies between": func(s stage) {
			s.produce(s.client(), 2)
			s.end(s.transaction("refund", 2), kgo.TryAbort)
			s.produce(s.client(), 1)
		},
	}) {
		for _, last := range sweep.Range(1, 3) {
			t.Run(name, func(t *testing.T) {
				onStage(t, func(s stage) {
					write(s)
					s.transaction("pay", 1)
					time.Sleep(time.Second) // for the marker
					worker := s.worker()
					records := worker.PollFetches(s.Context()).Records()
					if len(records) != 3 {
						s.Fatalf("%d records, want 3", len(records))
					}
					accept := func(some ...*kgo.Record) string {
						worker.MarkAcks(kgo.AckAccept, some...)
						if err := worker.FlushAcks(s.Context()); err != nil {
							s.Fatal(err)
						}
						return s.hasRead("workers")
					}
					if missing := accept(records[(last+1)%3], records[(last+2)%3]); !strings.Contains(missing, "has acknowledged 2 of 3") {
						s.Errorf("record %d is not acknowledged: %q", last, missing)
					}
					if missing := accept(records[last]); missing != "" {
						s.Error(missing)
					}
				})
			})
		}
	}
}

// compactOrders writes four records to the topic orders and lets compaction remove offset 1, which leaves a hole within
// the first batch.
func (s stage) compactOrders() {
	producer := s.client(kgo.ProducerLinger(time.Second))
	_, err := kadm.NewClient(producer).AlterTopicConfigs(s.Context(), []kadm.AlterConfig{
		{Name: "cleanup.policy", Value: new("compact")}, {Name: "segment.ms", Value: new("1000")},
	}, "orders")
	for _, keys := range [][]string{{"a", "b", "b"}, {"z"}} {
		var batch []*kgo.Record
		for _, key := range keys {
			batch = append(batch, &kgo.Record{Topic: "orders", Key: []byte(key), Value: []byte("v")})
		}
		err = errors.Join(err, producer.ProduceSync(s.Context(), batch...).FirstErr())
		time.Sleep(time.Minute)
	}
	if err != nil {
		s.Fatal(err)
	}
}

// Waiting for a share group to read a topic succeeds once it has acknowledged every existing record, even if an offset
// that compaction removed stays unacknowledged. Java's client can leave it so; franz-go does not, so this test sends
// its own requests.
func TestAShareGroupNeedNotAcknowledgeCompactedRecords(t *testing.T) {
	onStage(t, func(s stage) {
		s.compactOrders()
		s.configureWorkers()
		client := s.client()
		topics, err := kadm.NewClient(client).ListTopics(s.Context(), "orders")
		if err != nil {
			s.Fatal(err)
		}
		fetch := kmsg.NewPtrShareFetchRequest()
		fetch.GroupID, fetch.MemberID = new("workers"), new("AAAAAAAAAAAAAAAAAAAAAg")
		fetch.MaxWaitMillis, fetch.MinBytes = 1000, 1
		fetch.MaxRecords, fetch.BatchSize = 10, 10
		topic := protocol.Append(&fetch.Topics)
		topic.TopicID = topics["orders"].ID
		partition := protocol.Append(&topic.Partitions)
		send := func(r kmsg.Request) {
			if _, err := client.Broker(1).Request(s.Context(), r); err != nil {
				s.Fatal(err)
			}
		}
		s.commit("audit", 0) // makes sure that the coordinator is ready
		send(&kmsg.ShareGroupHeartbeatRequest{GroupID: "workers", MemberID: *fetch.MemberID, SubscribedTopicNames: []string{"orders"}})
		time.Sleep(time.Second)
		send(fetch)
		for i, offset := range []int64{0, 3, 2} {
			want := []string{"workers has acknowledged 1 of 3", "workers has acknowledged 2 of 3", ""}[i]
			fetch.ShareSessionEpoch++
			partition.AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
				{FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{1}},
			}
			send(fetch)
			if missing := s.hasRead("workers"); !strings.HasPrefix(missing, want) || want == "" && missing != "" {
				s.Errorf("after offset %d: %q, want %q", offset, missing, want)
			}
		}
	})
}

func TestAnotherBrokerGivesALowerBoundForAShareGroup(t *testing.T) {
	onStage(t, func(s stage) {
		s.produce(s.client(), 3)
		worker := s.worker()
		records := worker.PollFetches(s.Context()).Records()
		worker.MarkAcks(kgo.AckAccept, records[0], records[2])
		if err := worker.FlushAcks(s.Context()); err != nil {
			s.Fatal(err)
		}
		other := await.Cluster{Client: s.client(s.otherTag())}
		missing := s.within(func(ctx context.Context) error { return other.Group(ctx, "workers", "orders") })
		const want = "workers has acknowledged at least 0 of 3 records of orders; could not check which records from offset 0 of orders-0 on " +
			"it has acknowledged: this broker reports only a lag of 1"
		if !strings.HasPrefix(missing, want) {
			s.Errorf("%q, want %q", missing, want)
		}
	})
}

func TestAShareGroupThatBeginsAtTheEndIsExplained(t *testing.T) {
	onStage(t, func(s stage) {
		s.produce(s.client(), 4)
		s.member("share", "workers")
		const want = "workers has acknowledged 0 of 4 records of orders; it has acknowledged nothing of orders-0, " +
			"and with share.auto.offset.reset=latest"
		if missing := s.hasRead("workers"); !strings.HasPrefix(missing, want) {
			s.Errorf("%q, want %q", missing, want)
		}
	})
}

func TestAShareGroupWithADeadLetterTopicIsExplained(t *testing.T) {
	onStage(t, func(s stage) {
		s.produce(s.client(), 4)
		settings := []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")}, {Name: "errors.deadletterqueue.topic.name", Value: new("dlq.orders")},
		}
		request := kmsg.NewPtrIncrementalAlterConfigsRequest()
		request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers", Configs: settings},
		}
		if _, err := request.RequestWith(s.Context(), s.client()); err != nil {
			s.Fatal(err)
		}
		s.member("share", "workers")
		if missing := s.hasRead("workers"); !strings.Contains(missing, "only when its dead letter is in dlq.orders\n"+
			"  group workers  was sent 4 records of orders, acknowledged nothing, and is still connected") {
			s.Error(missing)
		}
	})
}

// outcome waits up to a second for the transaction with the id pay to end, and returns "committed", "aborted" or the
// text of the MissingError.
func (s stage) outcome() string {
	s.Helper()
	committed := false
	missing := s.within(func(ctx context.Context) (err error) {
		committed, err = s.server.WaitForTransaction(ctx, "pay")
		return err
	})
	switch {
	case missing != "":
		return missing
	case committed:
		return "committed"
	}
	return "aborted"
}

func (s stage) begin(producer *kgo.Client) {
	if err := producer.BeginTransaction(); err != nil {
		s.Fatal(err)
	}
	s.produce(producer, 1)
}

func TestTheEndOfATransactionIsNotMissed(t *testing.T) {
	restart := func(s stage) {
		if _, _, err := s.client(kgo.TransactionalID("pay")).ProducerID(s.Context()); err != nil {
			s.Fatal(err)
		}
	}
	const soon = 501 * time.Millisecond
	for _, test := range []struct {
		name string
		do   func(s stage, open *kgo.Client)
		want string
	}{
		{"the next one begins at once", func(s stage, open *kgo.Client) {
			s.after(soon, func() {
				s.end(open, kgo.TryCommit)
				s.begin(open)
			})
		}, "committed"},
		{"the next one ends in another way", func(s stage, open *kgo.Client) {
			s.after(soon, func() {
				s.end(open, kgo.TryAbort)
				s.begin(open)
				s.end(open, kgo.TryCommit)
			})
		}, "aborted"},
		{"a new producer has aborted it", func(s stage, _ *kgo.Client) { restart(s) }, "aborted"},
		{"its id has expired", func(s stage, _ *kgo.Client) {
			if err := s.server.Clock(s.Context(), 8*24*time.Hour); err != nil {
				s.Fatal(err)
			}
		}, "aborted"},
		{"an earlier one has ended", func(s stage, open *kgo.Client) {
			s.end(open, kgo.TryCommit)
			s.begin(open)
			s.after(soon, func() { // this changes the start time that the broker reports
				if err := s.server.Clock(s.Context(), time.Second); err != nil {
					s.Error(err)
				}
			})
		}, "transaction pay is open: its producer has neither committed nor aborted it"},
		{"a reset deletes it during the wait", func(s stage, _ *kgo.Client) {
			s.after(soon, func() {
				if err := s.server.Reset(s.Context()); err != nil {
					s.Error(err)
				}
			})
		}, "a reset has deleted transaction pay; its last known state is Ongoing"},
		{"another one with its id follows that reset", func(s stage, _ *kgo.Client) {
			s.after(soon, func() {
				if err := s.server.Reset(s.Context()); err != nil {
					s.Error(err)
				}
				if err := s.server.EnsureTopic(s.Context(), "orders", 1); err != nil {
					s.Error(err)
				}
				s.end(s.transaction("pay", 1), kgo.TryCommit)
			})
		}, "a reset has deleted transaction pay; its last known state is Ongoing"},
		{"a reset has deleted it", func(s stage, open *kgo.Client) {
			s.end(open, kgo.TryCommit)
			if err := s.server.Reset(s.Context()); err != nil {
				s.Fatal(err)
			}
			restart(s)
		}, "the producer of pay has started, but has begun no transaction"},
	} {
		t.Run(test.name, func(t *testing.T) {
			onStage(t, func(s stage) {
				test.do(s, s.transaction("pay", 1))
				if got := s.outcome(); got != test.want {
					s.Errorf("%q, want %q", got, test.want)
				}
			})
		})
	}
}

func TestNamesDoNotBreakLines(t *testing.T) {
	onStage(t, func(s stage) {
		s.produce(s.client(), 1)
		s.transaction("pay\nforged", 1)
		for want, wait := range map[string]func(ctx context.Context) error{
			`group a\nb does not`:        func(ctx context.Context) error { return s.server.WaitFor(ctx, "a\nb", "orders") },
			`group a\r\u202eb does not`:  func(ctx context.Context) error { return s.server.WaitForMembers(ctx, "a\r\u202eb", 1) },
			`transaction pay\nforged is`: func(ctx context.Context) error { return second(s.server.Records(ctx, "orders", 2)) },
			`transactional id a\nb`:      func(ctx context.Context) error { return second(s.server.WaitForTransaction(ctx, "a\nb")) },
		} {
			if missing := s.within(wait); !strings.Contains(missing, want) || strings.ContainsAny(missing, "\r\n") {
				s.Errorf("%q, want %q in one line", missing, want)
			}
		}
	})
}

func second[T any](_ T, err error) error { return err }

package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
)

// onOneAndThree runs a test against a single broker and against a cluster of three, in virtual time.
func onOneAndThree(t *testing.T, test func(t *testing.T, c *brokertest.Cluster)) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprint(n, " brokers"), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { test(t, brokertest.StartCluster(t, n, brokertest.Options{})) })
		})
	}
}

// resetTime bounds the virtual time of a reset. It usually takes 5 ms, but a follower that is being notified of one
// commit may learn of the next only after 100 ms, and a reset may wait for two such commits.
const resetTime = 250 * time.Millisecond

// reset returns the cluster to its empty state, and asserts that this took at most resetTime and that no broker lists a topic.
func reset(t *testing.T, c *brokertest.Cluster) {
	t.Helper()
	began := time.Now()
	if err := c.Reset(t.Context()); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took > resetTime {
		t.Errorf("the reset took %v, want at most %v", took, resetTime)
	}
	for _, address := range c.Addresses() {
		request := kmsg.NewPtrMetadataRequest()
		answer, err := clusterClient(t, c, kgo.SeedBrokers(address)).SeedBrokers()[0].Request(t.Context(), request)
		if err != nil {
			t.Fatal(err)
		}
		if topics := answer.(*kmsg.MetadataResponse).Topics; len(topics) > 0 {
			t.Errorf("%s still lists %d topics", address, len(topics))
		}
	}
}

// produceOne sends a record with value to the topic named "t" and returns its offset.
func produceOne(t *testing.T, client *kgo.Client, value string) int64 {
	t.Helper()
	sent := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(value)})
	if err := sent.FirstErr(); err != nil {
		t.Fatalf("%s: %v", value, err)
	}
	return sent[0].Record.Offset
}

func newTopic(t *testing.T, c *brokertest.Cluster) {
	t.Helper()
	if err := c.Servers[0].EnsureTopic(t.Context(), "t", 1); err != nil {
		t.Fatal(err)
	}
}

// After a reset, an idempotent producer gets an error for its deleted topic, as with Kafka. Once it has purged that
// topic, it can write to a new topic of the same name, which has no state for its sequence.
func TestAnIdempotentProducerGoesOnAfterAReset(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		newTopic(t, c)
		producer := clusterClient(t, c)
		for range 3 {
			produceOne(t, producer, "before")
		}
		old, _, err := producer.ProducerID(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		reset(t, c)
		newTopic(t, c)
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); !errors.Is(err, kerr.UnknownTopicID) {
			t.Errorf("a record for the deleted topic: %v, want UNKNOWN_TOPIC_ID", err)
		}
		producer.PurgeTopicsFromClient("t")
		if offset := produceOne(t, producer, "after"); offset != 0 {
			t.Errorf("the first record of the new topic is at %d", offset)
		}
		if id, _, err := producer.ProducerID(t.Context()); id != old || err != nil {
			t.Errorf("producer id %d, %v; want %d still", id, err, old)
		}
		if id, _, err := clusterClient(t, c).ProducerID(t.Context()); id <= old || err != nil {
			t.Errorf("a new producer has the id %d, %v; want one above %d", id, err, old)
		}
	})
}

// After a reset, a group member gets UNKNOWN_MEMBER_ID, rejoins, and finds no committed offsets.
func TestAGroupMemberGoesOnAfterAReset(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		newTopic(t, c)
		produceOne(t, clusterClient(t, c), "before")
		member := clusterClient(t, c, kgo.ConsumeTopics("t"), kgo.ConsumerGroup("g"), kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		poll := func(want string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for ctx.Err() == nil {
				fetches := member.PollFetches(ctx)
				if records := fetches.Records(); len(records) > 0 {
					if got := string(records[0].Value); got != want || records[0].Offset != 0 {
						t.Errorf("read %q at %d, want %q at 0", got, records[0].Offset, want)
					}
					return
				}
			}
			t.Fatalf("%q did not arrive within a minute", want)
		}
		poll("before")
		if err := member.CommitUncommittedOffsets(t.Context()); err != nil {
			t.Fatal(err)
		}
		reset(t, c)
		heartbeat, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := member.PollFetches(heartbeat).Err(); !errors.Is(err, kerr.UnknownMemberID) {
			t.Errorf("the member was told %v, want UNKNOWN_MEMBER_ID", err)
		}
		newTopic(t, c)
		produceOne(t, clusterClient(t, c), "after")
		member.PurgeTopicsFromClient("t")
		member.AddConsumeTopics("t")
		poll("after")
		if err := member.CommitUncommittedOffsets(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// A transaction that was open during a cluster reset cannot be committed. The next producer with its transactional id
// can commit, and the old transaction blocks no consumer.
func TestATransactionEndsWithAReset(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		newTopic(t, c)
		begin := func() *kgo.Client {
			producer := clusterClient(t, c, kgo.TransactionalID("pay"))
			if err := producer.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			produceOne(t, producer, "paid")
			return producer
		}
		open := begin()
		old, _, err := open.ProducerID(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		reset(t, c)
		newTopic(t, c)
		if err := open.EndTransaction(t.Context(), kgo.TryCommit); !errors.Is(err, kerr.InvalidProducerIDMapping) {
			t.Errorf("the commit of a transaction that is gone: %v, want INVALID_PRODUCER_ID_MAPPING", err)
		}
		next := begin()
		if err := next.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
		if id, _, err := next.ProducerID(t.Context()); id <= old || err != nil {
			t.Errorf("producer id %d, %v; want one above %d", id, err, old)
		}
		reader := clusterClient(t, c, kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		if records := reader.PollFetches(t.Context()).Records(); len(records) != 1 || records[0].ProducerID <= old {
			t.Errorf("committed records %v, want the one of the new producer", records)
		}
	})
}

// Resetting a cluster reverts dynamic broker configs and clears injected disk and network faults.
func TestAResetTakesBackSettingsAndFaults(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		admin := kadm.NewClient(clusterClient(t, c))
		large := kadm.AlterConfig{Op: kadm.SetConfig, Name: "message.max.bytes", Value: new("77")}
		if _, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{large}); err != nil {
			t.Fatal(err)
		}
		last := int32(len(c.Servers))
		c.Faults(last).SetRules(vfs.Rule{Op: vfs.OpWrite, Error: vfs.ENOSPC})
		c.Network.Cut(brokertest.HostName(last), brokertest.HostName(1))
		reset(t, c)
		configs, err := admin.DescribeBrokerConfigs(t.Context(), 1)
		if err != nil {
			t.Fatal(err)
		}
		for _, config := range configs[0].Configs {
			if config.Key == large.Name && config.MaybeValue() == "77" {
				t.Error("message.max.bytes is still what the test has set")
			}
		}
		newTopic(t, c)
		produceOne(t, clusterClient(t, c), "written by all")
	})
}

func TestAResetIsRefusedWhereItIsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{Properties: map[string]string{"oncelog.reset.enable": "false"}})
		if err := s.EnsureTopic(t.Context(), "t", 1); err != nil {
			t.Fatal(err)
		}
		if err := s.Reset(t.Context()); !errors.Is(err, broker.ErrResetDisabled) {
			t.Errorf("reset: %v, want %v", err, broker.ErrResetDisabled)
		}
		if topics, err := kadm.NewClient(newClient(t, s)).ListTopics(t.Context()); err != nil || !topics.Has("t") {
			t.Errorf("topics %v, %v; want t still", topics.Names(), err)
		}
	})
}

// While WhileClientsWait runs its function, all brokers serve the client id that it passes, and hold other clients'
// requests until the function returns.
func TestClientsWaitWhileOneGoesFirst(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		answers := make(chan error, len(c.Servers))
		ask := func(address, clientID string) error {
			client := clusterClient(t, c, kgo.SeedBrokers(address), kgo.ClientID(clientID))
			_, err := client.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrMetadataRequest())
			return err
		}
		err := c.Servers[0].WhileClientsWait(t.Context(), func(_ context.Context, first string) error {
			for _, address := range c.Addresses() {
				go func() { answers <- ask(address, "service") }()
				if err := ask(address, first); err != nil {
					return err
				}
			}
			time.Sleep(time.Second)
			if len(answers) > 0 {
				t.Errorf("%d brokers have answered another client", len(answers))
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		for range c.Servers {
			if err := <-answers; err != nil {
				t.Error(err)
			}
		}
	})
}

// During WhileClientsWait, the other brokers hold clients' requests while the broker that it was called on runs, and
// serve them again when that broker is killed, whether or not it restarts.
func TestClientsDoNotWaitForAKilledBroker(t *testing.T) {
	for _, restart := range []bool{false, true} {
		t.Run(fmt.Sprint("restart ", restart), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := brokertest.StartCluster(t, 3, brokertest.Options{})
				ask := func(address string) error {
					ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
					defer cancel()
					_, err := clusterClient(t, c, kgo.SeedBrokers(address)).SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())
					return err
				}
				err := c.Servers[0].WhileClientsWait(t.Context(), func(ctx context.Context, _ string) error {
					if ask(c.Addresses()[1]) == nil {
						t.Error("broker 2 has answered while broker 1 runs")
					}
					if err := c.Kill(1); err != nil {
						return err
					}
					if restart {
						if err := c.Start(ctx, 1); err != nil {
							return err
						}
					}
					return errors.Join(ask(c.Addresses()[1]), ask(c.Addresses()[2]))
				})
				if err != nil {
					t.Error(err)
				}
			})
		})
	}
}

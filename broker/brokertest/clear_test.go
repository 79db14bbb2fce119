package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/protocol/event"
)

// A clearing is a cluster with the topics "in" and "out", whose tests call Clear.
type clearing struct {
	*testing.T
	*brokertest.Cluster
	producer *kgo.Client
	admin    *kadm.Client
}

func inClearing(t *testing.T, brokers int, settings map[string]string, test func(c clearing)) {
	t.Run(fmt.Sprint(brokers, " brokers"), func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			topics := []broker.NewTopic{{Name: "in", Partitions: 1}, {Name: "out", Partitions: 1}}
			c := clearing{T: t, Cluster: brokertest.StartCluster(t, brokers, brokertest.Options{Properties: settings, Topics: topics})}
			c.producer = clusterClient(t, c.Cluster)
			c.admin = kadm.NewClient(c.producer)
			test(c)
		})
	})
}

func inClearings(t *testing.T, test func(c clearing)) {
	inClearing(t, 1, nil, test)
	inClearing(t, 3, nil, test)
}

func (c clearing) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c clearing) write(client *kgo.Client, topic, value string) int64 {
	c.Helper()
	sent, err := client.ProduceSync(c.Context(), &kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte(value)}).First()
	c.must(err)
	return sent.Offset
}

// begin writes a record in a new transaction of id, and returns its producer.
func (c clearing) begin(id, topic, value string) *kgo.Client {
	c.Helper()
	client := clusterClient(c.T, c.Cluster, kgo.TransactionalID(id))
	c.must(client.BeginTransaction())
	c.write(client, topic, value)
	return client
}

// clear asserts that the notes of a clear begin with the given texts.
func (c clearing) clear(want ...string) {
	c.Helper()
	notes, err := c.Servers[len(c.Servers)-1].Broker.Clear(c.Context())
	c.must(err)
	if !slices.EqualFunc(notes, want, strings.HasPrefix) {
		c.Fatalf("notes %q, want %q", notes, want)
	}
}

func (c clearing) holds(topic string, want ...string) {
	c.Helper()
	records, err := c.Records(c.Context(), topic, 0)
	c.must(err)
	var got []string
	for _, r := range records {
		got = append(got, string(r.Value))
	}
	if !slices.Equal(got, want) {
		c.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

func (c clearing) start(topic string) int64 {
	c.Helper()
	starts, err := c.admin.ListStartOffsets(c.Context(), topic)
	c.must(errors.Join(err, starts.Error()))
	return starts[topic][0].Offset
}

// ship runs a service that copies "in" to "out" in transactions, until the returned function is called.
func (c clearing) ship() (stop func()) {
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial), kgo.ClientID("ship"),
		kgo.TransactionalID("ship"), kgo.ConsumerGroup("ship"), kgo.ConsumeTopics("in"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	c.must(err)
	ctx, cancel := context.WithCancel(c.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer session.Close()
		for fetches := session.PollFetches(ctx); ctx.Err() == nil; fetches = session.PollFetches(ctx) {
			err := errors.Join(fetches.Err(), session.Begin())
			for _, r := range fetches.Records() {
				err = errors.Join(err, session.ProduceSync(c.Context(), &kgo.Record{Topic: "out", Value: r.Value}).FirstErr())
			}
			if _, failed := session.End(c.Context(), kgo.TryCommit); errors.Join(err, failed) != nil {
				c.Errorf("the service has failed: %v", errors.Join(err, failed))
			}
		}
	}()
	c.must(c.WaitForMembers(c.Context(), "ship", 1))
	return func() { cancel(); <-done }
}

func TestAServiceDoesNotNoticeAClear(t *testing.T) {
	test := func(c clearing) {
		order := func(value string) {
			c.must(c.begin("shop", "in", value).EndTransaction(c.Context(), kgo.TryCommit))
			c.must(c.WaitFor(c.Context(), "ship", "in"))
			c.holds("out", value)
			c.clear()
			c.holds("in")
			c.holds("out")
		}
		stop := c.ship()
		order("first")
		quiet := time.Now().UnixNano()
		order("second")
		order("third")
		for _, e := range c.Servers[0].Events().Kept() {
			if e.At > quiet && (e.Kind == event.Group || e.Client == "ship" && e.Code != 0 && e.Code != kerr.ConcurrentTransactions.Code) {
				c.Errorf("the service has noticed a clear: %s", e.String())
			}
		}

		// The group's offset is that of a marker. If it were out of range, the group would skip the next record.
		stop()
		c.write(c.producer, "in", "while it was away")
		defer c.ship()()
		c.must(c.WaitFor(c.Context(), "ship", "in"))
		c.holds("out", "while it was away")
	}
	inClearings(t, test)
	inClearing(t, 1, strictSettings, test)
	inClearing(t, 3, strictSettings, test)
}

// A clear directly after a commit must not take the transaction for open.
func TestAClearWaitsForLateMarkers(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		inClearing(t, brokers, strictSettings, func(c clearing) {
			c.must(c.begin("shop", "in", "a").EndTransaction(c.Context(), kgo.TryCommit))
			c.clear()
			c.holds("in")
		})
	}
}

// A clearModel predicts the log start offset after a clear.
type clearModel struct {
	committed []int64
	open      map[string][]int64 // the offsets of each open transaction
}

func (m *clearModel) startAfterClear(start int64) (_ int64, notes []string) {
	stable := int64(1 << 62)
	for _, id := range []string{"a", "b"} {
		if len(m.open[id]) > 0 {
			stable, notes = min(stable, m.open[id][0]), append(notes, "the transaction of "+id+" is still open in in-0, ")
		}
	}
	for _, offset := range m.committed {
		if offset < stable {
			start = max(start, offset+1)
		}
	}
	return start, notes
}

func TestAClearEndsBehindTheLastCommittedRecord(t *testing.T) {
	seed := testseed.Get(t)
	inClearing(t, 1, nil, func(c clearing) {
		random, model := rand.New(rand.NewPCG(seed, 0)), clearModel{open: map[string][]int64{}}
		producers := map[string]*kgo.Client{}
		for _, id := range []string{"a", "b"} {
			producers[id] = clusterClient(c.T, c.Cluster, kgo.TransactionalID(id), kgo.ProducerBatchCompression(kgo.NoCompression()))
		}
		for range 300 {
			id := string(rune('a' + random.IntN(2)))
			switch step := random.IntN(12); {
			case step == 0:
				model.committed = append(model.committed, c.write(c.producer, "in", "plain"))
			case step < 3:
				want, notes := model.startAfterClear(c.start("in"))
				if c.clear(notes...); c.start("in") != want {
					c.Fatalf("the log begins at %d, want %d: %+v", c.start("in"), want, model)
				}
			case step < 7 && len(model.open[id]) > 0:
				c.must(producers[id].EndTransaction(c.Context(), step == 3))
				if step == 3 {
					model.committed = append(model.committed, model.open[id]...)
				}
				delete(model.open, id)
			default:
				if len(model.open[id]) == 0 {
					c.must(producers[id].BeginTransaction())
				}
				model.open[id] = append(model.open[id], c.write(producers[id], "in", strings.Repeat("x", random.IntN(40_000))))
			}
		}
	})
}

func TestAClearKeepsAnOpenTransactionWhole(t *testing.T) {
	inClearings(t, func(c clearing) {
		c.write(c.producer, "in", "before")
		open := c.begin("shop", "in", "first")
		c.write(c.producer, "in", "behind")
		c.clear("the transaction of shop is still open in in-0")
		c.write(open, "in", "second")
		c.must(open.EndTransaction(c.Context(), kgo.TryCommit))
		c.holds("in", "first", "behind", "second")
	})
}

func TestAClearNamesTheGroupsThatAreBehind(t *testing.T) {
	inClearings(t, func(c clearing) {
		c.write(c.producer, "in", "a")
		c.write(c.producer, "in", "b")
		for group, offset := range map[string]int64{"done": 2, "left": 1} {
			var offsets kadm.Offsets
			offsets.AddOffset("in", 0, offset, -1)
			c.must(c.admin.CommitAllOffsets(c.Context(), group, offsets))
		}
		//lint:ignore SA1029 franz-go defines this key
		next := context.WithValue(c.Context(), "opt_in_kafka_next_gen_balancer_beta", true)
		for group, ctx := range map[string]context.Context{"classic": c.Context(), "next": next} {
			member := clusterClient(c.T, c.Cluster, kgo.WithContext(ctx), kgo.ConsumerGroup(group), kgo.ConsumeTopics("in"), kgo.DisableAutoCommit())
			c.must(member.PollFetches(c.Context()).Err())
		}
		c.must(c.Servers[0].EnsureTopic(c.Context(), "counts-changelog", 1))
		c.write(c.producer, "counts-changelog", "1")
		clusterClient(c.T, c.Cluster, kgo.ConsumerGroup("elsewhere"), kgo.ConsumeTopics("out", "counts-changelog"), kgo.DisableAutoCommit())
		c.must(c.WaitForMembers(c.Context(), "elsewhere", 1))

		const behind = " had not committed all records of in-0 that the clear has deleted"
		c.clear("group classic"+behind, "group next"+behind)
		c.must(c.WaitFor(c.Context(), "left", "in")) // deleted records are not waited for
		c.clear()
		c.write(c.producer, "in", "c")
		c.clear("group classic"+behind, "group next"+behind)
	})
}

func TestAShareGroupFollowsAClear(t *testing.T) {
	inClearings(t, func(c clearing) {
		member := clusterClient(c.T, c.Cluster, kgo.ShareGroup("workers"), kgo.ConsumeTopics("in"))
		take := func(want string) {
			records := member.PollRecords(c.Context(), 1).Records()
			if len(records) != 1 || string(records[0].Value) != want {
				c.Fatalf("the member got %v, want %s", records, want)
			}
			records[0].Ack(kgo.AckAccept)
			c.must(member.FlushAcks(c.Context()))
		}
		idle, cancel := context.WithTimeout(c.Context(), 10*time.Second)
		defer cancel()
		member.PollRecords(idle, 1)
		c.write(c.producer, "in", "a")
		take("a")
		c.clear()

		c.write(c.producer, "in", "never acknowledged")
		c.clear("group workers had not committed all records of in-0")
		member.Close()
		c.write(c.producer, "in", "never read")
		c.clear()
		c.write(c.producer, "in", "b")
		member = clusterClient(c.T, c.Cluster, kgo.ShareGroup("workers"), kgo.ConsumeTopics("in"))
		take("b")
	})
}

func TestWhichTopicsAClearEmpties(t *testing.T) {
	inClearings(t, func(c clearing) {
		for _, name := range []string{"prices", "_schemas"} {
			c.must(c.Servers[0].EnsureNewTopic(c.Context(), broker.NewTopic{
				Name: name, Partitions: 1,
				Configs: map[string]string{"cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0.01"},
			}))
			for _, value := range []string{"old", "new", "newest"} {
				c.write(c.producer, name, value)
				<-time.After(time.Minute) // compaction runs
			}
		}
		c.must(c.begin("shop", "in", "a").EndTransaction(c.Context(), kgo.TryCommit))
		c.clear()
		c.holds("prices")
		c.holds("_schemas", "new", "newest")
		if start := c.start("__transaction_state"); start != 0 {
			c.Errorf("an internal topic begins at %d", start)
		}
		for _, value := range []string{"old", "new", "newest"} {
			c.write(c.producer, "prices", value)
			<-time.After(time.Minute)
		}
		c.holds("prices", "new", "newest")

		var all kadm.Offsets
		all.AddOffset("prices", 0, -1, -1)
		if deleted, err := c.admin.DeleteRecords(c.Context(), all); err != nil || !errors.Is(deleted.Error(), kerr.PolicyViolation) {
			c.Errorf("DeleteRecords of a compacted topic: %v, %v", deleted.Error(), err)
		}
	})
}

func TestClearedRecordsStayDeletedAfterACrash(t *testing.T) {
	inClearings(t, func(c clearing) {
		c.write(c.producer, "in", "a")
		id, epoch, err := c.producer.ProducerID(c.Context())
		c.must(err)
		c.clear()
		for node := range int32(len(c.Servers)) {
			c.must(c.Kill(node + 1))
		}
		c.must(c.StartAll(c.Context()))
		c.holds("in")
		if offset := c.write(c.producer, "in", "b"); offset != 1 {
			c.Errorf("the next record has offset %d, want 1", offset)
		}
		if newID, newEpoch, err := c.producer.ProducerID(c.Context()); newID != id || newEpoch != epoch || err != nil {
			c.Errorf("the producer is %d/%d, %v; want %d/%d still", newID, newEpoch, err, id, epoch)
		}
	})
}

func TestAClearNeedsEachLeader(t *testing.T) {
	inSceneWith(t, nil, 3, []int32{1}, func(s *scene) {
		c := clearing{T: s.T, Cluster: s.Cluster, producer: clusterClient(s.T, s.Cluster)}
		c.must(c.Servers[0].EnsureTopic(c.Context(), "in", 1))
		c.write(c.producer, "in", "a")
		c.write(c.producer, "t", "b")
		c.must(c.Kill(1))
		err := c.Clear(c.Context())
		if !errors.Is(err, kerr.LeaderNotAvailable) || !strings.Contains(err.Error(), "nothing was cleared: partition t-0 has no leader") {
			c.Fatalf("a clear without the only replica of t: %v", err)
		}
		c.holds("in", "a")

		cleared := make(chan error)
		go func(s *brokertest.Server) { cleared <- s.Clear(c.Context()) }(c.Servers[1])
		<-time.After(5 * time.Second)
		c.must(c.Start(c.Context(), 1))
		c.must(<-cleared)
		c.holds("in")
		c.holds("t")
	})
}

func TestAClearIsAllowedOnlyLikeAReset(t *testing.T) {
	inClearing(t, 1, map[string]string{"oncelog.reset.enable": "false"}, func(c clearing) {
		c.write(c.producer, "in", "a")
		if err := c.Clear(c.Context()); !errors.Is(err, broker.ErrResetDisabled) {
			c.Errorf("got %v", err)
		}
		c.holds("in", "a")
	})
}

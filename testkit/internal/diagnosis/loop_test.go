package diagnosis_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

func TestALoopIsFoundUntilTheGroupCommitsPastIt(t *testing.T) {
	for _, protocol := range protocols {
		withEvents(t, protocol+" seeks", func(s stage) {
			c := s.join(protocol, "worker")
			s.process(c, 4)
			s.retry(c, "orders", 4, 2)
			s.wantHealthy()
			s.retry(c, "orders", 4, 4)
			s.want("stuck at offset 4 of orders-0, which it was sent 7 times", "as after a seek", "dead-letter topic")
			s.process(c, 1)
			s.wantHealthy("it last committed a new offset")
		})
		withEvents(t, protocol+" restarts", func(s stage) {
			for range 3 {
				s.join(protocol, "worker").Close()
			}
			s.want("stuck at offset 0 of orders-0, which it was sent 3 times", "left the group", "dead-letter topic", "!max.poll")
			s.process(s.join(protocol, "worker"), 1)
			s.wantHealthy()
		})
		withEvents(t, protocol+" crashes", func(s stage) {
			for range 3 {
				s.join(protocol, "worker").kill()
				time.Sleep(time.Minute)
			}
			s.want("stuck at offset 0", "timed out", "dead-letter topic", "!max.poll")
		})
	}
}

func TestASlowConsumerIsToldItsSetting(t *testing.T) {
	for reason, want := range map[string]string{
		"":                                   "stayed connected",
		"consumer poll timeout has expired.": `its reason: "consumer poll timeout has expired"`,
	} {
		withEvents(t, want, func(s stage) {
			m := member{stage: s, client: s.client("worker")}
			for _, verdict := range []string{"!stuck", "!stuck", "stuck at offset 0"} {
				m.enter("orders")
				m.fetch(1)
				time.Sleep(6 * time.Second)
				m.leave(reason)
				time.Sleep(2 * time.Second)
				s.want(verdict, want, "left the group 6.0 s after a delivery", "max.poll.interval.ms")
			}
		})
	}
}

func TestALoopThatOverflowsTheHistoryIsFound(t *testing.T) {
	const overdue = "stuck at offset 0"
	for want, delay := range sweep.Map(overdue, map[string]time.Duration{overdue: 7 * time.Second, "it was sent offset 0": time.Second}) {
		withEvents(t, want, func(s stage) {
			m := member{stage: s, client: s.client(strings.Repeat("w", 250))} // a long name fills the history sooner
			m.enter("orders")
			m.fetch(2)
			time.Sleep(delay)
			m.fetch(7000) // these take no time, and the history keeps no earlier one
			if d := s.want(want, "dead-letter topic"); d.Loop != nil && d.Loop.Deliveries >= 7000 {
				s.Error("the history has not overflowed")
			}
		})
	}
}

// A consumer that pauses its partitions for each job asks for the same records again, and its timer commits after five seconds.
func TestSeeksAreNoProofBeforeACommitIsDue(t *testing.T) {
	seek := func(m *member, seconds int) {
		for range seconds {
			m.fetch(1)
			time.Sleep(time.Second)
		}
	}
	for name, firstJob := range map[string]time.Duration{"short jobs": 0, "a long first job": 20 * time.Second} {
		withEvents(t, name, func(s stage) {
			m := &member{stage: s, client: s.client("worker")}
			m.enter("orders")
			m.fetch(1)
			time.Sleep(firstJob)
			seek(m, 6)
			s.wantHealthy("it was sent offset 0 of orders-0 7 times", "dead-letter topic")
			seek(m, 2)
			s.want("stuck at offset 0 of orders-0, which it was sent 9 times", "dead-letter topic")
		})
	}
	withEvents(t, "the commit is newer than the events", func(s stage) {
		s.fill("other", 1)
		m := &member{stage: s, client: s.client("worker")}
		m.enter("orders")
		for offset := range int64(2) {
			seek(m, 4)
			old := history.New(s.server.Events().Kept())
			seek(m, 1)
			m.commit("other", offset+1)
			seek(m, 4)
			d, err := diagnosis.NewExaminer(s.tool, old).Group(s.Context(), "billing", "")
			s.must(err)
			s.wantIn(d.Text(), []string{"!stuck", "it was sent offset 0"})
		}
	})
}

func TestAWaitNamesAConsumerThatSeeksBackForEver(t *testing.T) {
	for _, backoff := range sweep.Slice(0, []time.Duration{100 * time.Millisecond, 8 * time.Second}) {
		withEvents(t, backoff.String(), func(s stage) {
			m := member{stage: s, client: s.client("worker")}
			m.enter("orders")
			failed := make(chan error)
			go func() { failed <- s.server.WaitFor(s.Context(), "billing", "orders") }() // with the default timeout
			for {
				m.fetch(1)
				select {
				case err := <-failed:
					s.wantIn(fmt.Sprint(err), []string{"stuck at offset 0 of orders-0", "as after a seek", "dead-letter topic"})
					return
				case <-time.After(backoff):
				}
			}
		})
	}
}

// Workers fetch all partitions ahead, process a few records, and are restarted or scaled.
func TestHealthyWorkersAreNeverStuck(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for _, protocol := range protocols {
		withEvents(t, protocol, func(s stage) {
			s.fill("wide", 4)
			options := []kgo.Opt{kgo.ConsumeTopics("wide"), kgo.Balancers(kgo.RangeBalancer())}
			for range 8 {
				c := s.join(protocol, "kgo", options...)
				s.process(c, 1+random.IntN(3))
				var others []client
				for range random.IntN(4) {
					others = append(others, s.join(protocol, "kgo", options...))
				}
				s.want("!stuck", "!max.poll", "!dead-letter")
				for _, other := range append(others, c) {
					other.Close()
				}
			}
		})
	}
}

func TestRepeatsThatAreNoLoop(t *testing.T) {
	withEvents(t, "a record of a retry topic is not due", func(s stage) {
		s.fill("orders-retry", 1)
		s.retry(s.join("classic", "worker", kgo.ConsumeTopics("orders-retry")), "orders-retry", 0, 5)
		s.want("!stuck", "was sent offset 0 of orders-retry-0 6 times")
	})
	for want, isRead := range map[string]bool{"!stuck": false, "stuck at offset 0 of orders-0": true} {
		withEvents(t, "beside a retry topic, "+want, func(s stage) {
			s.fill("orders-retry", 1)
			c := s.join("classic", "worker", kgo.ConsumeTopics("orders", "orders-retry"))
			for range 5 {
				if c.PollRecords(s.Context(), 1); isRead {
					c.PollFetches(s.Context())
				}
				time.Sleep(time.Second)
				c.SetOffsets(map[string]map[int32]kgo.EpochOffset{"orders": {0: {Epoch: -1}}, "orders-retry": {0: {Epoch: -1}}})
				time.Sleep(time.Second)
			}
			s.want(want, "6 times")
		})
	}
	withEvents(t, "the group is moved back for each run", func(s stage) {
		start := kadm.Offsets{}
		start.AddOffset("orders", 0, 0, -1)
		for range 4 {
			c := s.join("classic", "worker")
			s.process(c, 9)
			c.Close()
			s.must(kadm.NewClient(s.tool).CommitAllOffsets(s.Context(), "billing", start))
		}
		s.want("in orders-0; it has no members; its offset of orders-0 went back from 9 to 0", "!stuck")
	})
	withEvents(t, "only a marker is sent again", func(s stage) {
		producer := s.client("shop", kgo.TransactionalID("pay"))
		s.must(producer.BeginTransaction())
		s.must(producer.ProduceSync(s.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		s.must(producer.EndTransaction(s.Context(), kgo.TryCommit))
		c := s.join("classic", "worker")
		s.process(c, 10)
		c.Close()
		for range 4 {
			s.join("classic", "worker").Close()
		}
		s.fill("orders", 1)
		s.want("in orders-0; it has no members.")
	})
}

func TestALoopWhoseCommitsDoNotTakeEffect(t *testing.T) {
	withEvents(t, "rejected", func(s stage) {
		m := member{stage: s, client: s.client("worker")}
		m.enter("orders")
		offsets := kadm.Offsets{}
		offsets.AddOffset("orders", 0, 9, -1)
		for _, want := range []string{"!stuck", "!stuck", "!stuck", "stuck at offset 0"} {
			m.fetch(1)
			time.Sleep(time.Second)
			if err := kadm.NewClient(m.client.Client).CommitAllOffsets(s.Context(), "billing", offsets); err == nil {
				s.Fatal("a commit without a member id was accepted")
			}
			s.want(want, "rejected with UNKNOWN_MEMBER_ID", "!seek")
		}
	})
	abortFourTimes := func(s stage, timeout time.Duration) {
		m := member{stage: s, client: s.client("worker")}
		m.enter("orders")
		for range 4 {
			start := kmsg.NewPtrInitProducerIDRequest()
			start.TransactionalID, start.TransactionTimeoutMillis = new("pay"), int32(timeout.Milliseconds())
			producer, err := start.RequestWith(s.Context(), m.client)
			s.must(err)
			m.fetch(1)
			time.Sleep(time.Second)
			commit := kmsg.NewPtrTxnOffsetCommitRequest()
			commit.TransactionalID, commit.Group = "pay", "billing"
			commit.ProducerID, commit.ProducerEpoch = producer.ProducerID, producer.ProducerEpoch
			partitions := []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 9}}
			commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "orders", Partitions: partitions}}
			_, err = commit.RequestWith(s.Context(), m.client)
			s.must(err)
			time.Sleep(2 * time.Second)
			_, err = start.RequestWith(s.Context(), m.client) // aborts the transaction, unless it has timed out
			s.must(err)
			time.Sleep(time.Second)
		}
	}
	const stuck, aborted = "stuck at offset 0", "the transaction of pay with its offset did not commit"
	withEvents(t, "aborted", func(s stage) {
		abortFourTimes(s, time.Minute)
		s.want(stuck, aborted, "!transaction.timeout.ms")
	})
	withEvents(t, "timed out", func(s stage) {
		abortFourTimes(s, time.Second)
		s.want(stuck, aborted, "transaction.timeout.ms")
	})
}

package explain_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/explain"
)

// watchCounts returns a function that checks the counts of the test topic, in a console that stays open.
func (s *stage) watchCounts() (check func(what, want string)) {
	options := []kgo.Opt{kgo.SeedBrokers(s.servers[0].Address()), kgo.Dialer(s.servers[0].Dial)}
	page := console.New(console.Config{Client: options, Events: s.ring, Copies: explain.MarkCopies(s.ring)})
	s.t.Cleanup(page.Close)
	return func(what, want string) {
		s.t.Helper()
		time.Sleep(time.Second) // until the cached state expires
		state, err := page.State(s.t.Context())
		s.must(err)
		c := state.Topics[len(state.Topics)-1].Partitions[0].Counts
		got := fmt.Sprintf("%d sent, %d acknowledged, %d stored, %d checked", c.Sent, c.Acknowledged, c.Stored, c.Checked)
		for _, more := range []struct {
			n    int64
			text string
		}{
			{c.Repeated, fmt.Sprint("stored ", c.Times, " times")}, {c.Unanswered, "unanswered"},
			{c.Pending, "pending"}, {c.Lost, "lost"}, {c.Dropped, "dropped"},
		} {
			if more.n != 0 {
				got += fmt.Sprint(", ", more.n, " ", more.text)
			}
		}
		if got != want {
			s.t.Errorf("%s: %s, want %s", what, got, want)
		}
	}
}

func TestADuplicateCountsAsLongAsBothRecordsAreStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		check, p := s.watchCounts(), s.behindFaults("lose-response")
		p.play("a")
		check("before the retry", "1 sent, 0 acknowledged, 1 stored, 1 checked, 1 unanswered")
		p.play(strings.Repeat("b ", 100))
		check("long before the retry", "101 sent, 100 acknowledged, 101 stored, 101 checked, 1 unanswered")
		p.play("a " + strings.Repeat("c ", 100))
		const after = "201 sent, 201 acknowledged, 202 stored, 202 checked, 1 stored 2 times"
		check("after the retry", after)
		s.watchCounts()("in a new console", after)
		for i := range 2 {
			time.Sleep(time.Hour)
			p.play("a")
			check("hours later", fmt.Sprintf("%d sent, %[1]d acknowledged, %d stored, %[2]d checked, 1 stored 2 times", 202+i, 203+i))
		}
		s.must(s.deleteBefore(1))
		check("without the original", "203 sent, 203 acknowledged, 203 stored, 203 checked")
		s.createAgain()
		p.play("a")
		check("in a new topic", "1 sent, 1 acknowledged, 1 stored, 1 checked")
	})
}

func TestTheCountsOfFailedWrites(t *testing.T) {
	for _, c := range []struct{ rule, script, want string }{
		{"lose-response times=2", "ab / ab / ab", "2 sent, 2 acknowledged, 6 stored, 6 checked, 2 stored 3 times"},
		{"lose-response times=3", "a / a / b / b", "2 sent, 1 acknowledged, 4 stored, 4 checked, 2 stored 2 times, 1 unanswered"},
		{"drop", "0 ab / c", "3 sent, 0 acknowledged, 1 stored, 1 checked, 2 dropped"},
		{"drop", "a / a", "1 sent, 1 acknowledged, 1 stored, 1 checked"},
		{"drop", "a / b", "-1 sent, 1 acknowledged, 1 stored, 1 checked"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			s.behindFaults(c.rule).play(c.script)
			s.watchCounts()(c.rule+": "+c.script, c.want)
		})
	}
}

func TestCompactionRemovesADuplicate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		check, n := s.watchCounts(), s.newFaultyNetwork()
		client, err := kgo.NewClient(kgo.SeedBrokers(n.proxy.Address()), kgo.Dialer(n.Dial), kgo.DisableIdempotentWrite())
		s.must(err)
		defer client.Close()
		_, err = kadm.NewClient(client).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{
			{Name: "cleanup.policy", Value: new("compact")}, {Name: "segment.ms", Value: new("60000")},
		}, topic)
		s.must(err)
		write := func(key string) {
			s.must(client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("v")}).FirstErr())
		}
		s.must(n.add("lose-response api=Produce"))
		write("a")
		check("before compaction", "1 sent, 1 acknowledged, 2 stored, 2 checked, 1 stored 2 times")
		time.Sleep(2 * time.Minute)
		write("b")
		time.Sleep(20 * time.Minute)
		check("after compaction", "2 sent, 2 acknowledged, 2 stored, 2 checked")
	})
}

// eachLink calls do for both directions between each two of the brokers.
func eachLink(brokers []*brokertest.Server, do func(from, to string)) {
	for _, from := range brokers {
		for _, to := range brokers {
			if from != to {
				do(brokertest.HostName(from.NodeID()), brokertest.HostName(to.NodeID()))
			}
		}
	}
}

// More records are lost than an audit sees again, after the console has counted them.
func TestALongLossIsCountedWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3, keepForever)
		check, leader := s.watchCounts(), s.servers[s.leader()-1]
		p := &rawProducer{stage: s, dial: leader.Dial, address: leader.Address(), name: "shop", acks: 1}
		p.write("a")
		check("before the failure", "1 sent, 1 acknowledged, 1 stored, 1 checked")
		eachLink(s.servers, s.cluster.Network.Cut) // between the followers too, so that no election comes before the checks
		for range 100 {
			p.write("b")
			synctest.Wait()
		}
		for range 3 {
			check("before the election", "101 sent, 101 acknowledged, 1 stored, 1 checked, 100 pending")
		}
		followers := slices.DeleteFunc(slices.Clone(s.servers), func(one *brokertest.Server) bool { return one == leader })
		eachLink(followers, s.cluster.Network.Heal)
		time.Sleep(8 * time.Second)
		s.cluster.Network.HealAll()
		time.Sleep(8 * time.Second)
		const want = "101 sent, 101 acknowledged, 1 stored, 1 checked, 100 lost"
		check("after the election", want)
		s.watchCounts()("in a new console", want)
		p.play("/")
		s.must(s.cluster.Clear(t.Context()))
		check("after a clear", "0 sent, 0 acknowledged, 0 stored, 0 checked")
	})
}

// A write on a new connection may be a retry, which only its records can show. The console cannot read those of a cut-off leader.
func TestPendingRecordsMayBeDuplicates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3, keepForever)
		check, leader := s.watchCounts(), s.servers[s.leader()-1]
		p := &rawProducer{stage: s, dial: leader.Dial, address: leader.Address(), name: "shop", acks: 1}
		p.play("a / b")
		check("before the failure", "2 sent, 2 acknowledged, 2 stored, 2 checked")
		eachLink(s.servers, s.cluster.Network.Cut)
		p.play("c")
		check("without a majority", "-1 sent, -1 acknowledged, 2 stored, 2 checked, 1 pending")
		s.cluster.Network.HealAll()
	})
}

// Under load, the events are always ahead of the offsets that a State has queried.
func TestAWriteDuringTheQueriesIsNotPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		p := &rawProducer{stage: s, dial: s.servers[0].Dial, address: s.servers[0].Address(), name: "shop", acks: 1}
		mark := explain.MarkCopies(s.ring)
		page := console.New(console.Config{
			Client: []kgo.Opt{kgo.SeedBrokers(p.address), kgo.Dialer(p.dial)}, Events: s.ring,
			Copies: func(ctx context.Context, client *kgo.Client, state *console.State) {
				p.write("a")
				synctest.Wait()
				mark(ctx, client, state)
			},
		})
		defer page.Close()
		for stored := range int64(3) {
			time.Sleep(time.Second) // until the cached state expires
			state, err := page.State(t.Context())
			s.must(err)
			if c := state.Topics[len(state.Topics)-1].Partitions[0].Counts; c.Stored != stored || c.Acknowledged != stored || c.Pending != 0 {
				t.Errorf("got %+v, want %d stored and acknowledged records, and none pending", c, stored)
			}
		}
		p.play("/")
	})
}

func TestAClearEndsTheCountOfDroppedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		check := s.watchCounts()
		s.behindFaults("drop times=2").play("a / 0 b / c")
		check("before the clear", "-1 sent, 0 acknowledged, 1 stored, 1 checked, 1 dropped")
		s.must(s.servers[0].Clear(t.Context()))
		check("after the clear", "0 sent, 0 acknowledged, 0 stored, 0 checked")
	})
}

func TestMoreRecordsAreDroppedThanAnAuditTraces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		check := s.watchCounts()
		s.behindFaults("drop times=510").play("0 " + strings.Repeat("a / ", 510))
		for range 2 {
			check("with acks=0", "510 sent, 0 acknowledged, 0 stored, 0 checked, 510 dropped")
		}
	})
}

// The writes to other partitions displace an unanswered one from the window, so that its retry cannot be recognized.
func TestADisplacedWriteIsNotChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 140
		s := newStage(t, 1, keepForever)
		s.must(s.servers[0].EnsureTopic(t.Context(), "busy", partitions))
		check, p := s.watchCounts(), s.behindFaults("lose-response")
		p.play("a")
		builder := record.NewBuilder(record.BuilderOptions{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1})
		builder.Append(record.Record{Timestamp: 1})
		batch, busy := builder.Build(), kmsg.ProduceRequestTopic{Topic: "busy"}
		for i := range int32(partitions) {
			busy.Partitions = append(busy.Partitions, kmsg.ProduceRequestTopicPartition{Partition: i, Records: batch})
		}
		for i := range 64 {
			ask[*kmsg.ProduceResponse](s, "other", 1, &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{busy}})
			switch i {
			case 0, 21, 42: // before the ring drops events
				check("beside a busy topic", "1 sent, 0 acknowledged, 1 stored, 1 checked, 1 unanswered")
			case 63:
				check("once it is displaced", "-1 sent, -1 acknowledged, 1 stored, 0 checked, 1 unanswered")
			}
		}
		p.play("a")
		check("after the retry", "-1 sent, -1 acknowledged, 2 stored, 1 checked, 1 unanswered")
	})
}

// Only without any successful response to its commit is a transaction known to be repeated, as for oncelog why.
func TestTheCountsOfARepeatedTransaction(t *testing.T) {
	for _, c := range []struct {
		lost        int // of two responses to the commit
		value, want string
	}{
		{2, "debit", "101 sent, 101 acknowledged, 102 stored, 102 checked, 1 stored 2 times"},
		{2, "other", "102 sent, 102 acknowledged, 102 stored, 102 checked"},
		{1, "debit", "-1 sent, -1 acknowledged, 102 stored, 101 checked"},
	} {
		underBothProtocols(t, fmt.Sprint(c.lost, c.value), func(t *testing.T, tv1 bool) {
			s := newStage(t, 1, keepForever)
			check, proxied := s.watchCounts(), s.behindFaults(fmt.Sprint("lose-response api=EndTxn times=", c.lost))
			p := s.begin(tv1, "debit")
			for range 100 {
				s.sendValues(0, 1, "plain")
			}
			check("before the commit", "101 sent, 101 acknowledged, 101 stored, 101 checked")
			client, err := kgo.NewClient(append(s.client(p.client).Opts(), kgo.SeedBrokers(proxied.address), kgo.Dialer(proxied.dial))...)
			s.must(err)
			defer client.Close()
			end := &kmsg.EndTxnRequest{TransactionalID: p.txid, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: true}
			for i := range 2 {
				if _, err := client.Broker(1).Request(t.Context(), end); (err != nil) != (i < c.lost) {
					t.Fatalf("commit %d: %v", i, err)
				}
				check("after a commit", "101 sent, 101 acknowledged, 101 stored, 101 checked")
			}
			next := s.begin(tv1, c.value)
			check("in the next transaction", "102 sent, 102 acknowledged, 102 stored, 102 checked")
			s.must(s.commit(next))
			check("after the next transaction", c.want)
			s.watchCounts()("in a new console", c.want)
		})
	}
}

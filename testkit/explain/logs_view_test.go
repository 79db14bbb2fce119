package explain_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/explain"
)

// watchCounts returns a function that checks the counts of the test topic, in a console that stays open.
// If want begins with a comma, it is only a part of them.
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
		}{{c.Repeated, fmt.Sprint("stored ", c.Times, " times")}, {c.Unanswered, "unanswered"}, {c.Lost, "lost"}, {c.Dropped, "dropped"}} {
			if more.n != 0 {
				got += fmt.Sprint(", ", more.n, " ", more.text)
			}
		}
		if isPart := strings.HasPrefix(want, ","); got != want && !(isPart && strings.Contains(got, want)) {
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

// More records are lost than an audit sees again, after the console has counted them.
func TestALongLossIsCountedWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3, keepForever)
		check, leader := s.watchCounts(), s.servers[s.leader()-1]
		p := &rawProducer{stage: s, dial: leader.Dial, address: leader.Address(), name: "shop", acks: 1}
		p.play("a")
		check("before the failure", "1 sent, 1 acknowledged, 1 stored, 1 checked")
		for _, other := range s.servers {
			if other != leader {
				s.cluster.Network.Cut(brokertest.HostName(leader.NodeID()), brokertest.HostName(other.NodeID()))
				s.cluster.Network.Cut(brokertest.HostName(other.NodeID()), brokertest.HostName(leader.NodeID()))
			}
		}
		for range 100 {
			p.write("b")
			synctest.Wait()
		}
		check("before the election", ", 1 stored,") // whether it is checked depends on when the leader stops responding
		time.Sleep(8 * time.Second)
		s.cluster.Network.HealAll()
		time.Sleep(8 * time.Second)
		const want = "101 sent, 101 acknowledged, 1 stored, 1 checked, 100 lost"
		check("after the election", want)
		s.watchCounts()("in a new console", want)
		p.play("/")
	})
}

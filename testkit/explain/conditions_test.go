package explain_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

func (s *stage) wantRejected(err error) {
	s.t.Helper()
	if err == nil {
		s.t.Fatal("the request was accepted")
	}
}

// newestText returns the explanation of the newest problem.
func (s *stage) newestText(all []event.Event) string {
	s.t.Helper()
	found := explain.Newest(all, nil, every, 1)
	if len(found) == 0 {
		s.t.Fatal("there is no problem")
	}
	var text strings.Builder
	s.must(found[0].Write(&text))
	return text.String()
}

func wantNone(t *testing.T, text string, phrases ...string) {
	t.Helper()
	for _, phrase := range phrases {
		if strings.Contains(text, phrase) {
			t.Errorf("%q is in:\n%s", phrase, text)
		}
	}
}

func TestAdviceHasOnlyTheBranchThatTheEventsProve(t *testing.T) {
	large := strings.Repeat("a", 2000)
	for name, c := range map[string]struct {
		play      func(*stage)
		want, not string
	}{
		"a timeout has no older producer": {func(s *stage) {
			s.must(s.send(s.init("app", "pay")))
			time.Sleep(20 * time.Second)
		}, "The producer of pay is fenced", "Otherwise if"},
		"a newer instance has one": {func(s *stage) {
			s.must(s.send(s.init("app-0", "pay")))
			s.init("app-1", "pay")
		}, "The older producer of pay is fenced by app-1", "still runs"},
		"a moved clock causes a timeout": {func(s *stage) {
			s.must(s.send(s.init("app", "pay")))
			s.must(s.servers[0].Clock(s.t.Context(), 2*time.Minute))
		}, "cause    timeout", "rule"},
		"a producer that commits late still runs": {func(s *stage) {
			p := s.init("app", "pay")
			s.must(s.send(p))
			time.Sleep(20 * time.Second)
			s.wantRejected(s.commit(p))
		}, "do       commit sooner", "crashed"},
		"one large record": {func(s *stage) {
			p := s.init("app", "")
			p.value = large
			s.wantRejected(s.send(p))
		}, "send smaller records", "batch.size"},
		"a large batch": {func(s *stage) {
			p := s.init("app", "")
			p.count, p.value = 4, large[:500]
			s.wantRejected(s.send(p))
		}, "do       lower batch.size", "If the batch"},
		"a compacted topic": {func(s *stage) {
			compact := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}
			_, err := kadm.NewClient(s.client("admin")).AlterTopicConfigs(s.t.Context(), compact, topic)
			s.must(err)
			s.wantRejected(s.client("app").ProduceSync(s.t.Context(), &kgo.Record{Topic: topic}).FirstErr())
		}, "do       give each record a key", "invalid batches"},
		"the missing batch cannot be retried": {func(s *stage) {
			p := s.init("app", "")
			s.must(s.send(p))
			missing := p.then(1)
			missing.value = large
			s.wantRejected(s.send(missing))
			s.wantRejected(s.send(p.then(2)))
		}, "do       correct the error of the missing batch", "both batches"},
		"the missing batch can be retried": {func(s *stage) {
			p := s.init("app", "")
			s.must(s.send(p))
			missing := p.then(1)
			missing.damage = true
			s.wantRejected(s.send(missing))
			s.wantRejected(s.send(p.then(2)))
		}, "both batches", "correct the error"},
		"nothing shows why a batch is missing": {func(s *stage) {
			p := s.init("app", "")
			s.must(s.send(p))
			s.wantRejected(s.send(p.then(2)))
		}, "if the missing batch can be retried", "reported no error"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, map[string]string{"message.max.bytes": "1000"})
				c.play(s)
				text := s.newestText(s.events())
				wantPhrases(t, text, c.want)
				wantNone(t, text, c.not)
			})
		})
	}
}

// Without the first events, as after a restart with older data, an expiry cannot be ruled out.
func TestAnExpiryIsNamedOnlyIfItCanHaveHappened(t *testing.T) {
	for setting, reject := range map[string]func(*stage) error{
		"producer.id.expiration.ms": func(s *stage) error { return s.send(s.init("app", "pay").then(4)) },
		"transactional.id.expiration.ms": func(s *stage) error {
			p := s.init("app", "pay")
			p.id += 7
			return s.send(p)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			s.writeOne()
			restart := len(s.events())
			s.wantRejected(reject(s))
			wantNone(t, s.newestText(s.events()), setting)
			wantPhrases(t, s.newestText(s.events()[restart:]), setting)
		})
	}
}

func TestTheWarningsOfOneTimeoutNameNoNewerInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		p := s.init("app", "pay")
		s.must(s.send(p))
		time.Sleep(20 * time.Second)
		s.wantRejected(s.send(p.then(1)))
		warner, advice := new(explain.Warner), []string{}
		for _, e := range s.events() {
			if _, do := warner.Warning(&e); do != "" {
				advice = append(advice, do)
			}
		}
		if len(advice) != 2 || !slices.Contains(advice, explain.TimedOut.Do()) {
			t.Errorf("%q", advice)
		}
	})
}

func TestAnErrorForATopicIsNoClosedConnection(t *testing.T) {
	e := event.Of(event.Request)
	e.Client, e.API, e.Topic = "admin", kmsg.AlterShareGroupOffsets.Int16(), topic
	e.Code, e.Reason = kerr.UnknownServerError.Code, "a reason"
	if found := explain.Refusals([]event.Event{e}, every, 1); len(found) != 1 || found[0].Cause == explain.Closed {
		t.Errorf("%+v", found)
	}
}

func TestAGroupWithReadUncommittedWaitsForNoTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		s.openTransaction("job")
		s.consume("g", "reader")
		s.wantStatus("g", "an open transaction does not stop it, because it uses read_uncommitted")
	})
}

func TestTheRemovalOfAMemberDecidesWhetherPollsAreNamed(t *testing.T) {
	for _, c := range []struct {
		action, state, reason string
		namesPolls            bool
	}{
		{event.Expire, "Stable", "", false},
		{event.Expire, "PreparingRebalance", "", true},
		{event.Leave, "Stable", "the consumer is being closed", false},
		{event.Leave, "Stable", "consumer poll timeout has expired.", true},
		{event.Leave, "Stable", "", true},
	} {
		removal, commit := event.Of(event.Group), event.Of(event.Refused)
		for _, e := range []*event.Event{&removal, &commit} {
			e.Client, e.Group, e.Member, e.Generation = "app", "g", "m", 1
		}
		removal.Action, removal.From, removal.State, removal.ClientReason = c.action, c.state, c.state, c.reason
		commit.API, commit.Code = kmsg.OffsetCommit.Int16(), kerr.UnknownMemberID.Code
		if c.action == event.Leave { // a consumer that has left has forgotten its member id
			commit.Member, commit.Generation, removal.Generation = "", -1, -1
		}
		found := explain.Refusals([]event.Event{removal, commit}, every, 1)
		if len(found) != 1 || strings.Contains(found[0].Do, "max.poll.interval.ms") != c.namesPolls {
			t.Errorf("%+v: %+v", c, found)
		}
	}
}

func TestAnUnknownTransactionalIDSuggestsARestart(t *testing.T) {
	for _, isKnown := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			if s.coordinator("app", 1, "pay"); isKnown {
				s.init("app", "pay")
			}
			time.Sleep(time.Second)
			survivor := sending{client: "app", txid: "pay", id: 1 << 40}
			for _, reject := range []func(sending) error{s.send, s.commit} {
				s.wantRejected(reject(survivor))
				if text := s.newestText(s.events()); strings.Contains(text, "may have restarted without its data") == isKnown {
					t.Errorf("known=%t: %s", isKnown, text)
				}
			}
		})
	}
}

func TestAWriteDuringAStopSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3, keepForever)
		leader := s.servers[s.leader()-1]
		for _, other := range s.servers {
			if other != leader {
				s.cluster.Network.Cut(brokertest.HostName(leader.NodeID()), brokertest.HostName(other.NodeID()))
				// Otherwise a successor that is elected during the stop could end the write first.
				s.cluster.Network.Cut(brokertest.HostName(other.NodeID()), brokertest.HostName(leader.NodeID()))
			}
		}
		p := &rawProducer{stage: s, dial: leader.Dial, address: leader.Address(), name: "shop", acks: -1}
		p.write("a")
		time.Sleep(10 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		t.Log("the stop has returned", leader.Close(ctx))
		text := s.newestText(s.events())
		wantPhrases(t, text, "closed the connection of shop: the broker was stopping", "a retry can be stored twice")
		wantNone(t, text, "context canceled", "REQUEST_TIMED_OUT", "UNKNOWN_SERVER_ERROR")
	})
}

package explain_test

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A requestCounter counts the requests of a client by their names.
type requestCounter struct {
	mu     sync.Mutex // guards counts
	counts map[string]int
}

func (c *requestCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[kmsg.NameForKey(key)]++
}

// A cost is what one report has needed.
type cost struct {
	requests    map[string]int
	allocations uint64 // of the client and the broker; they stand for the steps
}

// measure returns the summary since a time, and its cost. It must not run beside other tests.
func (s *stage) measure(since time.Time) (*explain.Summary, cost) {
	counter := &requestCounter{counts: map[string]int{}}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	summary, err := explain.SummarizeRing(s.t.Context(), s.optionsFor("", kgo.WithHooks(counter)), s.ring, explain.Query{Since: since})
	s.must(err)
	runtime.ReadMemStats(&after)
	counter.mu.Lock()
	defer counter.mu.Unlock()
	return summary, cost{maps.Clone(counter.counts), after.Mallocs - before.Mallocs}
}

// nextTest returns the start of a test, which is later than all that has happened.
func nextTest() time.Time {
	<-time.After(time.Second) // in virtual time
	return time.Now()
}

// fill creates a topic with two records of the client shop.
func (s *stage) fill(name string) {
	s.must(s.servers[0].EnsureTopic(s.t.Context(), name, 1))
	s.must(s.send(sending{client: "shop", topic: name, id: -1, epoch: -1, first: -1, count: 2}))
}

// commitFor commits an offset for a group without members.
func (s *stage) commitFor(group, topic string, offset int64) {
	s.coordinator("app", 0, group)
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	s.must(kadm.NewClient(s.client("app")).CommitAllOffsets(s.t.Context(), group, offsets))
}

// fillMany creates n topics, each with a group that is at its end.
func (s *stage) fillMany(n int) {
	for i := range n {
		s.fill(fmt.Sprint("earlier-", i))
		s.commitFor(fmt.Sprint("group-", i), fmt.Sprint("earlier-", i), 2)
	}
}

// earlierTests has the ways in which n tests can have used a broker.
var earlierTests = map[string]func(s *stage, n int){
	"own topics and groups": (*stage).fillMany,
	"a reset to the same fixture": func(s *stage, n int) {
		s.fillMany(n)
		s.must(s.servers[0].Reset(s.t.Context()))
		s.must(s.servers[0].EnsureTopic(s.t.Context(), topic, 1))
		s.fillMany(n)
	},
	"topics that are created again one by one": func(s *stage, n int) {
		s.fillMany(n)
		for i := range n {
			name := fmt.Sprint("earlier-", i)
			_, err := kadm.NewClient(s.client("app")).DeleteTopic(s.t.Context(), name)
			s.must(err)
			s.fill(name)
			s.commitFor("shared", name, 2)
		}
	},
}

// The sizes of the tests. With four times the size, a sum of costs is at most four times as high, and a product sixteen times.
const smallSize, largeSize = 15, 60

func wantSum(t *testing.T, small, large cost) {
	t.Helper()
	t.Logf("%+v, then %+v", small, large)
	if large.allocations > 5*small.allocations {
		t.Errorf("the allocations grow from %d to %d", small.allocations, large.allocations)
	}
}

func TestEarlierTestsCostAReportNoRequests(t *testing.T) {
	for name, play := range earlierTests {
		t.Run(name, func(t *testing.T) {
			var idle, failed []cost
			for _, n := range []int{smallSize, largeSize} {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, 1, keepForever)
					s.behindFaults("lose-response").play("a / a") // makes all later writes of shop suspects
					play(s, n)
					summary, c := s.measure(nextTest())
					if idle = append(idle, c); len(summary.Entries)+len(summary.Unknown)+c.requests["Fetch"] > 0 {
						t.Errorf("a test that did nothing has cost %v, and got: %s", c.requests, explain.Brief(summary, false))
					}
					since := nextTest()
					s.behindFaults("lose-response").play("b / b")
					summary, c = s.measure(since)
					if failed = append(failed, c); len(summary.Entries) != 1 || len(summary.Entries[0]) != 1 || len(summary.Unknown) > 0 {
						t.Errorf("want only the test's duplicate, got: %s", explain.Brief(summary, false))
					}
					wantPhrases(t, explain.Brief(summary, false), "is a duplicate", "the response was lost")
				})
			}
			for _, costs := range [][]cost{idle, failed} {
				if wantSum(t, costs[0], costs[1]); !maps.Equal(costs[0].requests, costs[1].requests) {
					t.Errorf("the requests grow from %v to %v", costs[0].requests, costs[1].requests)
				}
			}
		})
	}
}

func TestTheCostsOfTopicsAndGroupsAddUp(t *testing.T) {
	for name, play := range earlierTests {
		t.Run(name, func(t *testing.T) {
			var costs []cost
			for _, n := range []int{smallSize, largeSize} {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, 1, keepForever)
					play(s, n)
					s.commitFor("late", "earlier-0", 1)
					summary, c := s.measure(time.Time{})
					if costs = append(costs, c); len(summary.Unknown) > 0 {
						t.Error(summary.Unknown)
					}
					wantPhrases(t, strings.Join(summary.Present, "\n"), "Group late has records left")
				})
			}
			wantSum(t, costs[0], costs[1])
		})
	}
}

// The fault and the first record of a duplicate can be older than the test.
func TestARetryOfAnEarlierWriteIsFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		p := s.behindFaults("lose-response")
		p.play("a")
		since := nextTest()
		p.play("a")
		summary, _ := s.measure(since)
		wantPhrases(t, explain.Brief(summary, false), "is a duplicate")
	})
}

// A test can end a transaction without writing to its topics.
func TestATransactionFromBeforeTheTestIsChecked(t *testing.T) {
	for name, test := range map[string]struct {
		before, during func(*stage, sending)
		want           string
	}{
		"its commit is rejected": {
			func(s *stage, _ sending) { s.init("successor", "pay") },
			func(s *stage, p sending) {
				if s.commit(p) == nil {
					s.t.Error("the commit has succeeded")
				}
			},
			"Equal records have not been committed",
		},
		"it is committed without a rejected batch": {
			func(s *stage, p sending) {
				if p.first, p.value = 1, strings.Repeat("a", 2000); s.send(p) == nil {
					s.t.Error("the large record was accepted")
				}
			},
			func(s *stage, p sending) { s.must(s.commit(p)) },
			"committed without records that were sent to orders-0",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, map[string]string{"message.max.bytes": "1000"})
				p := s.init("app", "pay")
				s.must(s.send(p))
				test.before(s, p)
				since := nextTest()
				test.during(s, p)
				summary, _ := s.measure(since)
				var text strings.Builder
				s.must(summary.Write(&text, 5))
				wantPhrases(t, text.String(), test.want)
			})
		})
	}
}

// unknownBehind returns what a report could not check through a proxy with a fault rule, and its findings.
func (s *stage) unknownBehind(rule string) (unknown, found string) {
	n := s.newFaultyNetwork()
	s.must(n.add(rule))
	client, err := kgo.NewClient(kgo.SeedBrokers(n.proxy.Address()), kgo.Dialer(n.Dial), kgo.ClientID("asks")) // rules spare the tools
	s.must(err)
	defer client.Close()
	summary, err := explain.Summarize(s.t.Context(), client, queryOf(s.ring.Kept()))
	s.must(err)
	return strings.Join(summary.Unknown, "\n"), explain.Brief(summary, false)
}

func TestOnlyASilentBrokerIsBlamedForATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.behindFaults("lose-response").play("a")
		s.fillMany(smallSize)
		s.behindFaults("lose-response").play("b / b")

		unknown, _ := s.unknownBehind("delay api=DescribeGroups for=700ms times=100")
		wantPhrases(t, unknown, " of the 15 groups is not known: the time limit was reached.")
		if strings.Contains(unknown, "\n") {
			t.Errorf("want one sentence, got:\n%s", unknown)
		}
		unknown, _ = s.unknownBehind("delay api=DescribeGroups for=20s times=100")
		wantPhrases(t, unknown, "group group-0 is not known: the broker did not respond in time", "14 of the 15 groups is not known")

		unknown, found := s.unknownBehind("delay api=Fetch for=700ms times=100")
		wantPhrases(t, unknown, "may have been missed", "of earlier-0, earlier-1, earlier-2",
			"more were compared: the time limit was reached.")
		wantPhrases(t, found, "is a duplicate") // of the newest topic
	})
}

func TestATimeoutOfTheReadersIsInPlainWords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		ended, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		_, unknown := explain.ReadingProblems(ended, s.client("asks"), explain.Query{}, history.New(nil), every, 1)
		wantPhrases(t, strings.Join(unknown, "\n"), "is not known: the time limit was reached.")

		silent, _ := s.unknownBehind("delay api=DescribeProducers for=20s times=100")
		wantPhrases(t, silent, "sent again or have skipped is not known: the broker did not respond in time.")
	})
}

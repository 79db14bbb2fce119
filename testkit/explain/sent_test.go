package explain_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A consumer polls all the time, and counts the records that it gets. It commits only when the test does.
type consumer struct {
	*kgo.Client
	mu    sync.Mutex // guards the fields below
	got   map[int64]int
	conns []net.Conn
	dead  bool
}

// consume starts a consumer, and gives it time to read. group may be empty.
func (s *stage) consume(group, client string, more ...kgo.Opt) *consumer {
	c := s.startConsumer(group, client, more...)
	time.Sleep(10 * time.Second)
	return c
}

func (s *stage) startConsumer(group, client string, more ...kgo.Opt) *consumer {
	c, server := &consumer{got: map[int64]int{}}, s.servers[0]
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := server.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.conns = append(c.conns, conn); c.dead {
			return nil, errors.Join(net.ErrClosed, conn.Close())
		}
		return conn, nil
	}
	options := []kgo.Opt{kgo.SeedBrokers(server.Address()), kgo.Dialer(dial), kgo.ClientID(client), kgo.ConsumeTopics(topic)}
	// If an idle connection to the coordinator is closed during a seek, the consumer seems to have ended, and its count is not known.
	options = append(options, kgo.ConnIdleTimeout(15*time.Minute), anyLibrary)
	if group != "" {
		options = append(options, kgo.ConsumerGroup(group), kgo.DisableAutoCommit(), kgo.SessionTimeout(6*time.Second),
			kgo.HeartbeatInterval(time.Second))
	}
	var err error
	c.Client, err = kgo.NewClient(append(options, more...)...)
	s.must(err)
	s.t.Cleanup(c.Close)
	go func() {
		for fetches := c.PollFetches(context.Background()); !fetches.IsClientClosed(); fetches = c.PollFetches(context.Background()) {
			c.mu.Lock()
			fetches.EachRecord(func(r *kgo.Record) { c.got[r.Offset]++ })
			c.mu.Unlock()
		}
	}()
	return c
}

// disconnect closes the consumer's connections. If kill is true, it cannot connect again.
func (c *consumer) disconnect(kill bool) {
	c.mu.Lock()
	c.dead = kill
	for _, conn := range c.conns {
		_ = conn.Close() // it may be closed already
	}
	c.mu.Unlock()
	if kill {
		c.Close()
	}
	time.Sleep(10 * time.Second)
}

func (c *consumer) seek(offset int64) {
	// Fetches end at whole seconds of virtual time. A seek at that instant races with the next fetch on the old connection.
	tick()
	c.SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: {0: {Epoch: -1, Offset: offset}}})
	time.Sleep(10 * time.Second)
}

func (c *consumer) commit() error { return c.CommitUncommittedOffsets(context.Background()) }

// fetchAt sends one Fetch as the named client, which gets one batch.
func (s *stage) fetchAt(client string, offset int64) { s.fetchFrom(client, topic, offset, false) }

func (s *stage) fetchFrom(client, topic string, offset int64, committed bool) {
	topics, err := kadm.NewClient(s.client(client)).ListTopics(s.t.Context(), topic)
	s.must(err)
	r, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, 1
	if committed {
		r.IsolationLevel = 1
	}
	r.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	ask[*kmsg.FetchResponse](s, client, s.leader(), r)
}

// lookUp requests the committed offset of a group, as a consumer with assign() does.
func (s *stage) lookUp(client, group string) {
	lookup := kmsg.NewPtrOffsetFetchRequest()
	lookup.Group, lookup.Topics = group, []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	_, err := lookup.RequestWith(s.t.Context(), s.client(client))
	s.must(err)
}

func (s *stage) writeOne() {
	tick() // or the record could be sent to a consumer that has just been closed
	s.must(s.send(sending{id: -1, epoch: -1, first: -1, node: s.leader(), value: time.Now().String()}))
	time.Sleep(time.Second)
}

// states returns the readers of a record as "NAME=STATE/TIMES".
func states(sent *explain.Sent) string {
	var all []string
	for _, r := range sent.Readers {
		name := r.Group
		if name == "" {
			name = "(" + r.Client + ")"
		}
		all = append(all, fmt.Sprintf("%s=%s/%d", name, r.State, r.Times))
	}
	return strings.Join(all, " ")
}

func (s *stage) readingProblems() ([]explain.Explanation, []string) {
	return explain.ReadingProblems(s.t.Context(), s.client("asks"), explain.Query{}, history.New(s.ring.Kept()), every, 1000)
}

var (
	atEnd       = kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())
	newProtocol = kgo.ServerSideBalancer()
	eager       = kgo.Balancers(kgo.RangeBalancer())
	timeOfDay   = regexp.MustCompile(`\d\d:\d\d:\d\d`)
)

// sentCases begin with the offsets 0 to 2. want has the readers of offset 1, and cause that of the only problem, if any.
var sentCases = []struct {
	name  string
	do    func(*stage)
	want  string
	cause explain.Cause
}{
	{"only tools have read", func(s *stage) { s.historyOf(1, s.ring) }, "", ""},
	{"resumed after its commit", func(s *stage) {
		first := s.consume("g", "g-1")
		s.must(first.commit())
		first.Close()
		s.consume("g", "g-2")
	}, "g=once/1", ""},
	{"left", func(s *stage) {
		s.consume("g", "g-1").Close()
		s.consume("g", "g-2")
	}, "g=again/2", explain.LeftUncommitted},
	{"left, with KIP-848", func(s *stage) {
		s.consume("g", "same", newProtocol).Close()
		s.consume("g", "same", newProtocol)
	}, "g=again/2", explain.LeftUncommitted},
	{"killed", func(s *stage) {
		s.consume("g", "same").disconnect(true)
		s.consume("g", "same")
	}, "g=again/2", explain.TimedOutUncommitted},
	{"rebalanced", func(s *stage) {
		s.consume("g", "g-1", eager)
		s.consume("g", "g-2", eager)
	}, "g=again/2", explain.Rebalanced},
	{"the commit is rejected", func(s *stage) {
		s.servers[0].Fault(s.t, "error api=OffsetCommit code=INVALID_COMMIT_OFFSET_SIZE")
		first := s.consume("g", "g-1")
		if first.commit() == nil {
			s.t.Error("the commit succeeded")
		}
		first.Close()
		s.consume("g", "g-2")
	}, "g=again/2", explain.CommitFailed},
	{"a fault rule removes the member", func(s *stage) {
		first := s.consume("g", "g-1")
		s.servers[0].Fault(s.t, "error api=Heartbeat code=UNKNOWN_MEMBER_ID")
		heartbeat := &kmsg.HeartbeatRequest{Group: "g"}
		heartbeat.MemberID, heartbeat.Generation = first.GroupMetadata()
		_, err := heartbeat.RequestWith(s.t.Context(), first)
		s.must(err)
		first.Close()
		s.consume("g", "g-2")
	}, "g=again/2", explain.Rebalanced},
	{"the response is lost", func(s *stage) {
		s.servers[0].Fault(s.t, "lose-response api=Fetch")
		s.consume("g", "g-1")
	}, "g=again/2", explain.FetchLost},
	{"the transaction is aborted", func(s *stage) {
		session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(s.servers[0].Address()), kgo.Dialer(s.servers[0].Dial),
			kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topic), kgo.TransactionalID("pay"), kgo.TransactionTimeout(5*time.Second))
		s.must(err)
		s.servers[0].Fault(s.t, "error api=EndTxn txid=pay code=PRODUCER_FENCED")
		s.must(session.PollFetches(s.t.Context()).Err())
		session.Client().PauseFetchTopics(topic) // or it would fetch the records again as it aborts
		s.must(session.Begin())
		if committed, err := session.End(s.t.Context(), kgo.TryCommit); committed {
			s.t.Errorf("it is committed: %v", err)
		}
		session.Close()
		time.Sleep(time.Minute)
		s.consume("g", "g-2")
	}, "g=again/2", explain.OffsetsAborted},
	{"moved back", func(s *stage) {
		first := s.consume("g", "g-1")
		s.must(first.commit())
		first.Close()
		s.setOffset("g", 0, 1)
		s.consume("g", "g-2")
	}, "g=again/2", explain.OffsetMoved},
	{"moved forward", func(s *stage) {
		s.setOffset("g", 0, 2)
		s.consume("g", "g-1")
	}, "g=never/0", explain.OffsetMoved},
	{"not started", func(s *stage) { s.setOffset("g", 0, 0) }, "g=not-yet/0", ""},
	{"latest", func(s *stage) { s.consume("g", "g-1", atEnd) }, "g=never/0", explain.BeganLater},
	{"a seek back", func(s *stage) { s.consume("g", "g-1").seek(1) }, "g=again/2", explain.Repositioned},
	{"a seek forward without a group", func(s *stage) {
		s.fetchAt("reader", 0)
		s.fetchAt("reader", 2)
	}, "(reader)=never/0", explain.Repositioned},
	{"deleted before it was read", func(s *stage) {
		s.fetchAt("reader", 0)
		s.must(s.deleteBefore(2))
		s.fetchAt("reader", 2)
	}, "(reader)=never/0", explain.DeletedUnread},
	{"assign with a group", func(s *stage) {
		s.setOffset("g", 0, 1)
		s.must(s.deleteBefore(1))
		for _, client := range []string{"g-1", "g-2"} {
			s.lookUp(client, "g")
			s.fetchAt(client, 1)
		}
	}, "g=again/2", explain.Uncommitted},
	{"one client reads, and another commits", func(s *stage) {
		s.consume("", "reader")
		s.setOffset("g", 0, 3)
	}, "g=unknown/0 (reader)=once/1", ""},
	{"a tool with the member's client id", func(s *stage) {
		s.consume("g", "same")
		s.consume("", "same")
	}, "g=once/1 (same)=once/1", ""},
	{"a tool with the client id of a killed member", func(s *stage) {
		member := s.consume("g", "same")
		go member.disconnect(true)
		time.Sleep(500 * time.Millisecond)
		s.consume("", "same")
		time.Sleep(5 * time.Minute)
	}, "g=unknown/1 (same)=once/1", ""},
	{"a tool begins where a consumer with assign has exited", func(s *stage) {
		s.setOffset("g", 0, 0)
		s.lookUp("same", "g")
		s.fetchAt("same", 0)
		s.client("same").Close()
		delete(s.clients, "same")
		time.Sleep(100 * time.Millisecond)
		s.fetchAt("same", 1)
	}, "g=unknown/0 (same)=once/1", ""},
	{"a replay that commits after its last fetch", func(s *stage) {
		s.consume("g", "g-1").Close()
		s.fetchAt("admin", 1)
		s.setOffset("g", 0, 2)
	}, "g=again/2", explain.Unexplained},
	{"two groups with one client id", func(s *stage) {
		s.consume("g", "same")
		s.consume("h", "same")
	}, "g=once/1 h=once/1", ""},
	{"only a marker is fetched again", func(s *stage) {
		p := s.init("shop", "pay")
		s.must(s.send(p))
		s.must(s.commit(p))
		first := s.consume("g", "g-1")
		first.Close()
		s.setOffset("g", 0, 4)
		s.consume("g", "g-2")
	}, "g=once/1", ""},
	{"released in a share group", func(s *stage) {
		anna := s.worker("anna", "g")
		for _, how := range []kgo.AckStatus{kgo.AckAccept, kgo.AckRelease, kgo.AckAccept} {
			s.takes(anna, how)
		}
	}, "g=again/2", explain.NotAccepted},
}

func TestToWhomARecordWasSent(t *testing.T) {
	said := newGoldenFile(t, "sent.txt")
	for _, c := range sentCases {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				for range 3 {
					s.writeOne()
				}
				c.do(s)
				sent := s.ask(1, true).Sent
				if got := states(sent); got != c.want || !sent.Complete {
					t.Errorf("got %q, want %q: %+v", got, c.want, sent)
				}
				found, _ := s.readingProblems()
				if c.cause == "" && len(found) > 0 || c.cause != "" && (len(found) != 1 || found[0].Cause != c.cause) {
					t.Errorf("problems %+v, want the cause %q", found, c.cause)
				}
				var text strings.Builder
				s.must((&explain.Answer{Sent: sent}).Write(&text))
				said.add(c.name, timeOfDay.ReplaceAllString(text.String()[1:], "HH:MM:SS"))
			})
		})
	}
}

// Without a complete history, no reader gets "once" or "never", and no skip is reported.
func TestAnIncompleteHistoryIsNotKnown(t *testing.T) {
	for reason, lose := range sweep.Map("broker 3 did not return", map[string]func(*stage){
		"has overflowed": func(s *stage) {
			for range 6500 {
				s.fetchAt(strings.Repeat("x", 256), 1)
			}
		},
		"broker 3 did not return": func(s *stage) { s.must(s.cluster.Kill(3)) },
		"broker 3 begins at its last start": func(s *stage) {
			s.must(s.cluster.Stop(3))
			s.must(s.cluster.Start(s.t.Context(), 3))
		},
	}) {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 3, keepForever)
				s.writeOne()
				s.writeOne()
				s.consume("early", "early-1")
				s.consume("late", "late-1", atEnd)
				if got := states(s.ask(0, true).Sent); got != "early=once/1 late=never/0" {
					t.Fatalf("before: %s", got)
				}
				lose(s)
				time.Sleep(time.Minute)
				delete(s.clients, "asks") // it does not retry on a closed connection
				s.consume("new", "new-1", atEnd)
				sent := s.ask(0, true).Sent
				known := slices.ContainsFunc(sent.Readers, func(r explain.SentTo) bool { return r.State != "unknown" })
				if known || sent.Complete || !strings.Contains(sent.Text, reason) {
					t.Errorf("%+v", sent)
				}
				found, unknown := s.readingProblems()
				if len(unknown) == 0 || slices.ContainsFunc(found, func(x explain.Explanation) bool { return x.Problem == explain.Skipped }) {
					t.Errorf("%d problems, with the notes %q", len(found), unknown)
				}
			})
		})
	}
}

func TestNoHistoryWithoutEventsOrPermission(t *testing.T) {
	denying := map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true",
	}
	for reason, options := range map[string]brokertest.Options{
		"oncelog.events": {Properties: map[string]string{"oncelog.events": "0"}},
		"permission":     {Properties: denying, Events: event.NewRing(0)},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &stage{t: t, clients: map[string]*kgo.Client{}, servers: []*brokertest.Server{brokertest.Start(t, options)}}
			s.must(s.servers[0].EnsureTopic(t.Context(), topic, 1))
			s.writeOne()
			s.consume("g", "g-1")
			if options.Events != nil {
				onlyAlice := kadm.NewACLs().Allow("User:alice").Clusters().Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral)
				_, err := kadm.NewClient(s.client("admin")).CreateACLs(t.Context(), onlyAlice)
				s.must(err)
			}
			if sent := s.ask(0, false).Sent; sent.Complete || len(sent.Readers) > 0 || !strings.Contains(sent.Text, reason) {
				t.Errorf("%+v, want the reason %q", sent, reason)
			}
		})
	}
}

func TestReadsFromAFollowerAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &stage{t: t, ring: event.NewRing(0), clients: map[string]*kgo.Client{}}
		s.cluster = brokertest.StartCluster(t, 3, brokertest.Options{Events: s.ring, Racks: []string{"1", "2", "3"}})
		s.servers = s.cluster.Servers
		s.must(s.servers[0].EnsureTopic(t.Context(), topic, 1))
		s.writeOne()
		rack := kgo.Rack(fmt.Sprint(s.leader()%3 + 1))
		s.consume("g", "same", rack).Close()
		s.consume("g", "same")
		s.consume("h", "same", rack)
		if !slices.ContainsFunc(s.events(), func(e event.Event) bool { return e.State == event.AtFollower }) {
			t.Fatal("no follower has served a consumer")
		}
		if got := states(s.ask(0, true).Sent); got != "g=again/2 h=once/1" {
			t.Error(got)
		}
	})
}

// Consumers of two groups and without a group start, stop, commit and seek at random. No count contradicts what they
// got, and with client ids of their own, each count is known.
func TestSentAgreesWithRandomConsumers(t *testing.T) {
	seed := testseed.Get(t)
	for _, round := range sweep.Range[uint64](0, 20) {
		synctest.Test(t, func(t *testing.T) {
			s, sharesID := newStage(t, 1, keepForever), round%2 == 0
			consumers, records, steps := s.consumeAtRandom(rand.New(rand.NewPCG(uint64(seed), round)), sharesID)
			for offset := range records {
				for _, r := range s.ask(offset, true).Sent.Readers {
					got := 0
					for _, c := range consumers[r.Group] {
						c.mu.Lock()
						got += c.got[offset]
						c.mu.Unlock()
					}
					isLowerBound := sharesID && (r.State == "unknown" || strings.Contains(r.Text, "at least"))
					if r.Group != "" && (r.Times > got || !isLowerBound && (r.Times < got || r.State == "unknown")) {
						t.Fatalf("round %d: offset %d arrived %d times, but: %+v\n%q", round, offset, got, r, steps)
					}
				}
			}
		})
	}
}

// consumeAtRandom returns all consumers that have run, by group, the number of records, and its steps.
func (s *stage) consumeAtRandom(random *rand.Rand, sharesID bool) (all map[string][]*consumer, records int64, steps []string) {
	all, running := map[string][]*consumer{}, map[string]*consumer{}
	for range 25 {
		group := []string{"g", "h", ""}[random.IntN(3)]
		step := []string{"commit", "close", "kill", "reconnect", "seek", "write", "write"}[random.IntN(7)]
		c := running[group]
		if c == nil && step != "write" {
			step = []string{"earliest", "latest"}[random.IntN(2)]
		}
		steps = append(steps, group+" "+step)
		switch step {
		case "earliest", "latest":
			client, options := "of-"+group, map[string][]kgo.Opt{"latest": {atEnd}}[step]
			if sharesID {
				client = "same"
			}
			running[group] = s.consume(group, client, options...)
			all[group] = append(all[group], running[group])
		case "commit":
			if group != "" {
				s.must(c.commit())
			}
		case "close":
			c.Close()
			delete(running, group)
		case "kill":
			c.disconnect(true)
			delete(running, group)
		case "reconnect":
			c.disconnect(false)
		case "seek":
			c.seek(random.Int64N(records + 1))
		case "write":
			s.writeOne()
			records++
		}
		time.Sleep(time.Second)
	}
	return all, records, steps
}

// The fetch of a consumer that has just exited still waits in the broker. The next record does not count as sent to it.
func TestNothingIsSentToAClosedConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		c := s.consume("g", "g-1")
		s.sendValues(0, 1, "a")
		synctest.Wait()
		c.Close()
		time.Sleep(20 * time.Millisecond)
		s.sendValues(0, 1, "b")
		synctest.Wait()
		if got := states(s.ask(1, true).Sent); got != "g=not-yet/0" {
			t.Error(got)
		}
	})
}

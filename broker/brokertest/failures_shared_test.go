package brokertest_test

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// A sharedBroker is used by an earlier test, and then by one that fails.
type sharedBroker struct {
	*brokertest.Server
	t    *testing.T
	test *explainedTest
}

func onSharedBroker(t *testing.T, name string, run func(*sharedBroker)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := &sharedBroker{Server: brokertest.Start(t, brokertest.Options{}), t: t}
			s.must(s.EnsureTopic(t.Context(), "orders", 1))
			run(s)
		})
	})
}

func (s *sharedBroker) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *sharedBroker) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial))...)
	s.must(err)
	s.t.Cleanup(client.Close)
	return client
}

// byName makes a client name its topics. With topic ids, franz-go does not follow a topic that is created again.
var byName = kgo.MaxVersions(kversion.V2_7_0())

func (s *sharedBroker) write(client *kgo.Client) error {
	return client.ProduceSync(s.t.Context(), &kgo.Record{Topic: "orders", Value: []byte(time.Now().String())}).FirstErr()
}

// member returns a member of the group billing that has polled.
func (s *sharedBroker) member(options ...kgo.Opt) *kgo.Client {
	client := s.client(append(options, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())...)
	s.must(client.PollFetches(s.t.Context()).Err())
	return client
}

func (s *sharedBroker) pollFor(client *kgo.Client, d time.Duration) {
	ctx, cancel := context.WithTimeout(s.t.Context(), d)
	defer cancel()
	for ctx.Err() == nil {
		client.PollFetches(ctx)
	}
}

func (s *sharedBroker) nextTest() {
	<-time.After(100 * time.Millisecond)
	s.test = &explainedTest{TB: s.t, name: s.t.Name() + "/next"}
	s.Explain(s.test)
}

func (s *sharedBroker) reset() {
	s.nextTest()
	s.must(s.Reset(s.t.Context()))
	s.must(s.EnsureTopic(s.t.Context(), "orders", 1))
}

// otherFact matches a line of the account about a rejection, a hindered group or an open transaction.
var otherFact = regexp.MustCompile(`(?m)^  [A-Z]`)

func (s *sharedBroker) expect(want string) {
	s.t.Helper()
	if got := s.test.end(true); !shows(got, want) || want == nothingText && otherFact.MatchString(got) {
		s.t.Errorf("want %q in %s", want, got)
	}
}

func (s *sharedBroker) warnings() (causes string) {
	warning := explain.Warnings()
	for _, e := range s.Events().Kept() {
		cause, _ := warning(&e)
		causes += cause
	}
	return causes
}

func TestFailuresAfterAReset(t *testing.T) {
	for _, formedAgain := range []bool{false, true} {
		onSharedBroker(t, fmt.Sprint("clients go on, the group is formed again: ", formedAgain), func(s *sharedBroker) {
			producer := s.client(byName)
			s.must(s.write(producer))
			old := s.member(byName, kgo.HeartbeatInterval(10*time.Second))
			s.reset()
			if formedAgain {
				s.must(s.write(producer))
				s.must(s.member().CommitUncommittedOffsets(s.t.Context()))
			}
			if old.CommitUncommittedOffsets(s.t.Context()) == nil {
				s.t.Fatal("a former member has committed")
			}
			s.pollFor(old, 30*time.Second)
			s.expect(nothingText)
			if got := s.warnings(); got != "" {
				s.t.Errorf("dev warns: %s", got)
			}
		})
	}
	onSharedBroker(t, "an old transactional producer", func(s *sharedBroker) {
		old := s.client(byName, kgo.TransactionalID("shop"))
		s.must(old.BeginTransaction())
		s.must(s.write(old))
		s.reset()
		if old.EndTransaction(s.t.Context(), kgo.TryCommit) == nil {
			s.t.Fatal("a deleted transaction was committed")
		}
		s.expect("still uses\n  do      create a new transactional producer after each reset")
	})
	onSharedBroker(t, "an old topic id", func(s *sharedBroker) {
		s.must(s.write(s.client()))
		old := s.client(kgo.ConsumeTopics("orders"))
		s.pollFor(old, time.Second)
		s.reset()
		s.pollFor(old, 30*time.Second)
		s.expect("it has the id or the offsets of a deleted topic")
	})
	onSharedBroker(t, "a new member is still blamed", func(s *sharedBroker) {
		s.must(s.write(s.client()))
		s.member().Close()
		s.reset()
		s.must(s.write(s.client()))
		slow := s.member(byName)
		id, _ := slow.GroupMetadata()
		leave := kmsg.LeaveGroupRequest{Group: "billing", Members: []kmsg.LeaveGroupRequestMember{{MemberID: id}}}
		_, err := leave.RequestWith(s.t.Context(), slow)
		s.must(err)
		if slow.CommitUncommittedOffsets(s.t.Context()) == nil || s.warnings() == "" {
			s.t.Error("the commit of a member that has left causes no warning")
		}
		s.expect("the consumer is not a member of the group any more")
	})
	onSharedBroker(t, "a new consumer is still blamed", func(s *sharedBroker) {
		s.must(s.write(s.client()))
		s.member().Close()
		s.reset()
		beyond := map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().At(99)}}
		s.client(kgo.ConsumePartitions(beyond), kgo.ConsumeResetOffset(kgo.NoResetOffset())).PollFetches(s.t.Context())
		s.expect("OFFSET_OUT_OF_RANGE")
	})
}

func TestFailuresLeaveOutEarlierTests(t *testing.T) {
	for runs, want := range map[bool]string{false: nothingText, true: "group billing"} {
		onSharedBroker(t, fmt.Sprint("the consumer runs: ", runs), func(s *sharedBroker) {
			s.must(s.write(s.client()))
			member := s.member()
			s.must(member.CommitUncommittedOffsets(s.t.Context()))
			if !runs {
				member.Close()
			}
			s.nextTest()
			s.must(s.write(s.client()))
			s.expect(want)
		})
	}
	onSharedBroker(t, "the consumer has ended in this test", func(s *sharedBroker) {
		s.must(s.write(s.client()))
		s.nextTest()
		s.member().Close()
		s.expect("group billing  was sent 1 record of orders, committed nothing, and left")
	})
	for blocks, want := range map[bool]string{false: nothingText, true: "open transaction is that of shop"} {
		onSharedBroker(t, fmt.Sprint("a transaction blocks new records: ", blocks), func(s *sharedBroker) {
			old := s.client(kgo.TransactionalID("shop"))
			s.must(old.BeginTransaction())
			s.must(s.write(old))
			if s.nextTest(); blocks {
				s.must(s.write(s.client()))
			}
			s.expect(want)
		})
	}
}

// killableMember returns a member of the group billing that has committed, and a function that ends it without a request.
func (s *sharedBroker) killableMember() (kill func()) {
	alive, kill := context.WithCancel(s.t.Context())
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if alive.Err() != nil {
			return nil, net.ErrClosed
		}
		conn, err := s.Dial(ctx, network, address)
		if err == nil {
			context.AfterFunc(alive, func() { _ = conn.Close() }) // the client may have closed it already
		}
		return conn, err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(dial), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit())
	s.must(err)
	s.t.Cleanup(client.Close)
	s.must(client.PollFetches(s.t.Context()).Err())
	s.must(client.CommitUncommittedOffsets(s.t.Context()))
	return kill
}

func TestFailuresLeaveOutTheKilledMembersOfEarlierTests(t *testing.T) {
	wait := func(d time.Duration) func(*sharedBroker, func()) {
		return func(*sharedBroker, func()) { <-time.After(d) }
	}
	kill := func(_ *sharedBroker, kill func()) { kill(); synctest.Wait() }
	next := func(s *sharedBroker, _ func()) { s.nextTest() }
	write := func(s *sharedBroker, _ func()) { s.must(s.write(s.client())); synctest.Wait() }
	type steps = []func(*sharedBroker, func())
	for name, c := range map[string]struct {
		steps  steps
		listed bool
	}{
		"killed before":                       {steps{kill, next, write}, false},
		"killed before, and expires":          {steps{kill, next, write, wait(time.Minute)}, false},
		"its end is noticed late":             {steps{next, wait(time.Millisecond), kill, write}, false},
		"killed in this test":                 {steps{next, wait(time.Second), kill, write}, true},
		"ends at once at a record of its own": {steps{next, write, kill}, true},
	} {
		onSharedBroker(t, name, func(s *sharedBroker) {
			s.must(s.write(s.client()))
			kill := s.killableMember()
			for _, step := range c.steps {
				step(s, kill)
			}
			if got := s.test.end(true); strings.Contains(got, "Group billing") != c.listed {
				s.t.Error(got)
			}
		})
	}
}

func TestFailuresMentionOnlyTheirOwnDiscardedEvents(t *testing.T) {
	for earlier, want := range map[bool]string{true: nothingText, false: "the events do not cover all writes"} {
		synctest.Test(t, func(t *testing.T) {
			s := &sharedBroker{Server: brokertest.Start(t, brokertest.Options{Topics: withOrders, Events: event.NewRing(64)}), t: t}
			if !earlier {
				s.nextTest()
			}
			producer := s.client()
			for range 100 {
				<-time.After(time.Millisecond)
				s.must(s.write(producer))
			}
			if earlier {
				s.nextTest()
			}
			s.must(s.write(producer))
			s.expect(want)
		})
	}
}

func TestFailuresWithBrokersDown(t *testing.T) {
	for _, down := range []string{"pause 1", "pause 2", "pause 3", "kill 1", "kill 2", "kill 3", "pause 123"} {
		synctest.Test(t, func(t *testing.T) {
			c := brokertest.StartCluster(t, 3, brokertest.Options{Topics: withOrders})
			s := &sharedBroker{Server: c.Servers[0], t: t}
			s.nextTest()
			if _, err := kadm.NewClient(s.client()).CreateTopic(t.Context(), 1, 7, nil, "wide"); err == nil {
				t.Fatal("a topic has more replicas than there are brokers")
			}
			how, nodes, _ := strings.Cut(down, " ")
			for _, digit := range nodes {
				if node := digit - '0'; how == "kill" {
					s.must(c.Kill(node))
				} else {
					c.Network.Cut(brokertest.HostName(node), "")
				}
			}
			began := time.Now()
			if s.expect("INVALID_REPLICATION_FACTOR"); time.Since(began) > 4*time.Second {
				t.Errorf("%s: the explanation took %v", down, time.Since(began))
			}
			c.Network.HealAll()
		})
	}
}

// After a restart, the broker knows the group of a consumer only in the partitions in which it commits.
func TestAMemberIsNoSecondClientAfterARestart(t *testing.T) {
	inClearing(t, 1, nil, func(c clearing) {
		c.must(c.Servers[0].EnsureTopic(c.Context(), "payments", 3))
		member := clusterClient(c.T, c.Cluster, kgo.ClientID("app"), kgo.ConsumerGroup("ledger"), kgo.ConsumeTopics("payments"),
			kgo.DisableAutoCommit(), kgo.FetchMaxWait(500*time.Millisecond))
		c.write(c.producer, "payments", "before")
		c.must(member.PollFetches(c.Context()).Err())
		c.must(member.CommitUncommittedOffsets(c.Context()))
		c.must(c.Kill(1))
		c.must(c.Start(c.Context(), 1))
		<-time.After(10 * time.Second)

		test := &explainedTest{TB: c.T, name: c.Name() + "/next"}
		c.Explain(test)
		c.write(c.producer, "payments", "after")
		c.must(member.PollFetches(c.Context()).Err())
		c.must(member.CommitUncommittedOffsets(c.Context()))
		<-time.After(2 * time.Second)
		if got := test.end(true); !strings.Contains(got, "was sent 1 record") || strings.Contains(got, "was sent no record") {
			c.Error(got)
		}
	})
}

// Without a commit since the restart, the broker does not know the group of the fetches.
func TestAGroupIsNotSaidToLackTheRecordsOfItsMemberAfterARestart(t *testing.T) {
	inClearing(t, 1, nil, func(c clearing) {
		c.must(c.Servers[0].EnsureTopic(c.Context(), "payments", 1))
		member := clusterClient(c.T, c.Cluster, kgo.ClientID("app"), kgo.ConsumerGroup("ledger"), kgo.ConsumeTopics("payments"),
			kgo.DisableAutoCommit(), kgo.FetchMaxWait(500*time.Millisecond))
		c.write(c.producer, "payments", "before")
		c.must(member.PollFetches(c.Context()).Err())
		c.must(c.Kill(1))
		c.must(c.Start(c.Context(), 1))
		<-time.After(10 * time.Second)

		test := &explainedTest{TB: c.T, name: c.Name() + "/next"}
		c.Explain(test)
		c.write(c.producer, "payments", "after")
		c.must(member.PollFetches(c.Context()).Err())
		member.Close()
		got := test.end(true)
		if !strings.Contains(got, "was sent 1 record") || !strings.Contains(got, "group ledger") || strings.Contains(got, "was sent no record") {
			c.Error(got)
		}
	})
}

func TestAProvenProblemDoesNotHideARefusalOfTheRegistry(t *testing.T) {
	onSharedBroker(t, "a duplicate", func(s *sharedBroker) {
		s.nextTest()
		refusal := event.Of(event.Registry)
		refusal.State, refusal.Resource, refusal.Reason = event.SchemaNotFound, "schema:42", "responded with 404"
		refusal.At = time.Now().UnixNano()
		s.Events().Relay(&refusal)
		writeTwice(s.t, s.Server)
		s.expect("is a duplicate of offset 0")
		s.expect("schema 42  the registry responded with 404")
	})
}

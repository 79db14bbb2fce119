package brokertest

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/logread"
)

// This file contains waits that replace sleeps in tests. Each method returns as soon as its condition holds. When ctx
// ends, or after 30 s if ctx has no deadline, it returns an error that describes what is missing and why.

// WaitUntilIdle waits until the service under test has done all its work: a group has committed each record of Send, no group
// has records left, no transaction or faulted request is open, and nothing has happened for 1.5 s. Its default timeout is 60 s.
// It fails early if a group has skipped a record. The properties oncelog.idle.quiet.ms and oncelog.idle.ignore set the quiet
// period, and the groups and topics that are not part of the work.
func (s *Server) WaitUntilIdle(ctx context.Context) error {
	idle := func(ctx context.Context) error {
		return s.await(func(c *await.Cluster) error { return c.Idle(ctx) })
	}
	return s.faults.watch(ctx, await.Watched{Wait: idle, Timeout: await.IdleTimeout, NeedsService: true})
}

// WaitFor waits until a group has read all committed records that are in the topics now. If a Fault has affected the
// last commit, it also waits until the client has received a successful response, or logs a note if the client does not retry.
// If the topics have no new records, it first waits 200 ms for one. If they have none at all, it waits
// until the group exists. It follows a stream processor through its repartition topics.
func (s *Server) WaitFor(ctx context.Context, group string, topics ...string) error {
	s.faults.failures.named.Add(group, topics...)
	return s.watch(ctx, func(ctx context.Context, c *await.Cluster) error { return c.Group(ctx, group, topics...) })
}

// WaitForMembers waits until a group has the given number of members, all partitions are assigned, and the members
// fetch them. If a member has not fetched after 5 to 12 s, it succeeds, and names the member in the log of the test.
func (s *Server) WaitForMembers(ctx context.Context, group string, members int) error {
	s.faults.failures.named.Add(group)
	return s.watch(ctx, func(ctx context.Context, c *await.Cluster) error { return c.Members(ctx, group, members) })
}

// WaitForTransaction waits until the newest transaction of a transactional id has ended and no longer blocks readers.
// It reports whether the transaction was committed.
func (s *Server) WaitForTransaction(ctx context.Context, id string) (committed bool, err error) {
	err = s.watch(ctx, func(ctx context.Context, c *await.Cluster) (err error) {
		committed, err = c.Transaction(ctx, id)
		return err
	})
	return committed, err
}

// WaitForHit waits until a rule has hit, so that the test can act at that step of its service. rule
// is the text that was passed to Fault. At the timeout, the error says what the rule has seen.
func (s *Server) WaitForHit(ctx context.Context, rule string) error {
	return s.faults.awaitHit(ctx, rule, s.Events())
}

func (f *faults) awaitHit(ctx context.Context, rule string, events *event.Ring) error {
	c := &await.Cluster{Faults: &f.rules, Tests: await.Tests{Journal: &f.steps, Events: events}}
	hit := func(ctx context.Context) error { return c.Hit(ctx, rule) }
	return f.watch(ctx, await.Watched{Wait: hit, Timeout: await.DefaultTimeout})
}

// Records returns the records of a topic that a read_committed consumer gets, sorted by partition
// and offset. With a count, it first waits until there are that many, and returns all that are there.
// With a count of 0, it returns an error if the topic does not exist. It then waits up to 2 s for open
// transactions, and until the timeout if committed records lie behind one.
// While the test has a Fault, it also waits for the connected groups and for the quiet period of WaitUntilIdle.
func (s *Server) Records(ctx context.Context, topic string, count int) (records []*kgo.Record, err error) {
	s.faults.failures.named.Add("", topic)
	err = s.watch(ctx, func(ctx context.Context, c *await.Cluster) (err error) {
		records, err = c.Records(ctx, topic, count)
		return err
	})
	return records, err
}

// Clock advances the cluster's clock by the given duration, so that records, offsets and transactions expire; see Broker.PassTime.
func (s *Server) Clock(ctx context.Context, by time.Duration) error {
	return s.current().PassTime(ctx, by)
}

// ResetTo resets the broker, removes the rules of Fault, and then loads a fixture: a file with topics, records and group
// offsets, such as oncelog save writes. If the file is invalid, nothing is changed.
func (s *Server) ResetTo(ctx context.Context, file string) error {
	f, err := s.base.ReadFiles(file)
	if err != nil {
		return err
	}
	rules, err := broker.TopicRulesOf(s.properties)
	if err != nil {
		return err
	}
	ready, err := f.Prepare(rules, false)
	if err != nil {
		return err
	}
	s.faults.failures.beforeReset()
	if err := s.faults.rules.End(ctx); err != nil {
		return err
	}
	if err := ready.Replace(ctx, s.current(), s.reach()...); err != nil {
		return err
	}
	s.faults.steps.Loaded(s.Events(), ready.TopicsWithRecords())
	return nil
}

// watch runs a wait for the service under test, with the default timeout.
func (s *Server) watch(ctx context.Context, wait func(context.Context, *await.Cluster) error) error {
	once := func(ctx context.Context) error {
		return s.await(func(c *await.Cluster) error { return wait(ctx, c) })
	}
	return s.faults.watch(ctx, await.Watched{Wait: once, Timeout: await.DefaultTimeout})
}

// tests returns what the wait until idle needs to know of the brokers.
func (s *Server) tests() (await.Tests, error) {
	settings, err := broker.IdleSettingsOf(s.properties)
	tests := await.Tests{IdleSettings: settings, Journal: &s.faults.steps, Events: s.Events()}
	if _, hasOwnEvents := s.properties["oncelog.events"]; hasOwnEvents && s.inCluster {
		tests.Events = nil // they lack those of the other brokers
	}
	return tests, err
}

func (s *Server) await(wait func(*await.Cluster) error) error {
	tests, err := s.tests()
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(append(logread.ClientOptions(), append(s.reach(), kgo.ClientID(await.ClientID))...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	events := func(context.Context) []event.Event { return s.clientEvents() }
	return explainDenial(wait(&await.Cluster{
		Client: client, Note: s.note, Events: events, Faults: &s.faults.rules, Reads: &s.faults.reads, Tests: tests,
	}))
}

package diagnosis_test

import (
	"context"
	"net"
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
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A stage is a broker in virtual time, whose topic orders has one partition with nine records.
type stage struct {
	*testing.T
	server *brokertest.Server
	tool   *kgo.Client
}

// onStage runs test as a subtest. events may be nil, which also turns off the history of fetches.
func onStage(t *testing.T, name string, events *event.Ring, test func(stage)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			options := brokertest.Options{Events: events}
			if events == nil {
				options.Properties = map[string]string{"oncelog.events": "0"}
			}
			s := stage{T: t, server: brokertest.Start(t, options)}
			s.tool = s.client(await.ClientID, kgo.RecordPartitioner(kgo.ManualPartitioner())).Client
			s.fill("orders", 1)
			test(s)
		})
	})
}

func withEvents(t *testing.T, name string, test func(stage)) {
	onStage(t, name, event.NewRing(2000), test)
}

func (s stage) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// fill creates a topic with nine records in each partition.
func (s stage) fill(topic string, partitions int32) {
	s.must(s.server.EnsureTopic(s.Context(), topic, partitions))
	for i := range 9 * partitions {
		s.must(s.tool.ProduceSync(s.Context(), &kgo.Record{Topic: topic, Partition: i % partitions}).FirstErr())
	}
}

// A client can be killed like a process.
type client struct {
	*kgo.Client
	kill func()
}

func (s stage) client(id string, options ...kgo.Opt) client {
	alive, kill := context.WithCancel(context.Background())
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if alive.Err() != nil {
			return nil, net.ErrClosed
		}
		conn, err := s.server.Dial(ctx, network, address)
		if err == nil {
			context.AfterFunc(alive, func() { conn.Close() })
		}
		return conn, err
	}
	options = append([]kgo.Opt{kgo.SoftwareNameAndVersion("test", "1")}, options...) // so that advice has Kafka's names
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.server.Address()), kgo.Dialer(dial), kgo.ClientID(id))...)
	s.must(err)
	s.Cleanup(c.Close)
	return client{c, kill}
}

var protocols = []string{"classic", "consumer"}

// join starts a member of the group billing that reads orders and commits only on request, and gives it time to join.
func (s stage) join(protocol, id string, more ...kgo.Opt) client {
	options := []kgo.Opt{kgo.ConsumerGroup("billing"), kgo.DisableAutoCommit()}
	switch protocol {
	case "share":
		options = []kgo.Opt{kgo.ShareGroup("billing")}
	case "consumer":
		//lint:ignore SA1029 the client library asks for this key
		options = append(options, kgo.WithContext(context.WithValue(s.Context(), "opt_in_kafka_next_gen_balancer_beta", true)))
	}
	c := s.client(id, append(append(options, kgo.ConsumeTopics("orders")), more...)...)
	time.Sleep(15 * time.Second)
	return c
}

// process polls a number of records, and commits them.
func (s stage) process(c client, count int) {
	s.must(c.CommitRecords(s.Context(), c.PollRecords(s.Context(), count).Records()...))
}

// retry polls and then seeks back to an offset of partition 0, a number of times.
func (s stage) retry(c client, topic string, offset int64, times int) {
	for range times {
		c.PollFetches(s.Context())
		time.Sleep(time.Second)
		c.SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: {0: {Epoch: -1, Offset: offset}}})
		time.Sleep(time.Second)
	}
}

// want checks that the diagnosis of billing has each of the phrases, but none that begins with "!".
func (s stage) want(phrases ...string) *diagnosis.Diagnosis {
	s.Helper()
	d, err := diagnosis.NewExaminer(s.tool, history.New(s.server.Events().Kept())).Group(s.Context(), "billing", "")
	s.must(err)
	s.wantIn(d.Text(), phrases)
	return d
}

// wantTimeout is want for the error of a wait for billing to read a topic.
func (s stage) wantTimeout(topic string, phrases ...string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 5*time.Second)
	defer cancel()
	err := s.server.WaitFor(ctx, "billing", topic)
	if err == nil {
		s.Fatal("the wait has succeeded")
	}
	s.wantIn(err.Error(), phrases)
}

func (s stage) wantIn(got string, phrases []string) {
	s.Helper()
	s.Log(got)
	for _, phrase := range phrases {
		if text, forbidden := strings.CutPrefix(phrase, "!"); strings.Contains(got, text) == forbidden {
			s.Errorf("want %q", phrase)
		}
	}
}

// wantHealthy is want for a group that nothing may be said to hinder.
func (s stage) wantHealthy(phrases ...string) {
	s.Helper()
	if d := s.want(phrases...); d.IsHindered() || d.Loop != nil && d.Loop.IsStuck {
		s.Error("the group is said to be hindered")
	}
}

// A member speaks the classic protocol by hand, so that it can do what franz-go does not.
type member struct {
	stage
	client     client
	id         string
	generation int32
}

// enter joins billing as its only member, subscribes to topics, and assigns itself orders-0.
func (m *member) enter(topics ...string) {
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType = "billing", "consumer"
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 60_000, 300_000
	subscription := kmsg.ConsumerMemberMetadata{Topics: topics}
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "cooperative-sticky", Metadata: subscription.AppendTo(nil)}}
	for range 2 { // the first response only has the member id
		joined, err := join.RequestWith(m.Context(), m.client)
		m.must(err)
		join.MemberID, m.id, m.generation = joined.MemberID, joined.MemberID, joined.Generation
	}
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: []int32{0}}}}
	request := kmsg.SyncGroupRequest{Group: "billing", Generation: m.generation, MemberID: m.id}
	request.ProtocolType, request.Protocol = &join.ProtocolType, &join.Protocols[0].Name
	request.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: m.id, MemberAssignment: assignment.AppendTo(nil)}}
	synced, err := request.RequestWith(m.Context(), m.client)
	m.must(err)
	m.must(kerr.ErrorForCode(synced.ErrorCode))
}

// fetch fetches orders-0 from its beginning, a number of times.
func (m *member) fetch(times int) {
	topics, err := kadm.NewClient(m.tool).ListTopics(m.Context(), "orders")
	m.must(err)
	request, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 1 << 20
	request.Topics = []kmsg.FetchRequestTopic{{TopicID: topics["orders"].ID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	for range times {
		_, err = request.RequestWith(m.Context(), m.client.SeedBrokers()[0])
		m.must(err)
	}
}

// commit commits an offset of partition 0.
func (m *member) commit(topic string, offset int64) {
	topics, err := kadm.NewClient(m.tool).ListTopics(m.Context(), topic)
	m.must(err)
	request := kmsg.OffsetCommitRequest{Group: "billing", MemberID: m.id, Generation: m.generation}
	partitions := []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}
	request.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, TopicID: topics[topic].ID, Partitions: partitions}}
	response, err := request.RequestWith(m.Context(), m.client)
	m.must(err)
	m.must(kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode))
}

func (m *member) leave(reason string) {
	request := kmsg.LeaveGroupRequest{Group: "billing", Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.id, Reason: &reason}}}
	_, err := request.RequestWith(m.Context(), m.client)
	m.must(err)
}

package broker_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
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

// A sizeLog collects a broker's warnings.
type sizeLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *sizeLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *sizeLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// A sizeTest is a broker whose internal topics exist, with the topics orders and bills.
type sizeTest struct {
	*testing.T
	server *brokertest.Server
	client *kgo.Client
	admin  *kadm.Client
	log    *sizeLog
	events *event.Ring
}

func startSizeTest(t *testing.T) sizeTest {
	log, events := &sizeLog{}, event.NewRing(1000)
	server := start(t, brokertest.Options{Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})), Events: events})
	c := client(t, server)
	s := sizeTest{t, server, c, kadm.NewClient(c), log, events}
	s.must(s.commit("first", ""))
	s.must(s.startShare("first-share"))
	s.must(s.initProducer("first"))
	return s
}

func (s sizeTest) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s sizeTest) limit(topic string, maxBytes int) {
	s.Helper()
	change := []kadm.AlterConfig{{Name: "max.message.bytes", Value: new(strconv.Itoa(maxBytes))}}
	responses, err := s.admin.AlterTopicConfigs(s.Context(), change, topic)
	s.must(err)
	s.must(responses[0].Err)
	synctest.Wait()
}

// stored returns the number of records in topic.
func (s sizeTest) stored(topic string) int64 {
	s.Helper()
	ends, err := s.admin.ListEndOffsets(s.Context(), topic)
	s.must(errors.Join(err, ends.Error()))
	return ends[topic][0].Offset
}

func (s sizeTest) commit(group, metadata string) error {
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "orders", At: 1, LeaderEpoch: -1, Metadata: metadata})
	return s.admin.CommitAllOffsets(s.Context(), group, offsets)
}

func (s sizeTest) startShare(group string) error {
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "orders"})
	responses, err := s.admin.AlterShareGroupOffsets(s.Context(), group, offsets)
	return errors.Join(err, responses.Error())
}

func (s sizeTest) initProducer(id string) error {
	_, _, err := client(s.T, s.server, kgo.TransactionalID(id)).ProducerID(s.Context())
	return err
}

// form joins a classic group as its only member, and stores the assignment.
func (s sizeTest) form(group, assignment string) error {
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType, join.InstanceID = group, "test", new("only")
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 10_000, 10_000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "test"}}
	joined, err := join.RequestWith(s.Context(), s.client)
	s.must(err)
	s.must(kerr.ErrorForCode(joined.ErrorCode))
	assign := kmsg.NewPtrSyncGroupRequest()
	assign.Group, assign.MemberID, assign.Generation = group, joined.MemberID, joined.Generation
	assign.ProtocolType, assign.Protocol = joined.ProtocolType, joined.Protocol
	assign.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: []byte(assignment)}}
	assigned, err := assign.RequestWith(s.Context(), s.client)
	s.must(err)
	return kerr.ErrorForCode(assigned.ErrorCode)
}

// heartbeat joins a group of the new protocol with epoch 0, and leaves it with epoch -1.
func (s sizeTest) heartbeat(group string, epoch int32, rack string) error {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = group, "member", epoch
	if epoch == 0 {
		req.RackID, req.RebalanceTimeoutMillis, req.SubscribedTopicNames = &rack, 10_000, []string{"orders"}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	resp, err := req.RequestWith(s.Context(), s.client)
	s.must(err)
	return kerr.ErrorForCode(resp.ErrorCode)
}

func (s sizeTest) shareHeartbeat(group, rack string) error {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.RackID, req.SubscribedTopicNames = group, "member", &rack, []string{"missing"}
	resp, err := req.RequestWith(s.Context(), s.client)
	s.must(err)
	return kerr.ErrorForCode(resp.ErrorCode)
}

// begin starts a transaction with one record.
func (s sizeTest) begin(id string, opts ...kgo.Opt) *kgo.Client {
	c := client(s.T, s.server, append(opts, kgo.TransactionalID(id))...)
	s.must(c.BeginTransaction())
	send(s.T, c, id)
	return c
}

func (s sizeTest) commitInTransaction(id, metadata string) error {
	producerID, epoch, err := s.begin(id).ProducerID(s.Context())
	s.must(err)
	topics, err := s.admin.ListTopics(s.Context(), "orders")
	s.must(err)
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.Group, req.ProducerID, req.ProducerEpoch = id, id, producerID, epoch
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: "orders", TopicID: topics["orders"].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Metadata: &metadata}},
	}}
	resp, err := req.RequestWith(s.Context(), s.client)
	s.must(err)
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// checkExplanation checks that the only rejection is explained by the limit of topic.
func (s sizeTest) checkExplanation(topic string) {
	s.Helper()
	events := func(context.Context) ([]event.Event, []string, error) { return s.events.Kept(), nil, nil }
	found, _, err := explain.Problems(s.Context(), s.client, explain.Query{Events: events}, 10)
	s.must(err)
	found = slices.DeleteFunc(found, func(x explain.Explanation) bool { return x.Error != kerr.UnknownServerError.Message })
	if len(found) != 1 || !strings.Contains(found[0].Refused.Reason, topic) || !strings.Contains(found[0].Do, "raise max.message.bytes") {
		s.Errorf("the explanations are %+v, want one with the limit of %s", found, topic)
	}
}

func TestCoordinatorsObeyMaxMessageBytes(t *testing.T) {
	const offsets, transactions, shares = "__consumer_offsets", "__transaction_state", "__share_group_state"
	for name, c := range map[string]struct {
		topic string
		write func(s sizeTest, id, filler string) error
	}{
		"OffsetCommit":           {offsets, sizeTest.commit},
		"TxnOffsetCommit":        {offsets, sizeTest.commitInTransaction},
		"SyncGroup":              {offsets, sizeTest.form},
		"ConsumerGroupHeartbeat": {offsets, func(s sizeTest, id, filler string) error { return s.heartbeat(id, 0, filler) }},
		"ShareGroupHeartbeat":    {offsets, sizeTest.shareHeartbeat},
		"InitProducerId":         {transactions, func(s sizeTest, id, filler string) error { return s.initProducer(id + filler) }},
		"AlterShareGroupOffsets": {shares, func(s sizeTest, id, filler string) error { return s.startShare(id + filler) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, filler := startSizeTest(t), strings.Repeat("x", 2000)
				s.limit(c.topic, 2000)
				before := s.stored(c.topic)
				if err := c.write(s, "refused", filler); !errors.Is(err, kerr.UnknownServerError) {
					t.Errorf("got %v, want UNKNOWN_SERVER_ERROR", err)
				}
				if after := s.stored(c.topic); after != before {
					t.Errorf("%d records were stored", after-before)
				}
				if cause := "max.message.bytes of " + c.topic + " is 2000"; !strings.Contains(s.log.String(), cause) {
					t.Errorf("the log must say that %s:\n%s", cause, s.log)
				}
				if name != "AlterShareGroupOffsets" { // its partitions have no events
					s.checkExplanation(c.topic)
				}
				s.limit(c.topic, 3000)
				s.must(c.write(s, "accepted", filler))
			})
		})
	}
}

func TestATransactionCannotGrowBeyondMaxMessageBytes(t *testing.T) {
	for _, version := range []int16{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			server := start(t, brokertest.Options{Features: map[string]int16{"transaction.version": version}})
			s := sizeTest{T: t, server: server, admin: kadm.NewClient(client(t, server))}
			c := s.begin("grows")
			s.limit("__transaction_state", 100)
			err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "bills"}).FirstErr()
			if !errors.Is(err, kerr.UnknownServerError) || s.stored("bills") != 0 {
				t.Errorf("TV%d: got %v and %d records, want UNKNOWN_SERVER_ERROR and none", version, err, s.stored("bills"))
			}
		})
	}
}

func TestMaxMessageBytesPreventsNoEndAndNoDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSizeTest(t)
		committed, aborted := s.begin("committed"), s.begin("aborted")
		s.begin("timed-out", kgo.TransactionTimeout(time.Minute))
		s.must(s.form("classic", ""))
		s.must(s.heartbeat("leaves", 0, "rack"))
		s.must(s.heartbeat("expires", 0, "rack"))
		s.must(s.shareHeartbeat("share", "rack"))
		for _, topic := range []string{"__consumer_offsets", "__transaction_state", "__share_group_state"} {
			s.limit(topic, 1)
		}

		s.must(committed.EndTransaction(t.Context(), kgo.TryCommit))
		s.must(aborted.EndTransaction(t.Context(), kgo.TryAbort))
		s.must(s.heartbeat("leaves", -1, ""))
		time.Sleep(2 * time.Minute) // in virtual time, until the sessions and the third transaction have timed out
		if stable, end := stableOffset(t, s.client), endOffset(t, s.client); stable != 6 || end != 6 {
			t.Errorf("the last stable offset is %d of %d, want three records and three markers", stable, end)
		}
		deleted, err := s.admin.DeleteOffsets(t.Context(), "first", kadm.TopicsSet{"orders": {0: {}}})
		s.must(errors.Join(err, deleted.Error()))
		groups, err := s.admin.DeleteGroups(t.Context(), "classic", "leaves", "expires", "share", "first-share")
		s.must(errors.Join(err, groups.Error()))
		s.must(s.server.Reset(t.Context()))
	})
}

func TestAGroupAboveMaxMessageBytesLoads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, large := startSizeTest(t), strings.Repeat("x", 4000)
		s.must(s.commit("large", large))
		s.limit("__consumer_offsets", 1000)
		s.must(s.server.Stop())
		restarted := brokertest.Start(t, brokertest.Options{FS: s.server.FS})
		offsets, err := kadm.NewClient(client(t, restarted)).FetchOffsets(t.Context(), "large")
		s.must(err)
		if got := offsets["orders"][0].Metadata; got != large {
			t.Errorf("the metadata has %d bytes after a restart, want %d", len(got), len(large))
		}
	})
}

func TestAFixtureHasMoreOffsetsThanFitIntoABatch(t *testing.T) {
	file, metadata := filepath.Join(t.TempDir(), "fixture.jsonl"), strings.Repeat("x", 500)
	lines := fmt.Sprintf(`{"topic": "wide", "partitions": 20}`+"\n"+`{"group": "g", "topic": "wide", "metadata": %q}`, metadata)
	if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{Properties: map[string]string{"message.max.bytes": "2000"}})
		if err := s.ResetTo(t.Context(), file); err != nil {
			t.Fatal(err)
		}
		offsets, err := kadm.NewClient(client(t, s)).FetchOffsets(t.Context(), "g")
		if err != nil || len(offsets["wide"]) != 20 || offsets["wide"][19].Metadata != metadata {
			t.Errorf("got %d offsets and %v, want 20 with their metadata", len(offsets["wide"]), err)
		}
	})
}

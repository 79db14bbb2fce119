package explain_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/explain"
)

// A stage is one or three brokers to which a test sends individual requests.
type stage struct {
	t       *testing.T
	ring    *event.Ring
	servers []*brokertest.Server
	cluster *brokertest.Cluster // nil if there is one broker
	clients map[string]*kgo.Client
}

const topic = "orders"

// anyLibrary hides that a client is franz-go, so that its advice has Kafka's names.
var anyLibrary = kgo.SoftwareNameAndVersion("test", "1")

func newStage(t *testing.T, brokers int, properties map[string]string) *stage {
	s := &stage{t: t, ring: event.NewRing(0), clients: map[string]*kgo.Client{}}
	options := brokertest.Options{Events: s.ring, Properties: properties}
	if brokers == 1 {
		s.servers = append(s.servers, brokertest.Start(t, options))
	} else {
		s.cluster = brokertest.StartCluster(t, brokers, options)
		s.servers = s.cluster.Servers
	}
	s.must(s.servers[0].EnsureTopic(t.Context(), topic, 1))
	return s
}

func (s *stage) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// client returns the client with the given name, creating it on first use. A name that starts with "old" uses the
// transaction protocol of KIP-98. No client retries.
func (s *stage) client(name string) *kgo.Client {
	if c := s.clients[name]; c != nil {
		return c
	}
	versions := kversion.V4_0_0() // the last release whose Produce names topics
	if strings.HasPrefix(name, "old") {
		versions = kversion.V3_8_0()
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(s.servers[0].Address()), kgo.Dialer(s.servers[0].Dial), kgo.ClientID(name),
		kgo.RequestRetries(0), kgo.MaxVersions(versions), anyLibrary)
	s.must(err)
	s.t.Cleanup(c.Close)
	s.clients[name] = c
	return c
}

func ask[R kmsg.Response](s *stage, client string, node int, request kmsg.Request) R {
	s.t.Helper()
	answer, err := s.client(client).Broker(node).Request(s.t.Context(), request)
	s.must(err)
	return answer.(R)
}

// A sending describes a batch of records and how it is sent.
type sending struct {
	client string
	txid   string
	id     int64
	epoch  int16
	first  int32
	count  int
	node   int
	topic  string
	value  string
	at     time.Time
	damage bool
	garble bool // gives the batch an impossible length
	key    string

	headers  []record.Header
	injected bool // a fault rule rejects it, with an error that has no message
}

// request returns the Produce request for b.
func (b sending) request() *kmsg.ProduceRequest {
	builder := record.NewBuilder(record.BuilderOptions{ProducerID: b.id, ProducerEpoch: b.epoch, BaseSequence: b.first, Transactional: b.txid != ""})
	if b.at.IsZero() {
		b.at = time.Now()
	}
	for range max(b.count, 1) {
		builder.Append(record.Record{Timestamp: b.at.UnixMilli(), Key: []byte(b.key), Value: []byte(b.value), Headers: b.headers})
	}
	r, t, p := kmsg.NewPtrProduceRequest(), kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	r.Acks, r.TimeoutMillis, t.Topic, p.Records = -1, 1000, topic, builder.Build()
	if b.txid != "" {
		r.TransactionID = &b.txid
	}
	if b.topic != "" {
		t.Topic = b.topic
	}
	if b.damage {
		p.Records[len(p.Records)-1]++
	}
	if b.garble {
		copy(p.Records[8:], "\x7f\xff\xff\xff")
	}
	t.Partitions = append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	return r
}

func (s *stage) send(b sending) error {
	s.t.Helper()
	if b.client == "" {
		b.client = "app"
	}
	got := ask[*kmsg.ProduceResponse](s, b.client, max(b.node, 1), b.request()).Topics[0].Partitions[0]
	if got.ErrorCode != 0 && !b.injected && (got.ErrorMessage == nil || *got.ErrorMessage == "") {
		s.t.Errorf("code %d has no message", got.ErrorCode)
	}
	return kerr.ErrorForCode(got.ErrorCode)
}

// init sends InitProducerID from the named client, retrying retriable errors, and returns a template for the producer's
// first batch, with its id and epoch. An empty txid means no transactions.
func (s *stage) init(client, txid string) sending {
	s.t.Helper()
	if txid != "" {
		s.coordinator(client, 1, txid)
	}
	for {
		p, err := s.initOnce(client, txid)
		if err == nil {
			return p
		}
		if !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) {
			s.t.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func (s *stage) initOnce(client, txid string) (sending, error) {
	s.t.Helper()
	r := kmsg.NewPtrInitProducerIDRequest()
	r.TransactionTimeoutMillis = 10_000
	if txid != "" {
		r.TransactionalID = &txid
	}
	got := ask[*kmsg.InitProducerIDResponse](s, client, 1, r)
	return sending{client: client, txid: txid, id: got.ProducerID, epoch: got.ProducerEpoch}, kerr.ErrorForCode(got.ErrorCode)
}

// coordinator blocks until the named group (kind 0) or transactional id (kind 1) has a coordinator.
func (s *stage) coordinator(client string, kind int8, name string) {
	s.t.Helper()
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorType, find.CoordinatorKeys = kind, []string{name}
	for ask[*kmsg.FindCoordinatorResponse](s, client, 1, find).Coordinators[0].ErrorCode != 0 {
		time.Sleep(20 * time.Millisecond)
	}
}

// join makes the client "app" the only member of a classic group, with a session timeout of ten seconds, and returns its member id.
func (s *stage) join(group string) (member string) {
	s.t.Helper()
	s.coordinator("app", 0, group)
	r, p := kmsg.NewPtrJoinGroupRequest(), kmsg.NewJoinGroupRequestProtocol()
	r.Group, r.ProtocolType, r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = group, "consumer", 10_000, 10_000
	p.Name = "range"
	r.Protocols = append(r.Protocols, p)
	r.MemberID = ask[*kmsg.JoinGroupResponse](s, "app", 1, r).MemberID
	joined := ask[*kmsg.JoinGroupResponse](s, "app", 1, r)
	s.must(kerr.ErrorForCode(joined.ErrorCode))
	return joined.MemberID
}

// commitOf commits an offset of a member of the group g, at its epoch or generation.
func (s *stage) commitOf(member string, epoch int32) error {
	r, t := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewOffsetCommitRequestTopic()
	r.Group, r.MemberID, r.Generation, t.Topic = "g", member, epoch, topic
	t.Partitions = append(t.Partitions, kmsg.NewOffsetCommitRequestTopicPartition())
	r.Topics = append(r.Topics, t)
	return kerr.ErrorForCode(ask[*kmsg.OffsetCommitResponse](s, "app", 1, r).Topics[0].Partitions[0].ErrorCode)
}

// beat sends a ConsumerGroupHeartbeat for a member of the group g, and returns its new epoch. Epoch 0 joins.
func (s *stage) beat(member, instance string, epoch int32) (int32, error) {
	s.t.Helper()
	s.coordinator("app", 0, "g")
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group, r.MemberID, r.MemberEpoch = "g", member, epoch
	if instance != "" {
		r.InstanceID = &instance
	}
	if epoch == 0 {
		r.RebalanceTimeoutMillis, r.SubscribedTopicNames, r.Topics = 60_000, []string{topic}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	answer := ask[*kmsg.ConsumerGroupHeartbeatResponse](s, "app", 1, r)
	return answer.MemberEpoch, kerr.ErrorForCode(answer.ErrorCode)
}

// beats sends a ConsumerGroupHeartbeat for a member of the group "g" and returns its new epoch. Epoch 0 joins and -1
// leaves. It fails the test if the heartbeat is rejected.
func (s *stage) beats(member, instance string, epoch int32) int32 {
	s.t.Helper()
	next, err := s.beat(member, instance, epoch)
	s.must(err)
	return next
}

// create sends a CreateTopics request for a topic with one partition.
func (s *stage) create(name string) error {
	r, t := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, 1, 1
	r.Topics = append(r.Topics, t)
	return kerr.ErrorForCode(ask[*kmsg.CreateTopicsResponse](s, "app", 1, r).Topics[0].ErrorCode)
}

// then returns a copy of b whose base sequence is first.
func (b sending) then(first int32) sending {
	b.first = first
	return b
}

// leader returns the node id of the topic's leader.
func (s *stage) leader() int {
	r, t := kmsg.NewPtrMetadataRequest(), kmsg.NewMetadataRequestTopic()
	t.Topic = new(topic)
	r.Topics = append(r.Topics, t)
	return int(ask[*kmsg.MetadataResponse](s, "asks", 1, r).Topics[0].Partitions[0].Leader)
}

// add sends AddPartitionsToTxn for partition 0 of p's topic in the transaction of p, as clients before KIP-890 do.
// It fails the test on an error.
func (s *stage) add(p sending) {
	s.t.Helper()
	request := kmsg.NewPtrAddPartitionsToTxnRequest()
	request.TransactionalID, request.ProducerID, request.ProducerEpoch = p.txid, p.id, p.epoch
	one := kmsg.NewAddPartitionsToTxnRequestTopic()
	one.Topic, one.Partitions = cmp.Or(p.topic, topic), []int32{0}
	request.Topics = append(request.Topics, one)
	got := ask[*kmsg.AddPartitionsToTxnResponse](s, p.client, 1, request)
	s.must(kerr.ErrorForCode(got.Topics[0].Partitions[0].ErrorCode))
}

func (s *stage) commit(p sending) error { return s.end(p, true) }

func (s *stage) end(p sending, commit bool) error {
	s.t.Helper()
	request := kmsg.NewPtrEndTxnRequest()
	request.TransactionalID, request.ProducerID, request.ProducerEpoch, request.Commit = p.txid, p.id, p.epoch, commit
	return kerr.ErrorForCode(ask[*kmsg.EndTxnResponse](s, p.client, 1, request).ErrorCode)
}

// events returns the events that the brokers have emitted so far.
func (s *stage) events() []event.Event {
	all := make([]event.Event, 1<<14)
	n, _ := s.ring.Read(0, all)
	return all[:n]
}

// ask returns the explanation of the record at an offset of the test topic's partition 0. It uses the brokers' events
// only if events is true.
func (s *stage) ask(offset int64, events bool) explain.Answer {
	s.t.Helper()
	question, err := explain.ParseQuestion(fmt.Sprintf("%s:0@%d", topic, offset))
	s.must(err)
	var all []event.Event
	if events {
		all = s.events()
	}
	return explain.Ask(s.t.Context(), s.client("asks"), all, []explain.Question{question})[0]
}

// history returns the history of the transactional id "pay", with or without the brokers' events.
func (s *stage) history(events bool) explain.History {
	s.t.Helper()
	k, err := explain.Gather(s.t.Context(), s.client("asks"), "pay")
	s.must(err)
	if events {
		k.Told = true
		k.Events = slices.DeleteFunc(s.events(), func(e event.Event) bool { return e.TransactionalID != "pay" })
	}
	return explain.Tell(k)
}

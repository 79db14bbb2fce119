package e2e

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// The large objects that the requests of TestFloods name.
const (
	largeName       = "large" // of the topic, the transactional id and the user
	largeClassic    = "classic"
	largeConsumer   = "consumer"
	largeShare      = "share"
	largePartitions = 200
	largeProducers  = 500 // of partition 0
	largeMembers    = 50
	largeEntries    = 1000 // ACLs, quotas, users, and the topics that a member subscribes to
)

// A floodWorld is a broker, limited to 1 GiB of memory, that contains the large objects.
type floodWorld struct {
	*process
	t    *testing.T
	conn floodConn

	topicID       [16]byte
	batch         []byte
	producerID    int64
	producerEpoch int16
	members       map[string]floodMember // one of each group
	sizes         []int                  // of the responses that describe the objects, at the start
}

type floodMember struct {
	id    string
	epoch int32
}

func startFloodWorld(t *testing.T) *floodWorld {
	t.Helper()
	args := []string{"serve", "-o", "json"}
	for _, setting := range []string{
		"log.dirs=" + t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0", "node.id=1", fmt.Sprint("auto.create.topics.enable=", *floodFull),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS", "oncelog.events=16384",
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2", "share.coordinator.state.topic.num.partitions=2",
		"group.initial.rebalance.delay.ms=0", "group.consumer.max.session.timeout.ms=1800000", "group.consumer.session.timeout.ms=1800000",
		"group.share.max.session.timeout.ms=1800000", "group.share.session.timeout.ms=1800000",
	} {
		args = append(args, "--set", setting)
	}
	broker := command(t, args...)
	if *floodProgram != "" {
		broker.Args[0] = *floodProgram
	}
	capped := exec.Command("prlimit", append([]string{"--data=1073741824", "--nofile=1024"}, broker.Args...)...)
	capped.Env = broker.Env
	w := &floodWorld{process: launchCommand(t, capped), t: t, members: map[string]floodMember{}, batch: floodBatch(record.NoProducer(), 1)}
	w.awaitBanner(t)
	w.conn = w.dial()
	w.createTopics()
	w.createTransaction()
	w.createClassicGroup()
	w.createOtherGroups()
	w.createEntries()
	w.sizes = w.describe()
	return w
}

// A floodConn is a connection whose methods return errors instead of failing the test.
type floodConn struct{ net.Conn }

func (w *floodWorld) dial() floodConn {
	w.t.Helper()
	c, err := net.Dial("tcp", w.Bootstrap)
	if err != nil {
		w.t.Fatalf("%v; the broker said:\n%s", err, w.lastLines())
	}
	w.t.Cleanup(func() { _ = c.Close() }) // it may be closed already
	return floodConn{c}
}

// lastLines returns the start of the fatal error in the broker's log if it crashed, and otherwise the last 1000 bytes of the log.
func (w *floodWorld) lastLines() string {
	said := w.errs.String()
	if at := strings.Index(said, "fatal error"); at >= 0 {
		return phrase.Shorten(said[at:], 200)
	}
	return said[max(0, len(said)-1000):]
}

// exchange sends a frame, and returns the response without its length.
func (c floodConn) exchange(frame []byte, timeout time.Duration) ([]byte, error) {
	if err := c.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if _, err := c.Write(frame); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return nil, err
	}
	response := make([]byte, binary.BigEndian.Uint32(size[:]))
	_, err := io.ReadFull(c, response)
	return response, err
}

func (c floodConn) ask(r kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	frame, err := c.exchange(kmsg.NewRequestFormatter().AppendRequest(nil, r, 1), timeout)
	if err != nil {
		return nil, err
	}
	_, body, err := protocol.ParseResponse(r.Key(), r.GetVersion(), frame)
	if err != nil {
		return nil, err
	}
	response := r.ResponseKind()
	response.SetVersion(r.GetVersion())
	return response, response.ReadFrom(body)
}

// setUp sends r to the broker and returns the response. It fails the test if the request fails or code, which extracts
// the response's error code, returns nonzero.
func setUp[R kmsg.Response](w *floodWorld, r kmsg.Request, code func(R) int16) R {
	w.t.Helper()
	response, err := w.conn.ask(r, hangs)
	if err != nil {
		w.t.Fatalf("%T: %v; the broker said:\n%s", r, err, w.lastLines())
	}
	if got := code(response.(R)); got != 0 {
		w.t.Fatalf("%T: error code %d", r, got)
	}
	return response.(R)
}

func floodBatch(options record.BuilderOptions, size int) []byte {
	b := record.NewBuilder(options)
	b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, size)})
	return b.Build()
}

func floodProduce(topic string, partition int32, batch []byte) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 9, Acks: 1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}}},
	}}
}

func produceCode(r *kmsg.ProduceResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode }

func (w *floodWorld) createTopics() {
	w.topicID = setUp(w, &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: largeName, NumPartitions: largePartitions, ReplicationFactor: 1}, {Topic: "other", NumPartitions: 1, ReplicationFactor: 1},
	}}, func(r *kmsg.CreateTopicsResponse) int16 { return r.Topics[0].ErrorCode }).Topics[0].TopicID
	for i := range int64(largeProducers) {
		setUp(w, floodProduce(largeName, 0, floodBatch(record.BuilderOptions{ProducerID: 1_000_000 + i}, 4000)), produceCode)
	}
	for i := range int32(largePartitions) {
		setUp(w, floodProduce(largeName, i, floodBatch(record.NoProducer(), 10_000)), produceCode)
	}
	for kind := range int8(2) { // this creates the topics of the coordinators
		setUp(w, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: largeName, CoordinatorType: kind},
			func(r *kmsg.FindCoordinatorResponse) int16 { return r.ErrorCode })
	}
}

func (w *floodWorld) createTransaction() {
	producer := setUp(w, &kmsg.InitProducerIDRequest{Version: 2, TransactionalID: new(largeName), TransactionTimeoutMillis: 900_000},
		func(r *kmsg.InitProducerIDResponse) int16 { return r.ErrorCode })
	w.producerID, w.producerEpoch = producer.ProducerID, producer.ProducerEpoch
	topic := kmsg.AddPartitionsToTxnRequestTopic{Topic: largeName}
	for i := range int32(largePartitions) {
		topic.Partitions = append(topic.Partitions, i)
	}
	setUp(w, &kmsg.AddPartitionsToTxnRequest{
		Version: 3, TransactionalID: largeName, ProducerID: w.producerID, ProducerEpoch: w.producerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{topic},
	}, func(r *kmsg.AddPartitionsToTxnResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
}

// commitOffsets commits an offset with 1000 bytes of metadata for each partition of the large test topic, for a group
// without members.
func (w *floodWorld) commitOffsets(group string) {
	topic := kmsg.OffsetCommitRequestTopic{Topic: largeName}
	metadata := strings.Repeat("m", 1000)
	for i := range int32(largePartitions) {
		topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: i, Metadata: &metadata})
	}
	setUp(w, &kmsg.OffsetCommitRequest{Version: 8, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{topic}},
		func(r *kmsg.OffsetCommitResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
}

// createClassicGroup creates a classic consumer group with largeMembers members and committed offsets. It gets all
// member ids first, so that the second rebalance waits for all members.
func (w *floodWorld) createClassicGroup() {
	w.commitOffsets(largeClassic)
	joins := make([]kmsg.JoinGroupRequest, largeMembers)
	for i := range joins {
		joins[i] = kmsg.JoinGroupRequest{
			Version: 5, Group: largeClassic, SessionTimeoutMillis: 1_800_000, RebalanceTimeoutMillis: 10_000, ProtocolType: "consumer",
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: largeName, Metadata: make([]byte, 2000)}},
		}
		required := func(r *kmsg.JoinGroupResponse) int16 { return r.ErrorCode - 79 } // MEMBER_ID_REQUIRED
		joins[i].MemberID = setUp(w, &joins[i], required).MemberID
	}
	w.rebalance(joins[:1]) // the first one waits for no member
	w.rebalance(joins)
}

// rebalance makes members join the classic group and get their assignments. The first member is the leader.
func (w *floodWorld) rebalance(joins []kmsg.JoinGroupRequest) {
	for i := range joins[1:] {
		if _, err := w.dial().Write(kmsg.NewRequestFormatter().AppendRequest(nil, &joins[i+1], 1)); err != nil {
			w.t.Fatal(err)
		}
	}
	joined := setUp(w, &joins[0], func(r *kmsg.JoinGroupResponse) int16 { return r.ErrorCode })
	w.members[largeClassic] = floodMember{joined.LeaderID, joined.Generation}
	for _, member := range joins {
		setUp(w, &kmsg.SyncGroupRequest{Version: 3, Group: largeClassic, Generation: joined.Generation, MemberID: member.MemberID},
			func(r *kmsg.SyncGroupResponse) int16 { return r.ErrorCode })
	}
}

func (w *floodWorld) createOtherGroups() {
	w.commitOffsets(largeConsumer)
	topics := []string{largeName}
	for i := range largeEntries {
		topics = append(topics, fmt.Sprint("missing", i))
	}
	for i := range largeMembers {
		w.join(fmt.Sprint("m", i), topics)
		topics = topics[:1]
	}
}

// join makes the member id join, or rejoin, the test's consumer group and share group with a subscription to topics.
// Requests generated afterwards use its id and epochs.
func (w *floodWorld) join(id string, topics []string) {
	consumer := setUp(w, &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: largeConsumer, MemberID: id, RebalanceTimeoutMillis: 1_800_000, SubscribedTopicNames: topics,
		Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}, func(r *kmsg.ConsumerGroupHeartbeatResponse) int16 { return r.ErrorCode })
	share := setUp(w, &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: largeShare, MemberID: id, SubscribedTopicNames: topics},
		func(r *kmsg.ShareGroupHeartbeatResponse) int16 { return r.ErrorCode })
	w.members[largeConsumer], w.members[largeShare] = floodMember{id, consumer.MemberEpoch}, floodMember{id, share.MemberEpoch}
}

// connect returns a new connection for c's request. If the request needs them, it first rejoins the groups and opens a
// share session.
func (w *floodWorld) connect(c floodCase) floodConn {
	w.t.Helper()
	conn, request := w.dial(), reflect.ValueOf(kmsg.RequestForKey(c.key)).Elem()
	if request.FieldByName("MemberEpoch").IsValid() || request.FieldByName("Generation").IsValid() {
		w.join(w.members[largeShare].id, []string{largeName})
	}
	if request.FieldByName("ShareSessionEpoch").IsValid() {
		begin := &kmsg.ShareFetchRequest{Version: 1, GroupID: new(largeShare), MemberID: new(w.members[largeShare].id), MaxBytes: 1}
		if _, err := conn.ask(begin, hangs); err != nil {
			w.t.Fatal(err)
		}
	}
	return conn
}

// createEntries creates ACLs, quotas and users.
func (w *floodWorld) createEntries() {
	acls := &kmsg.CreateACLsRequest{Version: 3}
	quotas, users := &kmsg.AlterClientQuotasRequest{}, &kmsg.AlterUserSCRAMCredentialsRequest{}
	for i := range largeEntries {
		name := largeName + strings.TrimPrefix(fmt.Sprint(i), "0")
		acls.Creations = append(acls.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + largeName, Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
		quotas.Entries = append(quotas.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &name}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1 << 30}},
		})
		users.Upsertions = append(users.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: name, Mechanism: 1, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: make([]byte, 32),
		})
	}
	setUp(w, acls, func(r *kmsg.CreateACLsResponse) int16 { return r.Results[0].ErrorCode })
	setUp(w, quotas, func(r *kmsg.AlterClientQuotasResponse) int16 { return r.Entries[0].ErrorCode })
	setUp(w, users, func(r *kmsg.AlterUserSCRAMCredentialsResponse) int16 { return r.Results[0].ErrorCode })
}

// describe returns the sizes in bytes of the responses that describe the broker's large test objects: topics, groups, a
// transaction, ACLs, quotas and users.
func (w *floodWorld) describe() (sizes []int) {
	w.t.Helper()
	for _, r := range []kmsg.Request{
		&kmsg.MetadataRequest{Version: 9},
		&kmsg.DescribeGroupsRequest{Groups: []string{largeClassic}},
		&kmsg.ConsumerGroupDescribeRequest{Groups: []string{largeConsumer}},
		&kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{largeShare}},
		&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{largeName}},
		&kmsg.DescribeACLsRequest{Version: 1, ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}, // 1 is "any"
		&kmsg.DescribeClientQuotasRequest{},
		&kmsg.DescribeUserSCRAMCredentialsRequest{},
	} {
		response, err := w.conn.exchange(kmsg.NewRequestFormatter().AppendRequest(nil, r, 1), hangs)
		if err != nil {
			w.t.Fatalf("%T: %v; the broker said:\n%s", r, err, w.lastLines())
		}
		sizes = append(sizes, len(response))
	}
	return sizes
}

// isIntact reports whether the descriptions of the broker's large test objects (topics, groups, ACLs and so on) still
// have between 90% and 150% of their initial size.
func (w *floodWorld) isIntact() bool {
	return slices.EqualFunc(w.describe(), w.sizes, func(now, first int) bool { return now > first*9/10 && now < first*3/2 })
}

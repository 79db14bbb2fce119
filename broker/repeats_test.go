package broker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/testutil"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

func describing(kind kmsg.ConfigResourceType, name string, times int) *kmsg.DescribeConfigsRequest {
	resource := []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
	return &kmsg.DescribeConfigsRequest{
		Version: 4, Resources: slices.Repeat(resource, times), IncludeSynonyms: true, IncludeDocumentation: true,
	}
}

func TestResponsePastTheBudgetNamesTheLimit(t *testing.T) {
	_, network := open(t, map[string]string{"node.id": "1", "oncelog.response.max.bytes": "1048576"})
	for times, want := range map[int]int16{5: 0, 500: kerr.PolicyViolation.Code} {
		got := testutil.Ask(t, network, describing(kmsg.ConfigResourceTypeBroker, "1", times), new(kmsg.DescribeConfigsResponse)).Resources
		if len(got) != times {
			t.Fatalf("%d results for %d resources", len(got), times)
		}
		for _, r := range got {
			named := strings.Contains(protocol.ValueOr(r.ErrorMessage, ""), "oncelog.response.max.bytes=1048576")
			if r.ErrorCode != want || r.ResourceName != "1" || named != (want != 0) || named != (len(r.Configs) == 0) {
				t.Fatalf("%d times: error code %d, %q, %d configs", times, r.ErrorCode, protocol.ValueOr(r.ErrorMessage, ""), len(r.Configs))
			}
		}
	}
}

func TestLargeResponsesFitTheBudget(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long; make test-all runs it")
	}
	b, network := open(t, nil)
	name := strings.Repeat("t", 100)
	topic := withTopic(t, b, name, 1)
	configs := testutil.Ask(t, network, describing(kmsg.ConfigResourceTypeTopic, name, 10_000), new(kmsg.DescribeConfigsResponse)).Resources
	if last := configs[9_999]; last.ErrorCode != 0 || len(last.Configs) == 0 {
		t.Errorf("DescribeConfigs of 10,000 topics: %s", protocol.ValueOr(last.ErrorMessage, ""))
	}

	offsets := &kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g"}}}
	for i := range 10_000 {
		asked := kmsg.OffsetFetchRequestGroupTopic{Topic: fmt.Sprint(name, i), Partitions: []int32{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}}
		offsets.Groups[0].Topics = append(offsets.Groups[0].Topics, asked)
	}
	testutil.Ask(t, network, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}, new(kmsg.FindCoordinatorResponse))
	if got := testutil.Ask(t, network, offsets, new(kmsg.OffsetFetchResponse)).Groups[0]; len(got.Topics) != 10_000 {
		t.Errorf("OffsetFetch of 100,000 partitions: error code %d", got.ErrorCode)
	}

	batch := batchOf(record.NoProducer(), strings.Repeat("v", 1_000_000))
	for range 60 {
		put(t, b, name, 0, batch, nil)
	}
	fetch := getting(12, topic, 0)
	fetch.MinBytes, fetch.MaxBytes = 55<<20, 100<<20
	fetch.MaxWaitMillis, fetch.Topics[0].Partitions[0].PartitionMaxBytes = 1, 100<<20
	if got := testutil.Ask(t, network, fetch, new(kmsg.FetchResponse)).Topics[0].Partitions[0]; len(got.RecordBatches) < 54<<20 {
		t.Errorf("Fetch of fetch.max.bytes: %d bytes, error code %d", len(got.RecordBatches), got.ErrorCode)
	}
}

// An OffsetCommit of 200 KB with a very long group name and 10,000 partitions exceeds the request limit and closes the
// connection. Each offset is stored with the name of its group, so it would write 300 MB.
func TestLongNamesCountForEachElement(t *testing.T) {
	b, _ := open(t, nil)
	withTopic(t, b, "t", 1)
	r := &kmsg.OffsetCommitRequest{Version: 8, Group: strings.Repeat("g", 30_000), Generation: -1}
	r.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 10_000)}}
	_, err := b.table.Serve(connected(t.Context()), kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)[4:], nil)
	if !errors.Is(err, protocol.ErrClose) || !strings.Contains(err.Error(), "the limit is") {
		t.Errorf("got %v", err)
	}
}

func TestTooManyChangesAreRefused(t *testing.T) {
	b, _ := open(t, nil)
	r := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000}
	for i := range maxChanges + 1 {
		r.Topics = append(r.Topics, kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("t", i), NumPartitions: 1, ReplicationFactor: 1})
	}
	got := ask(t, b, r, new(kmsg.CreateTopicsResponse)).Topics[0]
	if got.ErrorCode != kerr.PolicyViolation.Code || !strings.Contains(*got.ErrorMessage, "10000") || len(b.image().Topics()) > 0 {
		t.Errorf("error code %d, and %d topics exist", got.ErrorCode, len(b.image().Topics()))
	}
}

func TestTooManyProtocolsAreRefused(t *testing.T) {
	b, _ := open(t, nil)
	r := &kmsg.JoinGroupRequest{Version: 5, Group: "g", Protocols: make([]kmsg.JoinGroupRequestProtocol, maxProtocols+1)}
	if got := ask(t, b, r, new(kmsg.JoinGroupResponse)); got.ErrorCode != kerr.PolicyViolation.Code {
		t.Errorf("error code %d", got.ErrorCode)
	}
}

func TestAMemberThatRepeatsAllProtocolsIsRefused(t *testing.T) {
	b, _ := open(t, nil)
	for names, refused := range map[string]bool{"range range": true, "range sticky range": false, "range": false} {
		r := &kmsg.JoinGroupRequest{Version: 5, Group: "g", ProtocolType: "consumer", SessionTimeoutMillis: 10_000}
		for name := range strings.FieldsSeq(names) {
			r.Protocols = append(r.Protocols, kmsg.JoinGroupRequestProtocol{Name: name})
		}
		if got := ask(t, b, r, new(kmsg.JoinGroupResponse)).ErrorCode; (got == kerr.InconsistentGroupProtocol.Code) != refused {
			t.Errorf("%s: got code %d, want refused=%t", names, got, refused)
		}
	}
}

func TestFetchSessionsHaveAMemoryLimit(t *testing.T) {
	cache := newSessionCache()
	use := func(id, epoch, first, count int32) (int32, error) {
		r := &kmsg.FetchRequest{Version: 13, SessionID: id, SessionEpoch: epoch, Topics: make([]kmsg.FetchRequestTopic, 1)}
		for i := range count {
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: first + i})
		}
		plan, err := cache.useSession(r, 1000)
		cache.returnSession(plan, func(int) bool { return false })
		return plan.id, err
	}
	const most = maxSessionBytes / sessionPartitionBytes
	if id, err := use(0, 0, 0, most+1); id != 0 || err != nil {
		t.Errorf("too many partitions got the session %d and the error %v", id, err)
	}
	id, _ := use(0, 0, 0, most)
	if _, err := use(id, 1, most, 1); id == 0 || !errors.Is(err, kerr.FetchSessionIDNotFound) || cache.bytes != 0 {
		t.Errorf("session %d grew beyond the limit: %v, and %d bytes are counted", id, err, cache.bytes)
	}
	for range 9 {
		id, _ = use(0, 0, 0, most)
	}
	if id != 0 || cache.count() != 8 {
		t.Errorf("%d sessions of the largest size are kept", cache.count())
	}
}

func TestLastRepeatOfAPartitionCounts(t *testing.T) {
	b, _ := open(t, nil)
	topic := withTopic(t, b, "t", 2)
	part := func(partition int32, values ...string) kmsg.ProduceRequestTopicPartition {
		return kmsg.ProduceRequestTopicPartition{Partition: partition, Records: batchOf(record.NoProducer(), values...)}
	}
	produced := ask(t, b, &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{part(1, "a")}},
		{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{part(0, "a"), part(1, "a", "b"), part(0, "a", "b", "c")}},
	}}, new(kmsg.ProduceResponse)).Topics
	ends := []int64{topic.partitions[0].EndOffset(), topic.partitions[1].EndOffset()}
	if len(produced) != 1 || len(produced[0].Partitions) != 2 || !slices.Equal(ends, []int64{3, 2}) {
		t.Errorf("Produce: %+v, and the partitions end at %v", produced, ends)
	}

	deleted := ask(t, b, &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: 60_000, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 3}, {Offset: 1}}},
	}}, new(kmsg.DeleteRecordsResponse)).Topics[0].Partitions
	if len(deleted) != 1 || deleted[0].LowWatermark != 1 {
		t.Errorf("DeleteRecords: %+v", deleted)
	}

	added := ask(t, b, &kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: "x", Topics: []kmsg.AddPartitionsToTxnRequestTopic{
		{Topic: "t", Partitions: []int32{7, 7}},
	}}, new(kmsg.AddPartitionsToTxnResponse)).Topics[0].Partitions
	moved := ask(t, b, &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: slices.Repeat([]kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: "/other", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "t", Partitions: []int32{0}}}},
	}, 2)}, new(kmsg.AlterReplicaLogDirsResponse)).Topics[0].Partitions
	listed := ask(t, b, &kmsg.ListTransactionsRequest{StateFilters: []string{"x", "x"}}, new(kmsg.ListTransactionsResponse))
	if len(added) != 1 || len(moved) != 1 || len(listed.UnknownStateFilters) != 1 {
		t.Errorf("AddPartitionsToTxn: %+v; AlterReplicaLogDirs: %+v; ListTransactions: %v", added, moved, listed.UnknownStateFilters)
	}
}

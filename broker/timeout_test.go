package broker

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

// CreateTopics, CreatePartitions and DeleteTopics with a timeout of zero or less get REQUEST_TIMED_OUT and have no
// effect. With 1 ms they succeed. So a client that retries after REQUEST_TIMED_OUT never finds that its own topic
// already exists.
func TestShortTimeoutsAreAnsweredTruly(t *testing.T) {
	for _, timeout := range []int32{-1, 0, 1} {
		t.Run(fmt.Sprint(timeout, "_ms"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, _ := open(t, nil)
				want, partitions := int16(0), 3
				if timeout <= 0 {
					want, partitions = kerr.RequestTimedOut.Code, 1
				}
				expect := func(what string, code int16, exists bool) {
					t.Helper()
					if _, ok := b.image().Topic("t"); code != want || ok != exists {
						t.Errorf("%s: %v, the topic exists: %v; want %v, %v", what, kerr.ErrorForCode(code), ok, kerr.ErrorForCode(want), exists)
					}
				}
				create := kmsg.NewPtrCreateTopicsRequest()
				create.Version, create.TimeoutMillis = 7, timeout
				create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 1, ReplicationFactor: 1}}
				expect("CreateTopics", ask(t, b, create, kmsg.NewPtrCreateTopicsResponse()).Topics[0].ErrorCode, timeout > 0)
				if err := b.EnsureTopic(t.Context(), "t", 1); err != nil {
					t.Fatal(err)
				}
				grow := kmsg.NewPtrCreatePartitionsRequest()
				grow.Version, grow.TimeoutMillis = 3, timeout
				grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: 3}}
				expect("CreatePartitions", ask(t, b, grow, kmsg.NewPtrCreatePartitionsResponse()).Topics[0].ErrorCode, true)
				if topic, _ := b.image().Topic("t"); len(topic.Partitions) != partitions {
					t.Errorf("%d partitions, want %d", len(topic.Partitions), partitions)
				}
				remove := kmsg.NewPtrDeleteTopicsRequest()
				remove.Version, remove.TimeoutMillis = 6, timeout
				remove.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: new("t")}}
				expect("DeleteTopics", ask(t, b, remove, kmsg.NewPtrDeleteTopicsResponse()).Topics[0].ErrorCode, timeout <= 0)
			})
		})
	}
}

// DeleteRecords succeeds with a timeout of 0, which librdkafka's tests send, because Kafka deletes records before it
// checks the timeout.
func TestDeleteRecordsNeedsNoTimeout(t *testing.T) {
	b, _ := open(t, nil)
	if err := b.EnsureTopic(t.Context(), "t", 1); err != nil {
		t.Fatal(err)
	}
	newProducer(t, b, record.NoProducer(), 10, nil).produce(t)
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Version, req.TimeoutMillis = 2, 0
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}}}}
	got := ask(t, b, req, kmsg.NewPtrDeleteRecordsResponse()).Topics[0].Partitions[0]
	if got.ErrorCode != 0 || got.LowWatermark != 1 {
		t.Errorf("%v with low watermark %d, want success with 1", kerr.ErrorForCode(got.ErrorCode), got.LowWatermark)
	}
}

// A Produce request with a timeout of zero or less succeeds and stores its batch, even if it is the first of its
// partition. As recorded from Apache Kafka 4.3.1, the timeout applies only to replication.
func TestProduceNeedsNoTimeout(t *testing.T) {
	b, _ := open(t, nil)
	for i, timeout := range []int32{-1, 0, 1, 2} {
		topic := withTopic(t, b, fmt.Sprint("t", i), 1)
		r := kmsg.NewPtrProduceRequest()
		r.Version, r.Acks, r.TimeoutMillis = 12, -1, timeout
		r.Topics = []kmsg.ProduceRequestTopic{{Topic: topic.Name, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batchOf(record.NoProducer(), "a")}}}}
		got := ask(t, b, r, kmsg.NewPtrProduceResponse()).Topics[0].Partitions[0]
		if end := topic.partitions[0].EndOffset(); got.ErrorCode != 0 || end != 1 {
			t.Errorf("timeout %d ms: %v, log end %d; want success, 1", timeout, kerr.ErrorForCode(got.ErrorCode), end)
		}
	}
}

package broker

import (
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

// A Produce error that comes from the log includes the log start offset, and an error from the earlier checks has -1,
// as recorded from Apache Kafka 4.3.1.
func TestRefusedProduceNamesTheLogStart(t *testing.T) {
	b, _ := open(t, nil)
	withTopic(t, b, "t", 1)
	for range 3 {
		if got := put(t, b, "t", 0, batchOf(record.NoProducer(), "a"), nil); got.ErrorCode != 0 {
			t.Fatal(kerr.ErrorForCode(got.ErrorCode))
		}
	}
	trim := kmsg.NewPtrDeleteRecordsRequest()
	trim.Version, trim.TimeoutMillis = 2, 5000
	trim.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 2}}}}
	if got := ask(t, b, trim, kmsg.NewPtrDeleteRecordsResponse()).Topics[0].Partitions[0]; got.ErrorCode != 0 || got.LowWatermark != 2 {
		t.Fatalf("log start %d, %v", got.LowWatermark, kerr.ErrorForCode(got.ErrorCode))
	}
	future := record.NewBuilder(record.NoProducer())
	future.Append(record.Record{Timestamp: time.Now().Add(30 * 24 * time.Hour).UnixMilli()})
	sound := batchOf(record.NoProducer(), "a")
	spoiled := batchOf(record.NoProducer(), "a")
	spoiled[len(spoiled)-1] ^= 1
	based := batchOf(record.NoProducer(), "a")
	based.SetBaseOffset(5)
	if got := put(t, b, "t", 0, batchOf(record.BuilderOptions{ProducerID: 7, ProducerEpoch: 3}, "a"), nil); got.ErrorCode != 0 {
		t.Fatal(kerr.ErrorForCode(got.ErrorCode))
	}
	for _, c := range []struct {
		name  string
		batch record.Batch
		want  *kerr.Error
		start int64
	}{
		{"a base offset", based, kerr.InvalidRecord, 2},
		{"a time to come", future.Build(), kerr.InvalidTimestamp, 2},
		{"an old epoch", batchOf(record.BuilderOptions{ProducerID: 7, ProducerEpoch: 2}, "a"), kerr.InvalidProducerEpoch, 2},
		{"a gap", batchOf(record.BuilderOptions{ProducerID: 7, ProducerEpoch: 3, BaseSequence: 9}, "a"), kerr.OutOfOrderSequenceNumber, 2},
		{"a cut batch", sound[:len(sound)-1], kerr.InvalidRecord, -1},
		{"two batches", append(batchOf(record.NoProducer(), "a"), sound...), kerr.InvalidRecord, -1},
		{"a wrong checksum", spoiled, kerr.CorruptMessage, -1},
		{"a large batch", batchOf(record.NoProducer(), string(make([]byte, 2<<20))), kerr.MessageTooLarge, -1},
	} {
		got := put(t, b, "t", 0, c.batch, nil)
		if got.ErrorCode != c.want.Code || got.LogStartOffset != c.start || got.BaseOffset != -1 {
			t.Errorf("%s: %v, log start %d, base offset %d; want %v, %d, -1", c.name, kerr.ErrorForCode(got.ErrorCode), got.LogStartOffset, got.BaseOffset, c.want, c.start)
		}
	}
}

// Produce with an invalid acks value fails with INVALID_REQUIRED_ACKS, but with UNKNOWN_TOPIC_OR_PARTITION if the topic
// does not exist, because Kafka looks up the topic first.
func TestProduceWithUnknownAcks(t *testing.T) {
	b, _ := open(t, nil)
	withTopic(t, b, "t", 1)
	for topic, want := range map[string]*kerr.Error{"t": kerr.InvalidRequiredAcks, "other": kerr.UnknownTopicOrPartition} {
		r := kmsg.NewPtrProduceRequest()
		r.Version, r.Acks = 12, 5
		r.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batchOf(record.NoProducer(), "a")}}}}
		if got := ask(t, b, r, kmsg.NewPtrProduceResponse()).Topics[0].Partitions[0].ErrorCode; got != want.Code {
			t.Errorf("topic %s: %v, want %v", topic, kerr.ErrorForCode(got), want)
		}
	}
}

// A transactional batch without a producer id belongs to no transaction, so it needs no coordinator and blocks no
// consumer. With producer epoch -1, any sequence is accepted, and a retry is deduplicated.
func TestProduceOfHalfAProducer(t *testing.T) {
	b, _ := open(t, nil)
	topic := withTopic(t, b, "t", 1)
	none := record.NoProducer()
	none.Transactional = true
	if got := put(t, b, "t", 0, batchOf(none, "a"), new("shop")); got.ErrorCode != 0 || got.BaseOffset != 0 {
		t.Fatalf("without a producer id: %+v", got)
	}
	if got := topic.partitions[0].LastStableOffset(); got != 1 {
		t.Errorf("last stable offset %d, want 1", got)
	}
	for _, c := range []struct {
		sequence int32
		offset   int64
	}{{5, 1}, {5, 1}, {0, 2}, {math.MaxInt32, 3}, {0, 2}} {
		got := put(t, b, "t", 0, batchOf(record.BuilderOptions{ProducerID: 9, ProducerEpoch: -1, BaseSequence: c.sequence}, "a"), nil)
		if got.ErrorCode != 0 || got.BaseOffset != c.offset {
			t.Errorf("epoch -1, sequence %d: offset %d, %v; want %d", c.sequence, got.BaseOffset, kerr.ErrorForCode(got.ErrorCode), c.offset)
		}
	}
}

package logfetch

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/record"
)

// Verify returns an error if b, a batch of the given partition, has a wrong checksum.
func Verify(b record.Batch, topic string, partition int32) error {
	if b.CRC() != b.Checksum() {
		return fmt.Errorf("%s-%d: the batch at offset %d has a wrong checksum", topic, partition, b.BaseOffset())
	}
	return nil
}

// EachRecord calls each for the records of b, a batch of the given partition, starting at offset from. It stops at the first error.
func EachRecord(b record.Batch, topic string, partition int32, from int64, each func(*kgo.Record) error) error {
	attrs := kgo.RecordAttrsOpts{Codec: kgo.CompressionCodecType(b.Codec()), Transactional: b.IsTransactional()}
	if b.LogAppendTime() {
		attrs.TimestampType = 1
	}
	for one, err := range b.Records(nil) {
		if err != nil {
			return fmt.Errorf("%s-%d: the batch at offset %d: %w", topic, partition, b.BaseOffset(), err)
		}
		if one.Offset < from {
			continue
		}
		converted := &kgo.Record{
			Topic: topic, Partition: partition, Offset: one.Offset, Timestamp: time.UnixMilli(one.Timestamp),
			Key: one.Key, Value: one.Value, Attrs: kgo.NewRecordAttrs(attrs),
			ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch(), LeaderEpoch: b.LeaderEpoch(),
		}
		for _, h := range one.Headers {
			converted.Headers = append(converted.Headers, kgo.RecordHeader(h))
		}
		if err := each(converted); err != nil {
			return err
		}
	}
	return nil
}

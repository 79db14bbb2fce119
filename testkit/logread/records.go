package logread

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/logfetch"
	"github.com/oncelog/oncelog/protocol/record"
)

// Records calls each for the committed records of a partition, from offset from up to the first open transaction, where
// read_committed consumers also stop. An error from each stops the read. It decompresses one batch at a time; a record
// that the caller keeps retains the memory of its batch or response.
func Records(
	ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, partition int32, from int64, each func(*kgo.Record) error,
) (Ends, error) {
	p, err := partitionOf(topic, partition)
	if err != nil {
		return Ends{}, err
	}
	r := reader{topic: topic.Topic, partition: partition, next: from, each: each}
	empty := false
	for {
		requested := r.next
		response, err := fetch(ctx, client, topic.ID, &p, requested, logfetch.ReadCommitted)
		if err != nil {
			return Ends{}, err
		}
		err = r.readResponse(ctx, response)
		ends := Ends{response.LogStartOffset, response.LastStableOffset, response.HighWatermark, r.next}
		if err != nil || r.next >= ends.LastStable {
			return ends, err
		}
		if r.next == requested && empty { // compaction has left nothing up to the end
			ends.Read = ends.LastStable
			return ends, nil
		}
		empty = r.next == requested
	}
}

// A reader passes the committed records of one partition to each.
type reader struct {
	topic     string
	partition int32
	next      int64 // the offset of the next record to pass to each
	each      func(*kgo.Record) error
}

// readResponse passes the committed records of a Fetch response to r.each and advances r.next, skipping aborted and
// control batches. It avoids kgo.ProcessFetchPartition for current batches, because that decompresses the whole
// response in one step.
func (r *reader) readResponse(ctx context.Context, response *kmsg.FetchResponseTopicPartition) error {
	aborts := logfetch.AbortsOf(response)
	for len(response.RecordBatches) > 0 && ctx.Err() == nil {
		b, err := record.Peek(response.RecordBatches)
		if err != nil {
			return r.readRest(response)
		}
		if err := logfetch.Verify(b, r.topic, r.partition); err != nil {
			return err
		}
		if aborted := aborts.Next(b); !aborted && !b.IsControl() {
			if err := r.readBatch(b); err != nil {
				return err
			}
		}
		r.next = max(r.next, b.NextOffset())
		response.RecordBatches = response.RecordBatches[b.Size():]
	}
	return ctx.Err()
}

// readRest passes to r.each any records in the rest of a response that is not a whole batch: a truncated end, or
// messages in the formats before Kafka 0.11.
func (r *reader) readRest(response *kmsg.FetchResponseTopicPartition) error {
	options := kgo.ProcessFetchPartitionOpts{Offset: r.next, IsolationLevel: kgo.ReadCommitted(), Topic: r.topic, Partition: r.partition}
	found, next := kgo.ProcessFetchPartition(options, response, kgo.DefaultDecompressor(), nil)
	if found.Err != nil {
		return found.Err
	}
	for _, one := range found.Records {
		r.next = one.Offset
		if err := r.each(one); err != nil {
			return err
		}
	}
	r.next = next
	return nil
}

func (r *reader) readBatch(b record.Batch) error {
	return logfetch.EachRecord(b, r.topic, r.partition, r.next, func(one *kgo.Record) error {
		r.next = one.Offset
		return r.each(one)
	})
}

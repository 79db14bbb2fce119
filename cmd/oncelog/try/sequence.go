package try

import (
	"fmt"
	"hash/fnv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

// A numberedBatch is a batch of an idempotent producer.
type numberedBatch struct {
	id      batchID
	content uint64 // a hash of the keys and values, which a retry has again
	refused bool   // the broker answered with an error that it gives before it appends
}

// A batchID has what a broker compares to find the duplicates in a partition.
type batchID struct {
	producer    int64
	epoch       int16
	first, last int32 // sequences
}

// numberedLocked describes a batch of a Produce request; nil if its producer is not idempotent.
func (t *traffic) numberedLocked(b record.Batch) *numberedBatch {
	if b.ProducerID() < 0 {
		return nil
	}
	content := fnv.New64a()
	for r, err := range b.Records(&t.decoding) {
		if err != nil {
			return nil // the broker refuses it
		}
		fmt.Fprintf(content, "%d %s%d %s", len(r.Key), r.Key, len(r.Value), r.Value)
	}
	return &numberedBatch{id: batchID{b.ProducerID(), b.ProducerEpoch(), b.BaseSequence(), b.LastSequence()}, content: content.Sum64()}
}

// producedLocked notes where the batches of a request end, and which ones the broker has refused.
// Each partition has its own error code.
func (t *traffic) producedLocked(l *Line, r *kmsg.ProduceResponse) {
	codes, bases := map[topicPartition]int16{}, map[topicPartition]int64{}
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			at := topicPartition{t.nameLocked(topic.Topic, topic.TopicID), p.Partition}
			codes[at], bases[at] = p.ErrorCode, p.BaseOffset
		}
	}
	for _, p := range l.Parts {
		at := topicPartition{p.Topic, p.Partition}
		code := codes[at]
		if code == 0 {
			t.produced[at] = max(t.produced[at], bases[at]+int64(p.Records))
		}
		if p.batch != nil {
			p.batch.refused = code != 0 && code != kerr.RequestTimedOut.Code && code != kerr.NotEnoughReplicasAfterAppend.Code
		}
	}
}

// findReusedSequence names two batches for a partition of the topic, with the same id and different records; "" if
// there are none. The broker has answered the second one and refused neither, so it has stored only one of them.
func findReusedSequence(story []Line, topic string) string {
	type place struct {
		partition int32
		batchID
	}
	before := map[place]Part{}
	for i := range story {
		for _, p := range story[i].Parts {
			if p.Topic != topic || p.batch == nil || p.batch.refused || story[i].unsent() {
				continue
			}
			at := place{p.Partition, p.batch.id}
			old, seen := before[at]
			if !seen {
				before[at] = p
			} else if old.batch.content != p.batch.content && story[i].AnsweredMs > 0 {
				return fmt.Sprintf("In %s-%d, two different batches had sequence %d: one with %s, and one with %s.",
					topic, p.Partition, at.first, listOf(old.Keys, old.Records), listOf(p.Keys, p.Records))
			}
		}
	}
	return ""
}

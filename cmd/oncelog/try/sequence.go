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
	content uint64 // a hash of the keys and values, which is the same in a retry
	refused bool   // the broker rejected it before appending it
}

// A batchID holds the fields that a broker compares to detect duplicates in a partition.
type batchID struct {
	producer    int64
	epoch       int16
	first, last int32 // sequences
}

// numberedLocked returns the producer ID, epoch, sequences and content hash of a produced batch, or nil if its producer
// is not idempotent or it cannot be decoded.
func (t *traffic) numberedLocked(b record.Batch) *numberedBatch {
	if b.ProducerID() < 0 {
		return nil
	}
	content := fnv.New64a()
	for r, err := range b.Records(&t.decoding) {
		if err != nil {
			return nil // the broker rejects it
		}
		fmt.Fprintf(content, "%d %s%d %s", len(r.Key), r.Key, len(r.Value), r.Value)
	}
	return &numberedBatch{id: batchID{b.ProducerID(), b.ProducerEpoch(), b.BaseSequence(), b.LastSequence()}, content: content.Sum64()}
}

// producedLocked processes the response r to the Produce request l: for each partition, it records the new end offset,
// or whether the broker rejected the batch.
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

// findReusedSequence searches story, the recorded requests of a run, for two batches for one partition of topic that
// have the same producer and sequences but different records. It returns a sentence that describes them, or "". The
// broker responded to the second and rejected neither, so it stored only one of them.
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

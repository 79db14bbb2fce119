package try

import (
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/apiname"
	"github.com/oncelog/oncelog/protocol/record"
)

// numberedLocked returns the producer ID, epoch, sequences and content hash of a produced batch, or nil if its producer
// is not idempotent or it cannot be decoded.
func (t *traffic) numberedLocked(b record.Batch) *story.NumberedBatch {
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
	id := story.BatchID{Producer: b.ProducerID(), Epoch: b.ProducerEpoch(), First: b.BaseSequence(), Last: b.LastSequence()}
	return &story.NumberedBatch{ID: id, Content: content.Sum64()}
}

// producedLocked processes the response r to the Produce request l: for each partition, it records the new end offset,
// or whether the broker rejected the batch.
func (t *traffic) producedLocked(l *story.Line, r *kmsg.ProduceResponse) {
	codes, bases := map[story.TopicPartition]int16{}, map[story.TopicPartition]int64{}
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			at := story.At(t.nameLocked(topic.Topic, topic.TopicID), p.Partition)
			codes[at], bases[at] = p.ErrorCode, p.BaseOffset
		}
	}
	l.Parts = slices.Clone(l.Parts) // copies of the story share them
	for i, p := range l.Parts {
		at := story.At(p.Topic, p.Partition)
		code := codes[at]
		l.Parts[i].Failed = code != 0 || l.AtResponse && p.Failed
		if code == 0 {
			t.produced[at] = max(t.produced[at], bases[at]+int64(p.Records))
		}
		if code != 0 && code != kerr.RequestTimedOut.Code && code != kerr.NotEnoughReplicasAfterAppend.Code {
			l.Parts[i].Rejected = apiname.OfError(code)
		}
	}
}

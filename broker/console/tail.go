package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// What is read and shown of the end of a log, at most.
const (
	maxBatches   = 40       // of a partition
	fewBatches   = 4        // of a partition, where there are many
	allBatches   = 4000     // of all partitions, unless each has few
	maxRecords   = 3        // of a batch
	maxText      = 80       // bytes of a key or value
	maxInflated  = 64 << 10 // of a compressed batch; a larger one shows no records
	fetchBytes   = 96 << 10 // of a partition at a time
	fetchAll     = 4 << 20  // of a node at a time
	fetchRounds  = 4        // of which each begins nearer to the end
	firstStretch = 512      // offsets before the end, where the first round begins
)

// A tail is the newest batches of a partition, without a gap up to next. What lies
// below the high watermark does not change, so only what is new is read, unless the
// leader changed, and with it perhaps the log (unclean election).
type tail struct {
	epoch   int32
	next    int64
	batches []Batch
	// What the leader said last; known is false before it has said anything.
	known              bool
	start, stable, end int64
}

// remember notes what the leader has said, or says again what it said last.
func (t *tail) remember(p *Partition, most int) {
	if p.HighWatermark >= 0 {
		t.known, t.start, t.stable, t.end = true, p.LogStartOffset, p.LastStableOffset, p.HighWatermark
	} else if t.known {
		p.LogStartOffset, p.LastStableOffset, p.HighWatermark, p.LogEndOffset = t.start, t.stable, t.end, t.end
	}
	p.Batches = t.shown(p.LogStartOffset, most)
}

// askBatches reads the tails up to the high watermark. A round reads a bounded
// stretch of each; where that does not reach the end, the next round begins nearer
// to it and what was read is dropped.
func (n *node) askBatches(ctx context.Context) error {
	stretch := int64(firstStretch)
	for range fetchRounds {
		var behind []*led
		for _, l := range n.led {
			if l.tail.begin(l.Partition, stretch) {
				behind = append(behind, l)
			}
		}
		if len(behind) == 0 {
			break
		}
		if err := n.fetch(ctx, behind); err != nil {
			return err
		}
		stretch = max(stretch/8, 1)
	}
	return nil
}

// begin prepares a tail for the next round. false: it has all.
func (t *tail) begin(p *Partition, stretch int64) bool {
	if p.HighWatermark < 0 {
		return false // the leader did not answer for it
	}
	from := max(p.HighWatermark-stretch, p.LogStartOffset)
	if t.epoch != p.LeaderEpoch || t.next > p.HighWatermark || t.next < from {
		*t = tail{epoch: p.LeaderEpoch, next: from}
	}
	return t.next < p.HighWatermark
}

// fetch reads some of the partitions from where their tails end.
func (n *node) fetch(ctx context.Context, of []*led) error {
	request := kmsg.NewPtrFetchRequest()
	request.MaxWaitMillis, request.MinBytes, request.MaxBytes, request.SessionEpoch, request.IsolationLevel = 0, 0, fetchAll, -1, readUncommitted
	byTopic(of, func(name string, of []*led) {
		topic := protocol.Append(&request.Topics)
		topic.Topic, topic.TopicID = name, of[0].id
		for _, l := range of {
			p := protocol.Append(&topic.Partitions)
			p.Partition, p.FetchOffset, p.PartitionMaxBytes = l.partition, l.tail.next, fetchBytes
		}
	})
	answer, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		return err
	}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if l := n.find(cmp.Or(t.Topic, n.names[t.TopicID]), p.Partition); l != nil && p.ErrorCode == 0 {
				l.tail.take(p.RecordBatches, n.cfg.Text.reader(l.topic, l.id, l.internal))
				l.HighWatermark, l.LastStableOffset = max(l.HighWatermark, p.HighWatermark), max(l.LastStableOffset, p.LastStableOffset)
			}
		}
	}
	return nil
}

// take adds the whole batches of an answer.
func (t *tail) take(raw []byte, show reader) {
	for _, b := range batchesFrom(t.next, raw, show) {
		t.next = b.Last + 1
		t.batches = append(t.batches, b)
	}
	if extra := len(t.batches) - maxBatches; extra > 0 {
		t.batches = append(t.batches[:0], t.batches[extra:]...)
	}
}

// A reader makes text of a key or value. nil: records are not shown.
type reader func(key bool, b []byte) string

// A Text makes text of a key or value of a topic with its schema. It returns other bytes as they are.
// It may remember schemas only for the same life: after a reset, a topic of the same name can have others with the same ids.
type Text func(topic string, life [16]byte, key bool, b []byte) []byte

// reader is the one for a topic.
func (text Text) reader(topic string, life [16]byte, internal bool) reader {
	if internal {
		return nil
	}
	return func(key bool, b []byte) string {
		if text != nil {
			b = text(topic, life, key, b)
		}
		return shorten(b)
	}
}

// forClient is the reader for one client. It has a life of its own: a client stays with the first topic that it finds by a name.
func (text Text) forClient(topic string) reader {
	var life [16]byte
	rand.Read(life[:]) // it never fails
	return text.reader(topic, life, false)
}

// batchesFrom reads whole batches, without those that lie before an offset.
func batchesFrom(offset int64, raw []byte, show reader) (all []Batch) {
	buffers := &record.Buffers{MaxBytes: maxInflated}
	for len(raw) > 0 {
		b, err := record.Peek(raw)
		if err != nil {
			break // the last one of an answer may be cut
		}
		raw = raw[b.Size():]
		if b.NextOffset() > offset {
			all = append(all, batchOf(b, show, buffers))
		}
	}
	return all
}

// batchOf reads the header, and the first few records.
func batchOf(b record.Batch, show reader, buffers *record.Buffers) Batch {
	one := Batch{
		Base: b.BaseOffset(), Last: b.LastOffset(), ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch(),
		Sequence: b.BaseSequence(), LastSequence: b.LastSequence(), LeaderEpoch: b.LeaderEpoch(), Transactional: b.IsTransactional(), Outcome: "plain", CRC: b.CRC(),
	}
	if b.BaseSequence() < 0 {
		one.LastSequence = -1
	}
	if control, ok, err := b.Control(); ok && err == nil {
		one.Control = "abort"
		if control.Commit {
			one.Control = "commit"
		}
	}
	if b.IsControl() || show == nil {
		return one
	}
	for r, err := range b.Records(buffers) {
		if err != nil || len(one.Records) == maxRecords {
			break // too large to be looked into, or of a codec that is not known here
		}
		one.Records = append(one.Records, Record{r.Offset, show(true, r.Key), show(false, r.Value)})
	}
	return one
}

// shorten makes text of bytes.
func shorten(b []byte) string {
	if len(b) <= maxText {
		return strings.ToValidUTF8(string(b), "\uFFFD")
	}
	cut := maxText
	for cut > maxText-utf8.UTFMax && !utf8.RuneStart(b[cut]) {
		cut--
	}
	return fmt.Sprintf("%s… (%d bytes)", strings.ToValidUTF8(string(b[:cut]), "\uFFFD"), len(b))
}

// shown copies the newest of the batches that are there still, and says what became of each: a
// transaction's outcome is the next marker of its producer.
func (t *tail) shown(logStart int64, most int) []Batch {
	shown := append([]Batch{}, t.batches[max(len(t.batches)-most, 0):]...)
	shown = slices.DeleteFunc(shown, func(b Batch) bool { return b.Last < logStart })
	settle(shown)
	return shown
}

// aborted is the Outcome of the batches of an aborted transaction.
const aborted = "aborted"

// settle fills in Outcome, from the end: batches before a marker are settled by it.
func settle(batches []Batch) {
	outcome := map[int64]string{}
	for i := len(batches) - 1; i >= 0; i-- {
		b := &batches[i]
		switch {
		case b.Control == "commit":
			outcome[b.ProducerID], b.Outcome = "committed", "committed"
		case b.Control == "abort":
			outcome[b.ProducerID], b.Outcome = aborted, aborted
		case b.Transactional && outcome[b.ProducerID] != "":
			b.Outcome = outcome[b.ProducerID]
		case b.Transactional:
			b.Outcome = "open"
		}
	}
}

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

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// Limits on reading and showing the end of a log.
const (
	maxBatches   = 40       // of a partition
	fewBatches   = 4        // of a partition, where there are many
	allBatches   = 4000     // of all partitions, unless each has few
	maxRecords   = 3        // of a batch
	maxText      = 80       // bytes of a key or value
	maxInflated  = 64 << 10 // of a compressed batch; a larger one shows no records
	fetchBytes   = 96 << 10 // of a partition at a time
	fetchAll     = 4 << 20  // of a node at a time
	fetchRounds  = 4        // each starts nearer to the end
	firstStretch = 512      // offsets before the end, where the first round begins
)

// A tail caches the newest batches of a partition, without a gap up to next. Data below the high watermark does not
// change, so only new batches are read, unless the leader has changed, and with it perhaps the log (unclean election).
type tail struct {
	epoch   int32
	next    int64
	batches []Batch
	// The offsets that the leader last reported; known is false until it has.
	known              bool
	start, stable, end int64
}

// remember caches the offsets of p in t or, if the leader did not report them this time, restores them from t. It also
// sets p.Batches to the newest limit batches in t.
func (t *tail) remember(p *Partition, limit int) {
	if p.HighWatermark >= 0 {
		t.known, t.start, t.stable, t.end = true, p.LogStartOffset, p.LastStableOffset, p.HighWatermark
	} else if t.known {
		p.LogStartOffset, p.LastStableOffset, p.HighWatermark, p.LogEndOffset = t.start, t.stable, t.end, t.end
	}
	p.Batches = t.shown(p.LogStartOffset, limit)
}

// queryBatches extends the cached newest batches of each partition that the broker leads up to the high watermark. Each
// attempt fetches a bounded range; if that does not reach the end, the next starts nearer to it and drops the batches
// read so far. A partition that the leader does not serve yet keeps its range for the next query.
func (n *node) queryBatches(ctx context.Context) error {
	stretch, behind := int64(firstStretch), slices.Clone(n.led)
	for _, l := range n.led {
		if l.ledger.shrunk && l.known() {
			*l.tail, l.ledger.shrunk = tail{}, false
		}
	}
	for range fetchRounds {
		behind = slices.DeleteFunc(behind, func(l *led) bool { return !l.tail.begin(l.Partition, stretch) })
		if len(behind) == 0 {
			break
		}
		var err error
		if behind, err = n.fetch(ctx, behind); err != nil {
			return err
		}
		stretch = max(stretch/8, 1)
	}
	return nil
}

// begin prepares t, the cache of p's newest batches, for a fetch of at most the last stretch offsets, and reports
// whether there is anything to fetch. It empties t if the leader epoch has changed or t ends outside that range.
func (t *tail) begin(p *Partition, stretch int64) bool {
	if p.HighWatermark < 0 {
		return false // the leader did not report its offsets
	}
	from := max(p.HighWatermark-stretch, p.LogStartOffset)
	if t.epoch != p.LeaderEpoch || t.next > p.HighWatermark || t.next < from {
		*t = tail{epoch: p.LeaderEpoch, next: from}
	}
	return t.next < p.HighWatermark
}

// fetch sends one Fetch for the partitions in of, each from the end of its cached batches, and appends the returned
// batches to those caches. It returns the partitions that the leader has served.
func (n *node) fetch(ctx context.Context, of []*led) (served []*led, err error) {
	request := kmsg.NewPtrFetchRequest()
	request.MaxWaitMillis, request.MinBytes, request.MaxBytes, request.SessionEpoch, request.IsolationLevel = 0, 0, fetchAll, -1, readUncommitted
	fetching.MarkInspection(request)
	byTopic(of, func(name string, of []*led) {
		topic := protocol.Append(&request.Topics)
		topic.Topic, topic.TopicID = name, of[0].id
		for _, l := range of {
			p := protocol.Append(&topic.Partitions)
			p.Partition, p.FetchOffset, p.PartitionMaxBytes = l.partition, l.tail.next, fetchBytes
		}
	})
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return nil, err
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if l := n.find(cmp.Or(t.Topic, n.names[t.TopicID]), p.Partition); l != nil && p.ErrorCode == 0 {
				if p.HighWatermark > l.tail.next {
					served = append(served, l)
				}
				l.ledger.take(l.tail.next, p.RecordBatches, p.HighWatermark)
				l.tail.take(p.RecordBatches, n.cfg.Text.formatter(l.topic, l.id, l.internal))
				l.HighWatermark, l.LastStableOffset = max(l.HighWatermark, p.HighWatermark), max(l.LastStableOffset, p.LastStableOffset)
			}
		}
	}
	return served, nil
}

// take appends the complete batches in raw, from a Fetch response, to the cache t, and keeps only the newest
// maxBatches. show formats their records.
func (t *tail) take(raw []byte, show formatter) {
	for _, b := range batchesFrom(t.next, raw, show) {
		t.next = b.Last + 1
		t.batches = append(t.batches, b)
	}
	if extra := len(t.batches) - maxBatches; extra > 0 {
		t.batches = append(t.batches[:0], t.batches[extra:]...)
	}
}

// A formatter converts a key or value to display text. If it is nil, records are not shown.
type formatter func(key bool, b []byte) string

// A Text decodes a key or value of a topic to text, using its schema. It returns other bytes unchanged. It may cache
// schemas only per incarnation, which identifies this creation of the topic: after a reset, a topic of the same name
// can have other schemas with the same IDs.
type Text func(topic string, incarnation [16]byte, key bool, b []byte) []byte

// formatter returns a function that decodes and shortens the keys and values of a topic for display. incarnation tells
// apart topics of the same name, for caching schemas. It returns nil for an internal topic, whose records are not
// shown.
func (text Text) formatter(topic string, incarnation [16]byte, internal bool) formatter {
	if internal {
		return nil
	}
	return func(key bool, b []byte) string {
		if text != nil {
			b = text(topic, incarnation, key, b)
		}
		return shorten(b)
	}
}

// forClient returns a formatter for the records that one Kafka client reads from topic. It gets its own schema cache,
// through a random topic ID, because a client stays with the first topic that it finds under a name.
func (text Text) forClient(topic string) formatter {
	var incarnation [16]byte
	rand.Read(incarnation[:]) // it never fails
	return text.formatter(topic, incarnation, false)
}

// batchesFrom decodes the complete batches in raw, and skips those that end before offset.
func batchesFrom(offset int64, raw []byte, show formatter) (all []Batch) {
	buffers := &record.Buffers{MaxBytes: maxInflated}
	for len(raw) > 0 {
		b, err := record.Peek(raw)
		if err != nil {
			break // the last batch of a response may be truncated
		}
		raw = raw[b.Size():]
		if b.NextOffset() > offset {
			all = append(all, batchOf(b, show, buffers))
		}
	}
	return all
}

// batchOf converts the header of b to a Batch, with its first few records unless show is nil.
func batchOf(b record.Batch, show formatter, buffers *record.Buffers) Batch {
	one := Batch{
		Base: b.BaseOffset(), Last: b.LastOffset(), ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch(),
		Sequence: b.BaseSequence(), LastSequence: b.LastSequence(), LeaderEpoch: b.LeaderEpoch(), Transactional: b.IsTransactional(), Outcome: "plain", CRC: b.CRC(),
	}
	one.Compacted = b.NextOffset() - b.BaseOffset() - int64(b.Count())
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
			break // too large to decompress, or an unknown codec
		}
		one.Records = append(one.Records, Record{Offset: r.Offset, Key: show(true, r.Key), Value: show(false, r.Value)})
	}
	return one
}

// shorten returns b as a string, with invalid UTF-8 replaced by U+FFFD. If b is longer than maxText bytes, it is
// truncated and followed by its size.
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

// shown returns a copy of the newest limit batches, without those that end before logStart, and with the transaction
// outcome of each set from its producer's next marker.
func (t *tail) shown(logStart int64, limit int) []Batch {
	shown := append([]Batch{}, t.batches[max(len(t.batches)-limit, 0):]...)
	shown = slices.DeleteFunc(shown, func(b Batch) bool { return b.Last < logStart })
	settle(shown)
	return shown
}

// aborted is the Outcome of the batches of an aborted transaction.
const aborted = "aborted"

// settle sets the Outcome of each transactional batch from the next marker of its producer in batches, or to "open" if
// there is none.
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

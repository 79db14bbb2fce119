package explain

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/logread"
)

const (
	// searchOffsets is how many offsets before and after a record are searched for equal records, and for the marker
	// of its transaction.
	searchOffsets = 1000
	// maxSearchBytes limits the bytes that are read on each side.
	maxSearchBytes = 4 << 20
	// searchBatches is how many batches are searched on each side, even if they span more than searchOffsets. A producer
	// has up to five requests in flight, so a retry can follow the original by that many batches.
	searchBatches = 6
	// maxToMarker bounds the bytes that are read after a record to find the marker of its transaction.
	maxToMarker = 32 << 20
	// maxUnpacked limits the decompressed size of a batch.
	maxUnpacked = 4 << 20
)

// A Stretch is a contiguous part of a partition's log, as a client can fetch it from any broker.
type Stretch struct {
	logread.Ends
	topic     string
	partition int32
	detail    kadm.TopicDetail
	batches   []stored
	audit     *Audit                      // of its topic; see check
	whole     bool                        // it covers the whole log
	silent    bool                        // the leader did not respond, so it was built from events
	shares    map[string]kadm.ShareOffset // offsets of share groups, by group
	sent      *Sent                       // of the record that is being explained; nil if unknown
}

// A stored holds the metadata of one batch in the log.
type stored struct {
	first, last   int64
	left          []int64       // the offsets that survived compaction; nil if all did
	records       []fingerprint // nil if they were not read
	producer      int64
	epoch         int16
	leaderEpoch   int32
	crc           uint32
	transactional bool
	control       string  // "commit", "abort" or "end" for a marker
	marker        *stored // of its transaction; nil if it is not in the stretch
}

// A noSuchError reports that a topic or partition does not exist.
type noSuchError struct{ error }

func noSuch(format string, args ...any) error { return noSuchError{fmt.Errorf(format, args...)} }

var errFar, errEnough = errors.New("the stretch begins too far away"), errors.New("the stretch is long enough")

// ReadStretch fetches the batches of a partition from offset lowest to highest, plus a bounded number before and after
// them, and the markers of their transactions.
func ReadStretch(ctx context.Context, client *kgo.Client, topic string, partition int32, lowest, highest int64) (*Stretch, error) {
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopicsWithInternal(ctx, topic)
	if err != nil {
		return nil, err
	}
	detail := topics[topic]
	switch _, ok := detail.Partitions[partition]; {
	case errors.Is(detail.Err, kerr.UnknownTopicOrPartition):
		return nil, noSuch("topic %s does not exist", topic)
	case detail.Err != nil:
		return nil, fmt.Errorf("topic %s: %w", topic, detail.Err)
	case !ok && len(detail.Partitions) == 1:
		return nil, noSuch("topic %s has no partition %d (it has only partition 0)", topic, partition)
	case !ok:
		return nil, noSuch("topic %s has no partition %d (it has 0-%d)", topic, partition, len(detail.Partitions)-1)
	}
	// This needs only the leader of this partition, whereas ListEndOffsets needs those of the whole topic.
	ends, err := logread.Batches(ctx, client, detail, partition, 0, func(record.Batch) error { return errEnough })
	if err != nil && !errors.Is(err, errEnough) {
		return nil, err
	}
	s := &Stretch{topic: topic, partition: partition, detail: detail}
	lowest = min(lowest, ends.HighWatermark)
	for before := int64(searchOffsets); ; before /= 8 { // with large batches, start closer
		err := s.read(ctx, client, max(lowest-before, 0), lowest, highest)
		if err == nil && before == searchOffsets {
			return s.widen(ctx, client, lowest, highest)
		}
		if !errors.Is(err, errFar) {
			return s, err
		}
	}
}

// widen fetches and returns a range of batches that starts earlier than s, if s has fewer than searchBatches before the
// offset lowest and the size limit allows it. Otherwise it returns s.
func (s *Stretch) widen(ctx context.Context, client *kgo.Client, lowest, highest int64) (*Stretch, error) {
	own := slices.IndexFunc(s.batches, func(b stored) bool { return b.last >= lowest })
	if own < 0 || own >= searchBatches || s.batches[0].first <= s.LogStart {
		return s, nil
	}
	b := &s.batches[own]
	for n := int64(searchBatches); n > 0; n /= 2 {
		from := max(b.first-n*(b.last-b.first+1), 0)
		if from >= s.batches[0].first {
			break
		}
		wider := &Stretch{topic: s.topic, partition: s.partition, detail: s.detail}
		if err := wider.read(ctx, client, from, lowest, highest); !errors.Is(err, errFar) {
			return wider, err
		}
	}
	return s, nil
}

// read fills s with the batches from offset from until there are enough after highest. Beyond that, it keeps only the
// markers of transactions with records between lowest and highest. It returns errFar if too many bytes precede lowest.
func (s *Stretch) read(ctx context.Context, client *kgo.Client, from, lowest, highest int64) (err error) {
	s.batches = nil
	before, behind := 0, 0    // bytes
	after, enough := 0, false // after counts batches
	open := map[int64]bool{}  // by producer id
	buffers, unpacked := &record.Buffers{MaxBytes: maxUnpacked}, 0
	s.Ends, err = logread.Batches(ctx, client, s.detail, s.partition, from, func(b record.Batch) error {
		switch {
		case b.LastOffset() < lowest:
			if before += b.Size(); before > maxSearchBytes && from < lowest {
				return errFar
			}
		case b.BaseOffset() > highest:
			behind, after = behind+b.Size(), after+1
			enough = behind > maxSearchBytes || b.BaseOffset() > highest+searchOffsets && after > searchBatches
		case b.IsTransactional():
			open[b.ProducerID()] = true
		}
		if enough && (len(open) == 0 || behind > maxToMarker) {
			return errEnough
		}
		if !enough || b.IsControl() && open[b.ProducerID()] {
			one, size := storedOf(b), 0
			if !b.IsControl() && unpacked < maxToMarker {
				one.records, size, _ = fingerprintsOf(b, buffers) // after an error, the answer says that only a part was compared
			}
			unpacked += size
			s.batches = append(s.batches, one)
		}
		if b.IsControl() {
			delete(open, b.ProducerID())
		}
		return nil
	})
	s.whole = err == nil && !enough && from <= s.LogStart
	if errors.Is(err, errEnough) {
		err = nil
	}
	s.findMarkers()
	return err
}

func storedOf(b record.Batch) stored {
	one := stored{
		first: b.BaseOffset(), last: b.LastOffset(), producer: b.ProducerID(), epoch: b.ProducerEpoch(),
		leaderEpoch: b.LeaderEpoch(), crc: b.CRC(), transactional: b.IsTransactional(),
	}
	if b.IsControl() {
		one.control = "end" // compaction has removed whether it was a commit or an abort
		if control, ok, err := b.Control(); ok && err == nil && control.Commit {
			one.control = "commit"
		} else if ok && err == nil {
			one.control = "abort"
		}
		return one
	}
	if int64(b.Count()) > one.last-one.first {
		return one
	}
	left := []int64{}
	for r, err := range b.Records(&record.Buffers{MaxBytes: maxUnpacked}) {
		if err != nil {
			return one // the surviving offsets are unknown
		}
		left = append(left, r.Offset)
	}
	one.left = left
	return one
}

// stretchOfEvents reconstructs the metadata of a partition's batches below the high watermark from the brokers' events,
// for when its leader does not respond.
func stretchOfEvents(h *history.History, topic string, partition int32) *Stretch {
	s := &Stretch{topic: topic, partition: partition, silent: true}
	p := h.Partition(s.id())
	if p.Ends != nil {
		s.LastStable, s.HighWatermark = p.Ends.LastStableOffset, p.Ends.HighWatermark
	}
	for _, e := range p.Writes {
		s.batches = slices.DeleteFunc(s.batches, func(b stored) bool { return b.last >= e.Offset }) // overwritten by a new leader
		s.batches = append(s.batches, stored{
			first: e.Offset, last: e.LastOffset, producer: e.ProducerID, leaderEpoch: e.LeaderEpoch,
			transactional: e.TransactionalID != "", control: e.State,
		})
	}
	s.batches = slices.DeleteFunc(s.batches, func(b stored) bool { return b.last >= s.HighWatermark })
	s.findMarkers()
	return s
}

// findMarkers links each transactional batch to the next marker of its producer.
func (s *Stretch) findMarkers() {
	next := map[int64]*stored{}
	for i := len(s.batches) - 1; i >= 0; i-- {
		b := &s.batches[i]
		if b.control != "" {
			next[b.producer] = b
		} else if b.transactional {
			b.marker = next[b.producer]
		}
	}
}

func (s *Stretch) id() history.PartitionID { return partitionID(s.topic, s.partition) }

// has reports whether the log still has the record at offset, which b contains. b may be nil.
func (s *Stretch) has(b *stored, offset int64) bool {
	if b == nil || offset < s.LogStart {
		return false
	}
	return b.left == nil || slices.Contains(b.left, offset)
}

// holding returns the batch that contains offset, or nil if there is none.
func (s *Stretch) holding(offset int64) *stored {
	i := slices.IndexFunc(s.batches, func(b stored) bool { return b.first <= offset && offset <= b.last })
	if i < 0 {
		return nil
	}
	return &s.batches[i]
}

// decidedBy returns the batches whose transaction the given marker ends.
func (s *Stretch) decidedBy(marker *stored) (all []*stored) {
	for i := range s.batches {
		if s.batches[i].marker == marker {
			all = append(all, &s.batches[i])
		}
	}
	return all
}

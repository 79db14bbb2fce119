package history

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// A PartitionID names a partition.
type PartitionID struct {
	Topic     string
	Partition int32
}

// PartitionID returns the partition that e is about.
func (e *Event) PartitionID() PartitionID { return PartitionID{e.Topic, e.Partition} }

// A Batch is a batch that a leader has appended.
type Batch struct {
	*Event
	Transaction *Transaction // nil if it has none
	// Acknowledged reports whether its producer got a successful response for it, or for a retry. With acks=0, it assumes one.
	Acknowledged bool
	TruncatedBy  *Event // shows a newer leader without it; nil if there is none
	Replicated   bool   // it was below the high watermark before it was truncated
	StoredAgain  *Batch // the newest later batch with its producer and sequence number; nil if there is none
}

// A Partition holds what happened in one partition, and in deleted ones with its name; see SinceCreated.
type Partition struct {
	Batches     []*Batch
	Writes      []*Event // of batches and transaction markers
	Truncations []*Event
	Leaders     []*Event // as each replica saw them
	Ends        *Event   // the newest high watermark and last stable offset; nil if they are not known
	Faults      []*Event // that hit requests for it
	Attempts    []*Attempt
	Commits     []*Commit // of all groups
	ShareStarts []*Event  // the offsets at which share groups began, or to which they were moved
	Deliveries  []*Event  // the changes of records in share groups

	log       *log
	clears    []*Event // with the offsets that each has deleted
	recreated *Event   // the first event after the deletion of a log with records
}

// Partition returns what happened in a partition. It is never nil.
func (h *History) Partition(id PartitionID) *Partition { return entry(h.partitions, id).from(h.first) }

// CoveredEnd returns the offset before which each write has its event.
func (p *Partition) CoveredEnd() (end int64) {
	for _, e := range p.Writes {
		if e.Offset <= end {
			end = e.LastOffset + 1
		}
	}
	return end
}

// HasMarkerAt reports whether a transaction marker was written at offset.
func (p *Partition) HasMarkerAt(offset int64) bool {
	e := Last(p.Writes, func(e *Event) bool { return e.Offset == offset })
	return e != nil && e.Kind == event.Marker
}

// A log is a partition from its creation to its deletion.
type log struct {
	batches    []*Batch
	cuts       []*Event        // the first event of each leader epoch, which shows where its log ended, and all truncations
	newest     *Event          // of both lists
	ends       map[int32]int64 // the log end offset, by leader epoch
	replicated map[int32]int64 // the high watermark, by leader epoch
}

func (h *History) findPartitions() {
	var logs []*log
	var deletion *Event
	for e := range h.all {
		if e.Kind == event.Request && e.API == kmsg.DeleteTopics.Int16() || IsReset(e.Event) {
			deletion = e
		}
		if e.Topic == "" || e.Deletes(e.Topic) {
			continue
		}
		p := h.Partition(e.PartitionID())
		if e.Kind == event.Append || e.Kind == event.Advance || e.Kind == event.Truncate {
			if p.beginLog(e, deletion) {
				logs = append(logs, p.log)
			}
			p.log.add(e)
		}
		h.addToPartition(p, e)
	}
	for _, l := range logs {
		l.markTruncated()
		l.markStoredAgain()
	}
}

func (h *History) addToPartition(p *Partition, e *Event) {
	switch e.Kind {
	case event.Append:
		b := Newest(p.log.batches)
		h.Batches, p.Batches = append(h.Batches, b), append(p.Batches, b)
		p.Writes = append(p.Writes, e)
	case event.Duplicate:
		if b := Last(p.Batches, func(b *Batch) bool { return b.Offset == e.Offset && b.SameEpoch(e) }); b != nil {
			b.Acknowledged = b.Acknowledged || e.Request.acknowledges(e)
		}
	case event.Marker:
		if e.Offset >= 0 {
			p.Writes = append(p.Writes, e)
		}
	case event.Advance:
		p.Ends = e
	case event.Truncate:
		p.Truncations = append(p.Truncations, e)
	case event.Leader:
		p.Leaders = append(p.Leaders, e)
		if e.Leader >= 0 {
			h.elections[e.Topic] = append(h.elections[e.Topic], e)
		}
	case event.Broker:
		if isCleared(e) {
			p.clears = append(p.clears, e)
		}
	case event.Fault:
		p.Faults = append(p.Faults, e)
	case event.Group:
		if e.Offset >= 0 {
			p.ShareStarts = append(p.ShareStarts, e)
		}
	case event.Delivery:
		p.Deliveries = append(p.Deliveries, e)
		if e.Action == event.DeadLetter {
			h.DeadLetters = append(h.DeadLetters, e)
		}
	}
}

// beginLog begins a new log if e is the first event of one, and reports whether it is. deletion is the newest DeleteTopics or reset.
func (p *Partition) beginLog(e, deletion *Event) bool {
	if p.log != nil && !p.log.isReplacedBy(e, deletion) {
		return false
	}
	if len(p.Batches) > 0 {
		p.recreated = e
	}
	p.log = &log{ends: map[int32]int64{}, replicated: map[int32]int64{}}
	return true
}

// isReplacedBy reports whether e belongs to a newer topic of the same name: within one leader epoch, a log only grows.
func (l *log) isReplacedBy(e, deletion *Event) bool {
	if e.Kind == event.Append {
		last := Newest(l.batches)
		return last != nil && last.LeaderEpoch == e.LeaderEpoch && e.Offset <= last.LastOffset
	}
	if e.LogEndOffset != 0 {
		return false
	}
	return l.ends[e.LeaderEpoch] > 0 || e.LeaderEpoch < l.newest.LeaderEpoch || deletion.After(l.newest)
}

func (l *log) add(e *Event) {
	if _, known := l.ends[e.LeaderEpoch]; !known || e.Kind == event.Truncate {
		l.cuts, l.newest = append(l.cuts, e), e
	}
	switch e.Kind {
	case event.Append:
		l.batches, l.newest = append(l.batches, &Batch{Event: e, Acknowledged: e.Request.acknowledges(e)}), e
		l.ends[e.LeaderEpoch] = e.LastOffset + 1
	case event.Advance:
		l.ends[e.LeaderEpoch] = max(l.ends[e.LeaderEpoch], e.HighWatermark)
		l.replicated[e.LeaderEpoch] = e.HighWatermark
	}
}

func (l *log) markTruncated() {
	for _, b := range l.batches {
		if b.TruncatedBy = First(l.cuts, b.isCutBy); b.TruncatedBy == nil {
			continue
		}
		for epoch, end := range l.replicated {
			if b.LeaderEpoch <= epoch && epoch < b.TruncatedBy.LeaderEpoch && end > b.LastOffset {
				b.Replicated = true
			}
		}
	}
}

func (b *Batch) isCutBy(cut *Event) bool {
	if cut.Kind == event.Truncate && (cut.Node != b.Node || cut.Before(b.Event)) {
		return false // that replica had other records there
	}
	return cut.LeaderEpoch > b.LeaderEpoch && max(cut.Offset, cut.LogEndOffset) <= b.LastOffset
}

func (l *log) markStoredAgain() {
	newest := map[sequenced]*Batch{}
	for _, b := range l.batches {
		if b.ProducerID >= 0 {
			newest[sequenceOf(b.Event)] = b
		}
	}
	for _, b := range l.batches {
		if again := newest[sequenceOf(b.Event)]; again != b {
			b.StoredAgain = again
		}
	}
}

// A sequenced identifies a batch of an idempotent producer.
type sequenced struct {
	PartitionID
	producer int64
	epoch    int16
	first    int32
}

func sequenceOf(e *Event) sequenced {
	return sequenced{e.PartitionID(), e.ProducerID, e.ProducerEpoch, e.Sequence}
}

// SameSequence reports whether the batches e and o have the same partition, producer id, epoch and first sequence number.
func (e *Event) SameSequence(o *Event) bool { return sequenceOf(e) == sequenceOf(o) }

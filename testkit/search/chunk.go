package search

import (
	"context"
	"fmt"
	"math"
	"sync"

	"github.com/oncelog/oncelog/protocol/record"
)

// A tally counts records and their bytes.
type tally struct{ records, bytes int64 }

func (t tally) minus(other tally) tally {
	return tally{t.records - other.records, t.bytes - other.bytes}
}

func (p *Progress) add(t tally) {
	p.Records += t.records
	p.Bytes += t.bytes
}

// A match is a record that waits to be reported.
type match struct {
	raw    record.Record // points into its batch, until record is set
	record *Record
	offset int64
	state  *string // shared by the matches of one transaction
	size   int
	// order is the lowest timestamp from this record up to where the page began in the partition. Merging by it keeps the
	// order of offsets, also if timestamps are out of order.
	order int64
	upTo  tally // of the chunk, including this record
}

// A chunk is a range of offsets in one partition, and the matches found in it.
type chunk struct {
	run       *Run
	partition *partition
	from, to  int64
	// The limits of the matches. Reading backward drops the oldest matches beyond them; reading forward stops.
	maxBytes, maxCount int
	keepOne            bool // keep one match even if it is larger than maxBytes
	forward            bool

	matches    []*match
	size       int
	dropped    *match // the newest of those that did not fit
	markers    []Marker
	undecided  map[int64]*string // by producer id, the states of transactions whose marker has not come yet
	oldest     int64             // the lowest timestamp before the first match
	searched   tally
	first      int64 // the base offset of the first batch
	reached    int64 // the batches before this offset were read
	stored     int   // their bytes
	batchBytes int   // the largest of them
	abandoned  bool  // the range has far more bytes than expected
}

var bufferPool = sync.Pool{New: func() any { return new(record.Buffers) }}

// read fetches and searches the batches in the chunk's range of offsets, starting with the fetch f, and collects the
// matching records. It may stop early at a size limit; c.reached is then where it stopped.
func (c *chunk) read(ctx context.Context, f *fetch) error {
	buffers := bufferPool.Get().(*record.Buffers)
	defer bufferPool.Put(buffers)
	buffers.MaxBytes = c.run.Limits.Batch
	c.oldest = math.MaxInt64
	c.reached = c.from
	c.undecided = map[int64]*string{}
	stopped := false
	err := c.run.batches(ctx, f, c.to, func(b record.Batch, state string) bool {
		if c.stored == 0 {
			c.first = b.BaseOffset()
			if !c.forward && c.run.matcher.filters() { // so that the next chunk does not need this batch again
				c.from = max(min(c.from, c.first), c.partition.start)
			}
		}
		c.stored += b.Size()
		c.batchBytes = max(c.batchBytes, b.Size())
		c.reached = min(b.NextOffset(), c.to)
		c.readBatch(ctx, b, state, buffers)
		if c.forward {
			stopped = c.size > c.maxBytes || c.stored >= c.run.Limits.Chunk
		} else {
			c.abandoned = c.stored > 2*c.run.Limits.Chunk && c.to-c.reached > c.reached-c.first
			stopped = c.abandoned
		}
		return !stopped
	})
	if c.stored > 0 {
		c.partition.batchBytes = c.batchBytes
		c.partition.perOffset = float64(c.stored) / float64(max(c.reached-c.first, 1))
	}
	if err == nil && !stopped {
		c.reached = c.to
	}
	return err
}

func (c *chunk) readBatch(ctx context.Context, b record.Batch, state string, buffers *record.Buffers) {
	r, p := c.run, c.partition
	if b.CRC() != b.Checksum() {
		r.omit(p.topic.name+" checksum", "the batch at %v offset %d was not searched: its checksum is wrong", p, b.BaseOffset())
		return
	}
	if b.IsControl() {
		c.readMarker(b)
		return
	}
	from := max(c.from, p.start)
	mayMatch := func(one *record.Record, encoded []byte) bool {
		if one.Offset >= c.to || c.forward && c.size > c.maxBytes {
			c.reached = min(c.reached, one.Offset)
			return false
		}
		if one.Offset < from {
			return false
		}
		if !c.forward && r.until != nil && one.Timestamp > *r.until {
			c.pass(one)
			return false
		}
		c.searched.records++
		c.searched.bytes += int64(len(encoded))
		if !r.matcher.mayMatch(one, encoded) {
			c.pass(one)
			return false
		}
		return true
	}
	for one, err := range b.Select(buffers, mayMatch) {
		if err != nil {
			r.omit(p.topic.name+" batch", "the batch at %v offset %d was not searched, and perhaps others: %s",
				p, b.BaseOffset(), r.whyUnread(b, err))
			break
		}
		if r.matches(ctx, p, &one) {
			c.add(b, &one, state)
		} else {
			c.pass(&one)
		}
	}
	for i := len(c.matches) - 1; i >= 0 && c.matches[i].record == nil; i-- {
		m := c.matches[i]
		m.record, m.raw = r.recordOf(ctx, p, b, &m.raw), record.Record{}
	}
	if c.dropped != nil {
		c.dropped.raw = record.Record{}
	}
}

// whyUnread returns the explanation for a batch whose records could not be read because of err. Package record also
// reports a batch as corrupt if it only exceeds the size limit.
func (r *Run) whyUnread(b record.Batch, err error) string {
	if b.Codec() == record.CodecNone {
		return fmt.Sprintf("it is damaged (%v)", err)
	}
	why := fmt.Sprintf("it is larger than %d MiB after decompression, or it cannot be read", r.Limits.Batch>>20)
	if r.Limits.Batch < ForCommand.Batch {
		why += "; oncelog find reads larger batches"
	}
	return why
}

func (c *chunk) readMarker(b record.Batch) {
	outcome := outcomeOf(b)
	if outcome == "" {
		return
	}
	if state := c.undecided[b.ProducerID()]; state != nil {
		*state = outcome
		delete(c.undecided, b.ProducerID())
	}
	if c.forward {
		c.markers = append(c.markers, Marker{c.partition.topic.name, c.partition.number, b.BaseOffset(), b.ProducerID(), outcome})
	}
}

// matchOverhead is about the memory of a match, and headerOverhead that of a header, without their bytes.
const matchOverhead, headerOverhead = 500, 100

// LargestMatch is the size of the largest match in the form Brief that has one header.
const LargestMatch = matchOverhead + 3*briefText

// PendingBytes returns the size of the matches that r has found and not yet reported. Tests compare it with Limits.Pending.
func PendingBytes(r *Run) int { return r.pending }

// pass accounts for a record that does not match the search. It lowers the timestamp by which the preceding match is
// sorted to the record's, if that is lower. Without a preceding match, it lowers c.oldest instead.
func (c *chunk) pass(one *record.Record) {
	switch {
	case len(c.matches) > 0:
		last := c.matches[len(c.matches)-1]
		last.order = min(last.order, one.Timestamp)
	case c.dropped != nil:
		c.dropped.order = min(c.dropped.order, one.Timestamp)
	default:
		c.oldest = min(c.oldest, one.Timestamp)
	}
}

// add adds a matching record of the batch b to the chunk. state is the state of its transaction, if any.
func (c *chunk) add(b record.Batch, one *record.Record, state string) {
	size := len(one.Key) + len(one.Value)
	for _, h := range one.Headers {
		size += len(h.Key) + len(h.Value) + headerOverhead
	}
	if c.run.query.Form == Brief {
		size = min(size, (2+min(len(one.Headers), briefHeaders))*briefText)
	}
	m := &match{raw: *one, offset: one.Offset, size: size + matchOverhead, order: one.Timestamp, upTo: c.searched}
	if state == open {
		m.state = c.undecided[b.ProducerID()]
	}
	if m.state == nil {
		m.state = new(state)
	}
	if state == open {
		c.undecided[b.ProducerID()] = m.state
	}
	c.keep(m)
}

func (c *chunk) keep(m *match) {
	c.matches = append(c.matches, m)
	c.size += m.size
	for !c.forward && (len(c.matches) > c.maxCount || c.size > c.maxBytes && (len(c.matches) > 1 || !c.keepOne)) {
		c.dropped, c.matches[0] = c.matches[0], nil
		c.matches = c.matches[1:]
		c.size -= c.dropped.size
	}
}

// decide sets the transaction state of the chunk's matching records from open to committed or aborted if their marker
// lies after the chunk's range of offsets. It reads the later batches if necessary.
func (c *chunk) decide(ctx context.Context) error {
	if len(c.undecided) == 0 {
		return nil
	}
	if err := c.run.findOutcomes(ctx, c.partition, c.to); err != nil {
		return err
	}
	for producer, state := range c.undecided {
		if outcome := c.partition.outcomes[producer]; outcome != "" {
			*state = outcome
		}
	}
	return nil
}

// event returns the event that reports the matching record, with its transaction state. live is true for a record that
// was written after the search started.
func (m *match) event(live bool) Event {
	m.record.State = *m.state
	return Event{Record: m.record, Live: live}
}

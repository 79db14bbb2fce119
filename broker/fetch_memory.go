package broker

import (
	"context"

	"github.com/oncelog/oncelog/internal/budget"
)

// This file sizes the buffer of a Fetch response, and reserves it in the budget for responses before it is taken.
//
// A fetch reserves after its wait and before its read, so fetches that wake together see each
// other's memory. The size is an upper bound, because a buffer that grew would escape the budget.

const (
	// largestBuffer limits the size of one response, whatever the client's own limit: larger responses are no faster and
	// cost memory. Only a first batch or MinBytes can require more.
	largestBuffer = 8 << 20
	// largestReply limits the record bytes in it, so that the rest of the response fits too.
	largestReply = largestBuffer - 128<<10
	// responseFraming and partitionFraming are upper bounds for the bytes of a response and of each of its partitions,
	// without records, names and aborted transactions.
	responseFraming, partitionFraming = 1 << 10, 80
)

// A fetchSize holds upper bounds for the parts of a Fetch response, in bytes.
type fetchSize struct {
	framing int // all but the records
	first   int // the first batch, which is sent whole whatever the limits are
	records int // all batches
	largest int // those of one partition
}

// measure returns the size of the response with the present state of the partitions.
func (r *fetchReply) measure() fetchSize {
	s := fetchSize{framing: responseFraming}
	var first *fetchItem
	for i := range r.items {
		item := &r.items[i]
		if r.includes(item) {
			s.framing += partitionFraming + len(item.part.key.name)
		}
		if !item.available() {
			continue
		}
		left := item.bytesLeft()
		if first == nil {
			first, s.first = item, left
		}
		own := min(left, int(max(item.part.requested.PartitionMaxBytes, 0)), r.maxBytes)
		s.records, s.largest = min(s.records, r.maxBytes)+own, max(s.largest, own)
	}
	if first == nil {
		return s
	}
	if s.framing+max(s.first, s.records) > budget.Free { // a small response is not worth the read
		s.first, _ = first.view.BatchSize(first.part.requested.FetchOffset) // the read of the records reports the error
	}
	excess := max(s.first-int(max(first.part.requested.PartitionMaxBytes, 0)), 0)
	s.records, s.largest = max(min(s.records+excess, r.maxBytes), s.first), max(s.largest, s.first)
	return s
}

// bytesLeft returns an upper bound for the size of the batches from the fetch offset to the end of the log.
func (i *fetchItem) bytesLeft() int {
	const enough = 1 << 30 // more than any response, and fits an int of 32 bits
	l := i.partition.Log()
	before, err := l.SizeBefore(i.part.requested.FetchOffset)
	if err != nil { // the read of the records reports it
		before = 0
	}
	return int(min(max(l.Size()-before, 0), enough))
}

// reserveResponse reserves the buffer of the response, and limits the records to what fits into it. While memory is short,
// that is less than the client has asked for, but at least the first batch and MinBytes, for which it may wait. If that
// wait fails, the response has no records, and the client fetches again.
func (r *fetchReply) reserveResponse(ctx context.Context) {
	s := r.measure()
	least := s.framing + s.first
	if withMinBytes := s.framing + min(r.minBytes, s.records); int64(withMinBytes) <= r.b.settings().ResponseMaxBytes {
		least = max(least, withMinBytes)
	}
	size, err := r.b.server.ReserveBuffers(ctx, 1, least, max(least, min(s.framing+s.records, largestBuffer)))
	if err != nil {
		r.bufferSize, r.maxBytes, r.postponed = s.framing, 0, true
		return
	}
	r.bufferSize, r.maxBytes = min(size, s.framing+s.records), min(r.maxBytes, size-s.framing)
}

package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/record"
)

// acquire locks available records for the share group member and reads their batches into r.batches. It reports whether
// the response should be sent now, which is always the case if it has acquired records. Otherwise the caller may wait
// and call it again.
func (r *shareFetchReply) acquire(ctx context.Context) (ready bool) {
	r.fetch.Records, r.fetch.MaxBytes = r.records, r.maxBytes
	r.fetch.First = true
	if r.minBytes > 1 && r.available() < r.minBytes {
		r.fetch.Records = 0
	}
	if r.fetch.Records > 0 && !r.reserveResponse(ctx) {
		r.fetch.MaxBytes, r.fetch.First = 0, false // the reads then only find the errors
	}
	for i := range r.items {
		item := &r.items[i]
		if item.err == nil && item.shared != nil && r.fetch.Records > 0 {
			r.acquireFrom(item)
		}
		// A persistent error is reported only after the wait. Otherwise the client would retry without a pause.
		ready = ready || item.sent > 0 || item.err != nil && item.shared != nil && !errors.Is(item.err, kerr.UnknownServerError)
	}
	if !ready {
		r.b.server.Buffers().Put(r.batches) // the request may go on waiting
		r.batches = nil
		budget.From(ctx).Release()
	}
	return ready
}

// reserveResponse reserves the memory for the records that the member can acquire now, and limits r.fetch to it. It
// reports false if there are none, or if the wait for memory has failed.
func (r *shareFetchReply) reserveResponse(ctx context.Context) bool {
	var first, all int64 // upper bounds for the first batch, which is sent whole, and for all
	for i := range r.items {
		if item := &r.items[i]; item.err == nil && item.shared != nil && item.shared.Bytes(&r.fetch) > 0 {
			size := item.partition.Log().Size()
			first, all = max(first, min(size, int64(item.topic.settings.Log.MaxMessageBytes))), all+size
		}
	}
	if all == 0 {
		return false
	}
	const buffers = 2 // r.batches, and the encoded response
	least := server.ReplySize + int(first)
	size, err := r.b.server.ReserveBuffers(ctx, buffers, least, max(least, server.ReplySize+int(min(all, int64(r.maxBytes)))))
	r.fetch.MaxBytes = min(r.maxBytes, size-server.ReplySize)
	return err == nil
}

// acquireFrom acquires records of one partition for the member, appends their batches to r.batches, and stores the outcome in item.
func (r *shareFetchReply) acquireFrom(item *shareItem) {
	item.start = len(r.batches)
	r.batches, item.acquired, item.err = item.shared.Read(r.batches, &r.fetch)
	item.sent = len(r.batches) - item.start
	if item.err != nil {
		item.err = r.b.shareReadError(item)
	}
}

// available returns approximately how many bytes of records the member could acquire now.
func (r *shareFetchReply) available() (size int64) {
	for i := range r.items {
		if item := &r.items[i]; item.err == nil && item.shared != nil {
			size += item.shared.Bytes(&r.fetch)
		}
	}
	return size
}

// grow returns b with capacity for size more bytes. It exchanges the buffer for a larger one of the pool if necessary.
func (r *shareFetchReply) grow(b []byte, size int) []byte {
	if size += len(b); size <= cap(b) {
		return b
	}
	larger := append(r.b.server.Buffers().Take(size), b...)
	r.b.server.Buffers().Put(b)
	return larger
}

// shareReadError converts item.err, an error from reading for a share group, to a Kafka error for the member. It logs
// storage errors and corruption.
func (b *core) shareReadError(item *shareItem) error {
	err := item.err
	switch {
	case errors.As(err, new(*kerr.Error)): // the partition is closed
		return err
	case errors.Is(err, log.ErrClosed):
		return fmt.Errorf("%w: %w", err, kerr.NotLeaderForPartition)
	case errors.Is(err, log.ErrCorrupt), errors.Is(err, record.ErrCorrupt):
		err = fmt.Errorf("%w: %w", err, kerr.CorruptMessage)
	default:
		err = fmt.Errorf("%w: %w", err, kerr.KafkaStorageError)
	}
	b.logger.Error("records cannot be read for a share group", "topic", item.topic.Name, "partition", item.part.Partition, "error", err)
	return err
}

package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/budget"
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
	for i := range r.items {
		item := &r.items[i]
		if item.err == nil && item.shared != nil && r.fetch.Records > 0 {
			r.acquireFrom(ctx, item)
		}
		// A persistent error is reported only after the wait. Otherwise the client would retry without a pause.
		ready = ready || item.sent > 0 || item.err != nil && item.shared != nil && !errors.Is(item.err, kerr.UnknownServerError)
	}
	if !ready {
		budget.From(ctx).Release() // the request may go on waiting
	}
	return ready
}

// acquireFrom acquires records of one partition for the member, appends their batches to r.batches, and stores the outcome in item.
func (r *shareFetchReply) acquireFrom(ctx context.Context, item *shareItem) {
	if r.fetch.First && item.topic.takesLargeBatches() { // the first batch is sent whole, and is held twice while it is encoded
		largest := min(item.partition.Log().Size(), int64(item.topic.settings.Log.MaxMessageBytes))
		if largest > largestReply && r.b.reserveRecords(ctx, 2*int(largest)) != nil {
			budget.From(ctx).Release()
			return
		}
	}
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
func (b *Broker) shareReadError(item *shareItem) error {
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

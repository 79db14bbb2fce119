package broker

import (
	"context"

	"github.com/oncelog/oncelog/protocol/budget"
)

// reserveRecords reserves size bytes for records in the memory budget for responses, and may block until they are
// available. Sizes up to largestReply need no reservation, because replyLimit bounds them. A size above the whole
// budget reserves all of it, because a stored batch must stay readable.
func (b *Broker) reserveRecords(ctx context.Context, size int) error {
	if size <= largestReply {
		return nil
	}
	return budget.From(ctx).Reserve(min(int64(size), b.settings().ResponseMaxBytes))
}

// reserveResponse reserves memory for a large response in the budget. If that fails, the response gets fewer records or
// none, and the client fetches the rest next time.
func (r *fetchReply) reserveResponse(ctx context.Context) {
	size, first := 0, r.largeFirstBatch()
	if r.maxBytes > largestReply {
		if size = r.estimate(); int64(size) > r.b.settings().ResponseMaxBytes {
			size, r.maxBytes = 0, largestReply
		}
	}
	if r.b.reserveRecords(ctx, max(size, first)) == nil {
		return
	}
	budget.From(ctx).Release()
	r.maxBytes = min(r.maxBytes, largestReply)
	if first > 0 {
		r.maxBytes, r.postponed = 0, true
	}
}

// largeFirstBatch returns the size of the batch that the response begins with, if that is above largestReply, and otherwise 0.
// The first batch is sent whole, whatever the limits of the request are.
func (r *fetchReply) largeFirstBatch() int {
	for i := range r.items {
		item := &r.items[i]
		if !item.available() {
			continue
		}
		if !item.topic.takesLargeBatches() {
			return 0
		}
		size, err := item.view.BatchSize(item.part.requested.FetchOffset)
		if err != nil || size <= largestReply { // the read reports the error
			return 0
		}
		return size
	}
	return 0
}

// takesLargeBatches reports whether the topic's max.message.bytes exceeds largestReply, the usual limit for the records
// of a Fetch response.
func (t *topic) takesLargeBatches() bool { return t.settings.Log.MaxMessageBytes > largestReply }

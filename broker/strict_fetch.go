package broker

import "github.com/oncelog/oncelog/protocol/event"

// maxCutBatch is the size of the largest batch that a fetch cuts. The whole batch is read for that. It is the default of
// max.message.bytes.
const maxCutBatch = 1<<20 + 12

// appendCutBatch appends to dst the start of the batch that follows the item's records in dst[begin:], so that together they have
// maxBytes, and stores its length in item.cut. Like Kafka, it appends nothing if the item has no whole batch. Source: LogSegment.read.
//
// Clients ignore these bytes. So it also appends nothing if the batch is too large, or cannot be read. The
// fetch that begins with that batch reports the error.
func (r *fetchReply) appendCutBatch(dst []byte, begin int, item *fetchItem, maxBytes int) []byte {
	missing, next := maxBytes-(len(dst)-begin), endOfBatches(dst[begin:])
	if len(dst) == begin || missing <= 0 || next >= item.limit {
		return dst
	}
	view := item.view // a read may refresh it
	size, err := view.BatchSize(next)
	if err != nil || size <= missing || size > maxCutBatch {
		return dst
	}
	batch, err := view.Read(r.b.server.Buffers().Take(size), next, item.limit, size, true)
	defer r.b.server.Buffers().Put(batch)
	if err != nil || len(batch) != size {
		return dst
	}
	item.cut = missing
	if m := r.b.strict; m.isReported(r.request) {
		topic := item.topic.Name
		m.reportTo(r.request, effect{behavior: event.CutBatch, topic: topic, text: "got records of " + topic + " that end inside a batch"})
	}
	return append(dst, batch[:missing]...)
}

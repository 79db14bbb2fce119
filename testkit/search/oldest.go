package search

import (
	"context"
	"slices"

	"github.com/oncelog/oncelog/protocol/record"
)

// seekOldest restricts a listing to the first records of each partition, so that together they fill about one page.
func (r *Run) seekOldest(ctx context.Context) {
	var filled []*partition
	for _, p := range r.partitions {
		if p.err == nil && p.unread() > 0 {
			filled = append(filled, p)
		}
	}
	for _, p := range filled {
		p.err = r.keepFirst(ctx, p, max(r.query.Limit/len(filled), 1))
	}
	r.omitFailed()
	r.markNewer()
}

// seekAfter is like seekOldest, but leaves out the records before the offsets at.
func (r *Run) seekAfter(ctx context.Context, at *position) {
	r.resume(&position{offsets: at.offsets})
	if r.unread() > 0 {
		r.older = r.cursor()
	}
	for _, p := range r.partitions {
		p.start, p.next = max(p.start, p.next), p.end
	}
	r.seekOldest(ctx)
}

// markNewer notes where a listing begins in each partition, if records may follow there. A partition
// without a record on this page keeps its place, or the next page would begin it anew.
func (r *Run) markNewer() {
	begin := func(p *partition) int64 { return max(p.next, p.start) }
	hasNewer := func(p *partition) bool { return p.err == nil && begin(p) < p.end }
	if !r.matcher.filters() && slices.ContainsFunc(r.partitions, hasNewer) {
		r.newer = r.cursorAt(begin)
	}
}

// keepFirst sets p.next to the offset after the partition's first count records. It must read them, because markers and
// compaction leave offsets without a record.
func (r *Run) keepFirst(ctx context.Context, p *partition, count int) error {
	release, err := r.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	buffers := bufferPool.Get().(*record.Buffers)
	defer bufferPool.Put(buffers)
	buffers.MaxBytes = r.Limits.Batch
	return r.batches(ctx, r.newFetch(p, p.start, p.start+int64(count)), p.end, func(b record.Batch, _ string) bool {
		if b.IsControl() {
			return true
		}
		for one, err := range b.Select(buffers, func(one *record.Record, _ []byte) bool { return one.Offset >= p.start }) {
			if err != nil { // Page reads this batch again, and reports the error
				p.next = min(b.NextOffset(), p.end)
				return false
			}
			if count--; count == 0 {
				p.next = min(one.Offset+1, p.end)
				return false
			}
		}
		return true
	})
}

package log

import (
	"fmt"
	"io/fs"

	"github.com/oncelog/oncelog/protocol/record"
)

// A View is a consistent state of the log at one moment. Its offsets, leader epochs, records and aborted transactions
// agree with each other, even if the log is concurrently deleted from, compacted or truncated.
//
// Invariants:
//
//   - StartOffset <= LastStableOffset <= HighWatermark <= EndOffset. The records below the high watermark are committed
//     in the sense of Raft, so no truncation removes them. The last stable offset is where read_committed consumers stop.
//   - If a record between the start and the last stable offset belongs to a transaction, the marker that commits or
//     aborts this transaction is in the View, and is committed by Raft. So ReadCommitted finds each aborted transaction
//     among the records that it returns. This holds because the segments and the open transactions are taken together,
//     under Log.mu.
//
// Both assume that no committed entry is lost. If a majority of the replicas loses its data, a truncation can remove
// records below the high watermark, and lower the log start.
//
// A View keeps no file open and need not be released. If records were removed since it was taken, a read first updates
// the whole View to the current state, so get the offsets that accompany the records after the read. A View is not safe
// for concurrent use.
type View struct {
	log           *Log
	v             *view  // the segments
	removals      uint64 // Log.removals, read before v; if it has risen, files of v may be gone
	lastStable    int64
	highWatermark int64
}

// View returns a consistent view of the log's current state. All records below highWatermark must be committed.
func (l *Log) View(highWatermark int64) View {
	removals := l.removals.Load()
	l.mu.Lock() // the view and the producer state change together
	defer l.mu.Unlock()
	v := l.view.Load()
	highWatermark = min(max(highWatermark, v.start), v.end())
	return View{log: l, v: v, removals: removals, lastStable: l.lastStableLocked(highWatermark), highWatermark: highWatermark}
}

// StartOffset returns the log start offset.
func (v *View) StartOffset() int64 { return v.v.start }

// LastStableOffset returns the last stable offset, which lies between the log start and the high watermark.
func (v *View) LastStableOffset() int64 { return v.lastStable }

// HighWatermark returns the high watermark, which lies between the log start and the log end.
func (v *View) HighWatermark() int64 { return v.highWatermark }

// EndOffset returns the log end offset.
func (v *View) EndOffset() int64 { return v.v.end() }

// EpochFor returns the leader epoch of the record at offset in this view, or -1 if it is unknown.
func (v *View) EpochFor(offset int64) int32 { return v.v.epochs.at(offset) }

// EpochEnd returns the largest leader epoch of this view that is at most epoch, and the offset at which it ends. It
// returns -1, -1 if epoch is not known yet. No leader has epoch 0, so it stands for the oldest epoch that has records.
func (v *View) EpochEnd(epoch int32) (int32, int64) { return v.v.epochs.end(epoch, v.v.end()) }

// Outdated reports whether records were deleted, compacted, truncated or replaced by a snapshot since the view was taken.
func (v *View) Outdated() bool { return v.log.removals.Load() != v.removals }

// Read appends to dst the complete batches of this view in the offsets [from, upTo), at most maxBytes of them. If
// minOne is true, the first batch is returned even if it is larger. See [Log.Read].
func (v *View) Read(dst []byte, from, upTo int64, maxBytes int, minOne bool) (read []byte, err error) {
	err = v.log.retryRead(func() error {
		v.refresh()
		read, err = v.log.read(v.v, dst, from, upTo, maxBytes, minOne)
		return err
	})
	return read, err
}

// BatchSize returns the size in bytes of the first batch that a Read at the offset from would return, or 0 if there is none.
func (v *View) BatchSize(from int64) (size int, err error) {
	err = v.log.retryRead(func() (err error) {
		v.refresh()
		for n := v.v.find(from); size == 0 && err == nil && v.v.at(n) != nil; n++ {
			size, err = v.log.batchSize(v.v, v.v.at(n), from)
		}
		return err
	})
	return size, err
}

// ReadCommitted appends to dst the complete batches in the offsets [from, upTo) that lie below the last stable offset,
// and to aborted the aborted transactions that overlap them, for a read_committed consumer. It reads at most maxBytes,
// but at least one batch if minOne is true. After an error it has appended nothing.
func (v *View) ReadCommitted(
	dst []byte, aborted []AbortedTxn, from, upTo int64, maxBytes int, minOne bool,
) (read []byte, list []AbortedTxn, err error) {
	err = v.log.retryRead(func() error {
		v.refresh()
		list = aborted
		read, err = v.log.read(v.v, dst, from, min(upTo, v.lastStable), maxBytes, minOne)
		if err != nil || len(read) == len(dst) {
			return err
		}
		list, err = v.log.aborted(v.v, from, offsetAfter(read[len(dst):]), aborted)
		return err
	})
	if err != nil {
		return read[:len(dst)], aborted, err
	}
	return read, list, nil
}

// refresh replaces v with a view of the log's current state if records were removed since v was taken.
func (v *View) refresh() {
	if v.Outdated() {
		*v = v.log.View(v.highWatermark)
	}
}

// offsetAfter returns the offset after the last batch in batches, which must consist of complete batches.
func offsetAfter(batches []byte) (next int64) {
	for len(batches) > 0 {
		b := record.Batch(batches)
		next = b.NextOffset()
		batches = batches[b.Size():]
	}
	return next
}

// awaitWriter blocks until the change of the log that is in progress, if any, has ended.
func (l *Log) awaitWriter() {
	l.writer.Lock()
	defer l.writer.Unlock()
}

// retryRead calls read, and calls it again if it fails because files of its view were removed concurrently. read must
// take all its results from one view. A truncation and a snapshot installation change files before they publish their
// view, so a read that fails while no new view is visible waits for the writer; no other read does. The caller must not
// hold l.writer.
func (l *Log) retryRead(read func() error) error {
	for failures := 0; ; {
		before := l.removals.Load()
		err := read()
		if err == nil || !vanished(err) {
			return err
		}
		if l.removals.Load() == before {
			l.awaitWriter()
		}
		if l.removals.Load() != before {
			continue
		}
		if failures++; failures == readTries {
			return l.missingIsCorrupt(err)
		}
	}
}

// errInstalling is returned by reads of a view whose clean prefix (its compacted segments) has yet to be installed from
// the leader's snapshot. Otherwise the missing records would appear to be compacted away.
var errInstalling = fmt.Errorf("the files of a snapshot are not in place yet: %w", fs.ErrNotExist)

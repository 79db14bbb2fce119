package log

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/oncelog/oncelog/protocol/record"
)

// TruncateSuffix removes the entries from fromIndex on, and rolls back the state derived from them: producer state,
// leader epochs and aborted transactions. A log start above the new log end is lowered to it. The removal is durable
// when TruncateSuffix returns.
//
// Errors: ErrNotFound for an index at or below the Raft snapshot boundary, ErrFailed, ErrClosed, file system errors
// (after which the log accepts no more changes).
func (l *Log) TruncateSuffix(fromIndex uint64) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	v := l.view.Load()
	switch {
	case fromIndex <= v.boundary.Index:
		return fmt.Errorf("truncate from index %d, boundary is %d: %w", fromIndex, v.boundary.Index, ErrNotFound)
	case fromIndex > v.lastIndex():
		return nil
	}
	return l.withSyncLock(func() error { return l.truncate(fromIndex) })
}

// A truncation describes where the log will end after it is truncated.
type truncation struct {
	segment  segment // the segment that becomes the active one, with its new size
	payload  int64   // size of its payload file
	lastTerm uint64
}

// truncate removes all entries from the index from on, including any that a failed append wrote only partly. It removes
// later segments, then batches, then rows (the entries' Raft metadata), so that a crash at any point leaves a prefix of
// the old log. The caller must hold l.writer and l.syncer.
func (l *Log) truncate(from uint64) error {
	c, err := l.findTruncation(from)
	if err != nil {
		return err
	}
	if l.Applied().Index >= from {
		if err := l.forgetApplied(); err != nil {
			return err
		}
	}
	s := &c.segment
	if err := l.lowerStart(s.next); err != nil {
		return err
	}
	if err := l.lowerFlushed(s.base, s.size, int64(s.rows)); err != nil {
		return err
	}
	if err := l.dropSegmentsAfter(s.base); err != nil {
		return err
	}
	w, err := l.truncateFiles(c)
	if err != nil {
		return err
	}
	previous := l.w
	l.w = w
	l.releaseWriterState(&previous)
	return l.rebuild(c)
}

// findTruncation returns the segment that becomes the active one, and where it ends, if the entries from the index from
// on are removed. It changes nothing.
func (l *Log) findTruncation(from uint64) (c truncation, err error) {
	v := l.view.Load()
	c.lastTerm = v.boundary.Term
	if from > v.boundary.Index+1 {
		row, err := l.Row(from - 1)
		if err != nil {
			return c, err
		}
		c.lastTerm = row.Term
	}
	if from > v.lastIndex() {
		c.segment, c.payload = v.active, l.w.payloadSize
		return c, nil
	}
	c.segment = *v.holder(from)
	row, err := l.readRow(&c.segment, from)
	if err != nil {
		return c, err
	}
	s := &c.segment
	s.size = row.Position
	s.next = row.BaseOffset
	s.rows = int(from - s.firstIndex)
	c.payload = int64(row.PayloadPosition)
	return c, nil
}

// dropSegmentsAfter deletes the files of all segments after the one that begins at base, newest first, and syncs the directory.
func (l *Log) dropSegmentsAfter(base int64) error {
	v := l.view.Load()
	var later []*segment
	for _, s := range append(v.sealed[:len(v.sealed):len(v.sealed)], &v.active) {
		if s.base > base {
			later = append(later, s)
		}
	}
	if len(later) == 0 {
		return nil
	}
	for _, newest := range slices.Backward(later) {
		if err := l.removeSegment(newest); err != nil {
			return err
		}
	}
	return l.fs.SyncDir(l.dir)
}

// removeSegment deletes a segment's files and the producer snapshot at its base offset.
func (l *Log) removeSegment(s *segment) error {
	s.markRemoved()
	for _, name := range append(s.files.all(), snapshotPath(l.dir, s.base)) {
		if err := l.handles.discard(name); err != nil {
			return err
		}
	}
	return nil
}

// truncateFiles truncates and syncs the batch, row and payload files of c's segment, and returns a writer state that
// holds them open for appending.
func (l *Log) truncateFiles(c truncation) (w writerState, err error) {
	w = writerState{payloadSize: c.payload, reserved: c.segment.size, created: time.Now(), jitter: rand.Float64(), firstTimestamp: -1,
		rowBuf: l.w.rowBuf, batchBuf: l.w.batchBuf, prepared: l.w.prepared}
	files := c.segment.files
	if w.log, err = l.handles.acquire(files.log); err != nil {
		return w, err
	}
	defer func() {
		if err != nil {
			l.releaseWriterState(&w)
		}
	}()
	if w.rows, err = l.handles.acquire(files.rows); err != nil {
		return w, err
	}
	if err = truncateFile(w.log, c.segment.size); err != nil {
		return w, err
	}
	if err = truncateFile(w.rows, int64(c.segment.rows)*rowSize); err != nil {
		return w, err
	}
	err = l.truncatePayloads(files.payload, c.payload)
	return w, err
}

// truncatePayloads truncates the named payload file to size and syncs it. A missing file is not an error.
func (l *Log) truncatePayloads(name string, size int64) error {
	file, err := l.handles.acquire(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer l.handles.release(file)
	if now, err := file.Size(); err != nil || now == size {
		return err
	}
	return truncateFile(file, size)
}

// truncateFile truncates a file to size and syncs it.
func truncateFile(file *handle, size int64) error {
	if err := file.Truncate(size); err != nil {
		return err
	}
	return file.Sync()
}

// rebuild recomputes the in-memory state after the truncation c, from the newest remaining producer snapshot and the
// entries after it, and publishes it to readers.
func (l *Log) rebuild(c truncation) error {
	v := *l.view.Load()
	s := c.segment
	s.active = true
	s.sparseIndex = newSparse()
	s.aborted = nil
	s.hints = new(hints)
	s.abortedTxns = new(abortedList)
	s.sums = nil
	v.sealed = keepBefore(v.sealed, s.base)
	v.active = s
	v.lastTerm = c.lastTerm
	v.start = l.meta.start
	p, err := l.producersAt(&v, s.base)
	if err != nil {
		return err
	}
	l.mu.Lock()
	built := state{producers: p, epochs: l.state.epochs.truncate(int32(c.lastTerm)).capped(s.next), configured: s.firstIndex - 1}
	l.mu.Unlock()
	if err := l.replayActive(&v.active, &built); err != nil {
		return err
	}
	l.mu.Lock()
	l.state, v.epochs = built, built.epochs
	l.unsynced.segments = keepBefore(l.unsynced.segments, s.base)
	l.view.Store(&v)
	l.removals.Add(1)
	l.mu.Unlock()
	return nil
}

// keepBefore returns a new slice with the segments of list that begin before the offset base.
func keepBefore(list []*segment, base int64) (kept []*segment) {
	for _, s := range list {
		if s.base < base {
			kept = append(kept, s)
		}
	}
	return kept
}

// replayActive replays all entries of the active segment s, which advances the derived state built (producers and
// leader epochs) from the segment's base to its end and rebuilds the segment's in-memory indexes.
func (l *Log) replayActive(s *segment, built *state) error {
	cfg, now := l.Config(), time.Now()
	l.w.firstTimestamp = -1
	return l.eachRow(s, s.firstIndex, func(row Row) error {
		l.replayRow(s, built, row, &cfg, now)
		return nil
	})
}

// replayRow applies the metadata of one entry of the active segment s to the derived state built (producers and leader
// epochs) and to the segment's in-memory indexes.
func (l *Log) replayRow(s *segment, built *state, row Row, cfg *Config, now time.Time) {
	if txn, ok := built.add(row, now); ok {
		s.aborted = append(s.aborted, txn)
	}
	if row.Kind != KindBatch {
		return
	}
	s.sparseIndex.add(s.base, row, cfg.IndexIntervalBytes)
	l.setFirstTimestamp(row, &cfg.Clock)
}

// producersAt returns the producer state at the offset base, where a segment that is not compacted begins. It loads the
// newest valid producer snapshot up to that offset and replays the entries after it.
func (l *Log) producersAt(v *view, base int64) (*producers, error) {
	now := time.Now()
	segments := append(v.sealed[:len(v.sealed):len(v.sealed)], &v.active)
	begin := len(segments) - 1
	for segments[begin].base > base {
		begin--
	}
	var p *producers
	last := begin
	for ; begin >= 0; begin-- {
		b, found, err := readFile(l.fs, snapshotPath(l.dir, segments[begin].base))
		if err != nil {
			return nil, err
		}
		if !found {
			continue
		}
		if p, err = decodeProducers(b, now); err == nil {
			break
		}
		if begin == 0 && v.boundary.NextOffset > 0 {
			return nil, fmt.Errorf("%s is damaged; if you delete it, the log opens, but cannot recognize retries of its oldest producers: %w",
				snapshotPath(l.dir, segments[0].base), err)
		}
		l.logger.Warn("producer snapshot is damaged, reading older rows instead", "dir", l.dir, "offset", segments[begin].base, "error", err)
	}
	if p == nil {
		begin = 0
		var err error
		if p, err = l.producersOfClean(v, now); err != nil {
			return nil, err
		}
	}
	for ; begin < last; begin++ {
		s := segments[begin]
		if err := l.eachRow(s, s.firstIndex, func(row Row) error { p.apply(row, now); return nil }); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// producersOfClean rebuilds the producer state from the batches of the compacted segments, for use when there is no
// producer snapshot. State from batches that retention has deleted is lost.
func (l *Log) producersOfClean(v *view, now time.Time) (*producers, error) {
	p := newProducers()
	for _, s := range v.clean {
		if err := l.eachBatch(v, s, s.base, func(b record.Batch) (bool, error) {
			row, err := batchRow(b)
			p.apply(row, now)
			return true, err
		}); err != nil {
			return nil, err
		}
	}
	if v.boundary.NextOffset > 0 {
		l.logger.Warn("no producer snapshot: retries of producers that wrote only before this offset are not recognized",
			"dir", l.dir, "offset", v.boundary.NextOffset)
	}
	return p, nil
}

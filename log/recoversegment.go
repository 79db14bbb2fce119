package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"time"
)

// recoverSegment recovers the segment at base: it keeps the valid rows (Raft index records), rebuilds the lost rows of
// the batches that follow, and truncates the rest. Unless it is the last segment, it then seals it. end, if not
// negative, is the offset up to which the segment was synced.
func (r *recovery) recoverSegment(base int64, last bool, end int64) error {
	l := r.log
	s := emptySegment(l.dir, base)
	s.firstIndex = r.index + 1
	s.active = true
	w, err := l.openSegment(s.files)
	if err != nil {
		return err
	}
	l.releaseWriterState(&l.w)
	l.w = w
	logSize, err := w.log.Size()
	if err != nil {
		return err
	}
	checked := int64(0) // batches below this position were synced
	if base == l.f.base {
		checked = l.f.position
	}
	scan := newScanner(w.log, logSize)
	defer scan.free()
	scan.buf = slices.Grow(scan.buf, 1<<18)[:1<<18]
	survivors, err := r.recoverRows(&s, scan, checked)
	if err != nil {
		return err
	}
	rebuilt, err := r.reindex(&s, scan, survivors)
	if err != nil {
		return err
	}
	if base == l.f.base && s.size < checked || base < l.f.base && !last && s.size < logSize {
		return fmt.Errorf("%s: whole up to %d, but synced up to %d: %w", s.files.log, s.size, max(checked, logSize), ErrCorrupt)
	}
	if end >= 0 && s.next != end {
		return fmt.Errorf("%s and %s: whole up to offset %d, but synced up to %d: %w", s.files.log, s.files.rows, s.next, end, ErrCorrupt)
	}
	if base == l.f.base && int64(s.rows) < l.f.rows {
		return fmt.Errorf("%s: %d rows, but %d were synced: %w", s.files.rows, s.rows, l.f.rows, ErrCorrupt)
	}
	if err := l.truncateToRecovered(&s, rebuilt, logSize); err != nil {
		return err
	}
	r.cut = s.size < logSize
	r.view.active = s
	if last {
		return nil
	}
	return r.sealRecovered()
}

// openSegment opens the .log and .raft files of a segment for writing. It creates the .raft file if it is missing.
func (l *Log) openSegment(files *segmentFiles) (w writerState, err error) {
	w = writerState{created: time.Now(), jitter: rand.Float64(), firstTimestamp: -1}
	if w.log, err = l.handles.acquire(files.log); err != nil {
		return w, err
	}
	if w.rows, err = l.handles.acquire(files.rows); errors.Is(err, fs.ErrNotExist) {
		w.rows, err = l.handles.create(files.rows)
	}
	if err != nil {
		l.releaseWriterState(&w)
	}
	return w, err
}

// recoverRows adds the rows (Raft index records) of a segment to the recovered log in order, and stops at the first row
// that does not continue the log or whose data is missing. Batches below the position checked were synced and are not
// verified. The valid rows after an unreadable one are returned by Raft index, because rebuilt rows must agree with
// them.
//
// Errors: ErrCorrupt if a row that had been synced is unreadable.
func (r *recovery) recoverRows(s *segment, scan *scanner, checked int64) (survivors map[uint64]Row, err error) {
	size, err := r.log.w.rows.Size()
	if err != nil {
		return nil, err
	}
	file := newScanner(r.log.w.rows, size)
	defer file.free()
	for at := int64(0); at+rowSize <= size; at += rowSize {
		b, err := file.bytes(at, rowSize)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", s.files.rows, err)
		}
		row, err := decodeRow(b)
		if err != nil || !r.isNext(s, row) {
			return r.survivors(s, file, at+rowSize)
		}
		whole, err := r.hasBytes(s, scan, row, checked)
		if err != nil || !whole {
			return nil, err
		}
		r.addRow(s, row)
	}
	return nil, nil
}

// survivors returns, by Raft index, the valid rows (Raft index records) that follow an unreadable row, starting at
// position at in the row file.
//
// Rows of some kinds are synced immediately, together with all earlier rows, before any later batch is written. So if a
// batch's row follows such a row, the unreadable row was synced too. Without a later batch, the power may have failed
// during that sync, and the disk may then hold a newer row but lack an older one.
//
// Errors: ErrCorrupt if the unreadable row had been synced.
func (r *recovery) survivors(s *segment, file *scanner, at int64) (map[uint64]Row, error) {
	rows := make(map[uint64]Row)
	synced := uint64(0) // index of a row of a kind that is synced immediately
	for index := r.index + 2; at+rowSize <= file.end; at, index = at+rowSize, index+1 {
		b, err := file.bytes(at, rowSize)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", s.files.rows, err)
		}
		row, err := decodeRow(b)
		if err != nil || row.Index != index {
			continue
		}
		switch {
		case row.Kind == KindBatch && synced > 0:
			return nil, fmt.Errorf("%s: row %d unreadable, but row %d was synced after it: %w", s.files.rows, r.index+1, synced, ErrCorrupt)
		case row.Kind != KindBatch && row.Kind != KindNoop:
			synced = index
		}
		rows[index] = row
	}
	return rows, nil
}

// isNext reports whether row continues the log recovered so far, by its index, term, offset and file positions.
func (r *recovery) isNext(s *segment, row Row) bool {
	return row.Index == r.index+1 && row.Term >= r.term && row.BaseOffset == r.next &&
		row.Position == s.size && int64(row.PayloadPosition) == r.log.w.payloadSize
}

// hasBytes reports whether the batch or payload of a row is present and intact. Batches that end at or below the
// position checked are known to be synced and are not read again. A damaged payload that had been synced is an error.
func (r *recovery) hasBytes(s *segment, scan *scanner, row Row, checked int64) (bool, error) {
	if row.Size == 0 || row.Inline() {
		return true, nil
	}
	if row.Kind != KindBatch {
		var b []byte
		err := r.log.readPayload(s, row, &b)
		if err == nil || !vanished(err) {
			return err == nil, err
		}
		if r.wasSynced(s, scan, row) {
			return false, err
		}
		return false, nil
	}
	end := row.Position + int64(row.Size)
	if end > scan.end {
		return false, nil
	}
	if end <= checked {
		return true, nil
	}
	b, err := scan.bytes(row.Position, int(row.Size))
	if err != nil {
		return false, ignoreEOF(err)
	}
	return row.checkBytes(b) == nil, nil
}

// wasSynced reports whether a non-batch entry with a payload had certainly reached the disk: the recorded sync point
// covers it, or a batch was written after it. The latter proves nothing for the very first entry, which is not synced
// by itself.
func (r *recovery) wasSynced(s *segment, scan *scanner, row Row) bool {
	if r.log.f.coversRow(s.base, s.rows) {
		return true
	}
	b, err := scan.batch(s.size)
	return err == nil && row.Index > 1 && b.BaseOffset() == r.next && b.Checksum() == b.CRC()
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

// addRow adds the entry that row describes to the recovered segment s and to the recovered producer and epoch state, in
// memory only.
func (r *recovery) addRow(s *segment, row Row) {
	r.log.replayRow(s, &r.state, row, &r.log.cfg, time.Now())
	if row.needsSyncedPrefix() && !r.log.f.coversRow(s.base, s.rows) {
		r.mustSync = true
	}
	s.rows++
	if row.Kind == KindBatch {
		s.size = row.Position + int64(row.Size)
	}
	r.log.w.payloadSize += row.payloadBytes()
	s.next = row.NextOffset()
	r.index = row.Index
	r.term = row.Term
	r.next = s.next
}

// reindex rebuilds the rows (Raft index records) that a power failure lost from the intact batches after the last valid
// row, adds them to s, and returns them encoded. Non-batch rows from survivors, the valid rows after the loss, are
// inserted between them. It stops at the first row that neither survived nor can be rebuilt.
//
// Errors: ErrCorrupt if a surviving row contradicts the batches.
func (r *recovery) reindex(s *segment, scan *scanner, survivors map[uint64]Row) (rebuilt []byte, err error) {
	for {
		row, found, err := r.nextSurvivor(s, scan, survivors)
		if err == nil && !found {
			row, found, err = r.rowOfNextBatch(s, scan)
		}
		if err != nil {
			return nil, err
		}
		if !found {
			break
		}
		if survivor, ok := survivors[row.Index]; ok && survivor != row {
			return nil, survivorMismatch(s, survivor)
		}
		delete(survivors, row.Index)
		rebuilt = appendRow(rebuilt, row)
		r.addRow(s, row)
	}
	for _, survivor := range survivors {
		if survivor.BaseOffset < r.next {
			return nil, survivorMismatch(s, survivor)
		}
	}
	return rebuilt, nil
}

func survivorMismatch(s *segment, survivor Row) error {
	return fmt.Errorf("%s: row %d says offset %d at %d, the batches say otherwise: %w",
		s.files.rows, survivor.Index, survivor.BaseOffset, survivor.Position, ErrCorrupt)
}

// nextSurvivor returns the row for the next Raft index from survivors, the valid rows found after a damaged one. found
// is true only if it is not a batch, continues the log and has an intact payload.
func (r *recovery) nextSurvivor(s *segment, scan *scanner, survivors map[uint64]Row) (row Row, found bool, err error) {
	row, found = survivors[r.index+1]
	if !found || row.Kind == KindBatch || !r.isNext(s, row) {
		return Row{}, false, nil
	}
	found, err = r.hasBytes(s, scan, row, 0)
	return row, found, err
}

// rowOfNextBatch rebuilds the row (Raft index record) of the next batch in the .log file; found is false unless that
// batch is intact and continues the log. Its index can be inferred only within one term: rows of other kinds are synced
// before a later batch is written, so no index lies in between; and a term begins with a no-op, whose loss the leader
// epoch of the following batches reveals.
func (r *recovery) rowOfNextBatch(s *segment, scan *scanner) (row Row, found bool, err error) {
	if s.size >= scan.end {
		return row, false, nil
	}
	b, err := scan.batch(s.size)
	if err != nil {
		if vanished(err) {
			err = nil
		}
		return row, false, err
	}
	if b.BaseOffset() != r.next || uint64(uint32(b.LeaderEpoch())) != r.term || b.Checksum() != b.CRC() {
		return row, false, nil
	}
	if row, err = batchRow(b); err != nil {
		return row, false, nil
	}
	row.Index = r.index + 1
	row.Term = r.term
	row.Position = s.size
	row.PayloadPosition = int32(r.log.w.payloadSize)
	return row, true, nil
}

// truncateToRecovered truncates the files of s to the recovered data, and writes rebuilt, the encoded Raft index
// records that recovery reconstructed, to the end of the .raft file. logSize is the current size of the .log file.
func (l *Log) truncateToRecovered(s *segment, rebuilt []byte, logSize int64) error {
	rowsSize, err := l.w.rows.Size()
	if err != nil {
		return err
	}
	wanted := int64(s.rows) * rowSize
	if len(rebuilt) > 0 || rowsSize != wanted {
		if err := l.w.rows.Truncate(wanted - int64(len(rebuilt))); err != nil {
			return err
		}
		if _, err := l.w.rows.WriteAt(rebuilt, wanted-int64(len(rebuilt))); err != nil {
			return err
		}
		if err := l.w.rows.Sync(); err != nil {
			return err
		}
	}
	l.w.reserved = s.size
	if logSize > s.size {
		l.logger.Info("the log file has bytes after its last valid batch; dropping them",
			"dir", l.dir, "offset", s.next, "bytes_dropped", logSize-s.size)
		if err := truncateFile(l.w.log, s.size); err != nil {
			return err
		}
	}
	return l.truncatePayloads(s.files.payload, l.w.payloadSize)
}

// sealRecovered finishes the segment that was just recovered, because more segments follow: it writes its indexes and
// producer snapshot, and marks it sealed. If the segment was truncated or has no batch, it stays active and the log
// ends there.
func (r *recovery) sealRecovered() error {
	l, s := r.log, r.view.active
	r.cut = r.cut || s.size == 0 // a segment is sealed only after a batch
	if r.cut {
		return nil
	}
	if err := l.writeIndexes(&s, r.state.epochs); err != nil {
		return err
	}
	if err := writeFile(l.fs, snapshotPath(l.dir, s.next), r.state.producers.encode(), false); err != nil {
		return err
	}
	s.active = false
	s.index = nil
	s.times = nil
	s.aborted = nil
	r.view.sealed = append(r.view.sealed, &s)
	l.unsynced.segments = append(l.unsynced.segments, &s)
	return nil
}

// dropFrom deletes the segments with the given base offsets, newest first, and syncs the directory. Recovery calls it
// for segments that do not continue the log.
func (l *Log) dropFrom(bases []int64) error {
	for _, base := range slices.Backward(bases) {
		if err := l.removeSegment(&segment{files: filesOf(l.dir, base), base: base}); err != nil {
			return err
		}
	}
	return l.fs.SyncDir(l.dir)
}

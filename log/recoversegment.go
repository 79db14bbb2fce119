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

// recoverSegment recovers one segment: its rows as far as they are valid, then batches
// whose rows were lost, then nothing. end, if not negative, is the offset up to which it
// was synced.
func (r *recovery) recoverSegment(base int64, last bool, end int64) error {
	l := r.log
	s := emptySegment(l.dir, base)
	s.firstIndex = r.index + 1
	s.active = true
	w, err := l.openSegment(s.files)
	if err != nil {
		return err
	}
	l.releaseWriting(&l.w)
	l.w = w
	logSize, err := w.log.Size()
	if err != nil {
		return err
	}
	checked := int64(0) // batches below were synced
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

// openSegment opens the files of a segment for writing, making missing ones.
func (l *Log) openSegment(files *segmentFiles) (w writing, err error) {
	w = writing{began: time.Now(), jitter: rand.Float64(), firstTimestamp: -1}
	if w.log, err = l.handles.acquire(files.log); err != nil {
		return w, err
	}
	if w.rows, err = l.handles.acquire(files.rows); errors.Is(err, fs.ErrNotExist) {
		w.rows, err = l.handles.create(files.rows)
	}
	if err != nil {
		l.releaseWriting(&w)
	}
	return w, err
}

// recoverRows takes the rows of a segment in order, and stops at the first one that does
// not continue the log or whose bytes are missing. Rows behind an unreadable one are
// returned by index: what is rebuilt must agree with them.
//
// Errors: ErrCorrupt when a row is unreadable that had been synced.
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

// survivors reads the rows behind an unreadable one, from a position of their file on.
//
// Rows of some kinds are synced at once, with all rows before them, and no batch is written
// before that. So if a batch's row follows such a row, the unreadable one was synced, too.
// Without a later batch, the power may have failed during that sync: the disk may then hold
// a newer row and lack an older one.
//
// Errors: ErrCorrupt when the unreadable row had been synced.
func (r *recovery) survivors(s *segment, file *scanner, at int64) (map[uint64]Row, error) {
	rows := make(map[uint64]Row)
	synced := uint64(0) // index of a row that is synced at once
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

// isNext says whether a row is the next one.
func (r *recovery) isNext(s *segment, row Row) bool {
	return row.Index == r.index+1 && row.Term >= r.term && row.BaseOffset == r.next &&
		row.Position == s.size && int64(row.PayloadPosition) == r.log.w.payloadSize
}

// hasBytes says whether the bytes of a row are there and right. Those known to be synced
// are not read again.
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

// wasSynced says whether a row with a payload was certainly on the disk: it is recorded as
// flushed, or a batch was written behind it. The very first row is not synced on its own.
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

// addRow makes a row part of the log.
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

// reindex makes the rows of whole batches behind the last row, which a power loss took while
// the batches stayed. Rows of other kinds that are left go in between. It ends where a row
// is neither left nor can be made.
//
// Errors: ErrCorrupt when a row that was left says otherwise.
func (r *recovery) reindex(s *segment, scan *scanner, survivors map[uint64]Row) (rebuilt []byte, err error) {
	for {
		row, found, err := r.nextLeft(s, scan, survivors)
		if err == nil && !found {
			row, found, err = r.rowOfNextBatch(s, scan)
		}
		if err != nil {
			return nil, err
		}
		if !found {
			break
		}
		if left, ok := survivors[row.Index]; ok && left != row {
			return nil, disagrees(s, left)
		}
		delete(survivors, row.Index)
		rebuilt = appendRow(rebuilt, row)
		r.addRow(s, row)
	}
	for _, left := range survivors {
		if left.BaseOffset < r.next {
			return nil, disagrees(s, left)
		}
	}
	return rebuilt, nil
}

func disagrees(s *segment, left Row) error {
	return fmt.Errorf("%s: row %d says offset %d at %d, the batches say otherwise: %w",
		s.files.rows, left.Index, left.BaseOffset, left.Position, ErrCorrupt)
}

// nextLeft is the row that continues the log, if it is no batch's and was left.
func (r *recovery) nextLeft(s *segment, scan *scanner, survivors map[uint64]Row) (row Row, found bool, err error) {
	row, found = survivors[r.index+1]
	if !found || row.Kind == KindBatch || !r.isNext(s, row) {
		return Row{}, false, nil
	}
	found, err = r.hasBytes(s, scan, row, 0)
	return row, found, err
}

// rowOfNextBatch makes the row of the batch that continues the log, if there is one. Its
// index is proven only within one term: rows of other kinds are synced before a later batch
// is written, so no index lies between; and a term begins with a no-op, whose loss the
// leader epoch of the batches behind it shows.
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

// truncateToRecovered cuts the files behind what was recovered.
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

// sealRecovered seals the recovered segment, because more segments follow.
func (r *recovery) sealRecovered() error {
	l, s := r.log, r.view.active
	r.cut = r.cut || s.size == 0 // a segment is sealed only behind a batch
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

// dropFrom removes segments that do not continue the log.
func (l *Log) dropFrom(bases []int64) error {
	for _, base := range slices.Backward(bases) {
		if err := l.removeSegment(&segment{files: filesOf(l.dir, base), base: base}); err != nil {
			return err
		}
	}
	return l.fs.SyncDir(l.dir)
}

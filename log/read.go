package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"

	"github.com/oncelog/oncelog/protocol/record"
)

// readTries is the maximum number of attempts of a read whose files are removed concurrently.
const readTries = 4

// Read appends complete stored batches to dst and returns the extended slice. It starts with the batch that contains
// offset from, and returns only batches below upTo, at most maxBytes in total. If minOne is true, the first batch is
// returned even if it is larger. dst grows if its capacity is too small. Read does not decode records, and waits for a
// writer only if that writer has removed its files.
//
// Errors: ErrOutOfRange if from is below the log start or above the log end, ErrCorrupt, file system errors.
func (l *Log) Read(dst []byte, from, upTo int64, maxBytes int, minOne bool) (read []byte, err error) {
	err = l.retryRead(func() error {
		read, err = l.read(l.view.Load(), dst, from, upTo, maxBytes, minOne)
		return err
	})
	return read, err
}

// vanished reports whether err indicates missing, closed, short or corrupt files, as a read gets when a concurrent
// deletion, compaction or truncation has removed its data.
func vanished(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrClosed) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, ErrCorrupt)
}

func (l *Log) read(v *view, dst []byte, from, upTo int64, maxBytes int, minOne bool) ([]byte, error) {
	switch {
	case from < v.start || from > v.end():
		return dst, v.outOfRange(from)
	case v.installing:
		return dst, errInstalling
	}
	begin := len(dst)
	upTo = min(upTo, v.end())
	for n := v.find(from); from < upTo; n++ {
		s := v.at(n)
		if s == nil {
			break
		}
		left := maxBytes - (len(dst) - begin)
		if left <= 0 && len(dst) > begin {
			break
		}
		before := len(dst)
		next, more, err := l.readSegment(v, s, &dst, from, upTo, left, minOne && len(dst) == begin)
		if err != nil {
			return dst[:begin], err
		}
		if !more || len(dst) == before && next < s.next {
			break
		}
		from = next
	}
	return dst, nil
}

// readSegment appends complete batches of s in the offsets [from, upTo) to *dst, at most maxBytes unless minOne
// requires a larger first batch. It returns the next offset to read, and whether it reached the end of the segment.
func (l *Log) readSegment(
	v *view, s *segment, dst *[]byte, from, upTo int64, maxBytes int, minOne bool,
) (next int64, more bool, err error) {
	file, err := l.handles.acquire(s.files.log)
	if err != nil {
		return 0, false, err
	}
	defer l.handles.release(file)
	validator, position, err := l.validateFrom(v, s, file, from)
	defer l.releaseValidator(&validator)
	if err != nil {
		return 0, false, err
	}
	if position >= s.size {
		return s.next, true, nil
	}
	begin := len(*dst)
	want := min(int64(maxBytes), s.size-position)
	if minOne {
		want = max(want, record.HeaderSize)
	}
	if want < record.HeaderSize {
		return from, false, nil
	}
	if err := readMore(dst, file, position, int(want)); err != nil {
		return 0, false, fmt.Errorf("%s at %d: %w", s.files.log, position, eofIsCorrupt(err))
	}
	got, next, err := wholeBatches((*dst)[begin:], from, upTo, s.next)
	if got == 0 && err == nil && minOne {
		got, next, err = l.readFirst(s, dst, file, begin, position, from, upTo)
	}
	if err != nil {
		return 0, false, fmt.Errorf("%s at %d: %w", s.files.log, position, err)
	}
	*dst = (*dst)[:begin+got]
	if err := validator.checkAll(position, (*dst)[begin:]); err != nil {
		return 0, false, err
	}
	if got > 0 && position+int64(got) < s.size {
		s.hints.store(next-s.base, position+int64(got))
	}
	return next, position+int64(got) >= s.size, nil
}

var headerBuffers = sync.Pool{New: func() any { return new([record.HeaderSize]byte) }}

// batchSize returns the size in bytes of the first batch of s whose last offset is at least from, or 0 if there is none.
func (l *Log) batchSize(v *view, s *segment, from int64) (int, error) {
	file, err := l.handles.acquire(s.files.log)
	if err != nil {
		return 0, err
	}
	defer l.handles.release(file)
	validator, position, err := l.validateFrom(v, s, file, from)
	defer l.releaseValidator(&validator)
	if err != nil || position >= s.size {
		return 0, err
	}
	buffer := headerBuffers.Get().(*[record.HeaderSize]byte)
	defer headerBuffers.Put(buffer)
	header := buffer[:0]
	if err := readMore(&header, file, position, record.HeaderSize); err != nil {
		return 0, fmt.Errorf("%s at %d: %w", s.files.log, position, eofIsCorrupt(err))
	}
	return record.Batch(header).Size(), nil
}

// readFirst reads the rest of an oversized first batch, whose start is at (*dst)[begin:] and at position in the file.
// It returns the batch's size and the offset after it, or 0 and from if the batch extends beyond upTo.
func (l *Log) readFirst(s *segment, dst *[]byte, file io.ReaderAt, begin int, position, from, upTo int64) (got int, next int64, err error) {
	header := record.Batch((*dst)[begin:])
	size := int64(header.Size())
	if header.NextOffset() > upTo {
		return 0, from, nil
	}
	if size > s.size-position {
		return 0, 0, fmt.Errorf("batch of %d bytes, %d are left: %w", size, s.size-position, ErrCorrupt)
	}
	have := len(*dst) - begin
	if err := readMore(dst, file, position+int64(have), int(size)-have); err != nil {
		return 0, 0, eofIsCorrupt(err)
	}
	return wholeBatches((*dst)[begin:], from, upTo, s.next)
}

// readMore appends n bytes of file, starting at position, to *dst. A short read is an error.
func readMore(dst *[]byte, file io.ReaderAt, position int64, n int) error {
	begin := len(*dst)
	*dst = slices.Grow(*dst, n)[:begin+n]
	got, err := file.ReadAt((*dst)[begin:], position)
	if got < n {
		return fmt.Errorf("%d bytes of %d: %w", got, n, shortReadError(err))
	}
	return nil
}

// shortReadError returns io.ErrUnexpectedEOF if a read was short because the file ended, and otherwise the read's error. A disk
// error must not pass for the end of the file, because recovery cuts the log off there.
func shortReadError(err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// wholeBatches returns the length of the prefix of b that consists of complete batches below the offset upTo, and the
// offset after them. The first batch must end at or after from, and end is the end offset of their segment. It verifies
// every checksum, so damaged bytes cause an error and are never served. That costs about 60 µs per MiB.
func wholeBatches(b []byte, from, upTo, end int64) (got int, next int64, err error) {
	next = from
	for len(b)-got >= record.HeaderSize {
		batch := record.Batch(b[got:])
		if batch.Magic() != 2 || batch.Size() < record.HeaderSize || batch.LastOffset() < next || batch.NextOffset() > end ||
			got > 0 && batch.BaseOffset() < next {
			return 0, 0, fmt.Errorf("no batch with offset %d: %w", next, ErrCorrupt)
		}
		if batch.Size() > len(b)-got || batch.NextOffset() > upTo {
			break
		}
		if stored := batch[:batch.Size()]; stored.Checksum() != stored.CRC() {
			return 0, 0, fmt.Errorf("batch at offset %d: checksum is %08x, expected %08x: %w",
				stored.BaseOffset(), stored.Checksum(), stored.CRC(), ErrCorrupt)
		}
		got += batch.Size()
		next = batch.NextOffset()
	}
	return got, next, nil
}

var rowBuffers = sync.Pool{New: func() any { return new([rowSize]byte) }}

// Row returns the row (the metadata) of the entry at a Raft index.
//
// Errors: ErrNotFound if the entry was removed by retention or compaction or is above the last index, ErrCorrupt.
func (l *Log) Row(index uint64) (Row, error) {
	for try := 1; ; try++ {
		s := l.view.Load().holder(index)
		if s == nil {
			return Row{}, fmt.Errorf("index %d: %w", index, ErrNotFound)
		}
		l.mu.Lock()
		row, ok := l.state.recent.get(index)
		l.mu.Unlock()
		if ok {
			return row, nil
		}
		row, err := l.readRow(s, index)
		if err == nil || try == readTries || !vanished(err) {
			return row, err
		}
	}
}

// BytesFrom returns the size in bytes of the batches from a Raft index to the end of the log, or 0 if the log has no
// entry at that index.
func (l *Log) BytesFrom(index uint64) int64 {
	v := l.view.Load()
	s := v.holder(index)
	row, err := l.Row(index)
	if s == nil || err != nil {
		return 0
	}
	n := s.size - row.Position
	for _, later := range v.sealed {
		if later.base > s.base {
			n += later.size
		}
	}
	if !s.active {
		n += v.active.size
	}
	return n
}

func (l *Log) readRow(s *segment, index uint64) (Row, error) {
	file, err := l.handles.acquire(s.files.rows)
	if err != nil {
		return Row{}, err
	}
	defer l.handles.release(file)
	buf := rowBuffers.Get().(*[rowSize]byte)
	defer rowBuffers.Put(buf)
	if n, err := file.ReadAt(buf[:], s.rowPosition(index)); n < rowSize {
		return Row{}, fmt.Errorf("%s: row of index %d: %w", s.files.rows, index, eofIsCorrupt(cmp.Or(err, io.ErrUnexpectedEOF)))
	}
	row, err := decodeRow(buf[:])
	if err == nil && row.Index != index {
		err = fmt.Errorf("row %d: %w", row.Index, ErrCorrupt)
	}
	if err != nil {
		err = fmt.Errorf("%s: row of index %d: %w", s.files.rows, index, err)
	}
	return row, err
}

// Payload appends to buf the data of the Raft entry that row describes: the batch or, for other kinds, the payload. It
// verifies the checksum and looks the entry up again after reading, so it never returns bytes of a truncated entry.
//
// Errors: ErrNotFound if the entry was removed or replaced, ErrCorrupt.
func (l *Log) Payload(row Row, buf []byte) ([]byte, error) {
	s := l.view.Load().holder(row.Index)
	if s == nil {
		return buf, fmt.Errorf("index %d: %w", row.Index, ErrNotFound)
	}
	if row.Size == 0 {
		return buf, nil
	}
	begin := len(buf)
	err := l.readPayload(s, row, &buf)
	now, rowErr := l.Row(row.Index)
	if rowErr != nil { // ErrNotFound or a disk error
		return buf[:begin], rowErr
	}
	if now != row {
		return buf[:begin], fmt.Errorf("index %d was replaced: %w", row.Index, ErrNotFound)
	}
	if err != nil {
		return buf[:begin], err
	}
	return buf, nil
}

func (l *Log) readPayload(s *segment, row Row, buf *[]byte) error {
	if row.Inline() {
		*buf = append(*buf, row.inline...)
		return nil
	}
	name, position := s.files.payload, int64(row.PayloadPosition)
	if row.Kind == KindBatch {
		name, position = s.files.log, row.Position
	}
	file, err := l.handles.acquire(name)
	if err != nil {
		return err
	}
	defer l.handles.release(file)
	begin := len(*buf)
	if err := readMore(buf, file, position, int(row.Size)); err != nil {
		return fmt.Errorf("%s at %d: %w", name, position, eofIsCorrupt(err))
	}
	if err := row.checkBytes((*buf)[begin:]); err != nil {
		return fmt.Errorf("%s at %d: %w", name, position, err)
	}
	return nil
}

// checkBytes verifies that b is the batch or payload that the row describes, by its checksum and, for a batch, its base
// offset and leader epoch.
//
// Errors: ErrCorrupt.
func (r Row) checkBytes(b []byte) error {
	if r.Kind != KindBatch {
		if sum := checksum(b); sum != r.CRC {
			return fmt.Errorf("payload of index %d: checksum is %08x, expected %08x: %w", r.Index, sum, r.CRC, ErrCorrupt)
		}
		return nil
	}
	batch, err := record.Peek(b)
	if err != nil || len(batch) != len(b) {
		return fmt.Errorf("index %d: no whole batch: %w", r.Index, ErrCorrupt)
	}
	if batch.BaseOffset() != r.BaseOffset || batch.LeaderEpoch() != int32(r.Term) || batch.CRC() != r.CRC || batch.Checksum() != r.CRC {
		return fmt.Errorf("index %d: batch at offset %d with checksum %08x, expected %d and %08x: %w",
			r.Index, batch.BaseOffset(), batch.Checksum(), r.BaseOffset, r.CRC, ErrCorrupt)
	}
	return nil
}

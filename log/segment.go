package log

import (
	"fmt"
	"io"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// A segment is one file of batches together with its index and sidecar files. A published segment is immutable; every
// append makes a new copy of the active one.
type segment struct {
	files *segmentFiles
	base  int64 // offset of the first batch ever stored in it
	next  int64 // base offset of the next segment, or the log end
	size  int64 // bytes of batches
	clean bool  // part of the clean prefix, and so without rows

	firstIndex uint64
	rows       int

	sparseIndex              // index and times are set only in the active segment; a sealed one has them in its files
	aborted     []AbortedTxn // likewise, the future contents of .txnindex
	abortedTxns *abortedList // cached transaction index of a sealed segment
	sums        *sums        // set in a sealed segment
	active      bool
	hints       *hints

	headCount int64 // number of heads, while a segment of the clean prefix is written
}

// emptySegment returns a segment without batches that begins at offset base and has its files in dir. It creates no files.
func emptySegment(dir string, base int64) segment {
	return segment{
		files:       filesOf(dir, base),
		base:        base,
		next:        base,
		sparseIndex: newSparse(),
		hints:       new(hints),
		abortedTxns: new(abortedList),
	}
}

// lastIndex returns the Raft index of the segment's last entry, or firstIndex-1 if it has none.
func (s *segment) lastIndex() uint64 { return s.firstIndex + uint64(s.rows) - 1 }

// abortedList caches the aborted transactions of a sealed segment, if they are few.
type abortedList struct{ atomic.Pointer[[]AbortedTxn] }

// hints caches the positions at which recent reads ended, so that a sequential reader needs no index lookup. The
// relative offset and the position each fit in 32 bits, because segments are smaller than 2 GiB.
type hints [8]atomic.Uint64

func (h *hints) slot(relative uint32) *atomic.Uint64 { return &h[relative*2654435769>>29] }

func (h *hints) store(relative, position int64) {
	h.slot(uint32(relative)).Store(uint64(relative)<<32 | uint64(position))
}

func (h *hints) load(relative int64) (position int64, ok bool) {
	hint := h.slot(uint32(relative)).Load()
	return int64(hint & (1<<32 - 1)), hint != 0 && int64(hint>>32) == relative
}

// A view is the immutable state of the log that readers see. Every change replaces it.
type view struct {
	clean, sealed []*segment // sorted by offset; all of clean precede all of sealed
	active        segment
	boundary      *Boundary
	start         int64
	lastTerm      uint64
	epochs        epochs
	installing    bool // a snapshot's clean prefix belongs to the log, and is not in clean yet
}

func (v *view) end() int64        { return v.active.next }
func (v *view) lastIndex() uint64 { return v.active.lastIndex() }

// outOfRange returns the error for an offset that is not in the log.
func (v *view) outOfRange(offset int64) error {
	return fmt.Errorf("offset %d, log is %d to %d: %w", offset, v.start, v.end(), ErrOutOfRange)
}

// all returns all segments in offset order.
func (v *view) all() []*segment {
	return append(slices.Concat(v.clean, v.sealed), &v.active)
}

// at returns the nth segment in offset order, counting from 0, or nil if there are fewer.
func (v *view) at(n int) *segment {
	switch {
	case n < len(v.clean):
		return v.clean[n]
	case n < len(v.clean)+len(v.sealed):
		return v.sealed[n-len(v.clean)]
	case n == len(v.clean)+len(v.sealed):
		return &v.active
	}
	return nil
}

// find returns the index, for use with at, of the first segment that ends after offset, or that of the active segment
// if there is none.
func (v *view) find(offset int64) int {
	return sort.Search(len(v.clean)+len(v.sealed), func(n int) bool { return v.at(n).next > offset })
}

// holder returns the segment that contains the entry at a Raft index, or nil if there is none.
func (v *view) holder(index uint64) *segment {
	if index <= v.boundary.Index || index > v.lastIndex() {
		return nil
	}
	n, found := slices.BinarySearchFunc(v.sealed, index, func(s *segment, want uint64) int {
		switch {
		case s.lastIndex() < want:
			return -1
		case s.firstIndex > want:
			return 1
		}
		return 0
	})
	if found {
		return v.sealed[n]
	}
	return &v.active
}

// A scanner reads batch headers or complete batches from one file through a buffer.
type scanner struct {
	file vfs.File
	end  int64 // reads stop at this position
	buf  []byte
	at   int64 // file position of held[0]
	held []byte
}

// scanChunk is the default size of a scanner's buffer.
const scanChunk = 16 << 10

var scanners = sync.Pool{New: func() any { return &scanner{buf: make([]byte, scanChunk)} }}

func newScanner(file vfs.File, end int64) *scanner {
	s := scanners.Get().(*scanner)
	s.file = file
	s.end = end
	s.held = nil
	return s
}

// free returns the scanner to the pool. Slices that it returned become invalid.
func (s *scanner) free() {
	s.file, s.held = nil, nil
	if cap(s.buf) <= 1<<20 {
		scanners.Put(s)
	}
}

// bytes returns n bytes of the file, starting at position. They are valid until the next call.
func (s *scanner) bytes(position int64, n int) ([]byte, error) {
	if position < s.at || position+int64(n) > s.at+int64(len(s.held)) {
		if n > len(s.buf) {
			s.buf = make([]byte, n)
		}
		want := min(int64(len(s.buf)), s.end-position)
		if want < int64(n) {
			return nil, io.ErrUnexpectedEOF
		}
		got, err := s.file.ReadAt(s.buf[:want], position)
		if got < n {
			return nil, shortReadError(err)
		}
		s.at, s.held = position, s.buf[:got]
	}
	from := position - s.at
	return s.held[from : from+int64(n)], nil
}

// header returns the header of the batch at position. Only methods that read header fields may be called on the result.
//
// Errors: io.ErrUnexpectedEOF at the end, ErrCorrupt.
func (s *scanner) header(position int64) (record.Batch, error) {
	b, err := s.bytes(position, record.HeaderSize)
	if err != nil {
		return nil, err
	}
	batch := record.Batch(b)
	if batch.Magic() != 2 || batch.Size() < record.HeaderSize || batch.LastOffsetDelta() < 0 {
		return nil, fmt.Errorf("no batch at position %d: %w", position, ErrCorrupt)
	}
	return batch, nil
}

// batch returns the complete batch at position. It is valid until the next call.
//
// Errors: the same as for header.
func (s *scanner) batch(position int64) (record.Batch, error) {
	header, err := s.header(position)
	if err != nil {
		return nil, err
	}
	if int64(header.Size()) > s.end-position {
		return nil, io.ErrUnexpectedEOF
	}
	b, err := s.bytes(position, header.Size())
	return record.Batch(b), err
}

// floorOffset looks offset up in the segment's offset index. It returns the position of a batch at or before the one
// that contains offset, and the last offset of that batch. If no index entry applies, it returns 0, -1: the start of
// the segment.
func (l *Log) floorOffset(s *segment, scratch []byte, offset int64) (position, last int64, err error) {
	relative, e := int32(min(offset-s.base, 1<<31-1)), indexEntry{offset: -1}
	if s.active {
		e = floorEntry(s.index, relative)
	} else if usable, err := l.hasValidIndexes(s); err != nil {
		return 0, -1, err
	} else if usable {
		file, err := l.handles.acquire(s.files.index)
		if err != nil {
			return 0, -1, err
		}
		defer l.handles.release(file)
		if scratch == nil { // most callers are in the active segment, and need none
			scratch = make([]byte, indexEntrySize)
		}
		if e, err = floorEntryFile(file, scratch, relative); err != nil {
			return 0, -1, err
		}
	}
	if e.offset < 0 {
		return 0, -1, nil
	}
	return int64(e.position), s.base + int64(e.offset), nil
}

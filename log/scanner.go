package log

import (
	"fmt"
	"io"
	"sync"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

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
	s.file = nil
	s.held = nil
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
		s.at = position
		s.held = s.buf[:got]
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

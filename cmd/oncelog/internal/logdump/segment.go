package logdump

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/oncelog/oncelog/protocol/record"
)

const (
	// maxBatch bounds the memory that a damaged length field can claim. It is five times the default
	// of socket.request.max.bytes.
	maxBatch = 512 << 20
	// maxSegment is the highest value of segment.bytes.
	maxSegment = math.MaxInt32
)

// A segmentReader reads the batches of a segment file, which may be a pipe, with memory for one batch.
type segmentReader struct {
	in    *bufio.Reader
	batch []byte
}

func newSegmentReader(r io.Reader) *segmentReader {
	return &segmentReader{in: bufio.NewReaderSize(r, 256<<10)}
}

// next returns the next batch, which the following call overwrites. It returns io.EOF if only zeros
// are left, which are preallocated space.
func (s *segmentReader) next() (record.Batch, error) {
	header, err := s.in.Peek(record.HeaderSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	_, invalid := record.Peek(header)
	switch {
	case isZero(header):
		return nil, s.skipZeros(invalid)
	case len(header) < record.HeaderSize, errors.Is(invalid, record.ErrCorrupt):
		return nil, invalid
	}
	size := record.Batch(header).Size()
	if size > maxBatch {
		return nil, fmt.Errorf("its header claims %d bytes; at most %d MB are allowed", size, maxBatch>>20)
	}
	if size > cap(s.batch) {
		s.batch = make([]byte, size)
	}
	if _, err := io.ReadFull(s.in, s.batch[:size]); errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, record.ErrShort
	} else if err != nil {
		return nil, err
	}
	return s.batch[:size], nil
}

// skipZeros reads the rest of the file. It returns io.EOF if all of it is zero, and invalid if not.
func (s *segmentReader) skipZeros(invalid error) error {
	chunk := make([]byte, s.in.Size())
	for skipped := int64(0); skipped <= maxSegment; {
		n, err := s.in.Read(chunk)
		if !isZero(chunk[:n]) {
			return invalid
		}
		if err != nil {
			return err
		}
		skipped += int64(n)
	}
	return errors.New("more than 2 GB of zeros follow, which is more than a segment can have")
}

func isZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

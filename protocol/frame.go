package protocol

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

const (
	// lengthSize is the frame's length prefix, in bytes.
	lengthSize = 4
	// minFrame is the smallest request: key, version and correlation id.
	minFrame = 8
	// firstChunk is the most that is allocated for a frame before any of its bytes have arrived. The reader's own buffer
	// should have this size.
	firstChunk = 64 << 10
)

// ReadFrame reads one length-prefixed frame and returns it without its length.
// maxBytes is socket.request.max.bytes.
//
// The frame is read into buf if it fits, so the caller can reuse the buffer of an earlier frame. Otherwise a frame that
// is small or already fully buffered gets a buffer of exactly its size, and any other frame gets a buffer that doubles
// as bytes arrive: a length prefix alone never allocates more than 64 KiB. If grow is not nil, it allocates the buffers
// larger than that; see Grow.
//
// Errors: io.EOF if the stream ends between two frames, ErrClose for an invalid length, io.ErrUnexpectedEOF, and the
// errors of grow and of the reader.
func ReadFrame(r *bufio.Reader, maxBytes int32, buf []byte, grow Grow) ([]byte, error) {
	prefix, err := r.Peek(lengthSize)
	if err != nil {
		if len(prefix) > 0 && errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	size := int32(binary.BigEndian.Uint32(prefix))
	if size < minFrame || size > maxBytes {
		return nil, fmt.Errorf("frame of %d bytes; it must have %d to %d: %w", size, minFrame, maxBytes, ErrClose)
	}
	if _, err := r.Discard(lengthSize); err != nil {
		return nil, err
	}
	return ReadBody(r, int(size), buf, grow)
}

// A Grow returns a buffer of at least size bytes that starts with the contents of old. The caller no longer uses old afterwards.
type Grow func(old []byte, size int) ([]byte, error)

func growBuffer(old []byte, size int) ([]byte, error) {
	b := NewBuffer(size)
	copy(b, old)
	return b, nil
}

// ReadBody reads and returns exactly size bytes. It uses buf if they fit, and otherwise a buffer that doubles as bytes
// arrive, so that a size alone allocates no more than 64 KiB. If grow is not nil, it allocates the buffers larger than
// that.
//
// Errors: io.ErrUnexpectedEOF, and the errors of grow and of the reader.
func ReadBody(r *bufio.Reader, size int, buf []byte, grow Grow) (_ []byte, err error) {
	if grow == nil {
		grow = growBuffer
	}
	if cap(buf) < size {
		capacity := min(size, max(firstChunk, r.Buffered(), cap(buf)))
		if capacity <= firstChunk {
			buf = NewBuffer(capacity)
		} else if buf, err = grow(nil, capacity); err != nil {
			return nil, err
		}
	}
	buf = buf[:min(size, cap(buf))]
	for filled := 0; ; {
		n, err := io.ReadFull(r, buf[filled:])
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
		filled += n
		if filled == size {
			return buf, nil
		}
		if buf, err = grow(buf, min(size, 2*filled)); err != nil {
			return nil, err
		}
		buf = buf[:min(size, cap(buf))]
	}
}

package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"

	"github.com/klauspost/compress/flate"
)

// The header of a gzip member: magic, method, flags and the optional fields that the flags announce. Source: RFC 1952.
// The readers of compress/gzip and klauspost/compress reject long names, and the latter also rejects reserved flags;
// Java accepts both.
const (
	gzipMagic   = "\x1f\x8b\x08" // includes the only compression method
	gzipHeader  = 10
	gzipTrailer = 8 // checksum and size

	gzipHeaderChecksum = 1 << 1
	gzipExtra          = 1 << 2
	gzipName           = 1 << 3
	gzipComment        = 1 << 4
)

// An inflater is a DEFLATE reader that is reused, with its window, for the next batch.
type inflater struct {
	io.ReadCloser
	src bytes.Reader
}

var inflaters = sync.Pool{New: func() any { return &inflater{ReadCloser: flate.NewReader(bytes.NewReader(nil))} }}

// gunzip decompresses all gzip members in src into dst's memory, which it grows within the limits of spent. As in Java,
// bytes after a member are ignored if they do not start with a gzip header or are too few for another member. Source:
// java.util.zip.GZIPInputStream.readTrailer.
func gunzip(dst, src []byte, spent *memoryUse) ([]byte, error) {
	r := inflaters.Get().(*inflater)
	defer func() {
		r.src.Reset(nil)
		inflaters.Put(r)
	}()
	dst = dst[:0]
	for first := true; first || len(src) > gzipHeader+gzipTrailer; first = false {
		header := gzipHeaderSize(src)
		if header < 0 && !first {
			break
		} else if header < 0 {
			return nil, fmt.Errorf("gzip: no header: %w", errCompressed)
		}
		var err error
		if dst, src, err = r.member(dst, src[header:], spent); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

// member decompresses one gzip member, which src contains without its header, appends the content to dst and verifies
// the trailer. rest is the input after the member.
func (r *inflater) member(dst, src []byte, spent *memoryUse) (_, rest []byte, err error) {
	r.src.Reset(src)
	if err := r.ReadCloser.(flate.Resetter).Reset(&r.src, nil); err != nil {
		return nil, nil, fmt.Errorf("gzip: %w: %w", err, errCompressed)
	}
	from := len(dst)
	if dst, err = readAll(dst, r, spent); err != nil {
		return nil, nil, err
	}
	trailer := src[len(src)-r.src.Len():]
	if len(trailer) < gzipTrailer {
		return nil, nil, fmt.Errorf("gzip: cut short: %w", errCompressed)
	}
	content := dst[from:]
	if binary.LittleEndian.Uint32(trailer) != crc32.ChecksumIEEE(content) || binary.LittleEndian.Uint32(trailer[4:]) != uint32(len(content)) {
		return nil, nil, fmt.Errorf("gzip: checksum or size differ: %w", errCompressed)
	}
	return dst, trailer[gzipTrailer:], nil
}

// gzipHeaderSize returns the length of the gzip header at the start of b, or -1 if there is no valid header.
func gzipHeaderSize(b []byte) int {
	if len(b) < gzipHeader || string(b[:len(gzipMagic)]) != gzipMagic {
		return -1
	}
	flags, at := b[3], gzipHeader
	if flags&gzipExtra != 0 {
		if len(b) < at+2 {
			return -1
		}
		at += 2 + int(binary.LittleEndian.Uint16(b[at:]))
	}
	for _, text := range []byte{gzipName, gzipComment} {
		if flags&text == 0 {
			continue
		}
		end := bytes.IndexByte(b[min(at, len(b)):], 0)
		if end < 0 {
			return -1
		}
		at += end + 1
	}
	if flags&gzipHeaderChecksum != 0 {
		if len(b) < at+2 || binary.LittleEndian.Uint16(b[at:]) != uint16(crc32.ChecksumIEEE(b[:at])) {
			return -1
		}
		at += 2
	}
	if at > len(b) {
		return -1
	}
	return at
}

// readAll reads r to EOF and appends the data to dst, which it grows within the limit and budget of spent.
func readAll(dst []byte, r io.Reader, spent *memoryUse) (_ []byte, err error) {
	for {
		if len(dst) == cap(dst) {
			if dst, err = spent.grow(dst, 2); err != nil {
				return nil, err
			}
		}
		n, err := r.Read(dst[len(dst):cap(dst)])
		dst = dst[:len(dst)+n]
		if len(dst) > spent.limit {
			return nil, fmt.Errorf("%d bytes: %w", spent.limit, errTooLarge)
		}
		if errors.Is(err, io.EOF) {
			return dst, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", err, errCompressed)
		}
	}
}

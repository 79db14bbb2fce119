package record

import (
	"encoding/binary"
	"fmt"

	"github.com/pierrec/lz4/v4"
)

// An lz4 frame consists of a magic, flags, the maximum block size, a checksum of these, and length-prefixed blocks.
// Source: LZ4 Frame Format 1.6, and org.apache.kafka.common.compress.Lz4BlockInputStream, which reads a subset of it.
// The Reader of pierrec/lz4 is not used: it accepts more than Kafka does, is half as fast once the checks for that are
// added, and allocates its buffers outside the budget.
const (
	lz4Magic = 0x184D2204

	lz4Version          = 0xc0 // mask of the version bits
	lz4Independent      = 1 << 5
	lz4BlockChecksum    = 1 << 4
	lz4ContentSize      = 1 << 3
	lz4ContentChecksum  = 1 << 2
	lz4Reserved         = 3 // the lower one announces a dictionary
	lz4Uncompressed     = 1 << 31
	lz4SmallestBlockMax = 4 // 64 KiB; each further one is four times as large
)

// An lz4Frame holds the fields of a frame header that are needed to decode its blocks.
type lz4Frame struct {
	flags    byte
	blockMax int
}

// unlz4 decompresses one lz4 frame of independent blocks into dst's memory, which it grows within the limits of spent.
// As in Kafka, the content checksum is not verified, bytes after the frame are ignored, and an empty block ends the
// frame.
func unlz4(dst, src []byte, spent *memoryUse) ([]byte, error) {
	frame, src, err := lz4Header(src)
	if err != nil {
		return nil, err
	}
	if dst, err = spent.ensureCapacity(dst[:0], 1); err != nil {
		return nil, err // lz4.UncompressBlock needs some memory, however little
	}
	for len(src) >= 4 {
		size := binary.LittleEndian.Uint32(src)
		compressed := size&lz4Uncompressed == 0
		size &^= lz4Uncompressed
		src = src[4:]
		if size == 0 {
			if frame.flags&lz4ContentChecksum != 0 && len(src) < 4 {
				break
			}
			return dst, nil
		}
		if int64(size) > int64(min(frame.blockMax, len(src))) {
			return nil, fmt.Errorf("lz4: block of %d bytes in %d: %w", size, len(src), errCompressed)
		}
		before := len(dst)
		if dst, err = frame.block(dst, src[:size], compressed, spent); err != nil {
			return nil, err
		}
		if frame.flags&lz4BlockChecksum != 0 {
			if len(src) < int(size)+4 || binary.LittleEndian.Uint32(src[size:]) != xxHash32(src[:size]) {
				return nil, fmt.Errorf("lz4: checksum of a block differs: %w", errCompressed)
			}
			size += 4
		}
		if len(dst) == before {
			return dst, nil
		}
		src = src[size:]
	}
	return nil, fmt.Errorf("lz4: frame is cut short: %w", errCompressed)
}

// lz4Header parses and validates the lz4 frame header at the start of src, and returns it with the bytes that follow.
func lz4Header(src []byte) (f lz4Frame, rest []byte, err error) {
	size := 7
	if len(src) >= 5 && src[4]&lz4ContentSize != 0 {
		size += 8
	}
	if len(src) < size || binary.LittleEndian.Uint32(src) != lz4Magic {
		return f, nil, fmt.Errorf("lz4: no frame: %w", errCompressed)
	}
	f.flags = src[4]
	blockMax := src[5] >> 4
	switch {
	case f.flags&lz4Version != 1<<6 || f.flags&lz4Reserved != 0 || src[5]&0x0f != 0 || blockMax < lz4SmallestBlockMax || blockMax > 7:
		return f, nil, fmt.Errorf("lz4: flags %#02x %#02x are not supported: %w", f.flags, src[5], errCompressed)
	case f.flags&lz4Independent == 0:
		return f, nil, fmt.Errorf("lz4: blocks that refer to earlier ones are not supported: %w", errCompressed)
	case src[size-1] != byte(xxHash32(src[4:size-1])>>8):
		return f, nil, fmt.Errorf("lz4: checksum of the header differs: %w", errCompressed)
	}
	f.blockMax = 64 << 10 << (2 * (blockMax - lz4SmallestBlockMax))
	return f, src[size:], nil
}

// block appends the content of the lz4 block src to dst. It decompresses the block if compressed is set, and grows dst
// within the limits of spent.
func (f lz4Frame) block(dst, src []byte, compressed bool, spent *memoryUse) (_ []byte, err error) {
	if !compressed {
		if dst, err = spent.ensureCapacity(dst, len(src)); err != nil {
			return nil, err
		}
		return append(dst, src...), nil
	}
	free := dst[len(dst):min(cap(dst), len(dst)+f.blockMax, spent.limit)]
	if n, err := lz4.UncompressBlock(src, free); err == nil && (!lz4EndsWithCopy(src, free[:n]) || lz4Size(src, f.blockMax) == n) {
		return dst[:len(dst)+n], nil
	}
	// Either dst is too small or the block is corrupt.
	size := lz4Size(src, f.blockMax)
	if size < 0 {
		return nil, fmt.Errorf("lz4: block is broken: %w", errCompressed)
	}
	if dst, err = spent.ensureCapacity(dst, size); err != nil || size == 0 {
		return dst, err
	}
	n, err := lz4.UncompressBlock(src, dst[len(dst):len(dst)+size])
	if err != nil || n != size {
		return nil, fmt.Errorf("lz4: block of %d bytes became %d: %w: %w", size, n, err, errCompressed)
	}
	return dst[:len(dst)+size], nil
}

// lz4EndsWithCopy reports whether the block src, which decompressed to dst, may end with a match copy followed by fewer
// than five literals. It is a fast check with rare false positives; only lz4Size can validate the end of a block for
// certain.
func lz4EndsWithCopy(src, dst []byte) bool {
	for literals := 0; literals < 5 && literals < min(len(src), len(dst)); literals++ {
		token := len(src) - literals - 1
		if int(src[token]>>4) == literals && lz4Copied(src[:token], dst[:len(dst)-literals]) {
			return true
		}
	}
	return lz4Copied(src, dst)
}

// lz4Copied reports whether the end of src may encode a match copy that produced the end of dst: an offset, followed by
// length bytes that are all 255 except the last.
func lz4Copied(src, dst []byte) bool {
	const shortest = 4
	for at := len(src) - 2; at > 0; at-- {
		offset := int(binary.LittleEndian.Uint16(src[at:]))
		if end := len(dst) - offset; offset > 0 && end >= shortest && string(dst[end-shortest:end]) == string(dst[len(dst)-shortest:]) {
			return true
		}
		if at+2 < len(src) && src[at+1] != 255 {
			return false
		}
	}
	return false
}

// lz4Size returns the decompressed size of the block b, or -1 if the block is corrupt or the size exceeds limit. Each
// sequence consists of literals and a copy of earlier bytes. The last sequence has only literals, and LZ4's own decoder
// rejects a block that ends otherwise. Source: LZ4 Block Format, end of block conditions.
func lz4Size(b []byte, limit int) (size int) {
	const lastLiterals = 8 // literals are followed by at least this many bytes, or by none
	for at := 0; at < len(b); {
		token := b[at]
		at++
		literals := int(token >> 4)
		if literals == 15 {
			literals, at = lz4Length(b, at, literals)
		}
		at += literals
		size += literals
		if size > limit || at > len(b)-lastLiterals {
			if at != len(b) || size > limit {
				return -1
			}
			return size
		}
		at += 2 // the copy's offset
		length := int(token & 15)
		if length == 15 {
			length, at = lz4Length(b, at, length)
		}
		size += length + 4
	}
	return -1
}

// lz4Length decodes an extended lz4 length: it adds the bytes from b[at] on to length, through the first that is not
// 255. It returns the sum and the position after those bytes.
func lz4Length(b []byte, at, length int) (int, int) {
	for at < len(b) {
		more := b[at]
		length += int(more)
		at++
		if more != 255 {
			break
		}
	}
	return length, at
}

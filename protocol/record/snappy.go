package record

import (
	"encoding/binary"
	"fmt"

	"github.com/golang/snappy"
)

// Framing of snappy-java: a magic with two versions, then blocks with their
// lengths. librdkafka and others send one bare block instead.
const (
	xerialMagic  = "\x82SNAPPY\x00"
	xerialHeader = 16
	// snappyRatio is above what snappy can reach: 3 bytes become 64.
	snappyRatio = 22
)

// unsnappy decompresses src, in snappy-java's framing or as one bare block, into dst's memory, which it grows within
// the limits of spent. Another stream may start where a block length is expected, and up to three trailing bytes are
// ignored. Source: SnappyInputStream.
func unsnappy(dst, src []byte, spent *memoryUse) (_ []byte, err error) {
	dst = dst[:0]
	if len(src) < xerialHeader || string(src[:len(xerialMagic)]) != xerialMagic {
		return snappyBlock(dst, src, spent)
	}
	for src = src[xerialHeader:]; len(src) >= 4; {
		if string(src[:4]) == xerialMagic[:4] {
			if src, err = nextSnappyStream(src); err != nil {
				return nil, err
			}
			continue
		}
		size := int64(binary.BigEndian.Uint32(src))
		if src = src[4:]; size > int64(len(src)) {
			return nil, fmt.Errorf("snappy: block of %d bytes in %d: %w", size, len(src), errCompressed)
		}
		if dst, err = snappyBlock(dst, src[:size], spent); err != nil {
			return nil, err
		}
		src = src[size:]
	}
	return dst, nil
}

// nextSnappyStream skips the header of a concatenated snappy-java stream at the start of src, and returns the bytes
// after it. As in snappy-java, the version is checked only if the whole magic matches.
func nextSnappyStream(src []byte) ([]byte, error) {
	if len(src) < xerialHeader {
		return nil, fmt.Errorf("snappy: header of a stream cut after %d bytes: %w", len(src), errCompressed)
	}
	if version := int32(binary.BigEndian.Uint32(src[len(xerialMagic):])); version < 1 && string(src[:len(xerialMagic)]) == xerialMagic {
		return nil, fmt.Errorf("snappy: stream of version %d: %w", version, errCompressed)
	}
	return src[xerialHeader:], nil
}

// snappyBlock decompresses one snappy block and appends it to dst, within the limits of spent. It uses Google's
// decoder, because the S2 decoders also accept S2's extension of the format, which no Kafka client can read.
// DecodeStrict of klauspost/compress refuses it too, but has no assembly, and takes almost twice as long on amd64.
func snappyBlock(dst, src []byte, spent *memoryUse) ([]byte, error) {
	size, err := snappy.DecodedLen(src)
	if err != nil || size > snappyRatio*len(src) {
		return nil, fmt.Errorf("snappy: %d bytes cannot become %d: %w", len(src), size, errCompressed)
	}
	if dst, err = spent.ensureCapacity(dst, size); err != nil {
		return nil, err
	}
	got, err := snappy.Decode(dst[len(dst):len(dst)+size], src)
	if err != nil || len(got) != size {
		return nil, fmt.Errorf("snappy: %w: %w", err, errCompressed)
	}
	return dst[:len(dst)+size], nil
}

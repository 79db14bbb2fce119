package record

import (
	"errors"
	"fmt"
	"strings"

	"github.com/klauspost/compress/zstd"
)

const (
	// maxZstdWindow is the window of zstd's level 22.
	maxZstdWindow = 128 << 20
	// zstdBlock is the most that the smallest zstd block, of 4 bytes, can decompress to.
	zstdBlock = 128 << 10
)

// The zstd coders are safe for concurrent use. They allocate their memory, 1.4 MB per processor, with the first batch.
var (
	zstdDecoder = newZstdDecoder()
	zstdEncoder = newZstdEncoder()
)

func newZstdDecoder() *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderConcurrency(0),
		zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxZstdWindow))
	if err != nil {
		panic(err) // the options above are constants
	}
	return d
}

func newZstdEncoder() *zstd.Encoder {
	e, err := zstd.NewWriter(nil, zstd.WithLowerEncoderMem(true))
	if err != nil {
		panic(err) // the options above are constants
	}
	return e
}

// unzstd decompresses the zstd data in src into dst's memory. It retries with a larger buffer, within the limits of
// spent, instead of trusting the content size that the frame declares.
func unzstd(dst, src []byte, spent *memoryUse) (_ []byte, err error) {
	maxSize := (len(src)/3 + 1) * zstdBlock
	for dst = dst[:0]; ; {
		if cap(dst) > 0 {
			got, err := zstdDecoder.DecodeAll(src, dst)
			if err == nil && len(got) <= spent.limit {
				return got, nil
			}
			if err != nil && !needsLargerBuffer(err) {
				return nil, fmt.Errorf("zstd: %w: %w", err, errCompressed)
			}
		}
		if cap(dst) > maxSize {
			return nil, fmt.Errorf("zstd: %d bytes cannot become more than %d: %w", len(src), maxSize, errCompressed)
		}
		if dst, err = spent.grow(dst, 4); err != nil {
			return nil, err
		}
	}
}

// needsLargerBuffer reports whether a zstd decoding error may go away with a larger output buffer. The decoder has no
// dedicated error for a buffer that ends within a block, which can happen in a frame that does not declare its content
// size (Java's do not).
func needsLargerBuffer(err error) bool {
	return errors.Is(err, zstd.ErrDecoderSizeExceeded) || strings.Contains(err.Error(), "output bigger than max block size")
}

package record

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Codecs, the low attribute bits. Source: org.apache.kafka.common.record.CompressionType.
const (
	CodecNone   int8 = 0
	CodecGzip   int8 = 1
	CodecSnappy int8 = 2
	CodecLZ4    int8 = 3
	CodecZstd   int8 = 4
)

const (
	// minDecompressed is the smallest buffer, in bytes.
	minDecompressed = 64 << 10
	// maxStored bounds what a stored batch may decompress to.
	maxStored = 1 << 30
)

var errCompressed = errors.New("compressed records are broken")

// decompress returns the decompressed src, in dst's memory or in new memory charged to spent. It accepts and rejects
// the same inputs as Kafka's Java client, because a stored record must not stop a consumer.
//
// Errors: errTooLarge, errBudget; any other error means corrupt input.
func decompress(dst, src []byte, codec int8, spent *memoryUse) ([]byte, error) {
	if err := spent.reserve(cap(dst)); err != nil {
		return nil, err
	}
	switch codec {
	case CodecNone:
		return src, nil
	case CodecGzip:
		return gunzip(dst, src, spent)
	case CodecSnappy:
		return unsnappy(dst, src, spent)
	case CodecLZ4:
		return unlz4(dst, src, spent)
	case CodecZstd:
		return unzstd(dst, src, spent)
	}
	return nil, fmt.Errorf("codec %d is unknown: %w", codec, errCompressed)
}

// DefaultLevel selects the codec's default compression level: gzip 6, lz4 9, zstd 3.
const DefaultLevel = 0

// A compressor is a codec and a level. Writers with the same compressor are interchangeable.
type compressor struct {
	codec int8
	level int
}

// A frameWriter is a reusable compressing writer.
type frameWriter interface {
	io.WriteCloser
	Reset(io.Writer)
}

// frameWriters holds a *sync.Pool of frameWriters for each compressor in use. There are few, because a topic's level
// must be within Kafka's bounds.
var frameWriters sync.Map

// compress appends src, compressed, to dst.
func compress(dst, src []byte, codec int8, level int) []byte {
	c := compressor{codec, level}.normalized()
	switch c {
	case compressor{CodecSnappy, DefaultLevel}:
		return append(dst, xerial.Encode(nil, src)...)
	case compressor{CodecZstd, int(zstd.SpeedDefault)}:
		return zstdEncoder.EncodeAll(src, dst)
	}
	pool, ok := frameWriters.Load(c)
	if !ok {
		pool, _ = frameWriters.LoadOrStore(c, &sync.Pool{New: func() any { return c.open() }})
	}
	w := pool.(*sync.Pool).Get().(frameWriter)
	defer pool.(*sync.Pool).Put(w)
	out := bytes.NewBuffer(dst)
	w.Reset(out)
	if _, err := w.Write(src); err != nil {
		panic(err) // writing to a bytes.Buffer cannot fail
	}
	if err := w.Close(); err != nil {
		panic(err)
	}
	w.Reset(io.Discard) // drops the reference to the output
	return out.Bytes()
}

// normalized returns c with Kafka's compression level translated to that of the Go library, so that levels that the
// library does not distinguish compare equal.
func (c compressor) normalized() compressor {
	switch c.codec {
	case CodecSnappy:
		c.level = DefaultLevel
	case CodecGzip:
		if c.level == DefaultLevel {
			c.level = gzip.DefaultCompression
		}
	case CodecLZ4:
		// Kafka's default, 9, selects its fast compressor; every other level selects the high-compression one.
		if c.level == kafkaLZ4Fast {
			c.level = DefaultLevel
		}
		c.level = min(c.level, len(lz4Levels)-1)
	case CodecZstd:
		if c.level == DefaultLevel {
			c.level = 3
		}
		c.level = int(zstd.EncoderLevelFromZstd(c.level))
	}
	return c
}

// kafkaLZ4Fast is compression.lz4.level's default. Source: Lz4BlockOutputStream.
const kafkaLZ4Fast = 9

var lz4Levels = [...]lz4.CompressionLevel{lz4.Fast, lz4.Level1, lz4.Level2, lz4.Level3, lz4.Level4, lz4.Level5, lz4.Level6, lz4.Level7, lz4.Level8, lz4.Level9}

// open returns a new compressing writer for c's codec and level. Its lz4 frames match those of Kafka's own writer:
// independent blocks of 64 KiB without checksums. Source: Lz4BlockOutputStream.
func (c compressor) open() frameWriter {
	var w frameWriter
	var err error
	switch c.codec {
	case CodecGzip:
		w, err = gzip.NewWriterLevel(nil, c.level)
	case CodecLZ4:
		lz := lz4.NewWriter(nil)
		w, err = lz, lz.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false), lz4.CompressionLevelOption(lz4Levels[c.level]))
	case CodecZstd:
		// With a concurrency of 1, a stream holds no goroutine and no channel.
		w, err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true), zstd.WithEncoderLevel(zstd.EncoderLevel(c.level)))
	default:
		panic(fmt.Sprintf("record: codec %d is unknown", c.codec))
	}
	if err != nil {
		panic(err) // levels are validated when they are configured
	}
	return w
}

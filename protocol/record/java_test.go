package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// lz4Of returns data as an lz4 frame written by another library.
func lz4Of(t *testing.T, data []byte, options ...lz4.Option) []byte {
	t.Helper()
	var out bytes.Buffer
	w := lz4.NewWriter(&out)
	if err := w.Apply(options...); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(data); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// flagged returns a copy of an lz4 frame with changed flags and a corrected header checksum.
func flagged(frame []byte, change func(flags, blockMax *byte)) []byte {
	frame = bytes.Clone(frame)
	change(&frame[4], &frame[5])
	frame[6] = byte(xxHash32(frame[4:6]) >> 8)
	return frame
}

// Validate rejects compressed batches that a Java consumer cannot decompress, which would block it at that offset
// forever, and accepts those that it can read, however odd. The cases were sent to Apache Kafka 4.3.1 and read with its
// client.
func TestOnlyWhatJavaDecompressesIsStored(t *testing.T) {
	data := []byte(batchOf(CodecNone, string(bytes.Repeat([]byte("some words "), 50)))[HeaderSize:])
	half := len(data) / 2
	pack := func(codec int8, data []byte) []byte { return compress(nil, data, codec, DefaultLevel) }
	framed := lz4Of(t, data)
	skippable := []byte("\x50\x2a\x4d\x18\x03\x00\x00\x00abc")
	end := len(pack(CodecLZ4, data)) - 4
	// The two rows that use headed were not sent to a broker, but read with Java 17's GZIPInputStream, which Kafka uses.
	headed := func(flags byte, more string) []byte {
		plain := pack(CodecGzip, data)
		return slices.Concat([]byte(gzipMagic), []byte{flags}, plain[4:gzipHeader], []byte(more), plain[gzipHeader:])
	}
	extended := s2.Encode(nil, data) //lint:ignore SA1019 its format is what must be refused
	tests := []struct {
		name    string
		codec   int8
		payload []byte
		want    *kerr.Error // nil if the batch is stored
	}{
		{"lz4 with linked blocks", CodecLZ4, flagged(framed, func(flags, _ *byte) { *flags &^= lz4Independent }), kerr.UnknownServerError},
		{"lz4 with a dictionary", CodecLZ4, flagged(framed, func(flags, _ *byte) { *flags |= 1 }), kerr.UnknownServerError},
		{"lz4 of another version", CodecLZ4, flagged(framed, func(flags, _ *byte) { *flags |= 0x80 }), kerr.UnknownServerError},
		{"lz4 with a largest block of 16 KiB", CodecLZ4, flagged(framed, func(_, blockMax *byte) { *blockMax = 3 << 4 }), kerr.UnknownServerError},
		{"lz4 with a false header", CodecLZ4, slices.Concat(framed[:6], []byte{framed[6] + 1}, framed[7:]), kerr.UnknownServerError},
		{"lz4 in two frames", CodecLZ4, append(lz4Of(t, data[:half]), lz4Of(t, data[half:])...), kerr.InvalidRecord},
		{"lz4 in a legacy frame", CodecLZ4, lz4Of(t, data, lz4.LegacyOption(true)), kerr.UnknownServerError},
		{"lz4 behind a skippable frame", CodecLZ4, append(bytes.Clone(skippable), framed...), kerr.UnknownServerError},
		{"lz4 without an end", CodecLZ4, pack(CodecLZ4, data)[:end], kerr.UnknownServerError},
		{"lz4 that ends with a copy", CodecLZ4, []byte("\x04\x22\x4d\x18\x60\x40\x82\x04\x00\x00\x00\x1aa\x01\x00\x00\x00\x00\x00"), kerr.UnknownServerError},
		{"snappy as S2 extends it", CodecSnappy, extended, kerr.UnknownServerError},
		{"snappy with a second stream of version 0", CodecSnappy, append(pack(CodecSnappy, data), "\x82SNAPPY\x00\x00\x00\x00\x00\x00\x00\x00\x00"...), kerr.UnknownServerError},
		{"gzip with a false checksum", CodecGzip, slices.Concat(pack(CodecGzip, data)[:len(pack(CodecGzip, data))-8], make([]byte, 8)), kerr.UnknownServerError},

		{"lz4 with a false checksum of the content", CodecLZ4, append(bytes.Clone(framed[:len(framed)-4]), "1234"...), nil},
		{"lz4 with checksums of the blocks", CodecLZ4, lz4Of(t, data, lz4.BlockChecksumOption(true)), nil},
		{"lz4 with the size of the content", CodecLZ4, lz4Of(t, data, lz4.SizeOption(uint64(len(data)))), nil},
		{"lz4 followed by other bytes", CodecLZ4, append(bytes.Clone(framed), "other bytes"...), nil},
		{"lz4 that stores its block as it is", CodecLZ4, slices.Concat(framed[:4], []byte{0x60, 0x40, 0x82}, binary.LittleEndian.AppendUint32(nil, uint32(len(data))|lz4Uncompressed), data, make([]byte, 4)), nil},
		{"gzip followed by other bytes", CodecGzip, append(pack(CodecGzip, data), "other bytes, more than a header takes"...), nil},
		{"gzip followed by the start of a member", CodecGzip, append(pack(CodecGzip, data), pack(CodecGzip, data)[:12]...), nil},
		{"gzip in two members", CodecGzip, append(pack(CodecGzip, data[:half]), pack(CodecGzip, data[half:])...), nil},
		{"gzip with a name of 600 bytes", CodecGzip, headed(gzipName, strings.Repeat("n", 600)+"\x00"), nil},
		{"gzip with a reserved flag", CodecGzip, headed(1<<5, ""), nil},
		{"snappy-java's format in two streams", CodecSnappy, append(pack(CodecSnappy, data[:half]), pack(CodecSnappy, data[half:])...), nil},
		{"snappy-java's format with three bytes after it", CodecSnappy, append(pack(CodecSnappy, data), 0, 0, 0), nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			b := Batch(around(1, test.payload, uint16(test.codec)))
			_, _, err := Validate(b, limits())
			if test.want != nil {
				if !errors.Is(err, test.want) {
					t.Fatalf("got %v, want %v", err, test.want)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := collect(t, b, nil); len(got) != 1 || len(got[0].Value) != 550 {
				t.Fatalf("read %d records, want 1 of 550 bytes", len(got))
			}
		})
	}
}

// Validate accepts a gzip or zstd batch of 70 MiB of one repeated word, since it fits any topic once compressed.
func TestBatchOf70MiBIsStored(t *testing.T) {
	const size = 70 << 20
	for _, codec := range sweep.Slice(1, []int8{CodecGzip, CodecZstd}) {
		l := limits()
		l.Budget = NewBudget(256 << 20)
		b := batchOf(codec, strings.Repeat("word", size/4))
		if _, info, err := Validate(b, l); err != nil || info.RawBytes < size {
			t.Errorf("codec %d, %d bytes compressed: %d bytes, %v", codec, len(b), info.RawBytes, err)
		}
	}
}

// xxHash32 returns the same hashes as the reference implementation.
func TestXXHash32(t *testing.T) {
	for text, want := range map[string]uint32{"": 0x02cc5d05, "a": 0x550d7456, "abc": 0x32d153ff, "0123456789abcdef": 0xc2c45b69, "Nobody inspects the spammish repetition": 0xe2293b2f} {
		if got := xxHash32([]byte(text)); got != want {
			t.Errorf("%q: %#08x, want %#08x", text, got, want)
		}
	}
}

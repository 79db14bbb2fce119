package record

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Validate and Rewrite store batches with odd attributes, timestamps or offset deltas in the same form as Apache Kafka
// 4.3.1, to which each case was sent. The first cases are sent by programs that copy the batches that they fetched.
func TestRewriteStoresOddBatchesAsKafka(t *testing.T) {
	const past = now - 3600_000
	uneven := slices.Concat(raw(0, 0, 0, -1, 0, 0), raw(0, 0, 0, -1, 0, 0), raw(0, 0, 0, -1, 0, 0))
	timed := func(attributes uint16, maxTimestamp int64) []byte {
		return bend(func(b Batch) {
			put16(attributesAt, attributes)(b)
			put64(maxTimestampAt, maxTimestamp)(b)
		})
	}
	keep, gzip := Target{Codec: KeepCodec}, Target{Codec: CodecGzip}
	tests := []struct {
		name   string
		sent   []byte
		target Target
		want   string // attributes, maximum timestamp, and offset@timestamp of each record, with times relative to now
	}{
		{"LogAppendTime", timed(logAppendTimeBit, past), keep, "0x0 -3600000: 0@0 1@0"},
		{"LogAppendTime, recompressed", timed(logAppendTimeBit, past), gzip, "0x1 -3600000: 0@-3600000 1@-3600000"},
		{"delete horizon", timed(deleteHorizonBit, now), keep, "0x40 0: 0@0 1@0"},
		{"delete horizon, recompressed", timed(deleteHorizonBit, now), gzip, "0x1 0: 0@0 1@0"},
		{"delete horizon, append time", timed(deleteHorizonBit, now), Target{Codec: KeepCodec, LogAppendTime: now + 5}, "0x48 5: 0@5 1@5"},
		{"unknown attributes", timed(0xff80, now), keep, "0xff80 0: 0@0 1@0"},
		{"unknown attributes, wrong maximum", timed(0xff80, 5), keep, "0x0 0: 0@0 1@0"},
		{"offset deltas 0, 0, 0", around(3, uneven, 0), keep, "0x0 0: 0@0 0@0 0@0"},
		{"offset deltas 0, 0, 0, recompressed", around(3, uneven, 0), gzip, "0x1 0: 0@0 1@0 2@0"},
		{"offset deltas 0, 0, 0, decompressed", around(3, compress(nil, uneven, CodecGzip, DefaultLevel), uint16(CodecGzip)), Target{Codec: CodecNone}, "0x0 0: 0@0 1@0 2@0"},
		{"offset deltas 0, 0, 0, in another codec", around(3, compress(nil, uneven, CodecLZ4, DefaultLevel), uint16(CodecLZ4)), gzip, "0x1 0: 0@0 1@0 2@0"},
		{"bytes after the batch", append(timed(0, now), "some bytes"...), keep, "0x0 0: 0@0 1@0"},
		{"1969", stamped(-1000), keep, fmt.Sprintf("0x0 %d: 0@%d", -1-now, -1000-now)},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			b, info, err := Validate(test.sent, limits())
			if err != nil {
				t.Fatal(err)
			}
			if b, err = Rewrite(b, info, test.target); err != nil {
				t.Fatal(err)
			}
			if b.CRC() != b.Checksum() || b.Size() != len(b) {
				t.Fatalf("checksum %08x of %08x, size %d of %d", b.CRC(), b.Checksum(), b.Size(), len(b))
			}
			var got strings.Builder
			fmt.Fprintf(&got, "%#x %d:", uint16(b.Attributes()), b.MaxTimestamp()-now)
			for _, r := range collect(t, b, nil) {
				fmt.Fprintf(&got, " %d@%d", r.Offset, r.Timestamp-now)
			}
			if got.String() != test.want {
				t.Errorf("got  %s\nwant %s", got.String(), test.want)
			}
		})
	}
}

// Like Apache Kafka 4.3.1, Rewrite fails with UNKNOWN_SERVER_ERROR for a compressed batch whose offset deltas are not
// consecutive, if the batch keeps its codec.
func TestUnevenOffsetsNeedAnotherCodec(t *testing.T) {
	uneven := append(raw(0, 0, 0, -1, 0, 0), raw(0, 0, 5, -1, 0, 0)...)
	for _, codec := range []int8{CodecGzip, CodecSnappy, CodecLZ4, CodecZstd} {
		for _, target := range []int8{KeepCodec, codec} {
			b, info, err := Validate(around(2, compress(nil, uneven, codec, DefaultLevel), uint16(codec)), limits())
			if err != nil {
				t.Fatal(err)
			}
			if _, err := Rewrite(b, info, Target{Codec: target}); !errors.Is(err, kerr.UnknownServerError) {
				t.Errorf("codec %d for a topic of codec %d: %v, want UNKNOWN_SERVER_ERROR", codec, target, err)
			}
		}
	}
}

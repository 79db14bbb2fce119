package logdump

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/oncelog/oncelog/protocol/record"
)

// A segment is cut at every byte, and followed by nothing, by zeros, or by zeros and other data.
func TestSegmentReaderAgreesWithReadingTheWholeFile(t *testing.T) {
	var whole []byte
	for _, size := range []int{40, 1, 90} {
		b := record.NewBuilder(record.NoProducer())
		b.Append(record.Record{Timestamp: 1, Value: bytes.Repeat([]byte("v"), size)})
		whole = append(whole, b.Build()...)
	}
	for cut := range len(whole) + 1 {
		for _, end := range [][]byte{nil, make([]byte, 3), make([]byte, 200), append(make([]byte, 300<<10), 1)} {
			rest := slices.Concat(whole[:cut], end)
			segment := newSegmentReader(bytes.NewReader(rest))
			for {
				want, wantErr := record.Peek(rest)
				if len(bytes.TrimLeft(rest, "\x00")) == 0 {
					wantErr = io.EOF
				}
				got, err := segment.next()
				if !bytes.Equal(got, want) || (err == nil) != (wantErr == nil) || errors.Is(err, io.EOF) != errors.Is(wantErr, io.EOF) {
					t.Fatalf("%d bytes and %d more: got %x, %v; want %x, %v", cut, len(end), got, err, want, wantErr)
				}
				if err != nil {
					break
				}
				rest = rest[len(want):]
			}
		}
	}
}

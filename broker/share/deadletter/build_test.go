package deadletter

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/record"
)

// A fakeLog returns the given batches in order, or an error.
type fakeLog struct {
	batches []record.Batch
	err     error
}

func (l fakeLog) HighWatermark() int64 { return 1 << 20 }

func (l fakeLog) Read(dst []byte, from, _ int64, _ int, _ bool) ([]byte, error) {
	for _, b := range l.batches {
		if b.LastOffset() >= from {
			return append(dst, b...), l.err
		}
	}
	return dst, l.err
}

func batchAt(base int64, codec int8, values ...string) record.Batch {
	options := record.NoProducer()
	options.BaseOffset, options.Codec = base, codec
	b := record.NewBuilder(options)
	for _, v := range values {
		b.Append(record.Record{Key: []byte("k"), Value: []byte(v), Headers: []record.Header{{Key: "own"}}})
	}
	return b.Build()
}

// describe formats a batch of dead letters: the original offset and the start of the value of each, and then the offset
// ranges that the batch covers. It fails the test on a malformed record.
func describe(t *testing.T, l Letters) string {
	var all []string
	for r, err := range l.Batch.Records(nil) {
		if err != nil || len(r.Headers) != 6 {
			t.Fatalf("%+v: %v", r, err)
		}
		all = append(all, fmt.Sprintf("%s=%.3s", r.Headers[2].Value, r.Value))
	}
	for _, p := range l.Parts {
		all = append(all, strings.TrimSpace(fmt.Sprintf("| %d-%d@%d %s", p.First, p.Last, p.Index, p.Omitted)))
	}
	return strings.Join(all, " ")
}

func TestBuild(t *testing.T) {
	var reader Reader // shared by all cases: its cache must not change a result
	defer reader.Reset()
	large := strings.Repeat("x", 600<<10)
	compacted, err := batchAt(10, record.CodecZstd, "d", "e", "f").Retain(func(r record.Record) bool { return r.Offset != 11 }, 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	source := fakeLog{batches: []record.Batch{batchAt(0, record.CodecGzip, "a", "b", "c"), compacted, batchAt(20, 0, "g", large, large)}}
	for _, c := range []struct {
		due      []Span
		maxBytes int
		options  Options
		want     string
	}{
		{[]Span{{0, 0, 1, true}, {2, 2, 1, true}}, 1 << 20, Options{}, "0=a 2=c | 0-0@0 | 2-2@1"},
		{[]Span{{9, 12, 1, true}}, 1 << 20, Options{},
			"9= 10=d 11= 12=f | 9-9@0 the record was deleted | 10-10@1 | 11-11@2 the record was deleted | 12-12@3"},
		{[]Span{{20, 22, 1, true}}, 1 << 20, Options{}, "20=g | 20-20@0"},
		{[]Span{{21, 22, 1, true}}, 1 << 20, Options{}, "21=xxx | 21-21@0"},
		{[]Span{{21, 22, 1, true}}, 1000, Options{}, "21= | 21-21@0 the record is too large"},
		{[]Span{{0, 2, 1, true}}, 1 << 20, Options{Single: true, Bare: true}, "0= | 0-0@0 the record is too large"},
	} {
		letters, err := reader.Build(source, Source{"g", "t", 0}, Target{MaxBytes: c.maxBytes, Copy: true}, c.due, c.options)
		if err != nil {
			t.Fatal(err)
		}
		if got := describe(t, letters); got != c.want || letters.Batch.Size() > c.maxBytes {
			t.Errorf("%+v: got %q in %d bytes", c, got, letters.Batch.Size())
		}
	}
}

// Build returns a transient read error of the log instead of writing a dead letter without its value. For a corrupt
// log, it writes the dead letter without a value.
func TestBuildWithALogThatFails(t *testing.T) {
	build := func(err error) (Letters, error) {
		return new(Reader).Build(fakeLog{err: err}, Source{}, Target{MaxBytes: 1000, Copy: true}, []Span{{}}, Options{})
	}
	if _, err := build(log.ErrClosed); !errors.Is(err, log.ErrClosed) {
		t.Errorf("got %v, want the error of the log", err)
	}
	if letters, err := build(log.ErrCorrupt); err != nil || describe(t, letters) != "0= | 0-0@0 the record is damaged" {
		t.Errorf("got %+v, %v; want a dead letter without a value", letters, err)
	}
}

// When each record of a large compressed batch needs its own batch of dead letters, successive calls of Build
// decompress it only once, as measured by their allocations.
func TestALargeBatchIsDecompressedOnce(t *testing.T) {
	const records, size = 40, fullBytes
	source := fakeLog{batches: []record.Batch{batchAt(0, record.CodecZstd, slices.Repeat([]string{strings.Repeat("a", size)}, records)...)}}
	var reader Reader
	defer reader.Reset()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for offset := range int64(records) {
		due := []Span{{First: offset, Last: records - 1}}
		letters, err := reader.Build(source, Source{}, Target{MaxBytes: 2 * size, Copy: true}, due, Options{})
		if err != nil || letters.Batch.Count() != 1 || len(letters.Batch) < size {
			t.Fatalf("offset %d: %d bytes, %v", offset, len(letters.Batch), err)
		}
	}
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 15*records*size {
		t.Errorf("allocated %d MB for a batch of %d MB", allocated>>20, records*size>>20)
	}
}

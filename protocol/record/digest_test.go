package record

import (
	"fmt"
	"testing"
)

func TestDigests(t *testing.T) {
	a := []byte("a")
	builder := NewBuilder(BuilderOptions{})
	seen, want := map[uint64]bool{}, ""
	for _, r := range []Record{
		{}, {Key: []byte{}}, {Value: []byte{}}, {Key: a}, {Value: a}, {Headers: []Header{{Key: "a"}}}, {Headers: []Header{{Value: a}}},
	} {
		if seen[r.Digest()] {
			t.Errorf("%+v has the digest of another record", r)
		}
		seen[r.Digest()] = true
		want += fmt.Sprintf("%016x", r.Digest())
		r.Timestamp = 7
		builder.Append(r)
	}
	b := builder.Build()
	if got := b.Digests(); got != want {
		t.Errorf("%s, want %s", got, want)
	}
	for i := range b {
		if got := b[:i].Digests(); got != "" {
			t.Errorf("the first %d bytes have the digests %s", i, got)
		}
		b[i] ^= 0xff
		if got := b.Digests(); len(got) > len(want) {
			t.Errorf("with byte %d damaged: %s", i, got)
		}
		b[i] ^= 0xff
	}
}

func TestDigestsWithoutHeaders(t *testing.T) {
	build := func(headers ...Header) Batch {
		builder := NewBuilder(BuilderOptions{})
		builder.Append(Record{Value: []byte("a")})
		builder.Append(Record{Key: []byte("k"), Value: []byte("b"), Headers: headers})
		return builder.Build()
	}
	want, repeated := build().BothDigests()
	if repeated != "" {
		t.Errorf("a batch without headers has the second digests %s", repeated)
	}
	if digests, got := build(Header{Key: "id"}).BothDigests(); got != want || digests == want {
		t.Errorf("%s and %s, want others and %s", digests, got, want)
	}
}

package record

import "testing"

func TestBuilderCountAndLen(t *testing.T) {
	b := NewBuilder(NoProducer())
	b.Append(Record{Value: []byte("a")})
	b.Append(Record{Value: []byte("b")})
	count, size := b.Count(), b.Len()
	if want := len(b.Build()); count != 2 || size != want {
		t.Errorf("%d records in %d bytes, want 2 in %d", count, size, want)
	}
}

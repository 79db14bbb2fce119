package txn

import "github.com/twmb/franz-go/pkg/kbin"

// A reader decodes Kafka's stored records. It checks every length against the remaining bytes. After reading past the
// end, it returns only zero values.
type reader struct {
	kbin.Reader
	flexible bool // compact lengths and tagged fields (KIP-482)
}

func readerOf(b []byte) reader { return reader{Src: b} }

// cut puts the reader into its error state, as if the input were truncated.
func (r *reader) cut() { r.Span(-1) }

func (r *reader) text() string {
	if r.flexible {
		return r.CompactString()
	}
	return r.String()
}

// count reads the length of an array, or 0 for null. It fails if the remaining bytes cannot hold that many elements of
// at least elementBytes each.
func (r *reader) count(elementBytes int) int {
	var n int
	if r.flexible {
		n = int(r.Uvarint()) - 1
	} else {
		n = int(r.Int32())
	}
	if n < -1 || n > len(r.Src)/elementBytes {
		r.cut()
		return 0
	}
	return max(n, 0)
}

// tags reads the number of tagged fields that follow. It returns 0 if the format is not flexible.
func (r *reader) tags() int {
	if !r.flexible {
		return 0
	}
	n := int(r.Uvarint())
	if n > len(r.Src) {
		r.cut()
		return 0
	}
	return n
}

// tag reads one tagged field, and returns its tag and a reader for its value.
func (r *reader) tag() (tag uint32, value reader) {
	tag = r.Uvarint()
	return tag, readerOf(r.Span(int(r.Uvarint())))
}

package protocol

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// A shape is the wire layout of a message, or of a struct within a message, at one version. Validating a body against
// its shape before kmsg decodes it allocates nothing, and closes these gaps in kmsg 1.15: an array length is checked
// against only one byte per element, so a frame of n bytes can allocate n structs at each level of nesting; a length
// below -1 counts as null; and a tag count of 2^32 is iterated in full.
type shape struct {
	fields   []field // positional, in wire order
	tagged   []field // by tag (KIP-482)
	flexible bool    // ends with a tag section; strings and arrays are compact
	minBytes int     // smallest encoded size
}

type kind uint8

const (
	kindFixed  kind = iota
	kindString      // length of 16 bits, or compact
	kindBytes       // length of 32 bits, or compact
	kindArray
	kindStruct
	kindNullableStruct // preceded by a byte that indicates whether it is present
)

// field is one field of a structure, or the element of an array.
type field struct {
	kind  kind
	tag   uint32
	size  int    // kindFixed: bytes on the wire
	elem  *field // kindArray
	width int    // kindArray: bytes of one decoded element in memory
	inner *shape // kindStruct, kindNullableStruct
}

// Limits on what decoding may allocate besides copies of strings: the decoded structs may take at most decodedFloor
// bytes plus decodedFactor for each byte of the body, and never more than decodedMax.
const (
	decodedFloor  = 1 << 20
	decodedFactor = 8
	decodedMax    = 64 << 20
	// unknownTagBytes is the memory that kmsg keeps for each unknown tag.
	unknownTagBytes = 64
)

// The expanded size of a request estimates the memory that serving it takes. Each element of an array counts elementBytes, and twice
// the strings of the structures around it: a handler may copy the names of the group and the topic into a record or an error message
// for each partition, and then into a batch or the response.
const (
	elementBytes = 512
	expandedMax  = 128 << 20
)

var (
	errTruncated = errors.New("ends within a field")
	errLength    = errors.New("length below -1")
	errString    = errors.New("string of more than 32767 bytes")
	errTagSize   = errors.New("tagged field shorter than its size")
	errDecoded   = errors.New("too many elements for its size")
)

// check validates an encoded body against the wire layout s, and returns the number of bytes that decoding would
// allocate for structs. Bytes after the last field are ignored, as in Kafka: librdkafka sends three after a Metadata
// request.
func (s *shape) check(body []byte) (decoded int, err error) {
	decoded, _, err = s.measure(body)
	return decoded, err
}

// measure validates an encoded body against the wire layout s. It returns the number of bytes that decoding would
// allocate for structs, and the expanded size, an estimate of the memory needed to serve the request.
func (s *shape) measure(body []byte) (decoded int, expanded int64, err error) {
	limit := min(decodedMax, decodedFloor+decodedFactor*len(body))
	w := walker{rest: body, remaining: limit}
	w.structure(s)
	if w.err != nil {
		return 0, 0, fmt.Errorf("%w: at byte %d of %d", w.err, len(body)-len(w.rest), len(body))
	}
	return limit - w.remaining, w.expanded, nil
}

// A walker validates an encoded body against a shape. It keeps the first error; after that, its methods do nothing.
type walker struct {
	rest      []byte
	remaining int // bytes that decoded structs may still take
	err       error

	names    int // bytes of the strings seen so far in the enclosing structs
	expanded int64
}

func (w *walker) structure(s *shape) {
	for i := range s.fields {
		if w.err != nil {
			return
		}
		w.field(&s.fields[i], s.flexible)
	}
	if s.flexible {
		w.tags(s)
	}
}

func (w *walker) field(f *field, flexible bool) {
	switch f.kind {
	case kindFixed:
		w.skip(f.size)
	case kindString:
		size := w.length(2, flexible)
		if size > math.MaxInt16 { // a compact length can be larger; Kafka also closes the connection
			w.fail(errString)
			return
		}
		w.skip(size)
		w.names += size
	case kindBytes:
		w.skip(w.length(4, flexible))
	case kindArray:
		w.array(f, flexible)
	case kindStruct:
		w.structure(f.inner)
	case kindNullableStruct:
		if len(w.rest) == 0 {
			w.fail(errTruncated)
			return
		}
		present := int8(w.rest[0]) >= 0
		if w.skip(1); present {
			w.structure(f.inner)
		}
	}
}

func (w *walker) array(f *field, flexible bool) {
	count := w.length(4, flexible)
	if count > len(w.rest)/max(1, f.elem.minSize(flexible)) {
		w.fail(errTruncated)
		return
	}
	if w.remaining -= count * f.width; w.remaining < 0 {
		w.fail(errDecoded)
		return
	}
	around := w.names
	w.expanded += int64(count) * int64(elementBytes+2*around)
	if f.elem.kind == kindFixed {
		w.skip(count * f.elem.size)
		return
	}
	for ; count > 0 && w.err == nil; count-- {
		w.field(f.elem, flexible)
		w.names = around
	}
}

// tags validates and consumes a tag section. kmsg decodes the tags that it knows, so their contents are validated too,
// each within its declared size.
func (w *walker) tags(s *shape) {
	for count := w.uvarint(); count > 0 && w.err == nil; count-- {
		tag, size := w.uvarint(), int(w.uvarint())
		if w.err != nil || size > len(w.rest) {
			w.fail(errTruncated)
			return
		}
		f := s.byTag(tag)
		if f == nil {
			if w.remaining -= unknownTagBytes; w.remaining < 0 {
				w.fail(errDecoded)
			}
			w.skip(size)
			continue
		}
		after := w.rest[size:]
		w.rest = w.rest[:size]
		w.field(f, true)
		if w.err == nil && len(w.rest) > 0 {
			w.fail(errTagSize)
			return
		}
		w.rest = after
	}
}

func (s *shape) byTag(tag uint32) *field {
	for i := range s.tagged {
		if s.tagged[i].tag == tag {
			return &s.tagged[i]
		}
	}
	return nil
}

// length consumes and returns the length prefix of a string, byte field or array: a varint if flexible, otherwise size
// bytes. It returns 0 for null.
func (w *walker) length(size int, flexible bool) int {
	if flexible {
		return max(0, int(w.uvarint())-1)
	}
	if len(w.rest) < size {
		w.fail(errTruncated)
		return 0
	}
	n := int(int16(binary.BigEndian.Uint16(w.rest)))
	if size == 4 {
		n = int(int32(binary.BigEndian.Uint32(w.rest)))
	}
	w.rest = w.rest[size:]
	if n < -1 {
		w.fail(errLength)
	}
	return max(0, n)
}

func (w *walker) uvarint() uint32 {
	if w.err != nil {
		return 0
	}
	value, rest, ok := uvarint(w.rest)
	if !ok {
		w.fail(errTruncated)
		return 0
	}
	w.rest = rest
	return value
}

func (w *walker) skip(n int) {
	if n > len(w.rest) {
		w.fail(errTruncated)
		return
	}
	w.rest = w.rest[n:]
}

func (w *walker) fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

// minSize returns the smallest encoded size of the field, in bytes.
func (f *field) minSize(flexible bool) int {
	switch {
	case f.kind == kindFixed:
		return f.size
	case f.kind == kindStruct:
		return f.inner.minBytes
	case f.kind == kindNullableStruct || flexible:
		return 1
	case f.kind == kindString:
		return 2
	}
	return 4
}

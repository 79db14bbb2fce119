package broker

import (
	"encoding/binary"
	"math"

	"github.com/oncelog/oncelog/protocol"
)

// An encoder appends the types of Kafka's protocol to a buffer, in their compact form if flexible is set (KIP-482).
type encoder struct {
	b             []byte
	flexible      bool
	hintedLeaders []int32 // brokers that were named as leaders
	tooLong       bool    // a string was too long; done returns the error
}

// done returns the encoded bytes.
//
// Errors: protocol.ErrTooLong.
func (e *encoder) done() ([]byte, error) {
	if e.tooLong {
		return nil, protocol.ErrTooLong
	}
	return e.b, nil
}

func (e *encoder) int16(v int16) { e.b = binary.BigEndian.AppendUint16(e.b, uint16(v)) }
func (e *encoder) int32(v int32) { e.b = binary.BigEndian.AppendUint32(e.b, uint32(v)) }
func (e *encoder) int64(v int64) { e.b = binary.BigEndian.AppendUint64(e.b, uint64(v)) }

func (e *encoder) uvarint(v uint64) { e.b = binary.AppendUvarint(e.b, v) }

// count appends the length of an array; -1 means null.
func (e *encoder) count(n int) {
	if e.flexible {
		e.uvarint(uint64(n + 1))
	} else {
		e.int32(int32(n))
	}
}

func (e *encoder) string(s string) {
	if len(s) > math.MaxInt16 {
		e.tooLong = true
		return
	}
	if e.flexible {
		e.uvarint(uint64(len(s) + 1))
	} else {
		e.int16(int16(len(s)))
	}
	e.b = append(e.b, s...)
}

// tags appends an empty tag section, if the encoding is flexible.
func (e *encoder) tags() {
	if e.flexible {
		e.b = append(e.b, 0)
	}
}

// pairTag appends a tag section with a single tagged field: a small struct of fixed size, whose fields body appends.
func (e *encoder) pairTag(tag byte, body func()) {
	e.b = append(e.b, 1, tag, 0)
	at := len(e.b)
	body()
	e.tags()
	e.b[at-1] = byte(len(e.b) - at)
}

// nullable appends a string that may be nil.
func (e *encoder) nullable(s *string) {
	switch {
	case s != nil:
		e.string(*s)
	case e.flexible:
		e.b = append(e.b, 0)
	default:
		e.int16(-1)
	}
}

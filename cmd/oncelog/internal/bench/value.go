package bench

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"time"
)

// headerSize is the size of the header at the start of each record value: run (8 bytes), producer (4), flags (4),
// sequence (8), due (8, nanoseconds since the run began).
const headerSize = 32

const (
	flagAborted = 1 << iota // belongs to a transaction that will be aborted
	flagLast                // the last record of its transaction
)

// A stamp is the metadata in the header of a record value.
type stamp struct {
	producer int32
	flags    uint32
	sequence int64 // per producer and partition; aborted records are not counted
	due      time.Duration
}

// A valueFormat generates the record values of one run and recognizes them when they are read.
type valueFormat struct {
	run  uint64
	size int
	rest []byte // the payload after the header, the same in every record
}

func newValueFormat(run uint64, size int) *valueFormat {
	f := &valueFormat{run: run, size: size, rest: make([]byte, size-headerSize)}
	// Hexadecimal digits compress to half their size, about as much as ordinary text.
	const digits = "0123456789abcdef"
	random := rand.New(rand.NewPCG(run, 1))
	for i := range f.rest {
		f.rest[i] = digits[random.Uint32N(16)]
	}
	return f
}

// value returns a new record value with the payload filled in. The caller writes the header with put.
func (f *valueFormat) value() []byte {
	b := make([]byte, f.size)
	copy(b[headerSize:], f.rest)
	return b
}

func (f *valueFormat) put(b []byte, s stamp) {
	binary.BigEndian.PutUint64(b, f.run)
	binary.BigEndian.PutUint32(b[8:], uint32(s.producer))
	binary.BigEndian.PutUint32(b[12:], s.flags)
	binary.BigEndian.PutUint64(b[16:], uint64(s.sequence))
	binary.BigEndian.PutUint64(b[24:], uint64(s.due))
}

// parse decodes the header of a benchmark record's value. ours reports whether this benchmark run wrote the value, and
// whole whether its payload is intact.
func (f *valueFormat) parse(b []byte) (s stamp, ours, whole bool) {
	if len(b) < headerSize || binary.BigEndian.Uint64(b) != f.run {
		return s, false, false
	}
	s = stamp{
		producer: int32(binary.BigEndian.Uint32(b[8:])), flags: binary.BigEndian.Uint32(b[12:]),
		sequence: int64(binary.BigEndian.Uint64(b[16:])), due: time.Duration(binary.BigEndian.Uint64(b[24:])),
	}
	return s, true, bytes.Equal(b[headerSize:], f.rest)
}

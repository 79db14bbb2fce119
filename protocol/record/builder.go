package record

import "encoding/binary"

// BuilderOptions holds the header fields of a batch to be built. Use NoProducer() for a batch that does not belong to
// an idempotent producer.
type BuilderOptions struct {
	ProducerID    int64
	ProducerEpoch int16
	BaseSequence  int32
	Transactional bool
	Codec         int8
	BaseOffset    int64
	LeaderEpoch   int32

	control bool
}

// NoProducer returns the options for a batch without an idempotent producer: the producer id, epoch, base sequence and
// leader epoch are -1.
func NoProducer() BuilderOptions {
	return BuilderOptions{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1, LeaderEpoch: -1}
}

// A Builder encodes records into one batch. It is not safe for concurrent use, and must not be used after Build.
type Builder struct {
	options BuilderOptions
	buf     []byte
	count   int32
	baseTs  int64
	maxTs   int64
}

// NewBuilder returns a Builder for an empty batch with the given header fields.
func NewBuilder(options BuilderOptions) *Builder {
	return &Builder{options: options, buf: make([]byte, HeaderSize, 256), maxTs: -1}
}

// Append adds a record; its bytes are copied. Offsets count up from BaseOffset.
func (b *Builder) Append(r Record) {
	if b.count == 0 {
		b.baseTs = r.Timestamp
	}
	b.maxTs = max(b.maxTs, r.Timestamp)
	b.buf = appendRecord(b.buf, r, r.Timestamp-b.baseTs, b.count)
	b.count++
}

// Build compresses the records, fills in the header and checksum, and returns the finished batch.
func (b *Builder) Build() Batch {
	o := b.options
	buf := b.buf
	if o.Codec != CodecNone {
		buf = compress(make([]byte, HeaderSize, HeaderSize+len(buf)/2), buf[HeaderSize:], o.Codec, DefaultLevel)
	}
	attributes := uint16(o.Codec) & codecMask
	if o.Transactional {
		attributes |= transactionalBit
	}
	if o.control {
		attributes |= controlBit
	}
	binary.BigEndian.PutUint64(buf[offsetAt:], uint64(o.BaseOffset))
	binary.BigEndian.PutUint32(buf[lengthAt:], uint32(len(buf)-LogOverhead))
	binary.BigEndian.PutUint32(buf[leaderEpochAt:], uint32(o.LeaderEpoch))
	buf[magicAt] = magicV2
	binary.BigEndian.PutUint16(buf[attributesAt:], attributes)
	binary.BigEndian.PutUint32(buf[lastOffsetDeltaAt:], uint32(b.count-1))
	binary.BigEndian.PutUint64(buf[baseTimestampAt:], uint64(b.baseTs))
	binary.BigEndian.PutUint64(buf[maxTimestampAt:], uint64(b.maxTs))
	binary.BigEndian.PutUint64(buf[producerIDAt:], uint64(o.ProducerID))
	binary.BigEndian.PutUint16(buf[producerEpochAt:], uint16(o.ProducerEpoch))
	binary.BigEndian.PutUint32(buf[baseSequenceAt:], uint32(o.BaseSequence))
	binary.BigEndian.PutUint32(buf[countAt:], uint32(b.count))
	batch := Batch(buf)
	batch.writeChecksum()
	return batch
}

// writeChecksum computes the batch's CRC and stores it in the header.
func (b Batch) writeChecksum() { binary.BigEndian.PutUint32(b[crcAt:], b.Checksum()) }

// appendRecord appends the encoding of r to dst, with the given deltas in place of r's own timestamp and offset.
// Source: DefaultRecord.writeTo.
func appendRecord(dst []byte, r Record, timestampDelta int64, offsetDelta int32) []byte {
	size := 1 + varintSize(timestampDelta) + varintSize(int64(offsetDelta)) +
		bytesSize(r.Key) + bytesSize(r.Value) + varintSize(int64(len(r.Headers)))
	for _, h := range r.Headers {
		size += varintSize(int64(len(h.Key))) + len(h.Key) + bytesSize(h.Value)
	}
	dst = binary.AppendVarint(dst, int64(size))
	dst = append(dst, 0) // attributes
	dst = binary.AppendVarint(dst, timestampDelta)
	dst = binary.AppendVarint(dst, int64(offsetDelta))
	dst = appendBytes(dst, r.Key)
	dst = appendBytes(dst, r.Value)
	dst = binary.AppendVarint(dst, int64(len(r.Headers)))
	for _, h := range r.Headers {
		dst = binary.AppendVarint(dst, int64(len(h.Key)))
		dst = append(dst, h.Key...)
		dst = appendBytes(dst, h.Value)
	}
	return dst
}

func appendBytes(dst, b []byte) []byte {
	if b == nil {
		return binary.AppendVarint(dst, -1)
	}
	dst = binary.AppendVarint(dst, int64(len(b)))
	return append(dst, b...)
}

func bytesSize(b []byte) int {
	if b == nil {
		return 1
	}
	return varintSize(int64(len(b))) + len(b)
}

// varintSize returns the number of bytes in the zigzag varint encoding of v.
func varintSize(v int64) int {
	n := 1
	for u := uint64(v)<<1 ^ uint64(v>>63); u >= 0x80; u >>= 7 {
		n++
	}
	return n
}

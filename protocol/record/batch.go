// Package record implements Kafka's record batch format v2 (KIP-98): a header view that never decodes records, strict
// validation, control batches and a builder.
//
// It operates only on bytes; it holds no state and opens no files.
package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
)

// Sizes in bytes. Source: org.apache.kafka.common.record.DefaultRecordBatch.
const (
	// LogOverhead is the size of the base offset and length fields, which the length does not include.
	LogOverhead = 12
	// HeaderSize is the size of everything before the first record.
	HeaderSize = 61
)

// Positions of the header fields within a batch.
const (
	offsetAt          = 0
	lengthAt          = 8
	leaderEpochAt     = 12
	magicAt           = 16
	crcAt             = 17
	attributesAt      = 21
	lastOffsetDeltaAt = 23
	baseTimestampAt   = 27
	maxTimestampAt    = 35
	producerIDAt      = 43
	producerEpochAt   = 51
	baseSequenceAt    = 53
	countAt           = 57
)

// Attribute bits of a batch.
const (
	codecMask        = 0x07
	logAppendTimeBit = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
	deleteHorizonBit = 0x40
	knownBits        = 0x7f
)

// magicV2 is the only format that Kafka 4 writes or accepts.
const magicV2 = 2

// ErrShort indicates that the input ends before the batch does.
var ErrShort = errors.New("record batch is cut short")

// ErrCorrupt indicates that the input is not a valid record batch.
var ErrCorrupt = errors.New("record batch is corrupt")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A Batch is one whole encoded record batch. Its methods read or patch the
// header in place; none of them decodes a record.
type Batch []byte

// Peek returns the first batch of b without copying.
//
// Errors: ErrShort if more bytes are needed, ErrCorrupt if the length or magic is invalid. The checksum is not verified.
func Peek(b []byte) (Batch, error) {
	if len(b) < HeaderSize {
		return nil, ErrShort
	}
	batch := Batch(b)
	if batch.Length() < HeaderSize-LogOverhead || batch.Length() > math.MaxInt32-LogOverhead {
		return nil, fmt.Errorf("batch length %d is less than %d: %w", batch.Length(), HeaderSize-LogOverhead, ErrCorrupt)
	}
	if batch.Magic() != magicV2 {
		return nil, fmt.Errorf("batch magic is %d, but must be %d: %w", batch.Magic(), magicV2, ErrCorrupt)
	}
	if batch.Size() > len(b) {
		return nil, ErrShort
	}
	return batch[:batch.Size()], nil
}

// BaseOffset returns the offset of the first record.
func (b Batch) BaseOffset() int64 { return int64(binary.BigEndian.Uint64(b[offsetAt:])) }

// Length returns the length field: the number of bytes that follow it.
func (b Batch) Length() int32 { return int32(binary.BigEndian.Uint32(b[lengthAt:])) }

// Size returns the size of the whole batch in bytes, according to its length field.
func (b Batch) Size() int { return LogOverhead + int(b.Length()) }

// LeaderEpoch returns the epoch of the leader that appended the batch.
func (b Batch) LeaderEpoch() int32 { return int32(binary.BigEndian.Uint32(b[leaderEpochAt:])) }

// Magic returns the format version, which is 2 in a valid batch.
func (b Batch) Magic() int8 { return int8(b[magicAt]) }

// CRC returns the stored CRC-32C, which covers everything from the attributes on.
func (b Batch) CRC() uint32 { return binary.BigEndian.Uint32(b[crcAt:]) }

// Checksum computes the CRC-32C of the batch's contents. In an intact batch it equals CRC.
func (b Batch) Checksum() uint32 { return crc32.Checksum(b[attributesAt:], castagnoli) }

// Attributes returns the raw attribute bits.
func (b Batch) Attributes() int16 { return int16(binary.BigEndian.Uint16(b[attributesAt:])) }

// LastOffsetDelta returns the last record's offset minus the base offset.
func (b Batch) LastOffsetDelta() int32 {
	return int32(binary.BigEndian.Uint32(b[lastOffsetDeltaAt:]))
}

// LastOffset returns the offset of the last record.
func (b Batch) LastOffset() int64 { return b.BaseOffset() + int64(b.LastOffsetDelta()) }

// NextOffset returns the offset after the last record.
func (b Batch) NextOffset() int64 { return b.LastOffset() + 1 }

// BaseTimestamp returns the time, in Unix milliseconds, to which the record timestamps are relative. If the batch has a
// delete horizon, this field holds the horizon.
func (b Batch) BaseTimestamp() int64 { return int64(binary.BigEndian.Uint64(b[baseTimestampAt:])) }

// MaxTimestamp returns the largest record timestamp in milliseconds, or the append time if the batch uses LogAppendTime.
func (b Batch) MaxTimestamp() int64 { return int64(binary.BigEndian.Uint64(b[maxTimestampAt:])) }

// ProducerID returns the producer id, or -1 if the batch is not from an idempotent producer.
func (b Batch) ProducerID() int64 { return int64(binary.BigEndian.Uint64(b[producerIDAt:])) }

// ProducerEpoch returns the producer epoch, or -1 if the batch is not from an idempotent producer.
func (b Batch) ProducerEpoch() int16 { return int16(binary.BigEndian.Uint16(b[producerEpochAt:])) }

// BaseSequence returns the sequence number of the first record, or -1 if there is none.
func (b Batch) BaseSequence() int32 { return int32(binary.BigEndian.Uint32(b[baseSequenceAt:])) }

// LastSequence returns the sequence number of the last record, or -1 if the batch has no sequence numbers. Sequence
// numbers wrap around at 2^31.
func (b Batch) LastSequence() int32 {
	if b.BaseSequence() < 0 {
		return -1
	}
	return AddSequence(b.BaseSequence(), b.LastOffsetDelta())
}

// AddSequence adds n >= 0 to a sequence number modulo 2^31.
func AddSequence(sequence, n int32) int32 {
	return int32((int64(sequence) + int64(n)) & math.MaxInt32)
}

// Count returns the number of records.
func (b Batch) Count() int32 { return int32(binary.BigEndian.Uint32(b[countAt:])) }

// Codec returns the compression codec: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.
func (b Batch) Codec() int8 { return int8(b.Attributes() & codecMask) }

// LogAppendTime reports whether the timestamps are the broker's append time.
func (b Batch) LogAppendTime() bool { return b.Attributes()&logAppendTimeBit != 0 }

// IsTransactional reports whether the records belong to a transaction.
func (b Batch) IsTransactional() bool { return b.Attributes()&transactionalBit != 0 }

// IsControl reports whether the batch holds a control record, such as a marker.
func (b Batch) IsControl() bool { return b.Attributes()&controlBit != 0 }

// HasDeleteHorizon reports whether the base timestamp is a delete horizon (KIP-534).
func (b Batch) HasDeleteHorizon() bool { return b.Attributes()&deleteHorizonBit != 0 }

// SetBaseOffset patches the base offset, which the checksum does not cover.
func (b Batch) SetBaseOffset(offset int64) {
	binary.BigEndian.PutUint64(b[offsetAt:], uint64(offset))
}

// SetLeaderEpoch patches the leader epoch, which the checksum does not cover.
func (b Batch) SetLeaderEpoch(epoch int32) {
	binary.BigEndian.PutUint32(b[leaderEpochAt:], uint32(epoch))
}

package record

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kerr"
)

// KeepCodec is compression.type=producer.
const KeepCodec int8 = -1

// Target is the form that a topic stores batches in.
type Target struct {
	LogAppendTime int64 // the append time in milliseconds; 0 keeps the client's timestamps
	Codec         int8  // compression.type; KeepCodec keeps the client's
	Level         int   // compression.gzip.level or its equivalent for Codec; used when recompressing
	MaxBytes      int   // max.message.bytes, for a recompressed batch; 0 means no limit
	// Budget is the process's memory budget for recompressing, or nil for none.
	Budget *Budget
}

// Rewrite converts a validated batch to the form in which it is stored. Most batches are returned unchanged. A wrong
// maximum timestamp and the LogAppendTime attribute, even one that the client set, are patched in place; a change of
// codec produces a new batch.
//
// Errors are *Invalid: MessageTooLarge if the recompressed batch exceeds the limit, RequestTimedOut if the budget is
// exhausted, and UnknownServerError for uneven offsets in a compressed batch that keeps its codec: Kafka's attempt to
// renumber them fails, and succeeds only with a change of codec.
func Rewrite(b Batch, info Info, t Target) (Batch, error) {
	recompress := t.Codec != KeepCodec && t.Codec != b.Codec()
	if info.UnevenOffsets && b.Codec() != CodecNone && !recompress {
		return nil, invalid(kerr.UnknownServerError, "the offset deltas of a compressed batch must be 0, 1, 2 and so on")
	}
	if recompress {
		var err error
		if b, err = b.recompress(info, t); err != nil {
			return nil, err
		}
	}
	if t.LogAppendTime > 0 {
		b.SetLogAppendTime(t.LogAppendTime)
	} else if info.MaxTimestamp != b.MaxTimestamp() || b.LogAppendTime() {
		b.setAttributes(uint16(b.Attributes()) &^ logAppendTimeBit)
		b.setMaxTimestamp(info.MaxTimestamp)
		b.writeChecksum()
	}
	return b, nil
}

// recompress returns a copy of the batch with its records in the target's codec. If the target is uncompressed and the
// result would be too large, it fails before allocating the memory. As in Kafka, each record is written as a consumer
// would read it, and the delete horizon is dropped. Source: LogValidator.buildRecordsAndAssignOffsets.
func (b Batch) recompress(info Info, t Target) (recoded Batch, err error) {
	tooLarge := func(size int) error {
		if t.MaxBytes <= 0 || size <= t.MaxBytes {
			return nil
		}
		return invalid(kerr.MessageTooLarge, "recompressed batch of %d bytes, limit %d", size, t.MaxBytes)
	}
	if t.Codec == CodecNone {
		if err := tooLarge(HeaderSize + info.RawBytes); err != nil {
			return nil, err
		}
	}
	err = b.decompressed(info.RawBytes, t.Budget, func(data []byte) error {
		if info.UnevenOffsets || b.LogAppendTime() {
			copied := memoryUse{budget: t.Budget}
			if err := copied.reserve(2 * len(data)); err != nil {
				return invalid(kerr.RequestTimedOut, "%v", err)
			}
			defer copied.release()
			data = b.renumbered(data)
		}
		recoded = b.withRecords(data, t.Codec, t.Level)
		if b.HasDeleteHorizon() {
			recoded.setAttributes(uint16(recoded.Attributes()) &^ deleteHorizonBit)
			recoded.writeChecksum()
		}
		return tooLarge(len(recoded))
	})
	return recoded, err
}

// renumbered returns the validated records in data re-encoded with consecutive offset deltas 0, 1, 2 and with the
// timestamps that consumers see.
func (b Batch) renumbered(data []byte) (even []byte) {
	for i := range b.Count() {
		var v view
		size, _ := walkRecord(data, &v)
		r := b.decode(data, &v)
		even = appendRecord(even, r, r.Timestamp-b.BaseTimestamp(), i)
		data = data[size:]
	}
	return even
}

// SetLogAppendTime marks the batch as LogAppendTime, so that timestamp, in milliseconds, applies to all its records,
// and updates the checksum.
func (b Batch) SetLogAppendTime(timestamp int64) {
	b.setAttributes(uint16(b.Attributes()) | logAppendTimeBit)
	b.setMaxTimestamp(timestamp)
	b.writeChecksum()
}

func (b Batch) setMaxTimestamp(timestamp int64) {
	binary.BigEndian.PutUint64(b[maxTimestampAt:], uint64(timestamp))
}

// setAttributes writes the batch's attributes in place. It clears undefined bits, as Kafka does, and does not update the checksum.
func (b Batch) setAttributes(attributes uint16) {
	binary.BigEndian.PutUint16(b[attributesAt:], attributes&knownBits)
}

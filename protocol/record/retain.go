package record

import "encoding/binary"

// Retain returns a copy of a stored batch with only the records for which keep returns true, for compaction. Offsets,
// sequence numbers, producer, codec and the last offset are preserved, so that even a batch without records still
// carries the producer's last sequence. A positive deleteHorizon, in milliseconds, is set on a batch that has none yet
// (KIP-534). If nothing changes, Retain returns b itself.
//
// Errors: ErrCorrupt. Source: org.apache.kafka.common.record.MemoryRecords.filterTo.
func (b Batch) Retain(keep func(Record) bool, deleteHorizon int64, buf *Buffers) (Batch, error) {
	base := b.BaseTimestamp()
	rebase := deleteHorizon > 0 && !b.HasDeleteHorizon()
	if rebase {
		base = deleteHorizon
	}
	var data []byte
	var kept int32
	maxTimestamp := int64(-1)
	for r, err := range b.Records(buf) {
		if err != nil {
			return nil, err
		}
		if !keep(r) {
			continue
		}
		kept++
		maxTimestamp = max(maxTimestamp, r.Timestamp)
		data = appendRecord(data, r, r.Timestamp-base, int32(r.Offset-b.BaseOffset()))
	}
	if kept == b.Count() && !rebase {
		return b, nil
	}
	out := b.withRecords(data, b.Codec(), DefaultLevel)
	binary.BigEndian.PutUint64(out[baseTimestampAt:], uint64(base))
	binary.BigEndian.PutUint32(out[countAt:], uint32(kept))
	if rebase {
		out.setAttributes(uint16(out.Attributes()) | deleteHorizonBit)
	}
	if kept > 0 && !b.LogAppendTime() {
		out.setMaxTimestamp(maxTimestamp)
	}
	out.writeChecksum()
	return out, nil
}

// DeleteHorizon returns the time in milliseconds from which the batch's tombstones and markers may be removed, or 0 if
// it is not set.
func (b Batch) DeleteHorizon() int64 {
	if !b.HasDeleteHorizon() {
		return 0
	}
	return b.BaseTimestamp()
}

// withRecords returns a new batch with b's header and the encoded records in data, compressed with the given codec and
// level. It updates the length, codec and checksum. An empty batch has no payload and no codec.
func (b Batch) withRecords(data []byte, codec int8, level int) Batch {
	if len(data) == 0 {
		codec = CodecNone
	}
	var out []byte
	if codec == CodecNone {
		out = append(make([]byte, HeaderSize, HeaderSize+len(data)), data...)
	} else {
		out = compress(make([]byte, HeaderSize, max(len(b), 2*HeaderSize)), data, codec, level)
	}
	copy(out, b[:HeaderSize])
	batch := Batch(out)
	binary.BigEndian.PutUint32(out[lengthAt:], uint32(len(out)-LogOverhead))
	batch.setAttributes(uint16(b.Attributes())&^codecMask | uint16(codec))
	batch.writeChecksum()
	return batch
}

package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// defaultDecompressed is 128 times the default of max.message.bytes, which is above the compression ratio of text and
// logs. Kafka has no such limit.
const defaultDecompressed = 128 << 20

// Limits holds the restrictions that the topic and the broker place on a client's batch.
type Limits struct {
	MaxBytes int   // max.message.bytes; 0 means no limit
	Now      int64 // the broker's clock in milliseconds
	// TimestampBefore and TimestampAfter limit how far a record's timestamp may lie before and after Now
	// (message.timestamp.before.max.ms, message.timestamp.after.max.ms). Zero means no limit, and a value below 1 ms
	// allows no difference.
	TimestampBefore, TimestampAfter time.Duration
	// LogAppendTime is set if the topic uses the broker's timestamps, so that the client's are ignored (message.timestamp.type).
	LogAppendTime bool
	Compacted     bool    // records need a key (cleanup.policy=compact)
	NoZstd        bool    // set for Produce before v7
	Decompressed  int     // limit on the decompressed bytes of one batch; 0 means 128 MiB
	MaxRecord     int     // limit on one record of a compressed batch (max.decompressed.message.bytes); 0 means no limit
	Budget        *Budget // the process's budget; nil for none
}

// Info holds the facts about a batch that validation has found.
type Info struct {
	MaxTimestamp  int64 // largest record timestamp in milliseconds; -1 if all are negative
	RawBytes      int   // decompressed size of the records
	UnevenOffsets bool  // the offset deltas are not 0, 1, 2 and so on
}

// Invalid is the error for a batch that breaks a rule. It unwraps to a *kerr.Error.
type Invalid struct {
	Record int32 // index within the batch, -1 when the batch itself is wrong
	Reason string
	Err    *kerr.Error
	More   []Rejected // further rejected records, at most maxRejected
	// Framing is set if the input is not exactly one whole batch of magic 2, in a codec that the request's version
	// supports. Kafka checks this before it looks at the log.
	Framing bool
	// TooLarge is set if a record exceeds Limits.MaxRecord.
	TooLarge bool
}

// Rejected identifies a record that the topic does not accept, because it lacks a key or its timestamp is out of
// bounds. The client fails that record with this reason, and the other records because they are in the same batch
// (KIP-467).
type Rejected struct {
	Record int32 // index within the batch
	Reason string
}

// maxRejected limits the records that a response lists, so that it is not much larger than the request.
const maxRejected = 1000

// Error returns the index of the record, if any, the reason and Kafka's name for the error code.
func (e *Invalid) Error() string {
	if e.Record < 0 {
		return e.Reason + ": " + e.Err.Message
	}
	return fmt.Sprintf("record %d: %s: %s", e.Record, e.Reason, e.Err.Message)
}

// Unwrap returns the Kafka error.
func (e *Invalid) Unwrap() error { return e.Err }

func invalid(code *kerr.Error, format string, args ...any) *Invalid {
	return &Invalid{Record: -1, Reason: fmt.Sprintf(format, args...), Err: code}
}

// Validate checks that b is one batch that a client may append, and returns the batch without any trailing bytes. It
// does not modify b; Rewrite converts the batch to its stored form.
//
// Every record is checked: in place without allocating or, if the batch is compressed, in a pooled buffer. Batches that
// Kafka stores are accepted, however odd, and batches that its consumers cannot read are rejected.
//
// Errors are *Invalid: InvalidRecord, CorruptMessage, InvalidTimestamp, InvalidProducerEpoch, MessageTooLarge,
// UnsupportedCompressionType, UnknownServerError if the batch cannot be decompressed (the client does not retry), and
// RequestTimedOut if the budget is exhausted (the client retries). Source: ProduceRequest.validateRecords,
// UnifiedLog.analyzeAndValidateRecords, LogValidator.
func Validate(b []byte, l Limits) (Batch, Info, error) {
	batch, unframed := checkFraming(b)
	if unframed == nil && l.NoZstd && batch.Codec() == CodecZstd {
		unframed = invalid(kerr.UnsupportedCompressionType, "zstd needs Produce v7")
	}
	if unframed != nil {
		unframed.Framing = true
		return nil, Info{}, unframed
	}
	if err := l.checkHeader(batch); err != nil {
		return nil, Info{}, err
	}
	info, err := l.checkRecords(batch)
	if err != nil {
		return nil, Info{}, err
	}
	return batch, info, nil
}

// checkFraming checks that b starts with a whole batch of magic 2 and that no other batch follows, and returns that batch.
func checkFraming(b []byte) (Batch, *Invalid) {
	size, err := nextSize(b)
	switch {
	case err != nil:
		return nil, err
	case size == 0:
		return nil, invalid(kerr.InvalidRecord, "the record batch is cut short after %d bytes", len(b))
	case b[magicAt] < magicV2:
		return nil, invalid(kerr.InvalidRecord, "batch magic is %d, but must be %d", b[magicAt], magicV2)
	case size < HeaderSize:
		return nil, invalid(kerr.CorruptMessage, "batch of %d bytes", size)
	}
	if next, err := nextSize(b[size:]); err != nil {
		return nil, err
	} else if next > 0 {
		return nil, invalid(kerr.InvalidRecord, "another batch follows the first; a partition takes one batch")
	}
	return b[:size:size], nil
}

// nextSize returns the size of the batch at the start of b, 0 if b does not contain a whole batch, or an error if the
// length or magic is invalid. Source: ByteBufferLogInputStream.
func nextSize(b []byte) (int, *Invalid) {
	const shortest = 14 // length of the smallest batch of magic 0
	if len(b) < LogOverhead {
		return 0, nil
	}
	length := Batch(b).Length()
	if length < shortest {
		return 0, invalid(kerr.CorruptMessage, "batch length %d", length)
	}
	if length > math.MaxInt32-LogOverhead { // adding the two overflows in Kafka
		return 0, invalid(kerr.UnknownServerError, "batch length %d", length)
	}
	if len(b) <= magicAt {
		return 0, nil
	}
	if magic := Batch(b).Magic(); magic < 0 || magic > magicV2 {
		return 0, invalid(kerr.CorruptMessage, "batch magic %d", magic)
	}
	if size := Batch(b).Size(); size <= len(b) {
		return size, nil
	}
	return 0, nil
}

// checkHeader validates everything that does not require decoding records: the header fields, the size and the checksum.
func (l *Limits) checkHeader(b Batch) error {
	attributes := binary.BigEndian.Uint16(b[attributesAt:])
	switch {
	case b.BaseOffset() != 0:
		return invalid(kerr.InvalidRecord, "base offset is %d, but must be 0", b.BaseOffset())
	case l.MaxBytes > 0 && len(b) > l.MaxBytes:
		return invalid(kerr.MessageTooLarge, "batch of %d bytes, limit %d", len(b), l.MaxBytes)
	case b.CRC() != b.Checksum():
		return invalid(kerr.CorruptMessage, "checksum %#08x, computed %#08x", b.CRC(), b.Checksum())
	case b.Codec() > CodecZstd:
		return invalid(kerr.UnknownServerError, "codec %d does not exist", b.Codec())
	case attributes&controlBit != 0:
		return invalid(kerr.InvalidRecord, "clients may not write control batches")
	case b.Count() <= 0:
		return invalid(kerr.InvalidRecord, "record count %d", b.Count())
	case b.LastOffsetDelta() != b.Count()-1:
		return invalid(kerr.InvalidRecord, "last offset delta %d with %d records", b.LastOffsetDelta(), b.Count())
	}
	return checkProducer(b)
}

// checkProducer validates the base sequence and epoch of a batch that has a producer id. A negative id means no
// producer, and an epoch of -1 is accepted as older than any other.
func checkProducer(b Batch) error {
	switch {
	case b.ProducerID() < 0:
		return nil
	case b.BaseSequence() < 0:
		return invalid(kerr.InvalidRecord, "base sequence %d with producer id %d", b.BaseSequence(), b.ProducerID())
	case b.ProducerEpoch() < -1:
		return invalid(kerr.InvalidProducerEpoch, "producer epoch %d with producer id %d", b.ProducerEpoch(), b.ProducerID())
	}
	return nil
}

// scratch holds the *Buffers of compressed batches.
var scratch = sync.Pool{New: func() any { return new(Buffers) }}

// keepScratch is the largest buffer, in bytes, that is kept for the next batch.
const keepScratch = 4 << 20

func (l *Limits) checkRecords(b Batch) (info Info, err error) {
	err = b.decompressed(l.Decompressed, l.Budget, func(data []byte) error {
		info, err = l.walk(b, data)
		return err
	})
	return info, err
}

// decompressed calls use with the encoded records of a client's batch; data is valid only during the call. A compressed
// batch is first decompressed into pooled memory, subject to limit (0 means 128 MiB) and budget.
//
// Errors: MessageTooLarge, RequestTimedOut, UnknownServerError, and the errors of use.
func (b Batch) decompressed(limit int, budget *Budget, use func(data []byte) error) error {
	if b.Codec() == CodecNone {
		return use(b[HeaderSize:])
	}
	buf := scratch.Get().(*Buffers)
	defer func() {
		if cap(buf.data) <= keepScratch {
			scratch.Put(buf)
		}
	}()
	spent := memoryUse{limit: limit, budget: budget}
	if spent.limit == 0 {
		spent.limit = defaultDecompressed
	}
	defer spent.release()
	data, err := decompress(buf.data, b[HeaderSize:], b.Codec(), &spent)
	switch {
	case errors.Is(err, errTooLarge):
		return invalid(kerr.MessageTooLarge, "%v", err)
	case errors.Is(err, errBudget):
		return invalid(kerr.RequestTimedOut, "%v", err)
	case err != nil:
		return invalid(kerr.UnknownServerError, "%v", err)
	}
	buf.data = data
	return use(data)
}

// walk validates all records of b, given decompressed in data, and returns the Info that it collects.
func (l *Limits) walk(b Batch, data []byte) (Info, error) {
	info := Info{MaxTimestamp: -1, RawBytes: len(data)}
	base, appendTime := b.BaseTimestamp(), b.LogAppendTime()
	var wrong *Invalid
	for i := range b.Count() {
		var v view
		size, why := walkRecord(data, &v)
		switch {
		case why != "":
			return info, &Invalid{Record: i, Reason: string(why), Err: kerr.InvalidRecord}
		case l.isTooLarge(b, data[:size]):
			reason := fmt.Sprintf("record %d is larger than max.decompressed.message.bytes (%d)", i, l.MaxRecord)
			return info, &Invalid{Record: -1, Reason: reason, Err: kerr.InvalidRecord, TooLarge: true}
		case v.offsetDelta != i:
			info.UnevenOffsets = true
		}
		timestamp := base + v.timestampDelta
		if appendTime {
			timestamp = b.MaxTimestamp()
		}
		if reason, code := l.checkRecord(&v, timestamp, appendTime); code != nil {
			wrong = wrong.addRejected(Rejected{i, reason}, code)
		}
		info.MaxTimestamp = max(info.MaxTimestamp, timestamp)
		data = data[size:]
	}
	if len(data) > 0 {
		return info, invalid(kerr.InvalidRecord, "%d bytes after record %d, the last", len(data), b.Count()-1)
	}
	if wrong != nil {
		return info, wrong
	}
	return info, nil
}

// isTooLarge reports whether an encoded record of b exceeds l.MaxRecord. Its length field does not count.
// Source: DefaultRecord.readFrom.
func (l *Limits) isTooLarge(b Batch, encoded []byte) bool {
	if len(encoded) <= l.MaxRecord || l.MaxRecord == 0 || b.Codec() == CodecNone {
		return false
	}
	length, _ := binary.Varint(encoded)
	return length > int64(l.MaxRecord)
}

// addRejected adds a rejected record to e, or to a new Invalid if e is nil, and returns it. As in Kafka, one invalid
// timestamp determines the error code of the whole batch. Source: LogValidator.processRecordErrors.
func (e *Invalid) addRejected(r Rejected, code *kerr.Error) *Invalid {
	if e == nil {
		return &Invalid{Record: r.Record, Reason: r.Reason, Err: code}
	}
	if code == kerr.InvalidTimestamp {
		e.Err = code
	}
	if len(e.More) < maxRejected {
		e.More = append(e.More, r)
	}
	return e
}

// checkRecord checks one record's key and timestamp against the topic's rules. It returns the reason and the error
// code, or a nil code if the record is accepted. If the batch is marked LogAppendTime (appendTime), its time comes from
// a broker that it was read from, and is treated as the client's.
func (l *Limits) checkRecord(v *view, timestamp int64, appendTime bool) (reason string, code *kerr.Error) {
	switch {
	case l.Compacted && v.keySize < 0:
		return "a compacted topic needs a key in each record", kerr.InvalidRecord
	case appendTime && (l.LogAppendTime || timestamp == -1):
		return "clients must not set LogAppendTime", kerr.InvalidTimestamp
	case l.LogAppendTime || timestamp == -1 || l.inTime(timestamp):
		return "", nil
	}
	return l.outOfTime(timestamp), kerr.InvalidTimestamp
}

// outOfTime returns the error message for a timestamp that is too far from the broker's clock.
func (l *Limits) outOfTime(timestamp int64) string {
	apart := time.Duration(timestamp-l.Now) * time.Millisecond
	switch {
	case (timestamp-l.Now)/1000 != int64(apart/time.Second):
		return fmt.Sprintf("timestamp %d is out of range: expected milliseconds since 1970", timestamp)
	case apart > 0:
		return fmt.Sprintf("timestamp %d is %v ahead of the broker's clock; the limit is %v", timestamp, apart, l.TimestampAfter)
	default:
		return fmt.Sprintf("timestamp %d is %v behind the broker's clock; the limit is %v", timestamp, -apart, l.TimestampBefore)
	}
}

// inTime reports whether timestamp is within the allowed distance of the broker's clock. It compares as Kafka does,
// including the overflow of the difference. Source: LogValidator.recordHasInvalidTimestamp.
func (l *Limits) inTime(timestamp int64) bool {
	behind := l.Now - timestamp
	late := l.TimestampBefore != 0 && behind > l.TimestampBefore.Milliseconds()
	early := l.TimestampAfter != 0 && -behind > l.TimestampAfter.Milliseconds()
	return !late && !early
}

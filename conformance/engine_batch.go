package conformance

import (
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Byte offsets of the fields of a v2 record batch (KIP-98) that cases modify.
const (
	batchHeader       = 61
	atLength          = 8
	atMagic           = 16
	atCRC             = 17
	atAttributes      = 21
	atLastOffsetDelta = 23
	atMaxTimestamp    = 35
	atCount           = 57
)

const (
	attributeAppendTime    = 1 << 3
	attributeTransactional = 1 << 4
	attributeControl       = 1 << 5
	attributeDeleteHorizon = 1 << 6
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A batch describes a record batch to send. For a batch without a producer, producerID, producerEpoch and baseSequence
// must be -1, not zero; see plain.
type batch struct {
	producerID    int64
	producerEpoch int16
	baseSequence  int32
	transactional bool
	control       bool
	timestamp     int64 // of the first record, in ms; 0 means now
	values        []string
	key           string           // of every record; "" means null
	codec         uint16           // of packed
	packed        string           // the encoded records; if "", they are built from values
	edit          func(raw []byte) // modifies the bytes before the CRC is computed
	spoil         func(raw []byte) // modifies the bytes after the CRC is computed
}

// plain returns a batch without a producer id, with one record for each value.
func plain(values ...string) batch {
	return batch{producerID: -1, producerEpoch: -1, baseSequence: -1, values: values}
}

// encode returns the batch in wire format. It applies the hook b.edit before it computes the CRC, and b.spoil
// afterwards. The records are a millisecond apart and by default have the current time, because a marker carries the
// broker's time and Kafka rolls a new segment when timestamps are a week apart.
func (b batch) encode() []byte {
	first := b.timestamp
	if first == 0 {
		first = time.Now().UnixMilli() - int64(len(b.values))
	}
	last := int32(len(b.values) - 1)
	attributes := int16(b.codec)
	if b.transactional {
		attributes |= attributeTransactional
	}
	if b.control {
		attributes |= attributeControl
	}
	records := []byte(b.packed)
	if b.packed == "" {
		for i, v := range b.values {
			records = appendRecord(records, int32(i), b.key, v)
		}
	}
	whole := kmsg.RecordBatch{
		Length:               int32(batchHeader - 12 + len(records)),
		PartitionLeaderEpoch: -1,
		Magic:                2,
		Attributes:           attributes,
		LastOffsetDelta:      last,
		FirstTimestamp:       first,
		MaxTimestamp:         first + int64(last),
		ProducerID:           b.producerID,
		ProducerEpoch:        b.producerEpoch,
		FirstSequence:        b.baseSequence,
		NumRecords:           int32(len(b.values)),
		Records:              records,
	}
	raw := whole.AppendTo(nil)
	if b.edit != nil {
		b.edit(raw)
	}
	binary.BigEndian.PutUint32(raw[atCRC:], crc32.Checksum(raw[atAttributes:], castagnoli))
	if b.spoil != nil {
		b.spoil(raw)
	}
	return raw
}

// appendRecord appends one encoded record to dst, with delta as both its offset delta and its timestamp delta. An empty
// key is encoded as null.
func appendRecord(dst []byte, delta int32, key, value string) []byte {
	r := kmsg.Record{TimestampDelta64: int64(delta), OffsetDelta: delta, Value: []byte(value)}
	if key != "" {
		r.Key = []byte(key)
	}
	return appendSized(dst, r)
}

// appendSized sets the length of r, and appends r to dst.
func appendSized(dst []byte, r kmsg.Record) []byte {
	r.Length = int32(len(r.AppendTo(nil)) - 1) // excludes the length byte, which is still 0
	return r.AppendTo(dst)
}

package record

import (
	"encoding/binary"
	"math"
)

// A view describes the fields of one encoded record without copying them.
type view struct {
	timestampDelta int64
	offsetDelta    int32
	keySize        int32 // -1 for null
	valueSize      int32 // -1 for null
	headers        int32
	// Positions within the walked bytes.
	keyAt, valueAt, headersAt int
}

// A flaw is the reason why a record is malformed, or "" if it is valid.
type flaw string

// walkRecord parses the record at the start of b into v and returns its size in bytes, or the reason why it is
// malformed. It does not allocate.
//
// Source: org.apache.kafka.common.record.DefaultRecord.
func walkRecord(b []byte, v *view) (size int, why flaw) {
	length, at := varint(b, 0)
	if at < 0 || length < 0 || int(length) > len(b)-at {
		return 0, "record size runs over the batch"
	}
	end := at + int(length)
	b = b[:end]
	if at == end {
		return 0, "record has no attributes"
	}
	if v.timestampDelta, at = varlong(b, at+1); at < 0 {
		return 0, "timestamp delta is no varint"
	}
	if v.offsetDelta, at = varint(b, at); at < 0 {
		return 0, "offset delta is no varint"
	}
	if v.keySize, at = nullable(b, at); at < 0 {
		return 0, "key runs over the record"
	}
	v.keyAt = at - int(max(v.keySize, 0))
	if v.valueSize, at = nullable(b, at); at < 0 {
		return 0, "value runs over the record"
	}
	v.valueAt = at - int(max(v.valueSize, 0))
	if v.headers, at = varint(b, at); at < 0 || v.headers < 0 || int(v.headers) > (end-at)/2 {
		return 0, "header count is negative or over the record"
	}
	v.headersAt = at
	for range v.headers {
		var keySize int32
		if keySize, at = nullable(b, at); at < 0 || keySize < 0 {
			return 0, "header key is null or over the record"
		}
		if _, at = nullable(b, at); at < 0 {
			return 0, "header value runs over the record"
		}
	}
	if at != end {
		return 0, "record is longer than its fields"
	}
	return end, ""
}

// nullable reads a varint length at b[at] and skips that many bytes. It returns the length, which is -1 for null (any
// negative length), and the position after the field, which is -1 if the field is malformed or truncated.
func nullable(b []byte, at int) (size int32, next int) {
	size, at = varint(b, at)
	if at < 0 || int(size) > len(b)-at {
		return 0, -1
	}
	return max(size, -1), at + int(max(size, 0))
}

// varint decodes a zigzag varint of at most 32 bits at b[at]. next is the position after it, or -1 if there is no valid varint.
func varint(b []byte, at int) (value int32, next int) {
	if at < len(b) && b[at] < 0x80 {
		u := uint32(b[at])
		return int32(u>>1) ^ -int32(u&1), at + 1
	}
	long, next := uvarint(b, at, binary.MaxVarintLen32)
	if next < 0 || long > math.MaxUint32 {
		return 0, -1
	}
	u := uint32(long)
	return int32(u>>1) ^ -int32(u&1), next
}

// varlong decodes a zigzag varint of at most 64 bits at b[at]. next is the position after it, or -1 if there is no valid varint.
func varlong(b []byte, at int) (value int64, next int) {
	u, next := uvarint(b, at, binary.MaxVarintLen64)
	return int64(u>>1) ^ -int64(u&1), next
}

func uvarint(b []byte, at, maxBytes int) (value uint64, next int) {
	if at > len(b) {
		return 0, -1
	}
	value, n := binary.Uvarint(b[at:min(len(b), at+maxBytes)])
	if n <= 0 {
		return 0, -1
	}
	return value, at + n
}

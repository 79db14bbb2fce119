package record

import (
	"fmt"
	"iter"
)

// A Record is one decoded record. Key, Value and header values may share
// memory with the batch or its Buffers.
type Record struct {
	Offset    int64
	Timestamp int64  // milliseconds; -1 for none
	Key       []byte // nil for null
	Value     []byte // nil for null
	Headers   []Header
}

// A Header is a key and a value that travel with a record (KIP-82).
type Header struct {
	Key   string
	Value []byte // nil for null
}

// Buffers is scratch memory that one goroutine can reuse for successive batches. The zero value is ready to use.
type Buffers struct {
	// MaxBytes limits the decompressed size of one batch's records. Zero means 1 GiB, since a stored batch has been
	// validated under a stricter limit.
	MaxBytes int

	data []byte
}

// Records returns an iterator that decodes the records in order. The keys and values of an uncompressed batch point
// into the batch. Those of a compressed batch point into buf and are valid until its next use; if buf is nil, they stay
// valid.
//
// Errors: ErrCorrupt ends the iteration. The checksum is not verified.
func (b Batch) Records(buf *Buffers) iter.Seq2[Record, error] { return b.Select(buf, nil) }

// Select returns an iterator that decodes the batch's records in order, decompressing into buf as Records does, and
// yields those for which keep returns true; a nil keep accepts all. keep receives each record without its headers,
// which are costly to decode, and the record's encoded bytes.
func (b Batch) Select(buf *Buffers, keep func(r *Record, encoded []byte) bool) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		data, err := b.payload(buf)
		if err != nil {
			yield(Record{}, err)
			return
		}
		var candidate *Record // the argument of keep, which escapes to the heap
		if keep != nil {
			candidate = new(Record)
		}
		for n := range b.Count() {
			var v view
			size, why := walkRecord(data, &v)
			if why != "" {
				yield(Record{}, fmt.Errorf("record %d of %d: %s: %w", n, b.Count(), why, ErrCorrupt))
				return
			}
			if keep != nil {
				*candidate = b.decodeWithoutHeaders(data, &v)
			}
			if (keep == nil || keep(candidate, data[:size])) && !yield(b.decode(data, &v), nil) {
				return
			}
			data = data[size:]
		}
		if len(data) > 0 {
			yield(Record{}, fmt.Errorf("%d bytes after the last record: %w", len(data), ErrCorrupt))
		}
	}
}

// payload returns the batch's encoded records, decompressed into buf if necessary. buf may be nil.
func (b Batch) payload(buf *Buffers) ([]byte, error) {
	if b.Codec() == CodecNone || len(b) == HeaderSize {
		return b[HeaderSize:], nil
	}
	if buf == nil {
		buf = new(Buffers)
	}
	limit := buf.MaxBytes
	if limit == 0 {
		limit = maxStored
	}
	data, err := decompress(buf.data, b[HeaderSize:], b.Codec(), &memoryUse{limit: limit})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", err, ErrCorrupt)
	}
	buf.data = data
	return data, nil
}

func (b Batch) decode(data []byte, v *view) Record {
	r := b.decodeWithoutHeaders(data, v)
	if v.headers > 0 {
		r.Headers = decodeHeaders(data, v)
	}
	return r
}

func (b Batch) decodeWithoutHeaders(data []byte, v *view) Record {
	r := Record{
		Offset:    b.BaseOffset() + int64(v.offsetDelta),
		Timestamp: b.BaseTimestamp() + v.timestampDelta,
	}
	if b.LogAppendTime() {
		r.Timestamp = b.MaxTimestamp()
	}
	if v.keySize >= 0 {
		r.Key = data[v.keyAt : v.keyAt+int(v.keySize) : v.keyAt+int(v.keySize)]
	}
	if v.valueSize >= 0 {
		r.Value = data[v.valueAt : v.valueAt+int(v.valueSize) : v.valueAt+int(v.valueSize)]
	}
	return r
}

// decodeHeaders decodes the headers of the record v in data. It does no bounds checks of its own: walkRecord must have
// validated the record.
func decodeHeaders(data []byte, v *view) []Header {
	headers := make([]Header, v.headers)
	at := v.headersAt
	for i := range headers {
		var size int32
		size, at = nullable(data, at)
		headers[i].Key = string(data[at-int(size) : at])
		if size, at = nullable(data, at); size >= 0 {
			headers[i].Value = data[at-int(size) : at : at]
		}
	}
	return headers
}

package deadletter

import (
	"bytes"
	"errors"
	"iter"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/record"
)

// A Log contains the records that were given up. *log.View implements it.
type Log interface {
	HighWatermark() int64
	Read(dst []byte, from, upTo int64, maxBytes int, minOne bool) ([]byte, error)
}

// An original is the content of the log at an offset.
type original struct {
	key, value []byte // valid until the next offset is read
	isMarker   bool
	missing    string // why there is no record; "" if there is one
}

// A Reader reads records by increasing offsets. It holds one batch at a time, and keeps it from one call of Build to
// the next, because a compressed batch can be the source of many batches of dead letters. The zero value is ready for
// use.
type Reader struct {
	log     Log
	decodes bool // keys and values are needed
	isStale bool // the batch is from an earlier call of Build

	batch   record.Batch
	spare   []byte // for the next read
	buffers record.Buffers
	next    func() (record.Record, error, bool) // nil until the batch is decoded
	stop    func()
	current record.Record // the last one that next has returned
}

// at returns the log's content at an offset: a record, a transaction marker, or the reason why the record is missing.
// The offset must be larger than that of the last call.
func (r *Reader) at(offset int64) (original, error) {
	if r.isStale || len(r.batch) == 0 || offset > r.batch.LastOffset() {
		if missing, err := r.readBatch(offset); missing != "" || err != nil {
			return original{missing: missing}, err
		}
	}
	switch {
	case offset < r.batch.BaseOffset():
		return original{missing: deleted}, nil
	case r.batch.IsControl():
		return original{isMarker: true}, nil
	case !r.decodes:
		return original{}, nil
	}
	return r.decode(offset), nil
}

// readBatch loads the first batch that ends at or after offset into r.batch. If the batch is deleted or damaged, it
// returns the reason in missing.
func (r *Reader) readBatch(offset int64) (missing string, err error) {
	read, err := r.log.Read(r.spare[:0], offset, r.log.HighWatermark(), 1, true)
	r.isStale = false
	if err == nil && len(r.batch) > 0 && bytes.HasPrefix(read, r.batch) && offset >= r.current.Offset {
		r.spare = read
		return "", nil
	}
	r.closeBatch()
	r.batch = r.batch[:0]
	switch {
	case errors.Is(err, log.ErrOutOfRange), err == nil && len(read) == 0:
		return deleted, nil
	case errors.Is(err, log.ErrCorrupt), errors.Is(err, record.ErrCorrupt):
		return damaged, nil
	case err != nil:
		return "", err
	}
	r.spare = r.batch
	r.batch = read[:record.Batch(read).Size()]
	return "", nil
}

// decode advances through the current batch to offset, and returns that record's key and value, or the reason why it is missing.
func (r *Reader) decode(offset int64) original {
	if r.next == nil {
		r.next, r.stop = iter.Pull2(r.batch.Records(&r.buffers))
		r.current.Offset = -1
	}
	for r.current.Offset < offset {
		next, err, ok := r.next()
		if err != nil {
			r.closeBatch() // the next offset must find the error again
			return original{missing: damaged}
		}
		if !ok {
			break
		}
		r.current = next
	}
	if r.current.Offset != offset {
		return original{missing: deleted}
	}
	return original{key: r.current.Key, value: r.current.Value}
}

// closeBatch ends the decoding of the batch.
func (r *Reader) closeBatch() {
	if r.stop != nil {
		r.stop()
	}
	r.next, r.stop = nil, nil
}

// Reset releases the memory of the reader.
func (r *Reader) Reset() {
	r.closeBatch()
	*r = Reader{}
}

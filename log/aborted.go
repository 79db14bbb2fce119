package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
)

// abortedSize is the size in bytes of an entry of the transaction index (.txnindex): the version, 0, and four int64
// values. Source: org.apache.kafka.storage.internals.log.AbortedTxn.
const abortedSize = 34

// maxCachedAborted is the maximum number of transaction index entries that a sealed segment caches in memory.
const maxCachedAborted = 4096

func encodeAborted(list []AbortedTxn) []byte {
	be := binary.BigEndian
	b := make([]byte, 0, len(list)*abortedSize)
	for _, t := range list {
		b = be.AppendUint16(b, 0)
		for _, v := range []int64{t.ProducerID, t.FirstOffset, t.LastOffset, t.LastStableOffset} {
			b = be.AppendUint64(b, uint64(v))
		}
	}
	return b
}

// decodeAborted parses the contents of a transaction index file.
//
// Errors: ErrNewerFormat, ErrCorrupt.
func decodeAborted(b []byte) ([]AbortedTxn, error) {
	if len(b)%abortedSize != 0 {
		return nil, fmt.Errorf("transaction index of %d bytes: %w", len(b), ErrCorrupt)
	}
	list := make([]AbortedTxn, 0, len(b)/abortedSize)
	for d := newDecoder(b); len(d.Src) > 0; {
		if version := d.Uint16(); version != 0 {
			return nil, fmt.Errorf("transaction index entry of version %d: %w", version, ErrNewerFormat)
		}
		t := AbortedTxn{d.Int64(), d.Int64(), d.Int64(), d.Int64()}
		if t.FirstOffset > t.LastOffset {
			return nil, fmt.Errorf("aborted transaction from %d to %d: %w", t.FirstOffset, t.LastOffset, ErrCorrupt)
		}
		list = append(list, t)
	}
	return list, nil
}

// Aborted appends to dst the aborted transactions that overlap the offsets [from, upTo), ordered by the offset of their marker.
//
// The list reflects the current state of the log. Compaction keeps an entry for one more pass after it has removed the
// records. To read records together with a list that matches them, use View.ReadCommitted.
//
// Errors: ErrOutOfRange if the segment that contained from was deleted, ErrCorrupt, file system errors.
func (l *Log) Aborted(from, upTo int64, dst []AbortedTxn) (list []AbortedTxn, err error) {
	err = l.retryRead(func() error {
		list, err = l.aborted(l.view.Load(), from, upTo, dst)
		return err
	})
	return list, err
}

// aborted appends to dst the aborted transactions that overlap the offsets [from, upTo) in v, a snapshot of the log's segments.
func (l *Log) aborted(v *view, from, upTo int64, dst []AbortedTxn) ([]AbortedTxn, error) {
	switch {
	case from < min(v.start, v.at(0).base):
		return dst, v.outOfRange(from)
	case v.installing:
		return dst, errInstalling
	}
	for n := v.find(from); v.at(n) != nil; n++ {
		list, err := l.abortedOf(v.at(n))
		if err != nil {
			return dst, err
		}
		for _, t := range list {
			if t.LastOffset >= from && t.FirstOffset < upTo {
				dst = append(dst, t)
			}
			if t.LastStableOffset >= upTo {
				return dst, nil // transactions that end later began at or above upTo
			}
		}
	}
	return dst, nil
}

// abortedOf returns the transactions whose abort marker is in the segment. A sealed segment without a transaction index has none.
func (l *Log) abortedOf(s *segment) ([]AbortedTxn, error) {
	if s.active {
		return s.aborted, nil
	}
	if known := s.abortedTxns.Load(); known != nil {
		return *known, nil
	}
	b, err := l.readShared(s.files.txn)
	if errors.Is(err, fs.ErrNotExist) {
		b, err = nil, nil
	}
	if err != nil {
		return nil, err
	}
	if got, want := sumOf(b), s.sums.txns; got != want {
		return nil, fmt.Errorf("%s: %d bytes with checksum %08x, expected %d and %08x: %w",
			s.files.txn, got.size, got.crc, want.size, want.crc, ErrCorrupt)
	}
	list, err := decodeAborted(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.files.txn, err)
	}
	if len(list) <= maxCachedAborted {
		s.abortedTxns.Store(&list)
	}
	return list, nil
}

// readShared reads a whole file through the log's shared file handles, so the file may be removed concurrently.
func (l *Log) readShared(name string) ([]byte, error) {
	file, err := l.handles.acquire(name)
	if err != nil {
		return nil, err
	}
	defer l.handles.release(file)
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, size)
	if n, err := file.ReadAt(b, 0); n < len(b) {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return b, nil
}

package log

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/oncelog/oncelog/log/vfs"
)

// Sizes of entries in Kafka's index files. Source:
// org.apache.kafka.storage.internals.log.OffsetIndex and TimeIndex.
const (
	indexEntrySize = 8
	timeEntrySize  = 12
)

// An indexEntry maps an offset to a file position: the batch whose last offset is the segment's base + offset starts at position.
type indexEntry struct{ offset, position int32 }

// A timeEntry records the largest timestamp of the batches up to the segment's base + offset.
type timeEntry struct {
	timestamp int64 // ms
	offset    int32
}

func encodeIndex(entries []indexEntry) []byte {
	b := make([]byte, 0, len(entries)*indexEntrySize)
	for _, e := range entries {
		b = appendIndexEntry(b, e)
	}
	return b
}

func appendIndexEntry(b []byte, e indexEntry) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(e.offset))
	return binary.BigEndian.AppendUint32(b, uint32(e.position))
}

func decodeIndexEntry(b []byte) indexEntry {
	return indexEntry{int32(binary.BigEndian.Uint32(b)), int32(binary.BigEndian.Uint32(b[4:]))}
}

func encodeTimes(entries []timeEntry) []byte {
	b := make([]byte, 0, len(entries)*timeEntrySize)
	for _, e := range entries {
		b = binary.BigEndian.AppendUint64(b, uint64(e.timestamp))
		b = binary.BigEndian.AppendUint32(b, uint32(e.offset))
	}
	return b
}

func decodeTimeEntry(b []byte) timeEntry {
	return timeEntry{int64(binary.BigEndian.Uint64(b)), int32(binary.BigEndian.Uint32(b[8:]))}
}

// sparseIndex builds the offset index and the time index of a segment batch by batch, as Kafka does: it adds an entry
// for the first batch after each interval of bytes.
type sparseIndex struct {
	index        []indexEntry
	times        []timeEntry
	sinceEntry   int64
	maxTimestamp int64 // -1 if there is none
	maxOffset    int64 // last offset of the batch with maxTimestamp
}

func newSparse() sparseIndex { return sparseIndex{maxTimestamp: -1, maxOffset: -1} }

// add updates the indexes with the next batch of the segment that begins at base. It adds entries if more than interval
// bytes were written since the last ones.
func (x *sparseIndex) add(base int64, r Row, interval int32) {
	last := r.NextOffset() - 1
	if r.MaxTimestamp > x.maxTimestamp {
		x.maxTimestamp, x.maxOffset = r.MaxTimestamp, last
	}
	if x.sinceEntry > int64(interval) {
		x.index = append(x.index, indexEntry{int32(last - base), int32(r.Position)})
		x.addTimeEntry(base)
		x.sinceEntry = 0
	}
	x.sinceEntry += int64(r.Size)
}

// addTimeEntry adds a time index entry for the largest timestamp so far, if it has increased since the last entry.
func (x *sparseIndex) addTimeEntry(base int64) {
	if x.maxTimestamp >= 0 && (len(x.times) == 0 || x.times[len(x.times)-1].timestamp < x.maxTimestamp) {
		x.times = append(x.times, timeEntry{x.maxTimestamp, int32(x.maxOffset - base)})
	}
}

// full reports whether either index file has reached the maximum size maxBytes.
func (x *sparseIndex) full(maxBytes int32) bool {
	return (len(x.index)+1)*indexEntrySize > int(maxBytes) || (len(x.times)+2)*timeEntrySize > int(maxBytes)
}

// floorEntry returns the last index entry whose offset is at most relative, an offset relative to the segment's base.
// If there is none, the result has offset -1.
func floorEntry(entries []indexEntry, relative int32) indexEntry {
	n, _ := slices.BinarySearchFunc(entries, relative, func(e indexEntry, want int32) int {
		if e.offset <= want {
			return -1
		}
		return 1
	})
	if n == 0 {
		return indexEntry{offset: -1}
	}
	return entries[n-1]
}

// floorEntryFile searches an offset index file for the last entry whose offset is at most relative. If there is none,
// the result has offset -1. scratch is a read buffer.
func floorEntryFile(file vfs.File, scratch []byte, relative int32) (indexEntry, error) {
	found := indexEntry{offset: -1}
	err := searchFile(file, scratch, indexEntrySize, func(b []byte) bool {
		e := decodeIndexEntry(b)
		if e.offset > relative {
			return false
		}
		found = e
		return true
	})
	return found, err
}

// searchFile does a binary search over a file of fixed-size entries for the last entry for which below returns true.
// below must be true for a prefix of the entries. The caller captures the result in below: the last call that returns
// true is for that entry.
func searchFile(file vfs.File, scratch []byte, entrySize int64, below func([]byte) bool) error {
	size, err := file.Size()
	sort.Search(int(size/entrySize), func(n int) bool {
		_, failed := file.ReadAt(scratch[:entrySize], int64(n)*entrySize)
		err = cmp.Or(err, ignoreEOF(failed))
		return err != nil || !below(scratch[:entrySize])
	})
	return err
}

package log

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"sync/atomic"
)

// A log is both a Kafka log and a Raft log, so it has two kinds of numbers. Each record has an offset, and each Raft
// entry has an index. An entry is either one batch of records, or something without offsets, such as a change of the
// members. The log is stored in segments, which form three parts:
//
//	                     boundary                                  log end
//	+-------+-------+-------+----------+----------+----------+--------+
//	| clean | clean | clean |  sealed  |  sealed  |  sealed  | active |
//	+-------+-------+-------+----------+----------+----------+--------+
//	|<--- clean prefix ---->|<-------------- Raft part -------------->|
//
//   - The active segment is the newest one, and the only one that appends extend.
//   - A sealed segment is a former active one. Its seal is a file with its size and the checksums of its indexes.
//   - The clean prefix consists of the segments that compaction has written. It is empty in most topics.
//
// In the Raft part, each entry has a row: a structure of fixed size in the segment's .raft file, which maps the entry's
// index to its term, its offsets and its position in the .log file. The clean prefix has no rows, so Raft cannot read
// its entries. The boundary is the newest entry that has no row any more. Compaction and retention move it when they
// remove rows. So does a replacement of the whole log, by a snapshot from the leader or by repairStart.
//
// docs/internals/format/log.md describes the files.

// A segment describes one .log file of batches, and the files that index it.
//
// Invariants:
//
//   - A segment never changes once a view contains it, apart from the caches behind its pointers. So readers need no
//     lock. An append changes a copy of the active segment, and only adds elements to the ends of its slices.
//   - The first size bytes of the .log file are whole batches, in the order of their offsets, which lie in [base, next).
//     Readers must not read beyond size, where an append may be writing. This holds only until a truncation or the
//     installation of a snapshot begins: a truncation shortens or deletes files before it stores its view, and later
//     appends write other batches there.
//   - In the Raft part, the batches cover [base, next) without gaps, and there is one row for each index from firstIndex
//     to lastIndex(). A sealed segment has at least one batch, so no two segments have the same base and file name.
//   - In the clean prefix, rows is 0, and offsets can be missing, because compaction has removed their records.
//   - The last offset of each batch minus base fits in an int32, which is how the indexes store it.
//   - The active segment has its indexes in memory, and sums is nil. Any other segment has them in files, and has sums.
//     Its seal can be missing, because a damaged index in the Raft part deletes it. A truncation can leave an outdated one.
type segment struct {
	files  *segmentFiles
	base   int64 // the first offset of its range; the files are named after it
	next   int64 // the offset after its range
	size   int64 // bytes of batches
	clean  bool  // it is in the clean prefix
	active bool  // it is the active segment

	firstIndex uint64 // Raft index of its first row
	rows       int    // number of rows

	// The indexes of the active segment. Other segments keep only the largest timestamp of sparseIndex.
	sparseIndex              // finds the position of an offset, and the offset of a timestamp
	aborted     []AbortedTxn // the transactions whose abort marker is in this segment

	sums        *sums        // the contents of the seal; nil in the active segment
	abortedTxns *abortedList // caches the file that holds aborted once the segment is sealed
	hints       *hints

	// headCount is the number of batches that compaction has written to the segment; it is not restored when the log is
	// opened. For each of them, the .heads file repeats the header fields that the batch's checksum does not cover.
	headCount int64
}

// emptySegment returns a segment without batches that begins at offset base and has its files in dir. It creates no files.
func emptySegment(dir string, base int64) segment {
	return segment{
		files:       filesOf(dir, base),
		base:        base,
		next:        base,
		sparseIndex: newSparse(),
		hints:       new(hints),
		abortedTxns: new(abortedList),
	}
}

// lastIndex returns the Raft index of the segment's last entry, or firstIndex-1 if it has none.
func (s *segment) lastIndex() uint64 { return s.firstIndex + uint64(s.rows) - 1 }

// abortedList caches the aborted transactions of a sealed segment, if they are few.
type abortedList struct{ atomic.Pointer[[]AbortedTxn] }

// hints caches the positions at which recent reads ended, so that a sequential reader needs no index lookup. Each slot
// holds an offset, relative to the segment's base, in its upper 32 bits, and that offset's position in the lower ones.
type hints [8]atomic.Uint64

// slot returns the slot of a relative offset, which the upper three bits of a multiplicative hash select.
func (h *hints) slot(relative uint32) *atomic.Uint64 { return &h[relative*2654435769>>29] }

func (h *hints) store(relative, position int64) {
	h.slot(uint32(relative)).Store(uint64(relative)<<32 | uint64(position))
}

func (h *hints) load(relative int64) (position int64, ok bool) {
	hint := h.slot(uint32(relative)).Load()
	return int64(hint & (1<<32 - 1)), hint != 0 && int64(hint>>32) == relative
}

// A view is the list of the log's segments at one moment. It never changes. The holder of Log.writer first writes the
// files, and then stores a new view in Log.view. Only the installation of a snapshot stores an empty view before its files exist.
// A view keeps no file open, so retention, compaction or a truncation can remove or shorten the files of an older view.
// If a read fails for that reason, Log.retryRead repeats it with the current view.
//
// Invariants:
//
//   - The segments of clean, sealed and active, in this order, cover one range of offsets: each one's base is the
//     previous one's next. So find can use a binary search, and active.next is the log end.
//   - The segments of the Raft part likewise cover one range of indexes. The first of them begins directly after the
//     boundary, with the index boundary.Index+1 and the offset boundary.NextOffset.
//   - All entries up to the boundary are committed. A truncation removes only later ones.
//   - start <= the log end. Records below start are deleted, even if a segment still has them. If start is below the
//     first segment's base, compaction has removed all records between them.
//
// The last invariant has two exceptions. While installing is set, the records before the boundary are missing. And
// after a power failure, start may be above the log end, until Open has repaired that and returns the log.
type view struct {
	clean, sealed []*segment
	active        segment
	boundary      *Boundary
	start         int64  // the log start offset
	lastTerm      uint64 // term of the entry at lastIndex(), which is the boundary if there are no rows
	epochs        epochs // the offset at which each leader epoch begins
	// installing means that the log is being replaced by a snapshot from the leader, whose clean prefix is not in clean
	// yet. Reads wait for it.
	installing bool
}

func (v *view) end() int64        { return v.active.next }
func (v *view) lastIndex() uint64 { return v.active.lastIndex() }

// outOfRange returns the error for an offset that is not in the log.
func (v *view) outOfRange(offset int64) error {
	return fmt.Errorf("offset %d, log is %d to %d: %w", offset, v.start, v.end(), ErrOutOfRange)
}

// all returns all segments in offset order.
func (v *view) all() []*segment {
	return append(slices.Concat(v.clean, v.sealed), &v.active)
}

// at returns the nth segment in offset order, counting from 0, or nil if there are fewer.
func (v *view) at(n int) *segment {
	switch {
	case n < len(v.clean):
		return v.clean[n]
	case n < len(v.clean)+len(v.sealed):
		return v.sealed[n-len(v.clean)]
	case n == len(v.clean)+len(v.sealed):
		return &v.active
	}
	return nil
}

// find returns the index, for use with at, of the first segment that ends after offset, or that of the active segment
// if there is none.
func (v *view) find(offset int64) int {
	return sort.Search(len(v.clean)+len(v.sealed), func(n int) bool { return v.at(n).next > offset })
}

// holder returns the segment that contains the entry at a Raft index, or nil if there is none.
func (v *view) holder(index uint64) *segment {
	if index <= v.boundary.Index || index > v.lastIndex() {
		return nil
	}
	n, found := slices.BinarySearchFunc(v.sealed, index, func(s *segment, want uint64) int {
		switch {
		case s.lastIndex() < want:
			return -1
		case s.firstIndex > want:
			return 1
		}
		return 0
	})
	if found {
		return v.sealed[n]
	}
	return &v.active
}

// floorOffset looks offset up in the segment's offset index. It returns the position of a batch at or before the one
// that contains offset, and the last offset of that batch. If no index entry applies, it returns 0, -1: the start of
// the segment.
func (l *Log) floorOffset(s *segment, scratch []byte, offset int64) (position, last int64, err error) {
	e, err := l.floorIndexEntry(s, scratch, int32(min(offset-s.base, math.MaxInt32)))
	if err != nil {
		return 0, -1, err
	}
	if e.offset < 0 {
		return 0, -1, nil
	}
	return int64(e.position), s.base + int64(e.offset), nil
}

// floorIndexEntry returns the last entry of the segment's offset index at or before an offset that is relative to its
// base. The result has the offset -1 if there is none, or the index file is damaged. scratch is a buffer, or nil.
func (l *Log) floorIndexEntry(s *segment, scratch []byte, relative int32) (indexEntry, error) {
	if s.active {
		return floorEntry(s.index, relative), nil
	}
	none := indexEntry{offset: -1}
	usable, err := l.hasValidIndexes(s)
	if err != nil || !usable {
		return none, err
	}
	file, err := l.handles.acquire(s.files.index)
	if err != nil {
		return none, err
	}
	defer l.handles.release(file)
	if scratch == nil { // most callers are in the active segment, and need none
		scratch = make([]byte, indexEntrySize)
	}
	return floorEntryFile(file, scratch, relative)
}

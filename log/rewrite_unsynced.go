package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/oncelog/oncelog/log/vfs"
)

// A failed sync cannot be retried. Linux reports the error once and marks the pages clean: they can still be read,
// later syncs succeed, and they are never written. So the next Open rewrites all data that is not known to be on disk
// to new blocks:
//
//  1. When a sync fails, a mark is added to the flushed file.
//  2. Open replaces that file with one that also holds a copy of the tails, the data after the flushed point.
//  3. It truncates the tails, appends them again from the copy, and syncs them.
//  4. It truncates the flushed file, which removes the mark and the copy.
//
// Rows of batches are truncated without a copy, because recovery rebuilds them. So there is usually nothing to copy,
// and a start needs no free disk space.
//
// A crash between these steps leaves the mark or the copy, and Open resumes from there. See docs/internals/format/log.md.

// Layout of the optional data after the flushed point in the flushed file.
const (
	syncFailedAt = flushSize     // position of a byte that is nonzero if a sync failed
	tailsAt      = flushSize + 1 // position of a byte that is nonzero if a copy of the tails follows
	tailCount    = flushSize + 2
	firstTail    = tailCount + 4
	tailSize     = 8 + 1 + 8 + 8
	copyChunk    = 256 << 10
)

// An unsyncedTail is the end of one file of a segment that is not known to be on the disk.
type unsyncedTail struct {
	base int64
	part tailPart
	from int64
	size int64 // number of bytes to copy; the file may be longer
}

type tailPart byte

// The files that are written incrementally. A segment's other files are rebuilt when a segment that is not known to be
// on disk is recovered.
const (
	tailBatches tailPart = iota
	tailRows
	tailPayloads
)

func (t unsyncedTail) name(dir string) string {
	files := filesOf(dir, t.base)
	return [...]string{files.log, files.rows, files.payload}[t.part]
}

// markSyncFailed marks a failed sync in the file that records how much of the log is synced, so that the next Open
// rewrites the unsynced data. It is safe for concurrent use.
func (l *Log) markSyncFailed() {
	l.syncFailed.Store(true)
	file, err := l.fs.OpenFile(l.flushName(), os.O_RDWR|os.O_CREATE, filePerm)
	if err == nil {
		_, err = file.WriteAt([]byte{1}, syncFailedAt)
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		l.logger.Warn("could not record that a sync failed", "dir", l.dir, "error", err)
	}
}

// SyncFailed reports whether a sync of this log failed.
func (l *Log) SyncFailed() bool { return l.syncFailed.Load() }

func (l *Log) flushName() string { return filepath.Join(l.dir, flushFile) }

// rewriteUnsynced loads into l.f the recorded point up to which the log is synced. If a sync failed or force is true,
// it rewrites the later data of the segments at bases to new disk blocks, because after a failed sync the page cache
// may hold data that never reaches the disk.
func (l *Log) rewriteUnsynced(bases []int64, force bool) error {
	head, found, err := readHead(l.fs, l.flushName(), firstTail)
	if err != nil {
		return err
	}
	l.f = decodeFlushed(head[:min(len(head), flushSize)])
	copied := len(head) == firstTail && head[tailsAt] != 0
	if !copied && !force && (!found || len(head) <= syncFailedAt) {
		return nil
	}
	if !copied {
		tails, err := l.tails(bases)
		if err != nil {
			return err
		}
		if copied = slices.ContainsFunc(tails, func(t unsyncedTail) bool { return t.size > 0 }); !copied {
			return l.cutTails(tails, found)
		}
		if err := l.copyTails(tails); err != nil {
			return errors.Join(fmt.Errorf("copy what may not be on the disk: %w", err), removeFile(l.fs, l.flushName()+tempSuffix))
		}
	}
	if err := l.rewriteTails(); err != nil {
		return fmt.Errorf("write again what may not be on the disk: %w", err)
	}
	return l.cutFile(l.flushName(), flushSize)
}

// cutTails truncates the segment files where their unsynced tails begin, and syncs them; none of the tails may need a
// copy. If marked is true, it then clears the stored mark of a failed sync.
func (l *Log) cutTails(tails []unsyncedTail, marked bool) error {
	var cuts []func() error
	for _, t := range tails {
		cuts = append(cuts, func() error { return l.cutFile(t.name(l.dir), t.from) })
	}
	if err := vfs.SyncTogether(cuts...); err != nil || !marked {
		return err
	}
	return l.cutFile(l.flushName(), flushSize)
}

// cutFile truncates the named file to at most size bytes and syncs it.
func (l *Log) cutFile(name string, size int64) error {
	file, err := l.fs.OpenFile(name, os.O_RDWR, filePerm)
	if err != nil {
		return err
	}
	now, err := file.Size()
	if err == nil {
		err = file.Truncate(min(now, size))
	}
	if err != nil {
		return errors.Join(err, file.Close())
	}
	if err = file.Sync(); err != nil {
		l.markSyncFailed()
	}
	return errors.Join(err, file.Close())
}

// tails returns the ends of the .log, .raft and .raftdata files that are not known to be on disk, for the segments at bases.
func (l *Log) tails(bases []int64) (list []unsyncedTail, err error) {
	for _, base := range bases {
		if base < l.f.base {
			continue
		}
		from := [...]int64{0, 0, 0} // payloads are few, so all are copied
		if base == l.f.base {
			from[tailBatches], from[tailRows] = l.f.position, l.f.rows*rowSize
		}
		for part, from := range from {
			t := unsyncedTail{base: base, part: tailPart(part), from: from}
			info, err := l.fs.Stat(t.name(l.dir))
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return nil, err
			}
			if t.size = info.Size() - from; t.size < 0 {
				continue
			}
			if t.part == tailRows {
				if t.size, err = l.unbuildableRows(t); err != nil {
					return nil, err
				}
			}
			list = append(list, t) // even for an empty tail, the file size is synced again
		}
	}
	return list, nil
}

// unbuildableRows returns the size in bytes of the part of t, the unsynced end of a Raft index (.raft) file, that
// recovery could not rebuild from the batches: everything up to and including the last non-batch row. An unreadable row
// counts as a non-batch row.
func (l *Log) unbuildableRows(t unsyncedTail) (size int64, err error) {
	file, err := l.fs.OpenFile(t.name(l.dir), os.O_RDONLY, 0)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	scan := newScanner(file, t.from+t.size)
	defer scan.free()
	for at := int64(0); at+rowSize <= t.size; at += rowSize {
		b, err := scan.bytes(t.from+at, rowSize)
		if err != nil {
			return 0, err
		}
		if row, err := decodeRow(b); err != nil || row.Kind != KindBatch {
			size = at + rowSize
		}
	}
	return size, nil
}

// copyTails saves a synced copy of tails, the unsynced ends of segment files, by atomically replacing the file that
// records the log's sync point with one that also holds them.
func (l *Log) copyTails(tails []unsyncedTail) (err error) {
	be := binary.BigEndian
	b := be.AppendUint32(append(l.f.encode(), 1, 1), uint32(len(tails)))
	for _, t := range tails {
		b = append(be.AppendUint64(b, uint64(t.base)), byte(t.part))
		b = be.AppendUint64(be.AppendUint64(b, uint64(t.from)), uint64(t.size))
	}
	b = be.AppendUint32(b, crc32.Checksum(b, castagnoli))
	temp := l.flushName() + tempSuffix
	if err := writeFile(l.fs, temp, b, false); err != nil {
		return err
	}
	file, err := l.fs.OpenFile(temp, os.O_RDWR, filePerm)
	if err != nil {
		return err
	}
	at := int64(len(b))
	for _, t := range tails {
		if err = l.copyOut(file, at, t); err != nil {
			break
		}
		at += t.size
	}
	if err == nil {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	if err := l.fs.SyncDir(l.dir); err != nil { // a copy must not outlive the file that it belongs to
		return err
	}
	if err := l.fs.Rename(temp, l.flushName()); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

func (l *Log) copyOut(to vfs.File, at int64, t unsyncedTail) error {
	from, err := l.fs.OpenFile(t.name(l.dir), os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(copyBytes(to, at, from, t.from, t.size), from.Close())
}

// rewriteTails writes the unsynced ends of the segment files back from the copy that copyTails saved, in new disk
// blocks, and syncs them.
func (l *Log) rewriteTails() (err error) {
	file, err := l.fs.OpenFile(l.flushName(), os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	tails, at, err := readTails(file)
	if err != nil {
		return fmt.Errorf("%s: %w", l.flushName(), err)
	}
	for _, t := range tails {
		if err := l.rewrite(t, file, at); err != nil {
			return err
		}
		at += t.size
	}
	return nil
}

func (l *Log) rewrite(t unsyncedTail, copied vfs.File, at int64) error {
	to, err := l.fs.OpenFile(t.name(l.dir), os.O_RDWR, filePerm)
	if err != nil {
		return err
	}
	err = to.Truncate(t.from)
	if err == nil {
		err = copyBytes(to, t.from, copied, at, t.size)
	}
	if err == nil {
		err = to.Sync()
	}
	return errors.Join(err, to.Close())
}

// readTails parses the list of unsynced segment file ends whose copies are saved in file, and returns it with the
// position at which the copied data begins.
//
// Errors: ErrCorrupt, file system errors.
func readTails(file vfs.File) (list []unsyncedTail, begin int64, err error) {
	size, err := file.Size()
	if err != nil {
		return nil, 0, err
	}
	scan := newScanner(file, size)
	defer scan.free()
	b, err := scan.bytes(0, firstTail)
	if err != nil {
		return nil, 0, eofIsCorrupt(err)
	}
	count := int64(binary.BigEndian.Uint32(b[tailCount:]))
	begin = firstTail + count*tailSize + 4
	if begin > size {
		return nil, 0, fmt.Errorf("%d copied ends in %d bytes: %w", count, size, ErrCorrupt)
	}
	if b, err = scan.bytes(0, int(begin)); err != nil {
		return nil, 0, eofIsCorrupt(err)
	}
	if checksum(b[:begin-4]) != binary.BigEndian.Uint32(b[begin-4:]) {
		return nil, 0, fmt.Errorf("the list of copied ends has a wrong checksum: %w", ErrCorrupt)
	}
	d, end := newDecoder(b[firstTail:begin-4]), begin
	for range count {
		t := unsyncedTail{base: d.Int64(), part: tailPart(d.byte()), from: d.Int64(), size: d.Int64()}
		if t.part > tailPayloads || t.from < 0 || t.size < 0 || t.size > size-end {
			return nil, 0, fmt.Errorf("a copied end of %d bytes: %w", t.size, ErrCorrupt)
		}
		list, end = append(list, t), end+t.size
	}
	return list, begin, nil
}

// copyBytes copies n bytes from position start of from to position at of to. The bytes pass through memory, because a
// file system that shares blocks between files would share the lost ones.
func copyBytes(to vfs.File, at int64, from vfs.File, start, n int64) error {
	buf := make([]byte, min(n, copyChunk))
	for done := int64(0); done < n; {
		part := buf[:min(n-done, copyChunk)]
		if got, err := from.ReadAt(part, start+done); got < len(part) {
			return err
		}
		if _, err := to.WriteAt(part, at+done); err != nil {
			return err
		}
		done += int64(len(part))
	}
	return nil
}

package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"syscall"

	"github.com/oncelog/oncelog/log/vfs"
)

// flushed records how much of the log is known to be on disk. Recovery need not check data below that point, and a
// start after a failed sync need not rewrite it. It is written to a file after each flush, without a sync: a stale file
// only makes recovery do more work.
type flushed struct {
	base     int64 // base offset of a segment; all earlier segments are on disk
	position int64 // that segment's batches are on disk up to this position
	rows     int64 // this many of its rows are on disk, with their payloads
	rowsAt   int64 // position at the last sync of the rows; not stored in the file
}

const (
	flushMagic = "olf2"
	flushSize  = 32
	// syncRowsEvery is the number of bytes of batches after which their rows are synced too. A start after a kill rebuilds
	// the later rows.
	syncRowsEvery = 1 << 20
)

// coversRow reports whether row (Raft index record) n, counted from 0, of the segment with the base offset base is
// known to be synced to disk.
func (f flushed) coversRow(base int64, n int) bool {
	return base < f.base || base == f.base && int64(n) < f.rows
}

func (f flushed) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte(flushMagic), uint64(f.base))
	b = binary.BigEndian.AppendUint64(b, uint64(f.position))
	b = binary.BigEndian.AppendUint64(b, uint64(f.rows))
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeFlushed parses the file that records how much of the log is synced. If it is missing or torn, the result is the
// zero value, which means that nothing is.
func decodeFlushed(b []byte) flushed {
	if len(b) != flushSize || string(b[:4]) != flushMagic || checksum(b[:flushSize-4]) != binary.BigEndian.Uint32(b[flushSize-4:]) {
		return flushed{}
	}
	d := newDecoder(b[4:])
	f := flushed{base: d.Int64(), position: d.Int64(), rows: d.Int64()}
	f.rowsAt = f.position
	return f
}

// Sync makes all appended entries durable. That takes one fdatasync of the active segment, unless segments were sealed
// or a term began since the last sync. The Raft index records of batches need not be synced, because recovery rebuilds
// them from the batches.
//
// Errors: file system errors. After an error the log accepts no more writes, because a second sync could report success
// for bytes that are lost.
func (l *Log) Sync() error {
	if err := l.checkUsable(); err != nil {
		return err
	}
	return l.flush(true)
}

// flush syncs the sealed segments and, if active is true, the active segment. An error stops the log.
func (l *Log) flush(active bool) error {
	return l.withSyncLock(func() error {
		if err := l.checkUsable(); err != nil {
			return err
		}
		return l.flushUnsynced(active)
	})
}

// withSyncLock runs change while holding l.syncer, which excludes flushes. An error stops the log before the lock is
// released: the next flush must not record as flushed any data that change failed to sync or has removed.
func (l *Log) withSyncLock(change func() error) error {
	l.syncer.Lock()
	defer l.syncer.Unlock()
	return l.stopWrites(change())
}

// flushUnsynced syncs the unsynced sealed segments, the directory if necessary and, if active is true, the active
// segment. It then updates the flushed file. The caller must hold l.syncer.
func (l *Log) flushUnsynced(active bool) error {
	l.mu.Lock()
	work := l.unsynced
	v := l.view.Load()
	l.unsynced = unsynced{rows: work.rows && !active}
	l.mu.Unlock()
	for _, s := range work.segments {
		if err := l.syncExisting(append(s.files.all(), snapshotPath(l.dir, s.next))); err != nil {
			return err
		}
	}
	if len(work.segments) > 0 {
		if err := l.writeEpochs(); err != nil {
			return err
		}
	}
	var syncs []func() error
	if work.directory {
		syncs = append(syncs, func() error { return l.fs.SyncDir(l.dir) })
	}
	next := l.f
	if next.base != v.active.base {
		next = flushed{base: v.active.base}
	}
	if active && (work.rows || v.active.size-next.rowsAt >= syncRowsEvery) {
		syncs = append(syncs, func() error { return l.syncRowsAndPayloads(v) })
		next.rows, next.rowsAt = int64(v.active.rows), v.active.size
	}
	if active && next.position != v.active.size {
		syncs = append(syncs, func() error { return l.syncFile(v.active.files.log) })
		next.position = v.active.size
	}
	if err := vfs.SyncTogether(syncs...); err != nil || next == l.f {
		return err
	}
	l.f = next
	if err := l.writeFlushed(active); !errors.Is(err, syscall.EMFILE) {
		return err
	}
	return nil // the data is synced, and a stale file only makes the next recovery longer
}

// syncRowsAndPayloads syncs the active segment's files of rows (Raft index records) and of non-batch payloads.
func (l *Log) syncRowsAndPayloads(v *view) error {
	return l.syncExisting([]string{v.active.files.payload, v.active.files.rows})
}

// syncExisting syncs the named files, skipping any that do not exist.
func (l *Log) syncExisting(names []string) error {
	for _, name := range names {
		if err := l.syncFile(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (l *Log) syncFile(name string) error {
	file, err := l.handles.acquire(name)
	if err != nil {
		return err
	}
	defer l.handles.releaseWritten(file)
	return file.Sync()
}

// writeFlushed writes l.f, the point up to which the log is synced, to the file named flushed, followed by a mark if a
// sync has failed. It does not sync the file. With keepOpen, the file may stay open for the next call.
func (l *Log) writeFlushed(keepOpen bool) error {
	b := l.f.encode()
	if l.syncFailed.Load() {
		b = append(b, 1)
	}
	if err := l.writeAdvisoryFile(l.flushName(), b, keepOpen); err != nil {
		return fmt.Errorf("note what is flushed: %w", err)
	}
	return nil
}

// writeAdvisoryFile writes b at the start of a file that only saves work at the next start. It creates the file if
// necessary, and does not sync it. With keepOpen, it may stay open as an idle file.
func (l *Log) writeAdvisoryFile(name string, b []byte, keepOpen bool) error {
	file, err := l.handles.acquire(name)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = l.handles.create(name)
	}
	if err != nil {
		return err
	}
	defer l.handles.unref(file, keepOpen)
	_, err = file.WriteAt(b, 0)
	return err
}

// lowerFlushed durably lowers the recorded point up to which the log is synced to at most the given byte position and
// number of entries in the segment at base. Call it before the later data is truncated and rewritten. The caller must
// hold l.syncer.
func (l *Log) lowerFlushed(base, position, rows int64) error {
	if l.f.base < base || l.f.base == base && l.f.position <= position && l.f.rows <= rows {
		return nil
	}
	if l.f.base > base {
		l.f = flushed{base: base, position: position}
	}
	l.f.position = min(l.f.position, position)
	l.f.rows = min(l.f.rows, rows)
	l.f.rowsAt = min(l.f.rowsAt, position)
	if err := l.writeFlushed(false); err != nil {
		return err
	}
	return l.syncFile(l.flushName())
}

// writeEpochs replaces the leader epoch checkpoint file, in Kafka's text format.
func (l *Log) writeEpochs() error {
	l.mu.Lock()
	list := l.state.epochs
	l.mu.Unlock()
	return replaceFile(l.fs, filepath.Join(l.dir, epochFile), list.encode())
}

// flushSealedSegments syncs the sealed segments. It runs in the background after a roll; a failure stops the log.
func (l *Log) flushSealedSegments() {
	l.permits.flushes.acquire()
	defer l.permits.flushes.release()
	if err := l.flush(false); err != nil {
		_ = l.stopWrites(err) // stopWrites logs the error; the next append returns it
	}
}

package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/oncelog/oncelog/log/vfs"
)

// flushed is how far the log is known to be on the disk. Recovery need not
// check what lies below, and a start after a failed sync need not write it again.
// A file with the same content is written after each flush, without a sync: an older one only
// makes recovery do more.
type flushed struct {
	base     int64 // of a segment: all before it is on the disk
	position int64 // and so are its batches up to here
	rows     int64 // and so many of its rows, with their payloads
	rowsAt   int64 // what position was when rows were last synced; it is not in the file
}

const (
	flushMagic = "olf2"
	flushSize  = 32
	// syncRowsEvery is after how many bytes of batches their rows are synced, too. A
	// start after a kill makes the rows behind that again.
	syncRowsEvery = 1 << 20
)

// coversRow reports whether row n, counted from 0, of the segment at base is on the disk.
func (f flushed) coversRow(base int64, n int) bool {
	return base < f.base || base == f.base && int64(n) < f.rows
}

func (f flushed) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte(flushMagic), uint64(f.base))
	b = binary.BigEndian.AppendUint64(b, uint64(f.position))
	b = binary.BigEndian.AppendUint64(b, uint64(f.rows))
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeFlushed reads the file; one that is missing or torn says nothing is flushed.
func decodeFlushed(b []byte) flushed {
	if len(b) != flushSize || string(b[:4]) != flushMagic || checksum(b[:flushSize-4]) != binary.BigEndian.Uint32(b[flushSize-4:]) {
		return flushed{}
	}
	d := newDecoder(b[4:])
	f := flushed{base: d.Int64(), position: d.Int64(), rows: d.Int64()}
	f.rowsAt = f.position
	return f
}

// Sync puts everything that was appended on the disk. That takes one fdatasync of the active
// segment, unless segments were sealed or a term began meanwhile. Rows of batches are not
// synced, since recovery makes them from the batches.
//
// Errors: those of the file system; after one the log takes no more writes,
// as a second sync could answer for bytes that are gone.
func (l *Log) Sync() error {
	if err := l.checkUsable(); err != nil {
		return err
	}
	return l.flush(true)
}

// flush syncs sealed segments and, if wanted, the active one.
func (l *Log) flush(active bool) error {
	return l.whileSyncer(func() error {
		if err := l.checkUsable(); err != nil {
			return err
		}
		return l.flushUnsynced(active)
	})
}

// whileSyncer runs change while no flush does. An error stops the log before the next
// flush gets its turn: that one must not record as flushed what change failed to sync, or
// has removed.
func (l *Log) whileSyncer(change func() error) error {
	l.syncer.Lock()
	defer l.syncer.Unlock()
	return l.stopWrites(change())
}

// flushUnsynced syncs what waits for a flush. The caller holds syncer.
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
		syncs = append(syncs, func() error { return l.syncOthers(v) })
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
	return l.writeFlushed()
}

// syncOthers syncs the active segment's rows and payloads.
func (l *Log) syncOthers(v *view) error {
	return l.syncExisting([]string{v.active.files.payload, v.active.files.rows})
}

// syncExisting syncs those of the files that there are.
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
	defer l.handles.release(file)
	return file.Sync()
}

// writeFlushed writes down how far the disk is.
func (l *Log) writeFlushed() error {
	b := l.f.encode()
	if l.syncFailed.Load() {
		b = append(b, 1)
	}
	if err := l.writeNote(l.flushName(), b); err != nil {
		return fmt.Errorf("note what is flushed: %w", err)
	}
	return nil
}

// writeNote writes the beginning of a file that only saves work at the next start. It makes the
// file if there is none, and syncs nothing.
func (l *Log) writeNote(name string, b []byte) error {
	file, err := l.handles.acquire(name)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = l.handles.create(name)
	}
	if err != nil {
		return err
	}
	defer l.handles.release(file)
	_, err = file.WriteAt(b, 0)
	return err
}

// lowerFlushed records durably that nothing from (base, position) and from a row on is
// flushed, before it is truncated and written again. The caller holds syncer.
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
	if err := l.writeFlushed(); err != nil {
		return err
	}
	return l.syncFile(l.flushName())
}

// writeEpochs replaces the leader-epoch checkpoint, in Kafka's own text form.
func (l *Log) writeEpochs() error {
	l.mu.Lock()
	list := l.state.epochs
	l.mu.Unlock()
	return replaceFile(l.fs, filepath.Join(l.dir, epochFile), list.encode())
}

// flushSealedSegments is the background task that follows a roll; a failure
// stops the log.
func (l *Log) flushSealedSegments() {
	if err := l.flush(false); err != nil {
		_ = l.stopWrites(err) // logged there; the next append reports it
	}
}

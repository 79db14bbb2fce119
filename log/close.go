package log

import (
	"errors"
	"path/filepath"
	"strings"
)

// Close flushes appended entries, waits for background work and closes the files. Reads in progress complete normally.
// A second Close does nothing.
//
// Errors: file system errors. The log is closed even then.
func (l *Log) Close() error {
	l.closing.Store(true)
	l.cleaner.Lock()
	defer l.cleaner.Unlock()
	l.writer.Lock()
	defer l.writer.Unlock()
	err := l.checkUsable()
	if errors.Is(err, ErrClosed) {
		return nil
	}
	if err == nil {
		l.reportMissingSegments()
		err = l.flushAtClose()
	} else {
		err = nil // already reported when it occurred
	}
	closed := error(ErrClosed)
	l.failed.Store(&closed)
	l.tasks.Wait()
	l.releaseWriterState(&l.w)
	return errors.Join(err, l.handles.close())
}

// flushAtClose syncs the log and writes the indexes of the active segment, so that the directory needs no recovery and
// Kafka's tools can read it. An active segment with many entries is rolled first, so that the next start is fast.
func (l *Log) flushAtClose() error {
	if active := &l.view.Load().active; active.size > 0 && active.rows > l.Config().maxReplayed {
		if err := l.roll(); err != nil {
			l.logger.Warn("could not seal the active segment; the next start takes longer", "dir", l.dir, "rows", active.rows, "error", err)
		}
	}
	active := l.view.Load().active
	l.mu.Lock()
	waiting := l.unsynced.rows || len(l.unsynced.segments) > 0
	l.mu.Unlock()
	l.syncer.Lock()
	all := flushed{base: active.base, position: active.size, rows: int64(active.rows), rowsAt: active.size}
	done := l.f == all && !waiting
	l.syncer.Unlock()
	if done {
		return nil
	}
	if err := l.flush(true); err != nil {
		return err
	}
	if err := l.writeIndexes(&active, l.view.Load().epochs); err != nil {
		return err
	}
	l.syncer.Lock()
	defer l.syncer.Unlock()
	if err := l.syncRowsAndPayloads(l.view.Load()); err != nil {
		return l.stopWrites(err)
	}
	l.f = all
	return l.writeFlushed(false)
}

// removedSuffix is appended to the name of a directory that is being deleted. Source: Kafka's LogManager.asyncDelete,
// which renames to -delete.
const removedSuffix = ".removed"

// RemovedFolder reports whether a directory with this name is left over from an unfinished Remove. If so, of is the
// original name of the log's directory.
func RemovedFolder(name string) (of string, removed bool) {
	return strings.CutSuffix(name, removedSuffix)
}

// Remove closes the log and deletes its directory. It renames the directory first, so that the remains are not mistaken
// for a log after a crash.
func (l *Log) Remove() error {
	l.closing.Store(true)
	l.cleaner.Lock()
	defer l.cleaner.Unlock()
	l.writer.Lock()
	closed := error(ErrClosed)
	if l.failed.Load() == nil {
		l.failed.Store(&closed)
	}
	l.tasks.Wait()
	l.releaseWriterState(&l.w)
	l.writer.Unlock()
	err := l.handles.close()
	gone, parent := l.dir+removedSuffix, filepath.Dir(l.dir)
	for _, step := range []func() error{
		func() error { return l.fs.RemoveAll(gone) },
		func() error { return l.fs.Rename(l.dir, gone) },
		func() error { return l.fs.SyncDir(parent) },
		func() error { return l.fs.RemoveAll(gone) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return errors.Join(err, l.fs.SyncDir(parent))
}

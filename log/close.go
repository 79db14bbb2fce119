package log

import (
	"errors"
	"path/filepath"
	"strings"
)

// Close flushes what was appended, waits for background work and closes the
// files. Reads under way end well. A second Close does nothing.
//
// Errors: those of the file system; the log is closed all the same.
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
		err = l.flushAtClose()
	} else {
		err = nil // it was reported when it happened
	}
	closed := error(ErrClosed)
	l.failed.Store(&closed)
	l.tasks.Wait()
	l.releaseWriting(&l.w)
	return errors.Join(err, l.handles.close())
}

// flushAtClose leaves a directory that needs no recovery, and that Kafka's tools can read.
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
	if err := l.syncOthers(l.view.Load()); err != nil {
		return l.stopWrites(err)
	}
	l.f = all
	return l.writeFlushed()
}

// removedSuffix is behind the name of a directory that is being deleted. Source:
// Kafka's LogManager.asyncDelete, which renames to -delete.
const removedSuffix = ".removed"

// RemovedFolder says whether a directory of this name is left over from a removal that did not
// finish. of is the name that the log's directory had before.
func RemovedFolder(name string) (of string, removed bool) {
	return strings.CutSuffix(name, removedSuffix)
}

// Remove closes the log and deletes its directory. It renames the directory first, so that
// nobody takes the rest for a log after a crash.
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
	l.releaseWriting(&l.w)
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

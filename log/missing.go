package log

import (
	"errors"
	"fmt"
	"io/fs"
)

// expectsAllFiles reports whether the log itself has removed no file of its view. It may have done so if a disk error has
// stopped a truncation, or while it installs a snapshot.
func (l *Log) expectsAllFiles() bool { return l.checkUsable() == nil && !l.view.Load().installing }

// missingIsCorrupt adds ErrCorrupt to the last error of a read if another program has deleted the file, because no retry
// brings it back. It returns any other error unchanged.
func (l *Log) missingIsCorrupt(err error) error {
	if !errors.Is(err, fs.ErrNotExist) || errors.Is(err, errInstalling) || !l.expectsAllFiles() {
		return err
	}
	return fmt.Errorf("%w: %w", err, ErrCorrupt)
}

// reportMissingSegments logs an error if another program has deleted a segment with records. It is for Close: open files
// keep working until then, and the next Open cannot tell an emptied directory from a new one.
func (l *Log) reportMissingSegments() {
	if !l.expectsAllFiles() {
		return
	}
	v := l.view.Load()
	for n := v.find(v.start); v.at(n) != nil; n++ {
		s := v.at(n)
		if s.size == 0 {
			continue // its file may not exist yet
		}
		if _, err := l.fs.Stat(s.files.log); errors.Is(err, fs.ErrNotExist) {
			l.logger.Error("another program has deleted a segment; this replica has lost its records", "file", s.files.log)
			return
		}
	}
}

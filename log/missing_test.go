package log

import (
	"errors"
	"io/fs"
	"testing"
)

// A read must stay retriable if the log may have removed the file itself.
func TestOnlyAFileDeletedByAnotherProgramIsCorruption(t *testing.T) {
	for name, test := range map[string]struct {
		read, failed     error
		installing, want bool
	}{
		"deleted":                {read: fs.ErrNotExist, want: true},
		"another error":          {read: fs.ErrClosed},
		"after a disk error":     {read: fs.ErrNotExist, failed: ErrFailed},
		"removed with its topic": {read: fs.ErrNotExist, failed: ErrClosed},
		"during an installation": {read: fs.ErrNotExist, installing: true},
		"installed meanwhile":    {read: errInstalling},
	} {
		var l Log
		l.view.Store(&view{installing: test.installing})
		if test.failed != nil {
			l.failed.Store(&test.failed)
		}
		if err := l.missingIsCorrupt(test.read); !errors.Is(err, test.read) || errors.Is(err, ErrCorrupt) != test.want {
			t.Errorf("%s: %v, want corruption: %v", name, err, test.want)
		}
	}
}

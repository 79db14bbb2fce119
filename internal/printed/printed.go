// Package printed keeps the output of a command, so that an error can show its end.
package printed

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	maxShown     = 2000    // last bytes that an error shows; a panic's message precedes its stack trace
	maxSize      = 1 << 20 // bytes above which the file is emptied
	trimInterval = 100 * time.Millisecond
)

// A File is a temporary file with the standard output and standard error of a command. Unlike a pipe, it lets a process
// that the command leaves in the background go on writing.
type File struct {
	file     *os.File // nil if it could not be created
	appender *os.File // the command's handle, which writes at the start again when the file was emptied
	stop     chan struct{}
	trimmer  sync.WaitGroup

	mu      sync.Mutex // guards the fields below, and the size of the file
	trimmed []byte     // the end of the output when the file was last emptied
	err     error      // why output is missing
}

// Capture redirects the output of cmd, which has not started, to a new File. If no temporary file can be created, it
// leaves cmd as it is, and AddTo gives the reason. The caller must call Remove.
func Capture(cmd *exec.Cmd) *File {
	file, err := os.CreateTemp("", "oncelog-output-")
	if err != nil {
		return &File{err: err}
	}
	appender, err := os.OpenFile(file.Name(), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return &File{err: errors.Join(err, file.Close(), os.Remove(file.Name()))}
	}
	cmd.Stdout, cmd.Stderr = appender, appender
	f := &File{file: file, appender: appender, stop: make(chan struct{})}
	f.trimmer.Go(f.trimUntilStopped)
	return f
}

func (f *File) trimUntilStopped() {
	ticker := time.NewTicker(trimInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			f.trim()
		case <-f.stop:
			return
		}
	}
}

// trim empties a file that has grown too large. What the command writes between the read and the truncation is lost.
func (f *File) trim() {
	f.mu.Lock()
	defer f.mu.Unlock()
	last, size, err := f.end()
	if err == nil && size > maxSize {
		if err = f.file.Truncate(0); err == nil {
			f.trimmed = last
		}
	}
	if err != nil {
		f.err = err
	}
}

// end returns the last bytes of the output, and the size of the file. The caller must hold f.mu.
func (f *File) end() (last []byte, size int64, err error) {
	if f.file == nil {
		return nil, 0, nil
	}
	info, err := f.file.Stat()
	if err != nil {
		return nil, 0, err
	}
	last, err = io.ReadAll(io.NewSectionReader(f.file, max(0, info.Size()-maxShown), maxShown))
	last = slices.Concat(f.trimmed, last)
	return last[max(0, len(last)-maxShown):], info.Size(), err
}

// AddTo returns failure with the quoted end of the output, if there is any. It returns nil if failure is nil.
func (f *File) AddTo(failure error) error {
	if failure == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	last, _, err := f.end()
	if text := strings.TrimSpace(string(last)); text != "" {
		failure = fmt.Errorf("%w, and printed %q", failure, text)
	}
	if err := errors.Join(f.err, err); err != nil {
		return fmt.Errorf("%w; the command's output could not be kept: %w", failure, err)
	}
	return failure
}

// Remove deletes the file. On Windows, it stays if a process still has it open.
func (f *File) Remove() {
	if f.file == nil {
		return
	}
	close(f.stop)
	f.trimmer.Wait()
	_ = f.appender.Close() // this process wrote nothing
	_ = f.file.Close()
	_ = os.Remove(f.file.Name())
}

// Package printed keeps the output of a command, so that an error can show its end.
package printed

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
)

// maxShown is how many of the last bytes an error shows. A panic's message precedes its stack trace.
const maxShown = 2000

// A File is a temporary file with the standard output and standard error of a command. Unlike a pipe, it lets a process
// that the command leaves in the background go on writing.
type File struct{ file *os.File }

// Capture redirects the output of cmd, which has not started, to a new File. The caller must call Remove.
func Capture(cmd *exec.Cmd) (*File, error) {
	file, err := os.CreateTemp("", "oncelog-output-")
	if err != nil {
		return nil, fmt.Errorf("cannot keep the command's output: %w", err)
	}
	cmd.Stdout, cmd.Stderr = file, file
	return &File{file}, nil
}

// AddTo returns failure with the quoted end of the output, if there is any. It returns nil if failure is nil.
func (f *File) AddTo(failure error) error {
	if failure == nil {
		return nil
	}
	info, err := f.file.Stat()
	if err != nil {
		return errors.Join(failure, err)
	}
	last, err := io.ReadAll(io.NewSectionReader(f.file, max(0, info.Size()-maxShown), maxShown))
	if text := strings.TrimSpace(string(last)); text != "" {
		failure = fmt.Errorf("%w, and printed %q", failure, text)
	}
	return errors.Join(failure, err)
}

// Remove deletes the file. On Windows, it stays if a process still has it open.
func (f *File) Remove() {
	_ = f.file.Close() // nothing was written through this handle
	_ = os.Remove(f.file.Name())
}

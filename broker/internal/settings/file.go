package settings

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/oncelog/oncelog/log/vfs"
)

// MaxFile is the maximum size in bytes of a file that the broker reads as a whole.
const MaxFile = 8 << 20

// ReadFile returns the contents of the named file. It fails if the file is larger than MaxFile.
func ReadFile(files vfs.FS, name string) (content []byte, err error) {
	f, err := files.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > MaxFile {
		return nil, fmt.Errorf("%s has %d bytes; the limit is %d", name, size, MaxFile)
	}
	content = make([]byte, size)
	if _, err := f.ReadAt(content, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return content, nil
}

package textfile

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// ErrTooLong indicates that a file or a pipe has more bytes than its reader allows.
var ErrTooLong = errors.New("the file is longer")

// Limit returns a reader of r that fails if r has more than limit bytes. Its error wraps ErrTooLong,
// and names the limit.
func Limit(r io.Reader, limit int) io.Reader {
	return &limited{rest: io.LimitedReader{R: r, N: int64(limit) + 1}, limit: limit}
}

type limited struct {
	rest  io.LimitedReader // allows one byte more than limit
	limit int
}

func (l *limited) Read(p []byte) (int, error) {
	n, err := l.rest.Read(p)
	if l.rest.N == 0 {
		return max(0, n-1), fmt.Errorf("%w than %s", ErrTooLong, size(l.limit))
	}
	return n, err
}

// ReadFile returns the unchanged bytes of the named file, which may be a pipe. It fails as Limit
// does if there are more than limit. Each error names the file.
func ReadFile(name string, limit int) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(Limit(file, limit))
	switch {
	case errors.Is(err, ErrTooLong):
		return nil, fmt.Errorf("%s: %w", name, err)
	case err != nil:
		return nil, err
	}
	return content, nil
}

// Package textfile reads text files in the forms that editors save.
//
// This package is part of oncelog's implementation; docs/reference/go.md lists the packages to use.
//
// A leading byte-order mark is skipped, and a line may end with LF, CRLF or CR. UTF-16 with a byte-order mark, as
// PowerShell 5 writes it, is converted. Any other text that is not UTF-8 is rejected, with the line number, because two
// different names in another encoding can become equal when read as UTF-8. Files are streamed, and at most one line is
// held in memory.
//
// Apart from decoding JSON, the package does not interpret the lines.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// ErrUTF16 indicates that a text seems to be in UTF-16, but has no byte-order mark.
var ErrUTF16 = errors.New("the file is UTF-16, save it as UTF-8")

// ErrNotUTF8 indicates that a line is in another encoding, such as Latin-1.
var ErrNotUTF8 = errors.New("not UTF-8, save the file as UTF-8")

// A LineError is an error in one line of a text.
type LineError struct {
	Line int // counted from 1
	Err  error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }
func (e *LineError) Unwrap() error { return e.Err }

// A Scanner reads a text line by line, like a bufio.Scanner. It also returns blank lines; see Blank.
type Scanner struct {
	source  *converter
	lines   *bufio.Scanner
	maxLine int
	bytes   bool // lines may be in any encoding
	number  int
	line    []byte
	err     error
}

// NewScanner returns a Scanner that reads from r. A line of more than maxLine bytes is an error.
func NewScanner(r io.Reader, maxLine int) *Scanner {
	source := &converter{in: bufio.NewReader(r)}
	lines := bufio.NewScanner(source)
	const lineEnd = 2 // bytes of CRLF
	lines.Buffer(make([]byte, 0, min(maxLine+lineEnd, 64<<10)), maxLine+lineEnd)
	lines.Split(splitLine)
	return &Scanner{source: source, lines: lines, maxLine: maxLine}
}

// EndLinesAt sets end as the only line terminator. It must be called before Scan.
func (s *Scanner) EndLinesAt(end string) {
	s.lines.Split(func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		if i := bytes.Index(data, []byte(end)); i >= 0 {
			return i + len(end), data[:i], nil
		}
		if atEOF && len(data) > 0 {
			return len(data), data, nil
		}
		return 0, nil, nil
	})
}

// TakeBytes makes the scanner accept lines that are not valid UTF-8 unchanged, for binary data.
func (s *Scanner) TakeBytes() { s.bytes = true }

// Scan advances to the next line. It returns false at the end of the text or on an error; see Err.
func (s *Scanner) Scan() bool {
	s.line = nil
	if s.err != nil {
		return false
	}
	if !s.lines.Scan() {
		s.err = s.lines.Err()
		if errors.Is(s.err, bufio.ErrTooLong) {
			s.err = s.tooLong(s.number + 1)
		}
		return false
	}
	s.number++
	line := s.lines.Bytes()
	if s.number == 1 {
		if !s.bytes && looksUTF16(line) {
			s.err = ErrUTF16
			return false
		}
		line = bytes.TrimPrefix(line, []byte("\uFEFF"))
	}
	switch {
	case len(line) > s.maxLine:
		s.err = s.tooLong(s.number)
	case s.source.order != nil && !utf8.Valid(line):
		s.err = &LineError{s.number, errHalfCharacter}
	case !s.bytes && !utf8.Valid(line):
		s.err = &LineError{s.number, ErrNotUTF8}
	default:
		s.line = line
	}
	return s.err == nil
}

// Bytes returns the current line without its terminator. The next call to Scan overwrites it.
func (s *Scanner) Bytes() []byte { return s.line }

// Text returns the current line without its terminator.
func (s *Scanner) Text() string { return string(s.line) }

// Blank reports whether the current line contains only white space.
func (s *Scanner) Blank() bool { return len(bytes.TrimSpace(s.line)) == 0 }

// Line returns the number of the current line, counted from 1.
func (s *Scanner) Line() int { return s.number }

// Err returns the error that stopped Scan, or nil at the end of the text. An error in a particular line is a *LineError.
func (s *Scanner) Err() error { return s.err }

// Errorf returns a *LineError with the formatted message and the current line number.
func (s *Scanner) Errorf(format string, args ...any) error {
	return &LineError{s.number, fmt.Errorf(format, args...)}
}

func (s *Scanner) tooLong(number int) error {
	return &LineError{number, fmt.Errorf("longer than %s", size(s.maxLine))}
}

// size formats a number of bytes in the largest unit that divides it.
func size(n int) string {
	switch {
	case n >= 1<<20 && n%(1<<20) == 0:
		return fmt.Sprintf("%d MB", n>>20)
	case n >= 1<<10 && n%(1<<10) == 0:
		return fmt.Sprintf("%d KB", n>>10)
	}
	return fmt.Sprintf("%d bytes", n)
}

// looksUTF16 reports whether exactly one of the first two bytes is zero, as in UTF-16 text that starts with an ASCII character.
func looksUTF16(line []byte) bool { return len(line) > 1 && (line[0] == 0) != (line[1] == 0) }

// splitLine is a bufio.SplitFunc for lines that end with LF, CRLF or CR.
func splitLine(data []byte, atEOF bool) (advance int, line []byte, err error) {
	end := bytes.IndexByte(data, '\n')
	if end < 0 {
		end = bytes.IndexByte(data, '\r')
	} else if cr := bytes.IndexByte(data[:end], '\r'); cr >= 0 {
		end = cr
	}
	switch {
	case end < 0 && atEOF && len(data) > 0:
		return len(data), data, nil
	case end < 0:
		return 0, nil, nil
	case data[end] == '\n':
		return end + 1, data[:end], nil
	case end+1 < len(data) && data[end+1] == '\n':
		return end + 2, data[:end], nil
	case end+1 < len(data) || atEOF:
		return end + 1, data[:end], nil
	}
	return 0, nil, nil // the LF of a CRLF may follow
}

// Clean returns text without a byte-order mark and with an LF at the end of each line. It does not require valid UTF-8,
// and is meant for formats that need only ASCII, such as PEM.
func Clean(text []byte) (clean []byte, err error) {
	lines := NewScanner(bytes.NewReader(text), 2*len(text)) // UTF-16 can grow when converted to UTF-8
	lines.TakeBytes()
	for lines.Scan() {
		clean = append(append(clean, lines.Bytes()...), '\n')
	}
	return clean, lines.Err()
}

// A reader presents the lines of a Scanner as one stream.
type reader struct {
	scanner *Scanner
	line    []byte // includes the LF
	read    int    // bytes of line that were already returned
}

// NewReader returns a reader that yields the text of r in UTF-8, without a byte-order mark, and with an LF at the end
// of every line, including the last. Its errors are those of a Scanner with the limit maxLine.
func NewReader(r io.Reader, maxLine int) io.Reader {
	return &reader{scanner: NewScanner(r, maxLine)}
}

func (r *reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if r.read == len(r.line) {
		if !r.scanner.Scan() {
			if err := r.scanner.Err(); err != nil {
				return 0, err
			}
			return 0, io.EOF
		}
		r.line, r.read = append(append(r.line[:0], r.scanner.Bytes()...), '\n'), 0
	}
	n := copy(p, r.line[r.read:])
	r.read += n
	return n, nil
}

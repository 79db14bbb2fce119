// Package textfile reads text files as people's editors save them.
//
// A byte-order mark at the beginning is passed over, and a line may end with LF,
// CRLF or CR. UTF-16 with such a mark, as PowerShell 5 writes it, is converted. Other
// text that is not UTF-8 is refused, with the number of the line: read as UTF-8, two
// names in another encoding can become one. Files are streamed, and no more than a
// line is held in memory.
//
// The package knows nothing of what the lines say, but for the JSON in them.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// ErrUTF16 says that a text seems to be in UTF-16, but has no byte-order mark.
var ErrUTF16 = errors.New("the file is UTF-16, save it as UTF-8")

// ErrNotUTF8 says that a line is in another encoding, such as Latin-1.
var ErrNotUTF8 = errors.New("not UTF-8, save the file as UTF-8")

// A LineError is what is wrong with one line.
type LineError struct {
	Line int // counted from 1
	Err  error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }
func (e *LineError) Unwrap() error { return e.Err }

// A Scanner reads a text line by line, like a bufio.Scanner. Lines that are blank
// are given too: see Blank.
type Scanner struct {
	source  *converter
	lines   *bufio.Scanner
	maxLine int
	bytes   bool // lines may be in any encoding
	number  int
	line    []byte
	err     error
}

// NewScanner reads r. A line of more than maxLine bytes is an error.
func NewScanner(r io.Reader, maxLine int) *Scanner {
	source := &converter{in: bufio.NewReader(r)}
	lines := bufio.NewScanner(source)
	const lineEnd = 2 // bytes of CRLF
	lines.Buffer(make([]byte, 0, min(maxLine+lineEnd, 64<<10)), maxLine+lineEnd)
	lines.Split(splitLine)
	return &Scanner{source: source, lines: lines, maxLine: maxLine}
}

// EndLinesAt makes this text the end of a line, and nothing else. Call it before Scan.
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

// TakeBytes takes lines that are not UTF-8 as they are, for data that is nobody's text.
func (s *Scanner) TakeBytes() { s.bytes = true }

// Scan goes to the next line. It is false at the end and at an error: see Err.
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

// Bytes is the line without its end. The next call of Scan overwrites it.
func (s *Scanner) Bytes() []byte { return s.line }

// Text is the line without its end.
func (s *Scanner) Text() string { return string(s.line) }

// Blank says that the line holds nothing but white space.
func (s *Scanner) Blank() bool { return len(bytes.TrimSpace(s.line)) == 0 }

// Line is the number of the line, counted from 1.
func (s *Scanner) Line() int { return s.number }

// Err is what ended the reading; nil at the end of the text. What is wrong with a
// line is a *LineError.
func (s *Scanner) Err() error { return s.err }

// Errorf makes a LineError about the line.
func (s *Scanner) Errorf(format string, args ...any) error {
	return &LineError{s.number, fmt.Errorf(format, args...)}
}

func (s *Scanner) tooLong(number int) error {
	return &LineError{number, fmt.Errorf("longer than %s", size(s.maxLine))}
}

// size writes a number of bytes in the largest unit that divides it.
func size(n int) string {
	switch {
	case n >= 1<<20 && n%(1<<20) == 0:
		return fmt.Sprintf("%d MB", n>>20)
	case n >= 1<<10 && n%(1<<10) == 0:
		return fmt.Sprintf("%d KB", n>>10)
	}
	return fmt.Sprintf("%d bytes", n)
}

// looksUTF16 finds the zero byte beside a first character that is ASCII.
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

// Clean gives a text without a byte-order mark, and with an LF at the end of each line. Its
// characters may be in any encoding, for formats that need ASCII alone, such as PEM.
func Clean(text []byte) (clean []byte, err error) {
	lines := NewScanner(bytes.NewReader(text), 2*len(text)) // UTF-16 can grow as UTF-8
	lines.TakeBytes()
	for lines.Scan() {
		clean = append(append(clean, lines.Bytes()...), '\n')
	}
	return clean, lines.Err()
}

// A reader gives the lines of a Scanner as one text.
type reader struct {
	scanner *Scanner
	line    []byte // with its end
	read    int    // how much of it was given
}

// NewReader gives the text of r to whoever reads it as a whole: in UTF-8, without a
// byte-order mark, and with an LF at the end of each line, the last one too. Its
// errors are those of a Scanner.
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

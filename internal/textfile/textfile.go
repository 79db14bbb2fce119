// Package textfile reads text files in the forms that editors save.
//
// A leading byte-order mark is skipped, and a line may end with LF, CRLF or CR. UTF-16 with a byte-order mark, as
// PowerShell 5 writes it, is converted. Any other text that is not UTF-8 is rejected, with the line number, because two
// different names in another encoding can become equal when read as UTF-8.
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

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNotUTF8 indicates that a line is in another encoding, such as Latin-1.
var ErrNotUTF8 = errors.New("not UTF-8, save the file as UTF-8")

// IsText reports whether b is text in UTF-8. A zero byte is valid UTF-8, but not text: UTF-16
// without a byte-order mark would otherwise be read as other names, values and passwords.
func IsText(b []byte) bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

// A LineError is an error in one line of a text.
type LineError struct {
	Line int // counted from 1
	Err  error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }
func (e *LineError) Unwrap() error { return e.Err }

// A Scanner reads a text line by line, like a bufio.Scanner. It also returns blank lines; see Blank.
type Scanner struct {
	lines   *bufio.Scanner
	maxLine int
	bytes   bool // lines may be in any encoding
	number  int
	partial int // bytes at the start of an incomplete line that contain no terminator
	line    []byte
	err     error
}

// NewScanner returns a Scanner that reads from r. A line of more than maxLine bytes is an error.
func NewScanner(r io.Reader, maxLine int) *Scanner {
	lines := bufio.NewScanner(transform.NewReader(r, &markDecoder{Transformer: unicode.BOMOverride(transform.Nop)}))
	const lineEnd = 2 // bytes of CRLF
	lines.Buffer(make([]byte, 0, min(maxLine+lineEnd, 64<<10)), maxLine+lineEnd)
	s := &Scanner{lines: lines, maxLine: maxLine}
	s.split(splitLine, lineEnd)
	return s
}

// A markDecoder is a decoder of byte-order marks that gives way if the first byte begins no mark. It would otherwise hold
// back a short first line until three bytes have arrived, as when a person types it.
type markDecoder struct {
	transform.Transformer
	began bool
}

func (d *markDecoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if !d.began && len(src) > 0 {
		if d.began = true; src[0] != 0xef && src[0] != 0xfe && src[0] != 0xff {
			d.Transformer = transform.Nop
		}
	}
	return d.Transformer.Transform(dst, src, atEOF)
}

// split makes s find lines with find, whose terminators have at most longest bytes. A bufio.Scanner
// passes the whole incomplete line after each read, so searching all of it would take quadratic time.
func (s *Scanner) split(find bufio.SplitFunc, longest int) {
	s.lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		advance, rest, err := find(data[s.partial:], atEOF)
		if advance == 0 {
			s.partial = max(0, len(data)-longest)
			return 0, nil, err
		}
		skipped := s.partial
		s.partial = 0
		return skipped + advance, data[:skipped+len(rest)], err
	})
}

// EndLinesAt sets end as the only line terminator. It must be called before Scan.
func (s *Scanner) EndLinesAt(end string) {
	s.split(func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		if i := bytes.Index(data, []byte(end)); i >= 0 {
			return i + len(end), data[:i], nil
		}
		if atEOF && len(data) > 0 {
			return len(data), data, nil
		}
		return 0, nil, nil
	}, len(end))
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
	switch {
	case errors.Is(s.lines.Err(), ErrTooLong): // the line may be cut off
		s.err = s.lines.Err()
	case len(line) > s.maxLine:
		s.err = s.tooLong(s.number)
	case !s.bytes && !IsText(line):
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

// Clean returns text in UTF-8, without a byte-order mark, and with LF for each line end. It does not
// require valid UTF-8, and is meant for formats that need only ASCII, such as PEM.
func Clean(text []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), text)
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n")), err
}

// ReadAll reads a text of at most limit bytes, and returns it as Clean does. A line that is not
// text in UTF-8 is a *LineError.
func ReadAll(r io.Reader, limit int) ([]byte, error) {
	text, err := io.ReadAll(Limit(r, limit))
	if err != nil {
		return nil, err
	}
	if text, err = Clean(text); err != nil {
		return nil, err
	}
	number := 0
	for line := range bytes.Lines(text) {
		if number++; !IsText(line) {
			return nil, &LineError{number, ErrNotUTF8}
		}
	}
	return text, nil
}

package textfile

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// errHalfCharacter indicates damaged UTF-16 text. No replacement character is substituted, because two different names
// could become equal.
var errHalfCharacter = errors.New("half a character of UTF-16; save the file as UTF-8")

// A converter is a reader that converts a text to UTF-8 if it starts with a UTF-16 byte-order mark. It passes any other
// text through unchanged.
type converter struct {
	in      *bufio.Reader
	decided bool             // the start of the text was checked for a mark
	order   binary.ByteOrder // nil if the text is not UTF-16
	pair    [2]byte          // the last unit that was read
	ready   []byte           // the rest of a character, for the next Read
}

func (c *converter) Read(p []byte) (n int, err error) {
	if !c.decided {
		if err := c.findOrder(); err != nil {
			return 0, err
		}
	}
	if c.order == nil {
		return c.in.Read(p)
	}
	for n < len(p) && (n == 0 || c.in.Buffered() > 0) { // a line that has arrived does not wait for the next one
		if len(c.ready) == 0 {
			switch char, err := c.character(); {
			case errors.Is(err, errHalfCharacter):
				c.ready = append(c.ready, 0xff) // not UTF-8, so the Scanner names the line
			case err != nil:
				return n, err
			default:
				c.ready = utf8.AppendRune(c.ready, char)
			}
		}
		copied := copy(p[n:], c.ready)
		c.ready = append(c.ready[:0], c.ready[copied:]...)
		n += copied
	}
	return n, nil
}

// findOrder peeks at the input for a UTF-16 byte-order mark and sets c.order if there is one. It waits for a second
// byte only if the first can start a mark, because interactive input may be a single byte.
func (c *converter) findOrder() error {
	c.decided = true
	mark, err := c.in.Peek(1)
	if err != nil || mark[0] < 0xfe {
		return err
	}
	if mark, err = c.in.Peek(2); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	switch string(mark) {
	case "\xff\xfe":
		c.order = binary.LittleEndian
	case "\xfe\xff":
		c.order = binary.BigEndian
	}
	return nil
}

func (c *converter) character() (rune, error) {
	first, err := c.unit()
	if err != nil || !utf16.IsSurrogate(first) {
		return first, err
	}
	second, err := c.unit()
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if char := utf16.DecodeRune(first, second); err == nil && char != utf8.RuneError {
		return char, nil
	}
	return 0, errHalfCharacter
}

func (c *converter) unit() (rune, error) {
	_, err := io.ReadFull(c.in, c.pair[:])
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return 0, errHalfCharacter
	}
	return rune(c.order.Uint16(c.pair[:])), err
}

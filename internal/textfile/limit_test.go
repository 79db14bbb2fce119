package textfile

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestLimitAllowsExactlyItsBytes(t *testing.T) {
	const text = "abcdefgh"
	for _, wrap := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader, iotest.DataErrReader} {
		for limit := range len(text) + 2 {
			got, err := io.ReadAll(Limit(wrap(strings.NewReader(text)), limit))
			refused := errors.Is(err, ErrTooLong) && err.Error() == fmt.Sprintf("the file is longer than %d bytes", limit)
			if string(got) != text[:min(limit, len(text))] || limit < len(text) && !refused || limit >= len(text) && err != nil {
				t.Errorf("limit %d: %q, %v", limit, got, err)
			}
		}
	}
}

func TestScannerReturnsNoLineThatALimitHasCut(t *testing.T) {
	lines := NewScanner(Limit(strings.NewReader("first\nsecond\n"), 8), 100)
	for lines.Scan() {
		if lines.Text() != "first" {
			t.Errorf("got the line %q", lines.Text())
		}
	}
	if !errors.Is(lines.Err(), ErrTooLong) {
		t.Errorf("got %v, want ErrTooLong", lines.Err())
	}
}

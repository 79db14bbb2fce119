package textfile

import (
	"io"
	"strings"
	"testing"
)

// A nextLine is a person who has not typed it yet.
type nextLine struct{ *testing.T }

func (n nextLine) Read([]byte) (int, error) {
	n.Error("the scanner waits for the next line")
	return 0, io.EOF
}

func TestAShortFirstLineIsNotHeldBack(t *testing.T) {
	for _, line := range []string{"7", ""} {
		s := NewScanner(io.MultiReader(strings.NewReader(line+"\n"), nextLine{t}), 8)
		if !s.Scan() || s.Text() != line {
			t.Errorf("got %q and %v, want %q", s.Text(), s.Err(), line)
		}
	}
}

package service

import (
	"strings"
	"sync"

	"github.com/oncelog/oncelog/internal/phrase"
)

// The limits of the output that a failure shows.
const (
	maxTailBytes = 16 << 10
	maxTailLines = 20
)

// A tail keeps the end of what is written to it. It is safe for concurrent use.
type tail struct {
	mu   sync.Mutex // guards text
	text []byte     // at most maxTailBytes
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	t.text = t.text[max(len(t.text)-maxTailBytes, 0):]
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.text)
}

// lastLines returns the last lines of an output that are not blank, indented and without control characters.
func lastLines(output string) string {
	const longest = 500
	var lines []string
	for line := range strings.Lines(output) {
		line = strings.TrimRight(line, " \t\r\n")
		if line != "" {
			lines = append(lines, "  "+phrase.PrintableLines(phrase.Shorten(line, longest)))
		}
	}
	return strings.Join(lines[max(len(lines)-maxTailLines, 0):], "\n")
}

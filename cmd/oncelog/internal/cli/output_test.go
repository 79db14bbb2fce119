package cli

import (
	"bufio"
	"bytes"
	"slices"
	"testing"
)

// TestTerminalsShowWhatIsStored checks that control characters are escaped on a terminal, however the text is split into writes.
func TestTerminalsShowWhatIsStored(t *testing.T) {
	const stored = "a\x1b]0;title\a\x1b[31mb\tü\n\r\x9b2J\u009b\u202e👩\u200d👧\n"
	const want = `a\x1b]0;title\a\x1b[31mb` + "\tü\n" + `\r\x9b2J\u009b\u202e` + "👩\u200d👧\n"
	for size := 1; size < len(stored); size++ {
		var screen bytes.Buffer
		out := bufio.NewWriterSize(&Terminal{Screen: &screen}, size)
		for chunk := range slices.Chunk([]byte(stored), size) {
			if _, err := out.Write(chunk); err != nil {
				t.Fatal(err)
			}
		}
		if err := out.Flush(); err != nil || screen.String() != want {
			t.Fatalf("in pieces of %d: %q, %v; want %q", size, &screen, err, want)
		}
	}
}

// Table output quotes and escapes cells with control characters, because names come from clients, and leaves other
// Unicode text unchanged.
func TestTablesHoldNothingButText(t *testing.T) {
	var out bytes.Buffer
	a := &App{Out: &out}
	if err := a.Print(nil, []string{"CLIENT", "NODE"}, [][]string{Cells("\x1b]0;owned\a\n", 1), Cells("a\x01", 2), Cells("a\x02", 3), Cells("東京　é", 4)}); err != nil {
		t.Fatal(err)
	}
	if got, want := out.String(), `CLIENT              NODE
"\x1b]0;owned\a\n"  1
"a\x01"             2
"a\x02"             3
東京　é                4
`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

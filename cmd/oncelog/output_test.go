package main

import (
	"bufio"
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/demo"
)

// TestTerminalsShowWhatIsStored checks that control characters are escaped on a terminal, however the text is split into writes.
func TestTerminalsShowWhatIsStored(t *testing.T) {
	const stored = "a\x1b]0;title\a\x1b[31mb\tü\n\r\x9b2J\u009b\u202e👩\u200d👧\n"
	const want = `a\x1b]0;title\a\x1b[31mb` + "\tü\n" + `\r\x9b2J\u009b\u202e` + "👩\u200d👧\n"
	for size := 1; size < len(stored); size++ {
		var screen bytes.Buffer
		out := bufio.NewWriterSize(&terminal{screen: &screen}, size)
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
	a := &app{out: &out}
	if err := a.print(nil, []string{"CLIENT", "NODE"}, [][]string{text("\x1b]0;owned\a\n", 1), text("a\x01", 2), text("a\x02", 3), text("東京　é", 4)}); err != nil {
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

// In a demo's table of outcomes, lost records are red on a terminal, but never in a pipe or with NO_COLOR.
func TestLostRecordsAreRed(t *testing.T) {
	var screen bytes.Buffer
	for _, c := range []struct {
		out  io.Writer
		want string
	}{
		{&screen, "  a  lost\n  b  aborted\n"},
		{&terminal{screen: &screen, plain: true}, "  a  lost\n  b  aborted\n"},
		{&terminal{screen: &screen}, "  a  \x1b[1;31mlost\x1b[0m\n  b  aborted\n"},
	} {
		screen.Reset()
		n := &narrator{app: &app{out: c.out}}
		rows := []demo.Row{{Fate: "lost", Words: "lost"}, {Words: "aborted"}}
		if err := n.printOutcomes([]string{"", ""}, [][]string{{"  a", "lost"}, {"  b", "aborted"}}, rows); err != nil {
			t.Fatal(err)
		}
		if got := strings.TrimLeft(screen.String(), " \n"); got != strings.TrimLeft(c.want, " ") {
			t.Errorf("%#v: %q, want %q", c.out, got, c.want)
		}
	}
}

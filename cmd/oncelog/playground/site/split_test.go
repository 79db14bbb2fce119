package main

import (
	"bytes"
	"errors"
	"testing"
)

// Parts of a WebAssembly program: two data segments, at addresses 2 and 300, lie between other sections.
const (
	before  = "\x00asm\x01\x00\x00\x00" + "\x01\x01\x00"
	content = "\x0b\x11\x02" + "\x00\x41\x02\x0b\x02hi" + "\x00\x41\xac\x02\x0b\x03you"
	behind  = "\x00\x02\x01x"
)

func TestTheDataIsTakenOutOfTheProgram(t *testing.T) {
	code, memory, err := split([]byte(before + content + behind))
	if err != nil {
		t.Fatal(err)
	}
	if string(code) != before+behind {
		t.Errorf("the code is %q, want %q", code, before+behind)
	}
	if want := append(append([]byte("\x00\x00hi"), make([]byte, 296)...), "you"...); !bytes.Equal(memory, want) {
		t.Errorf("the memory is %q, want %q", memory, want)
	}
}

func TestAProgramThatIsCutOffIsNotSplit(t *testing.T) {
	for n := range len(content) - 1 {
		if _, _, err := split([]byte(before + content[:n+1])); !errors.Is(err, errShort) {
			t.Errorf("%q: %v", content[:n+1], err)
		}
	}
	for n := range len(content) - 3 { // the section ends earlier, in the middle of a segment
		if _, err := fill([]byte(content[2 : n+3])); err == nil {
			t.Errorf("%q is taken", content[2:n+3])
		}
	}
}

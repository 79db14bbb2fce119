package main

import (
	"io"
	"os"
	"testing"
)

func TestProgramPagesAreReleased(t *testing.T) {
	resident := func() (kB int) {
		t.Helper()
		for _, m := range ownMappings(t) {
			kB += m.resident
		}
		return kB
	}
	mapProgram(t)
	before := resident()
	releaseProgramPages()
	if after := resident(); after > before/2 {
		t.Errorf("%d kB of the program are mapped, %d before", after, before)
	}
}

func ownMappings(t *testing.T) []programMapping {
	t.Helper()
	mappings, err := programMappings()
	if err != nil || len(mappings) == 0 {
		t.Fatalf("mappings of the program: %v, %v", mappings, err)
	}
	for _, m := range mappings {
		if m.changed {
			t.Skip("something has changed the program in memory")
		}
	}
	return mappings
}

// mapProgram reads all of the executable's read-only mappings through /proc/self/mem, which makes their pages resident.
// Otherwise the number of resident pages would depend on earlier tests.
func mapProgram(t *testing.T) {
	t.Helper()
	memory, err := os.Open("/proc/self/mem")
	if err != nil {
		t.Fatal(err)
	}
	defer memory.Close()
	for _, m := range ownMappings(t) {
		if _, err := io.Copy(io.Discard, io.NewSectionReader(memory, int64(m.from), int64(m.to-m.from))); err != nil {
			t.Fatal(err)
		}
	}
}

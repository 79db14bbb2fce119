package story

import (
	"testing"
)

// Line.String puts a colon between a partition and its record keys and a semicolon between partitions, because the keys
// of a topic such as "test" look like its partition names.
func TestALineKeepsPartitionsAndKeysApart(t *testing.T) {
	l := Line{API: "Fetch", AnsweredMs: 1, Parts: []Part{
		{Topic: "test", Keys: []string{"test-3"}, Records: 1},
		{Topic: "test", Partition: 1, Keys: []string{"test-1", "test-2"}, Records: 2},
	}}
	if got, want := l.String(), "Fetch test-0: test-3; test-1: test-1, test-2"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestALineCountsThePartsThatItOmits(t *testing.T) {
	l := Line{API: "OffsetCommit", AnsweredMs: 1}
	for n := range int64(6) {
		l.Parts = append(l.Parts, Part{Topic: "a", Offset: n})
	}
	if want := "OffsetCommit a-0 offset 0; a-0 offset 1; a-0 offset 2; a-0 offset 3; and 2 more"; l.String() != want {
		t.Errorf("%q, want %q", l.String(), want)
	}
}

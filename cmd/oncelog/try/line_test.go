package try

import "testing"

// The keys of a topic such as "test" look like its partition names, so a line must keep them apart.
func TestALineKeepsPartitionsAndKeysApart(t *testing.T) {
	l := Line{API: "Fetch", AnsweredMs: 1, Parts: []Part{
		{Topic: "test", Keys: []string{"test-3"}, Records: 1},
		{Topic: "test", Partition: 1, Keys: []string{"test-1", "test-2"}, Records: 2},
	}}
	if got, want := l.String(), "Fetch test-0: test-3; test-1: test-1, test-2"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

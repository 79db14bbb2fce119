package guarantees

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// Each Go block of the guide is a copy of code in this directory, and the guide shows one service and
// the tests of all three.
func TestPageShowsThisCode(t *testing.T) {
	page := read(t, "../../docs/guides/go-guarantees.md")
	source := read(t, "billing_test.go") + read(t, "faults_test.go")
	for _, block := range regexp.MustCompile("(?s)```go(\n.*?)```").FindAllStringSubmatch(page, -1) {
		if !strings.Contains(source, block[1]) {
			t.Errorf("the guide shows code that is not in examples/guarantees:%s", block[1])
		}
	}
	for _, name := range []string{"atLeastOnce", "TestAtMostOnce", "TestAtLeastOnce", "TestExactlyOnce"} {
		if !strings.Contains(page, "```go\nfunc "+name+"(") {
			t.Errorf("the guide does not show %s", name)
		}
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

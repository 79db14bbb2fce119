package protocol

import (
	"strings"
	"testing"
)

func TestMarkdown(t *testing.T) {
	if got, want := Markdown(testTable(t)), "\n| 1 | Fetch | 4-18 | 12 |\n"; !strings.Contains(got, want) {
		t.Errorf("the table lacks %q:\n%s", want, got)
	}
}

package service_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// example matches a code block whose paragraph ends with a link to an example, and captures the path and the code.
var example = regexp.MustCompile("\\]\\((\\.\\./\\.\\./examples/[^)]+)\\)[^\\[\n]*:\n\n```\\w+\n((?s:.*?))```")

func TestTheGuideShowsItsExamples(t *testing.T) {
	const guides = "../../docs/guides"
	guide, err := os.ReadFile(filepath.Join(guides, "service-tests.md"))
	if err != nil {
		t.Fatal(err)
	}
	shown := example.FindAllStringSubmatch(string(guide), -1)
	if len(shown) != 9 {
		t.Errorf("the guide shows %d examples, want two in each of four languages, and the poison record", len(shown))
	}
	for _, one := range shown {
		source, err := os.ReadFile(filepath.Join(guides, one[1]))
		if err != nil || !strings.HasSuffix(string(source), one[2]) {
			t.Errorf("the guide does not show the end of %s (%v), but:\n%s", one[1], err, one[2])
		}
	}
}

package cmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheIndexLinksEveryPage(t *testing.T) {
	index, err := os.ReadFile("../docs/README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, pattern := range []string{"*.md", "*/*.md", "*/*/README.md"} {
		pages, err := filepath.Glob(filepath.Join("../docs", pattern))
		if err != nil || len(pages) == 0 {
			t.Fatalf("no page matches docs/%s: %v", pattern, err)
		}
		for _, page := range pages {
			name := strings.TrimPrefix(filepath.ToSlash(page), "../docs/")
			if name != "README.md" && !strings.Contains(string(index), "]("+name+")") {
				t.Errorf("docs/README.md does not link %s", name)
			}
		}
	}
}

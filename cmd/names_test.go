package cmd_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// published matches the names of the container image and the site, under any owner.
var published = regexp.MustCompile(`ghcr\.io/[\w.-]+/[\w.-]*\w|https://[\w-]+\.github\.io/oncelog/`)

func TestPagesUseTheNamesOfTheRelease(t *testing.T) {
	names, err := os.ReadFile("../tools/release/names")
	if err != nil {
		t.Fatal(err)
	}
	current := map[string]bool{}
	for _, name := range published.FindAllString(string(names), -1) {
		current[name] = true
	}
	if len(current) != 2 {
		t.Fatalf("tools/release/names has %v, want an image and a site", current)
	}
	for _, name := range files(t, ".md", ".yaml") {
		content, err := os.ReadFile(filepath.Join("..", filepath.FromSlash(name)))
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range published.FindAllString(string(content), -1) {
			if !current[found] {
				t.Errorf("%s has %s, but tools/release/names has %v", name, found, current)
			}
		}
	}
}

package testutil

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// CheckPage fails the test unless the generated part of the documentation file name, below its marker comment,
// equals want. If rewrite is set, it replaces that part instead.
func CheckPage(t *testing.T, name, want string, rewrite bool) {
	t.Helper()
	const marker = "<!-- The rest of this page is generated from the code: make golden -->\n\n"
	page, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	introduction, got, found := strings.Cut(string(page), marker)
	switch {
	case !found:
		t.Errorf("%s lacks the line %q", name, marker)
	case rewrite:
		if err := os.WriteFile(name, []byte(introduction+marker+want), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != want:
		t.Errorf("%s differs from the code; run make golden", name)
	}
}

// Source returns the concatenated Go files of a directory, without its tests.
func Source(t *testing.T, dir string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		content, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(content)
	}
	return all.String()
}

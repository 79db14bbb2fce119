package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// If a file is invalid text or too long, the error of readSmallFile names its path.
func TestSmallFilesAreNamedInErrors(t *testing.T) {
	for name, content := range map[string]string{"utf16": "a\x00", "long": strings.Repeat("a", maxSmallFile+1)} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readSmallFile(path); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v, want an error with %s", name, err, path)
		}
	}
}

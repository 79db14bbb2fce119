package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestAMistakeOfOneSystemIsFound(t *testing.T) {
	folder := t.TempDir()
	err := os.CopyFS(folder, fstest.MapFS{
		"go.mod":             {Data: []byte("module sample\ngo 1.26\n")},
		"main.go":            {Data: []byte("package main\nimport \"sample/disk\"\nfunc main() { disk.Sync() }\n")},
		"disk/disk.go":       {Data: []byte("package disk\nfunc Sync() { datasync() }\n")},
		"disk/disk_linux.go": {Data: []byte("package disk\nfunc datasync() {}\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := check(folder, ".", "linux/arm64"); err != nil {
		t.Errorf("linux: %v", err)
	}
	if err := check(folder, ".", "windows/amd64"); err == nil || !strings.Contains(err.Error(), "undefined: datasync") {
		t.Errorf("windows: got %v, want that datasync is undefined", err)
	}
}

package broker

import (
	"context"
	"io/fs"
	"path/filepath"
	"runtime"
	"testing"
)

// No file or directory in a broker's data directory grants permissions to group or others. See docs/internals/format/data-directory.md.
func TestFolderIsTheOwners(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no permission bits")
	}
	dir := filepath.Join(t.TempDir(), "data")
	b, err := openCore(t.Context(), Config{Properties: map[string]string{"log.dirs": dir, "listeners": "PLAINTEXT://127.0.0.1:0"}})
	if err != nil {
		t.Fatal(err)
	}
	withTopic(t, b, "t", 1)
	if err := b.Close(context.WithoutCancel(t.Context())); err != nil {
		t.Fatal(err)
	}
	if err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

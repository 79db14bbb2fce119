package cli

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A token is not read from a directory or symbolic link that another user could have created in a shared temporary directory.
func TestTokenIsNotTakenFromOthers(t *testing.T) {
	const address = "localhost:10092"
	folder := func() string {
		t.Setenv("TMPDIR", t.TempDir())
		remove, err := RecordPage(PageRecord{Addresses: []string{address}, Token: "planted"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = remove() }) // it may have been moved
		made, err := filepath.Glob(filepath.Join(os.TempDir(), pagePrefix+"*"))
		if err != nil || len(made) != 1 {
			t.Fatal(made, err)
		}
		return made[0]
	}
	dir := folder()
	if got := TokenAt(address); got != "planted" {
		t.Fatalf("token %q of an own folder", got)
	}
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	if got := TokenAt(address); got != "" {
		t.Errorf("token %q of a folder that others can write", got)
	}
	dir = folder()
	elsewhere := filepath.Join(t.TempDir(), "elsewhere")
	if err := errors.Join(os.Rename(dir, elsewhere), os.Symlink(elsewhere, dir)); err != nil {
		t.Fatal(err)
	}
	if got := TokenAt(address); got != "" {
		t.Errorf("token %q behind a link", got)
	}
}

package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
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

// A command that looks for a token removes stale records. It must not take a record that is being written for one.
func TestRecordSurvivesASearchAtItsStart(t *testing.T) {
	const address = "localhost:10092"
	t.Setenv("TMPDIR", t.TempDir())
	for i := range 200 {
		ctx, cancel := context.WithCancel(t.Context())
		var searches sync.WaitGroup
		for range 4 {
			searches.Go(func() {
				for ctx.Err() == nil {
					TokenAt(address)
				}
			})
		}
		remove, err := RecordPage(PageRecord{Addresses: []string{address}, Token: "secret"})
		cancel()
		searches.Wait()
		if err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
		if got := TokenAt(address); got != "secret" {
			t.Fatalf("record %d has the token %q", i, got)
		}
		if err := remove(); err != nil {
			t.Fatalf("remove record %d: %v", i, err)
		}
	}
}

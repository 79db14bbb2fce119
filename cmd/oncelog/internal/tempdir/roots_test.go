//go:build unix

package tempdir

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestOnlyTheDefaultOfMacOSIsAvoided(t *testing.T) {
	t.Setenv("HOME", "/Users/a")
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	for tmpdir, avoided := range map[string]bool{
		"/var/folders/ab/cdef/T/": true, "/var/folders/ab/cdef/T": true, "": true,
		"/var/folders/ab/cdef/T/tmp.1": false, "/Volumes/ram": false, "/tmp": false,
	} {
		t.Setenv("TMPDIR", tmpdir)
		want := []string{os.TempDir()}
		if got := roots("linux"); !slices.Equal(got, want) {
			t.Errorf("Linux, TMPDIR=%s: %q, want %q", tmpdir, got, want)
		}
		if avoided {
			want = []string{cache + "/oncelog/run", os.TempDir()}
		}
		if got := roots("darwin"); !slices.Equal(got, want) {
			t.Errorf("macOS, TMPDIR=%s: %q, want %q", tmpdir, got, want)
		}
	}
}

func TestADirectoryIsCreatedAndFoundInTheFirstWritableRoot(t *testing.T) {
	for want, first := range []string{filepath.Join(t.TempDir(), "no [pattern", "run"), filepath.Join(os.DevNull, "run")} {
		roots := []string{first, t.TempDir()}
		dir, err := mkdirIn(roots, DevPrefix)
		if err != nil || filepath.Dir(dir) != roots[want] || !IsPrivateDir(dir) {
			t.Fatalf("%s, %v; want a private directory in %s", dir, err, roots[want])
		}
		if found, err := globIn(roots, DevPrefix+"*"); err != nil || !slices.Equal(found, []string{dir}) {
			t.Errorf("found %q, %v; want %s", found, err, dir)
		}
	}
}

package tempdir

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// systemd-tmpfiles cleans a directory only if it gets this lock.
func TestTheCleanerCannotLockADirectoryInUse(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	dir, remove, err := Create(DevPrefix)
	if err != nil {
		t.Fatal(err)
	}
	cleaner, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer cleaner.Close()
	lock := func() error { return syscall.Flock(int(cleaner.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }
	if err := lock(); !errors.Is(err, syscall.EWOULDBLOCK) {
		t.Errorf("lock: %v, want EWOULDBLOCK", err)
	}
	if err := errors.Join(remove(), lock()); err != nil {
		t.Errorf("after the removal: %v", err)
	}
}

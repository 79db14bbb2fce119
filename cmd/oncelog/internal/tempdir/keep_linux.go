package tempdir

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// keep protects dir from the system's cleaner until release is called. systemd-tmpfiles skips a locked directory with
// everything below it (tmpfiles.d(5)). It holds the lock itself while it looks inside, so keep waits for that.
func keep(dir string) (release func() error, err error) {
	file, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_SH); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", dir, err), file.Close())
	}
	return file.Close, nil
}

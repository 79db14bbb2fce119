package tempdir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/oncelog/oncelog/log/vfs"
)

// DevPrefix is the prefix of every temporary directory that dev creates.
const DevPrefix = "oncelog-dev-"

// DevLock is the lock file that dev holds in its temporary directory while it runs. A broker holds its own lock, but
// releases it when a fault kills it.
const DevLock = ".dev.lock"

// Create creates a private temporary directory whose name begins with prefix. It stays until remove is called or the
// process ends. RemoveIfStale removes it later only if a broker or Lock has created the second lock file.
func Create(prefix string) (dir string, remove func() error, err error) {
	if dir, err = mkdirIn(roots(runtime.GOOS), prefix); err != nil {
		return "", nil, err
	}
	release, err := keep(dir)
	if err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(dir))
	}
	held, err := vfs.OS.Lock(filepath.Join(dir, DevLock))
	if err != nil {
		return "", nil, errors.Join(err, release(), os.RemoveAll(dir))
	}
	return dir, func() error { return errors.Join(held.Close(), release(), removeUnlocked(dir)) }, nil
}

// Lock takes the lock of a broker in a directory of Create that has no broker. Close the result before removing dir.
func Lock(dir string) (io.Closer, error) { return vfs.OS.Lock(filepath.Join(dir, ".lock")) }

// RemoveIfStale removes a temporary directory of this user if no process holds its locks. A directory
// without both lock files stays: it is being set up, or is a data directory that the user has named.
func RemoveIfStale(dir string) error {
	if !IsPrivateDir(dir) {
		return nil
	}
	locks := []string{DevLock, ".lock"}
	for _, name := range locks {
		if _, err := os.Stat(filepath.Join(dir, name)); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	for _, name := range locks {
		held, err := vfs.OS.Lock(filepath.Join(dir, name))
		if err != nil {
			return nil // locked by a running dev, or owned by another user
		}
		if err := held.Close(); err != nil {
			return fmt.Errorf("release %s in %s: %w", name, dir, err)
		}
	}
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove what an earlier run left: %w", err)
	}
	return nil
}

// removeUnlocked removes a temporary directory whose lock this process has released. Another process may be in
// RemoveIfStale and create the lock files again, so it retries while the directory is not empty.
func removeUnlocked(dir string) (err error) {
	for range 10 {
		if err = os.RemoveAll(dir); !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	return err
}

// IsPrivateDir reports whether dir is a directory, not a symbolic link, that only the current user can access. In the
// shared temporary directory, other users can create entries with any name.
func IsPrivateDir(dir string) bool {
	info, err := os.Lstat(dir)
	return err == nil && info.IsDir() && isPrivate(info)
}

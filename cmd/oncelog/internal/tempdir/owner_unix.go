//go:build unix

package tempdir

import (
	"io/fs"
	"os"
	"syscall"
)

// isPrivate reports whether a file belongs to the current user and grants no permissions to others.
func isPrivate(file fs.FileInfo) bool {
	stat, ok := file.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Getuid() && file.Mode().Perm()&0o077 == 0
}

package memory

import "syscall"

// isTmpfs reports whether dir is known to be on tmpfs, whose files count against the limit and cannot be evicted.
func isTmpfs(dir string) bool {
	const tmpfsMagic = 0x01021994
	var stat syscall.Statfs_t
	return syscall.Statfs(dir, &stat) == nil && stat.Type == tmpfsMagic
}

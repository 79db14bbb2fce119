package vfs

import (
	"errors"
	"runtime"
	"syscall"
)

// IsFull reports whether err means that the disk is full or the user's quota is exceeded.
func IsFull(err error) bool {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return true
	}
	const handleDiskFull, diskFull = syscall.Errno(39), syscall.Errno(112) // Windows codes; they mean something else on other systems
	return runtime.GOOS == "windows" && (errors.Is(err, handleDiskFull) || errors.Is(err, diskFull))
}

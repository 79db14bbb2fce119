package vfs

import "golang.org/x/sys/unix"

// bootID returns the kernel's unique id for the current boot, or "" if it cannot be read.
func bootID() string {
	id, err := unix.Sysctl("kern.bootsessionuuid")
	if err != nil {
		return ""
	}
	return id
}

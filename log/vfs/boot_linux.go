package vfs

import (
	"os"
	"strings"
)

// bootID returns the kernel's unique id for the current boot, or "" if it cannot be read. A container has the id of its host.
func bootID() string {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

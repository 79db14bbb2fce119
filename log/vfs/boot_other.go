//go:build !linux && !darwin

package vfs

// bootID returns "", because this system provides no id for the current boot.
func bootID() string { return "" }

//go:build !linux

package scripts

// hasSessionLeader returns false: the image exists only for Linux.
func hasSessionLeader() bool { return false }

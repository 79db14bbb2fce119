//go:build !linux

package serve

// reapOrphans does nothing: only in a Linux container is the broker process 1.
func reapOrphans() {}

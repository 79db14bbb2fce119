//go:build !linux

package hangup

func poll(uintptr) bool { return false }

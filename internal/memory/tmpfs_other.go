//go:build !linux

package memory

func isTmpfs(string) bool { return false }

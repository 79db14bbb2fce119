//go:build !linux

package tempdir

// keep does nothing, because only the cleaner of Linux respects a lock on a directory. For macOS, see roots.
func keep(string) (release func() error, err error) { return func() error { return nil }, nil }

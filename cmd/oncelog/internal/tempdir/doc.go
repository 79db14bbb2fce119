// Package tempdir creates, finds and removes the temporary directories of running brokers and pages, and keeps the
// system's cleaner of old files away from them.
//
//	tempdir.go     their names and locks, and the removal of stale ones
//	roots.go       where they are
//	keep_linux.go  the lock that systemd's cleaner respects; keep_other.go for other systems
//	watch.go       notices that their files were deleted all the same
//	owner_unix.go  whether only this user can access a directory; owner_windows.go for Windows
package tempdir

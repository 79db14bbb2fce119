// Package tempdir checks and removes the directories that running brokers and pages keep in the system's temporary
// directory.
//
//	tempdir.go     their names and locks, and the removal of stale ones
//	owner_unix.go  whether only this user can access a directory; owner_windows.go for Windows
package tempdir

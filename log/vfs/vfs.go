// Package vfs is the interface for all disk access. It has three implementations: the operating system's file system
// (OS), an in-memory one that can lose unsynced data (Mem), and one that injects faults by rule (Err).
//
// It deals only with files and directories, not with logs.
package vfs

import (
	"io"
	"io/fs"
)

// An FS is a file system. Names are paths in the form of package path/filepath. Its methods are safe for concurrent
// use. Errors are those of package os, so errors.Is(err, fs.ErrNotExist) works.
type FS interface {
	// OpenFile opens a file. It supports os.O_RDONLY, O_RDWR, O_CREATE, O_EXCL and O_TRUNC.
	OpenFile(name string, flag int, perm fs.FileMode) (File, error)
	// Rename replaces newname if it exists. The change is durable after SyncDir.
	Rename(oldname, newname string) error
	Remove(name string) error
	RemoveAll(name string) error
	// Mkdir creates a directory. It returns fs.ErrExist if the directory already exists.
	Mkdir(name string, perm fs.FileMode) error
	MkdirAll(name string, perm fs.FileMode) error
	// ReadDir lists a directory, sorted by name.
	ReadDir(name string) ([]fs.DirEntry, error)
	Stat(name string) (fs.FileInfo, error)
	// SyncDir makes the creations, renames and removals in a directory durable.
	SyncDir(name string) error
	// Lock acquires an exclusive lock file. It fails immediately if the lock is already held.
	Lock(name string) (io.Closer, error)
	// Boot returns an id of the current boot of the machine, or "" if it is unknown. As long as the id stays the same,
	// written but unsynced data is preserved, even if the process dies.
	Boot() string
}

// A File is an open file. ReadAt and WriteAt may be called concurrently.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Truncate(size int64) error
	// Sync makes the data written so far, and the size, durable.
	Sync() error
	Size() (int64, error)
	// Preallocate reserves space for n bytes at off without changing the size. A file system that cannot do so does
	// nothing and returns nil.
	Preallocate(off, n int64) error
	Name() string
}

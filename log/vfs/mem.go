package vfs

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// ErrCrashed is returned by every operation from the point set by CrashAfter until Crash is called, and permanently by
// files that were opened before a Crash.
var ErrCrashed = errors.New("vfs: crashed")

// A Mem is an in-memory file system that tracks which data is synced: file contents by File.Sync, directory entries by
// SyncDir. Crash discards the rest.
//
// One mutex guards all of it, and is held only for in-memory work.
type Mem struct {
	mu         sync.Mutex // guards the fields below
	root       *node
	locks      map[string]int // lock file -> generation that holds it
	generation int            // number of crashes
	boot       int            // number of power losses
	budget     int            // mutations left until everything fails; -1 for no limit
	torn       *tear          // cuts short the write that exceeds the budget
	crashed    bool
	capacity   int64 // maximum total size of all files; -1 for no limit
	mutations  int
	film       *film
}

// A node is a file or a directory. Its durable state is tracked separately from its current state. Mem.mu guards it.
type node struct {
	dir     map[string]*node // nil for a file
	durable map[string]*node // the directory as of its last SyncDir
	data    []byte
	undo    []undo                // changes since the last Sync, newest last
	lost    map[int64]*lostSector // by sector number
	mode    fs.FileMode
	changed time.Time
}

// An undo reverts one change of a file: it restores the size, then the bytes at off.
type undo struct {
	size int64
	off  int64
	old  []byte
}

func newDir() *node { return &node{dir: map[string]*node{}, durable: map[string]*node{}} }

// NewMem returns an empty in-memory file system.
func NewMem() *Mem {
	return &Mem{root: newDir(), locks: map[string]int{}, budget: -1, capacity: -1}
}

// split cleans a path of any operating system and returns its elements.
func split(name string) []string {
	clean := path.Clean("/" + filepath.ToSlash(name))
	if clean == "/" {
		return nil
	}
	return strings.Split(clean[1:], "/")
}

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// lookupLocked returns the node at a path, or nil if there is none.
func (m *Mem) lookupLocked(name string) *node {
	n := m.root
	for _, element := range split(name) {
		if n == nil || n.dir == nil {
			return nil
		}
		n = n.dir[element]
	}
	return n
}

// parentLocked returns the parent directory of a path and its last element. The directory is nil if it does not exist.
func (m *Mem) parentLocked(name string) (*node, string) {
	elements := split(name)
	if len(elements) == 0 {
		return nil, ""
	}
	last := len(elements) - 1
	dir := m.lookupLocked(strings.Join(elements[:last], "/"))
	if dir == nil || dir.dir == nil {
		return nil, ""
	}
	return dir, elements[last]
}

// mutateLocked counts one mutation and calls the Film callback. It returns ErrCrashed if the file system has crashed or
// the budget set by CrashAfter is used up.
func (m *Mem) mutateLocked() error {
	if m.crashed {
		return ErrCrashed
	}
	if m.budget == 0 {
		m.crashed = true
		return ErrCrashed
	}
	if m.budget > 0 {
		m.budget--
	}
	if m.film != nil {
		m.film.nextLocked(m)
	}
	m.mutations++
	return nil
}

// OpenFile opens or creates a file.
func (m *Mem) OpenFile(name string, flag int, perm fs.FileMode) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.crashed {
		return nil, pathError("open", name, ErrCrashed)
	}
	dir, base := m.parentLocked(name)
	if dir == nil {
		return nil, pathError("open", name, fs.ErrNotExist)
	}
	n := dir.dir[base]
	switch {
	case n == nil && flag&os.O_CREATE == 0:
		return nil, pathError("open", name, fs.ErrNotExist)
	case n != nil && flag&os.O_EXCL != 0:
		return nil, pathError("open", name, fs.ErrExist)
	case n != nil && n.dir != nil:
		return nil, pathError("open", name, errors.New("is a directory"))
	}
	if n == nil || flag&os.O_TRUNC != 0 && len(n.data) > 0 {
		if err := m.mutateLocked(); err != nil {
			return nil, pathError("open", name, err)
		}
	}
	if n == nil {
		n = &node{mode: perm, changed: time.Now()}
		dir.dir[base] = n
	}
	if flag&os.O_TRUNC != 0 {
		n.truncate(0)
	}
	return &memFile{fs: m, node: n, name: name, generation: m.generation}, nil
}

// Rename moves a file or directory, replacing any existing entry at newname.
func (m *Mem) Rename(oldname, newname string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	from, fromBase := m.parentLocked(oldname)
	to, toBase := m.parentLocked(newname)
	if from == nil || to == nil || from.dir[fromBase] == nil {
		return pathError("rename", oldname, fs.ErrNotExist)
	}
	if err := m.mutateLocked(); err != nil {
		return pathError("rename", oldname, err)
	}
	to.dir[toBase] = from.dir[fromBase]
	if from != to || fromBase != toBase {
		delete(from.dir, fromBase)
	}
	return nil
}

// Remove deletes a file or an empty directory.
func (m *Mem) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir, base := m.parentLocked(name)
	if dir == nil || dir.dir[base] == nil {
		return pathError("remove", name, fs.ErrNotExist)
	}
	if len(dir.dir[base].dir) > 0 {
		return pathError("remove", name, errors.New("directory not empty"))
	}
	if err := m.mutateLocked(); err != nil {
		return pathError("remove", name, err)
	}
	delete(dir.dir, base)
	return nil
}

// RemoveAll deletes a file or a directory tree. A missing one is not an error.
func (m *Mem) RemoveAll(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir, base := m.parentLocked(name)
	if dir == nil || dir.dir[base] == nil {
		return nil
	}
	if err := m.mutateLocked(); err != nil {
		return pathError("remove", name, err)
	}
	delete(dir.dir, base)
	return nil
}

// Mkdir creates a directory. Its parent must exist.
func (m *Mem) Mkdir(name string, perm fs.FileMode) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir, base := m.parentLocked(name)
	switch {
	case dir == nil:
		return pathError("mkdir", name, fs.ErrNotExist)
	case dir.dir[base] != nil:
		return pathError("mkdir", name, fs.ErrExist)
	}
	if err := m.mutateLocked(); err != nil {
		return pathError("mkdir", name, err)
	}
	dir.dir[base] = newDir()
	dir.dir[base].mode = perm
	return nil
}

// MkdirAll creates a directory and any missing parents.
func (m *Mem) MkdirAll(name string, perm fs.FileMode) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.root
	for _, element := range split(name) {
		next := n.dir[element]
		if next == nil {
			if err := m.mutateLocked(); err != nil {
				return pathError("mkdir", name, err)
			}
			next = newDir()
			next.mode = perm
			n.dir[element] = next
		}
		if next.dir == nil {
			return pathError("mkdir", name, errors.New("not a directory"))
		}
		n = next
	}
	return nil
}

// ReadDir returns the entries of a directory, sorted by name.
func (m *Mem) ReadDir(name string) ([]fs.DirEntry, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.lookupLocked(name)
	if m.crashed {
		return nil, pathError("readdir", name, ErrCrashed)
	}
	if n == nil || n.dir == nil {
		return nil, pathError("readdir", name, fs.ErrNotExist)
	}
	entries := make([]fs.DirEntry, 0, len(n.dir))
	for base, child := range n.dir {
		entries = append(entries, fs.FileInfoToDirEntry(child.info(base)))
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, nil
}

// Stat returns information about a file or directory.
func (m *Mem) Stat(name string) (fs.FileInfo, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.lookupLocked(name)
	if m.crashed {
		return nil, pathError("stat", name, ErrCrashed)
	}
	if n == nil {
		return nil, pathError("stat", name, fs.ErrNotExist)
	}
	return n.info(path.Base(filepath.ToSlash(name))), nil
}

// SyncDir makes the entries of one directory durable.
func (m *Mem) SyncDir(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.lookupLocked(name)
	if n == nil || n.dir == nil {
		return pathError("sync", name, fs.ErrNotExist)
	}
	if err := m.mutateLocked(); err != nil {
		return pathError("sync", name, err)
	}
	n.durable = maps.Clone(n.dir)
	return nil
}

// Lock acquires an exclusive lock on name, or fails with ErrLocked. Closing the result or a crash releases it.
func (m *Mem) Lock(name string) (io.Closer, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := strings.Join(split(name), "/")
	if m.crashed {
		return nil, pathError("lock", name, ErrCrashed)
	}
	if held, ok := m.locks[key]; ok && held == m.generation {
		return nil, pathError("lock", name, ErrLocked)
	}
	m.locks[key] = m.generation
	return &memLock{m, key, m.generation}, nil
}

type memLock struct {
	fs         *Mem
	key        string
	generation int
}

func (l *memLock) Close() error {
	l.fs.mu.Lock()
	defer l.fs.mu.Unlock()
	if held, ok := l.fs.locks[l.key]; ok && held == l.generation {
		delete(l.fs.locks, l.key)
	}
	return nil
}

type memInfo struct {
	name string
	size int64
	mode fs.FileMode
	time time.Time
}

func (n *node) info(name string) memInfo {
	info := memInfo{name, int64(len(n.data)), n.mode.Perm(), n.changed}
	if n.dir != nil {
		info.mode |= fs.ModeDir
	}
	return info
}

func (i memInfo) Name() string       { return i.name }
func (i memInfo) Size() int64        { return i.size }
func (i memInfo) Mode() fs.FileMode  { return i.mode }
func (i memInfo) ModTime() time.Time { return i.time }
func (i memInfo) IsDir() bool        { return i.mode.IsDir() }
func (i memInfo) Sys() any           { return nil }

package vfs

import (
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// An Op is a file system operation to which a fault rule applies.
type Op string

// The operations that rules can match.
const (
	OpOpen        Op = "open"
	OpRead        Op = "read"
	OpWrite       Op = "write"
	OpSync        Op = "sync"
	OpTruncate    Op = "truncate"
	OpPreallocate Op = "preallocate"
	OpRename      Op = "rename"
	OpRemove      Op = "remove"
	OpMkdir       Op = "mkdir"
	OpReadDir     Op = "readdir"
	OpStat        Op = "stat"
	OpSyncDir     Op = "syncdir"
)

// Errors for rules, as a Unix system reports them.
var (
	EIO    error = syscall.EIO
	ENOSPC error = syscall.ENOSPC
)

// A Rule makes matching operations fail or take longer.
type Rule struct {
	Op      Op            // "" matches every operation
	Pattern string        // matches the base name, as in filepath.Match; "" matches every name
	After   int           // number of matching operations that succeed first
	Times   int           // number of operations affected after that; 0 for all
	Delay   time.Duration // extra time that each takes; a change of the rules ends the wait
	Error   error         // the error that they return; if nil, they succeed
	Short   int           // a failing write stores this many bytes first
}

// An Err is a file system that injects errors and delays according to rules. The rules may be changed while it is in use.
type Err struct {
	fs      FS
	mu      sync.Mutex // guards the fields below
	rules   []*activeRule
	changed chan struct{} // closed and replaced when the rules change
}

type activeRule struct {
	Rule
	seen int
}

// NewErr returns a file system that wraps fs and injects faults according to rules. The first rule that fires applies.
func NewErr(fs FS, rules ...Rule) *Err {
	e := &Err{fs: fs, changed: make(chan struct{})}
	e.SetRules(rules...)
	return e
}

// SetRules replaces all fault rules, and resets their counts of matching operations.
func (e *Err) SetRules(rules ...Rule) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.rules = nil
	for _, rule := range rules {
		e.rules = append(e.rules, &activeRule{Rule: rule})
	}
	close(e.changed)
	e.changed = make(chan struct{})
}

// Changed returns a channel that is closed when the fault rules next change.
func (e *Err) Changed() <-chan struct{} {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.changed
}

// fault applies the fault rules to an operation on the file name: it sleeps for the delay of the rule that fires, and
// returns that rule and its error. It returns nil, nil if the operation should proceed.
func (e *Err) fault(op Op, name string) (*Rule, error) {
	rule, changed := e.fires(op, name)
	if rule == nil {
		return nil, nil
	}
	if rule.Delay > 0 {
		select {
		case <-time.After(rule.Delay):
		case <-changed:
		}
	}
	if rule.Error == nil {
		return nil, nil
	}
	return rule, &fs.PathError{Op: string(op), Path: name, Err: rule.Error}
}

// fires counts the operation against the matching rules and returns the first rule that fires, or nil, with a channel
// that is closed when the rules change.
func (e *Err) fires(op Op, name string) (rule *Rule, changed <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, rule := range e.rules {
		if rule.Op != "" && rule.Op != op {
			continue
		}
		if rule.Pattern != "" {
			if ok, err := filepath.Match(rule.Pattern, filepath.Base(name)); err != nil || !ok {
				continue
			}
		}
		rule.seen++
		if rule.seen > rule.After && (rule.Times == 0 || rule.seen <= rule.After+rule.Times) {
			return &rule.Rule, e.changed
		}
	}
	return nil, nil
}

func (e *Err) unlessFault(op Op, name string, do func() error) error {
	if _, err := e.fault(op, name); err != nil {
		return err
	}
	return do()
}

func (e *Err) OpenFile(name string, flag int, perm fs.FileMode) (File, error) {
	if _, err := e.fault(OpOpen, name); err != nil {
		return nil, err
	}
	f, err := e.fs.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return &errFile{f, e}, nil
}

func (e *Err) Rename(oldname, newname string) error {
	return e.unlessFault(OpRename, oldname, func() error { return e.fs.Rename(oldname, newname) })
}

func (e *Err) Remove(name string) error {
	return e.unlessFault(OpRemove, name, func() error { return e.fs.Remove(name) })
}

func (e *Err) RemoveAll(name string) error {
	return e.unlessFault(OpRemove, name, func() error { return e.fs.RemoveAll(name) })
}

func (e *Err) Mkdir(name string, perm fs.FileMode) error {
	return e.unlessFault(OpMkdir, name, func() error { return e.fs.Mkdir(name, perm) })
}

func (e *Err) MkdirAll(name string, perm fs.FileMode) error {
	return e.unlessFault(OpMkdir, name, func() error { return e.fs.MkdirAll(name, perm) })
}

func (e *Err) ReadDir(name string) ([]fs.DirEntry, error) {
	if _, err := e.fault(OpReadDir, name); err != nil {
		return nil, err
	}
	return e.fs.ReadDir(name)
}

func (e *Err) Stat(name string) (fs.FileInfo, error) {
	if _, err := e.fault(OpStat, name); err != nil {
		return nil, err
	}
	return e.fs.Stat(name)
}

func (e *Err) SyncDir(name string) error {
	return e.unlessFault(OpSyncDir, name, func() error { return e.fs.SyncDir(name) })
}

// Boot returns the boot id of the wrapped file system.
func (e *Err) Boot() string { return e.fs.Boot() }

// Lock acquires a lock file in the wrapped file system. No fault is injected.
func (e *Err) Lock(name string) (io.Closer, error) { return e.fs.Lock(name) }

type errFile struct {
	File
	fs *Err
}

func (f *errFile) ReadAt(p []byte, off int64) (int, error) {
	if _, err := f.fs.fault(OpRead, f.Name()); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}

func (f *errFile) WriteAt(p []byte, off int64) (int, error) {
	rule, err := f.fs.fault(OpWrite, f.Name())
	if err == nil {
		return f.File.WriteAt(p, off)
	}
	if short := min(rule.Short, len(p)); short > 0 {
		n, writeErr := f.File.WriteAt(p[:short], off)
		if writeErr != nil {
			return n, writeErr
		}
		return n, err
	}
	return 0, err
}

func (f *errFile) Sync() error {
	if _, err := f.fs.fault(OpSync, f.Name()); err != nil {
		if mem, ok := f.File.(*memFile); ok {
			mem.failSync()
		}
		return err
	}
	return f.File.Sync()
}

func (f *errFile) Truncate(size int64) error {
	return f.fs.unlessFault(OpTruncate, f.Name(), func() error { return f.File.Truncate(size) })
}

func (f *errFile) Preallocate(off, n int64) error {
	return f.fs.unlessFault(OpPreallocate, f.Name(), func() error { return f.File.Preallocate(off, n) })
}

package vfs

import (
	"errors"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/oncelog/oncelog/internal/iomutex"
)

// A SharedSync runs one sync on behalf of all concurrent callers, like the group commit of a database.
type SharedSync struct {
	run     func() error
	running iomutex.Mutex // held while run is running

	mu      sync.Mutex // guards the fields below
	waiting *syncRound // the round whose sync has not started yet; nil if no caller is waiting
}

// A syncRound is one run of the sync function, shared by the callers that wait for it.
type syncRound struct {
	done chan struct{}
	err  error // valid once done is closed
}

// NewSharedSync returns a SharedSync that lets concurrent callers share calls of run.
func NewSharedSync(run func() error) *SharedSync {
	return &SharedSync{run: run, running: iomutex.New()}
}

// Do blocks until a run of the sync function that started after the call has finished, and returns its error. The first
// caller to need a new run performs it. Callers that arrive while it waits for the previous run share its result.
func (s *SharedSync) Do() error {
	s.mu.Lock()
	round := s.waiting
	leads := round == nil
	if leads {
		round = &syncRound{done: make(chan struct{})}
		s.waiting = round
	}
	s.mu.Unlock()
	if !leads {
		<-round.done
		return round.err
	}
	s.running.Lock()
	s.mu.Lock()
	s.waiting = nil
	s.mu.Unlock()
	round.err = s.run()
	close(round.done)
	s.running.Unlock()
	return round.err
}

// SyncTogether runs syncs concurrently, so that the caller waits for the disk only once, and returns their joined errors.
func SyncTogether(syncs ...func() error) error {
	if len(syncs) == 0 {
		return nil
	}
	errs := make([]error, len(syncs))
	var others sync.WaitGroup
	for i, run := range syncs[1:] {
		others.Go(func() { errs[i+1] = run() })
	}
	errs[0] = syncs[0]()
	others.Wait()
	return errors.Join(errs...)
}

// ShareDirSync returns a wrapper of fsys in which concurrent SyncDir calls for dir share their syncs. Creating a
// thousand directories in dir concurrently then costs a few dozen syncs.
func ShareDirSync(fsys FS, dir string) FS {
	return &sharedDir{FS: fsys, dir: dir, sync: NewSharedSync(func() error { return fsys.SyncDir(dir) })}
}

type sharedDir struct {
	FS
	dir  string
	sync *SharedSync
}

func (s *sharedDir) SyncDir(name string) error {
	if name == s.dir {
		return s.sync.Do()
	}
	return s.FS.SyncDir(name)
}

// LastWithParent returns a wrapper of fsys in which the first successful SyncDir of dir also syncs its parent, which
// makes dir itself durable. A new directory need not be durable before any of its contents are.
func LastWithParent(fsys FS, dir string) FS { return &unsyncedDir{FS: fsys, dir: dir} }

type unsyncedDir struct {
	FS
	dir     string
	durable atomic.Bool
}

func (u *unsyncedDir) SyncDir(name string) error {
	if name == u.dir && !u.durable.Load() {
		err := SyncTogether(func() error { return u.FS.SyncDir(filepath.Dir(name)) }, func() error { return u.FS.SyncDir(name) })
		u.durable.Store(err == nil)
		return err
	}
	return u.FS.SyncDir(name)
}

package group

import (
	"context"
	"sync"
)

// groupLocks is a set of mutexes, one per group id. It serializes callers that change the same group and wait for other
// coordinators while doing so. The zero value is ready to use.
type groupLocks struct {
	mu   sync.Mutex
	held map[string]chan struct{} // by group; closed when the group is unlocked
}

// lock blocks until it has acquired the lock of a group, and returns the function that releases it.
//
// Errors: ctx's.
func (l *groupLocks) lock(ctx context.Context, group string) (unlock func(), err error) {
	for {
		busy, unlock := l.tryLock(group)
		if unlock != nil {
			return unlock, nil
		}
		select {
		case <-busy:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// tryLock acquires the lock of a group if it is free, and returns the function that releases it. Otherwise it returns
// only busy, which is closed when the lock is released.
func (l *groupLocks) tryLock(group string) (busy <-chan struct{}, unlock func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if busy := l.held[group]; busy != nil {
		return busy, nil
	}
	if l.held == nil {
		l.held = map[string]chan struct{}{}
	}
	unlocked := make(chan struct{})
	l.held[group] = unlocked
	return nil, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.held, group)
		close(unlocked)
	}
}

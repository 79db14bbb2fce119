// Package iomutex provides the mutex that oncelog may hold during disk and network I/O. docs/internals/ARCHITECTURE.md has the rules for locks.
//
// The mutex is a channel for two reasons. A caller can stop waiting when its context ends. And in a testing/synctest bubble, a
// goroutine that waits for a channel is durably blocked, so virtual time advances while the holder waits for a simulated disk; a
// goroutine that waits for a sync.Mutex would stop the clock.
//
// The package is not meant for other programs.
package iomutex

import "context"

// A Mutex is a mutual exclusion lock that may be held during I/O. Waiters acquire it in the order of their arrival. Create it with
// [New]; the zero value blocks forever.
//
// Sending on the channel locks the mutex, so a caller that also waits for other channels can lock it in a select statement.
type Mutex chan struct{}

// New returns an unlocked mutex.
func New() Mutex { return make(Mutex, 1) }

// Lock blocks until it has locked m.
func (m Mutex) Lock() { m <- struct{}{} }

// LockContext blocks until it has locked m or ctx is done. In the second case it returns ctx.Err(), and the caller does not hold m.
// If m is free and ctx is already done, either result is possible.
func (m Mutex) LockContext(ctx context.Context) error {
	select {
	case m <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// TryLock locks m if it is free, and reports whether it did.
func (m Mutex) TryLock() bool {
	select {
	case m <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock unlocks m, which must be locked. It need not be called by the goroutine that locked m.
func (m Mutex) Unlock() { <-m }

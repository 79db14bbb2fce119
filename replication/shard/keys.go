package shard

import (
	"context"
	"fmt"
	"sync"

	"github.com/oncelog/oncelog/internal/iomutex"
)

// keys holds the per-key locks of the updates of one term. The waiters for a key are served in arrival order.
type keys struct {
	mu   sync.Mutex // guards the fields below
	held map[string]*key
}

// A key is the lock of one record key.
type key struct {
	mu    iomutex.Mutex // held by the update that owns the key
	users int           // number of holders and waiters; guarded by keys.mu
}

// hold blocks until it has acquired the lock for the key name. The caller must pass the result to release.
//
// Errors: ErrBusy with the cause if ctx is done, NotCoordinator if over is closed.
func (k *keys) hold(ctx context.Context, name string, over <-chan struct{}) (*key, error) {
	slot := k.join(name)
	if slot.mu.TryLock() {
		return slot, nil
	}
	var err error
	select {
	case slot.mu <- struct{}{}:
		return slot, nil
	case <-over:
		err = errNotCoordinator("leadership ended")
	case <-ctx.Done():
		err = fmt.Errorf("%w: %w", ErrBusy, context.Cause(ctx))
	}
	k.leave(name, slot)
	return nil, err
}

// release unlocks a key that hold returned, and deletes its entry if there are no waiters.
func (k *keys) release(name string, slot *key) {
	slot.mu.Unlock()
	k.leave(name, slot)
}

func (k *keys) join(name string) *key {
	k.mu.Lock()
	defer k.mu.Unlock()
	slot := k.held[name]
	if slot == nil {
		slot = &key{mu: iomutex.New()}
		k.held[name] = slot
	}
	slot.users++
	return slot
}

func (k *keys) leave(name string, slot *key) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if slot.users--; slot.users == 0 {
		delete(k.held, name)
	}
}

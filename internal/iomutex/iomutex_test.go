package iomutex_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/internal/iomutex"
)

func TestTryLock(t *testing.T) {
	m := iomutex.New()
	if !m.TryLock() {
		t.Fatal("TryLock failed on a new mutex")
	}
	if m.TryLock() {
		t.Fatal("TryLock succeeded on a locked mutex")
	}
	m.Unlock()
	if !m.TryLock() {
		t.Fatal("TryLock failed after Unlock")
	}
}

// LockContext returns the context's error if the mutex stays locked until the deadline, and locks a free mutex. In a
// synctest bubble, the deadline can only pass if virtual time advances while a goroutine waits for the mutex.
func TestLockContextEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := iomutex.New()
		m.Lock()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := m.LockContext(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v, want the context's error", err)
		}
		m.Unlock()
		if err := m.LockContext(t.Context()); err != nil || m.TryLock() {
			t.Fatalf("LockContext did not lock a free mutex: %v", err)
		}
	})
}

func TestWaitersAreServedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := iomutex.New()
		m.Lock()
		var order []int
		for i := range 5 {
			go func() {
				m.Lock()
				defer m.Unlock()
				order = append(order, i)
			}()
			synctest.Wait()
		}
		m.Unlock()
		synctest.Wait()
		if want := []int{0, 1, 2, 3, 4}; !slices.Equal(order, want) {
			t.Errorf("got %v, want %v", order, want)
		}
	})
}

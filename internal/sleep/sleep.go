// Package sleep provides a sleep that a context can interrupt.
//
// This package is part of oncelog's implementation; docs/reference/go.md lists the packages to use.
package sleep

import (
	"context"
	"time"
)

// For waits for d and returns true, or returns false as soon as ctx ends.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

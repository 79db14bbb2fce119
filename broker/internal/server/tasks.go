package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
)

// errPanic reports that a request caused a panic, which is a bug in the broker. It closes the request's connection, and
// the process continues.
var errPanic = errors.New("panic in a request")

// panicError converts the result of recover to an error that wraps errPanic and includes the stack. It returns nil if r is nil.
func panicError(r any) error {
	if r == nil {
		return nil
	}
	if err, ok := r.(error); ok && errors.Is(err, errPanic) {
		return err // from Tasks; it already has that goroutine's stack
	}
	return fmt.Errorf("%w: %v\n%s", errPanic, r, debug.Stack())
}

// Tasks runs parts of one request in goroutines of their own. Handlers must start
// goroutines only through it: a panic in any other goroutine would end the process. Wait
// raises the panic again in the connection's goroutine, which recovers.
type Tasks struct {
	tasks sync.WaitGroup
	mu    sync.Mutex // guards err
	err   error      // the first panic
}

// Start runs part in a new goroutine. If part panics, Wait raises the panic again.
func (c *Tasks) Start(part func()) {
	c.tasks.Go(func() {
		defer func() {
			err := panicError(recover())
			c.mu.Lock()
			defer c.mu.Unlock()
			c.err = cmp.Or(c.err, err)
		}()
		part()
	})
}

// Wait blocks until all goroutines begun with Start have returned, and panics if one of them did.
func (c *Tasks) Wait() {
	c.tasks.Wait()
	if c.err != nil {
		panic(c.err)
	}
}

// Detach runs a part of a request that may outlast it. Stop cancels its context and waits for it. A panic is logged, and
// ends only that part.
func (s *Server) Detach(part func(context.Context)) {
	s.Go(func(ctx context.Context) {
		defer func() {
			if err := panicError(recover()); err != nil {
				s.cfg.Logger.Error("request failed", "error", err)
			}
		}()
		part(ctx)
	})
}

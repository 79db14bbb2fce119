package group

import (
	"context"
	"sync"
	"time"
)

// A waitLimit is a context with a timeout, like that of context.WithTimeout, but its timer starts only at the first
// call of Done or Err. A change of a group rarely has to wait, and the timer would take 6 % of the time of an offset
// commit.
type waitLimit struct {
	context.Context
	deadline time.Time

	once    sync.Once // sets the fields below
	limited context.Context
	cancel  context.CancelFunc
}

// limitWait returns a context that ends after limit, and a cancel function that the caller must call when it no longer
// needs the context.
func limitWait(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	l := &waitLimit{Context: ctx, deadline: time.Now().Add(limit)}
	if earlier, limited := ctx.Deadline(); limited && earlier.Before(l.deadline) {
		l.deadline = earlier
	}
	return l, l.release
}

// withoutLimit returns the context that limitWait has derived ctx from, or ctx if it has no such limit.
func withoutLimit(ctx context.Context) context.Context {
	if l, ok := ctx.(*waitLimit); ok {
		return withoutLimit(l.Context)
	}
	return ctx
}

func (l *waitLimit) begin() context.Context {
	l.once.Do(func() { l.limited, l.cancel = context.WithDeadline(l.Context, l.deadline) })
	return l.limited
}

func (l *waitLimit) Deadline() (time.Time, bool) { return l.deadline, true }

func (l *waitLimit) Done() <-chan struct{} { return l.begin().Done() }

func (l *waitLimit) Err() error { return l.begin().Err() }

// released is the canceled context used by a waitLimit that is released before its timer has started.
var released = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

func (l *waitLimit) release() {
	l.once.Do(func() { l.limited, l.cancel = released, func() {} })
	l.cancel()
}

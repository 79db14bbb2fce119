package server

import (
	"context"
	"time"
)

// backlogWait is how long a connection waits in total for further requests of a backlog. A read needs some time to find the
// bytes that have already arrived. The total is bounded, so that a client that sends without a pause gets out of the backlog.
const backlogWait = 50 * time.Millisecond

// A backlog tracks the requests that were already waiting on a connection when a commit on it timed out.
// Only the connection's goroutine uses it.
type backlog struct {
	marked bool          // the current request has timed out, or is one of those that were waiting
	waited time.Duration // of backlogWait
}

type backlogKey struct{}

// MarkBacklog makes InBacklog report true for the requests that wait behind the one of ctx, on its connection.
func MarkBacklog(ctx context.Context) {
	if b, ok := ctx.Value(backlogKey{}).(*backlog); ok {
		*b = backlog{marked: true}
	}
}

// InBacklog reports whether the request of ctx was waiting when MarkBacklog was called for an earlier one, or has followed
// such a request without a gap.
func InBacklog(ctx context.Context) bool {
	b, ok := ctx.Value(backlogKey{}).(*backlog)
	return ok && b.marked
}

// continueBacklog ends the backlog unless another request is waiting. It must be called before the response to the current
// request is written, because a request that the client sends after that response is not part of the backlog.
func (c *conn) continueBacklog() {
	if !c.backlog.marked || c.reader.Buffered() > 0 {
		return
	}
	began := time.Now()
	err := c.setReadDeadline(began.Add(backlogWait - c.backlog.waited))
	if err == nil {
		_, err = c.reader.Peek(1)
	}
	c.backlog.waited += time.Since(began)
	c.backlog.marked = err == nil // the next read reports any error but the deadline again
}

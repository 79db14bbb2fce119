package server

import "context"

// A backlog tracks the requests that were already waiting on a connection when a commit on it timed out.
// Only the connection's goroutine uses it.
type backlog struct {
	marked bool // the current request has timed out, or is one of those that were waiting
}

type backlogKey struct{}

// MarkBacklog makes InBacklog report true for the requests that wait behind the one of ctx, on its connection.
func MarkBacklog(ctx context.Context) {
	if b, ok := ctx.Value(backlogKey{}).(*backlog); ok {
		b.marked = true
	}
}

// InBacklog reports whether the request of ctx was waiting when MarkBacklog was called for an earlier one, or has followed
// such a request without a gap.
func InBacklog(ctx context.Context) bool {
	b, ok := ctx.Value(backlogKey{}).(*backlog)
	return ok && b.marked
}

package explain

import (
	"context"
	"time"
)

// step returns the context for one of several steps that query all brokers. It gets a fifth of the remaining time, so that a paused
// broker leaves time for the other steps, and a longer --timeout helps with a slow one. It gets at least least, or half of the
// remaining time if that is less.
func step(ctx context.Context, least time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		left := time.Until(deadline)
		least = max(min(least, left/2), left/5)
	}
	return context.WithTimeout(ctx, least)
}

package cli

import (
	"context"
	"time"
)

// GuessTime is the timeout for an address that a command has only guessed. A server that the user or a broker has
// named, or that has responded, gets the command's timeout.
const GuessTime = 2 * time.Second

// HalfTime returns half of the time until the deadline of ctx, but no less than least. It is the timeout for a server
// without which the command can go on, so that one paused broker leaves time for the others.
func HalfTime(ctx context.Context, least time.Duration) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return max(least, FindTime)
	}
	return max(least, time.Until(deadline)/2)
}

package explain

import (
	"context"
	"errors"
	"time"

	"github.com/oncelog/oncelog/testkit/internal/progress"
)

var errTimeLimit = progress.ErrTimeLimit

// withinLimit calls work, which must end with ctx, and returns its error. It returns errTimeLimit instead if ctx has ended before
// the call, or has interrupted it sooner than progress.Patience.
func withinLimit(ctx context.Context, work func() error) error {
	if ctx.Err() != nil {
		return errTimeLimit
	}
	deadline, isBounded := ctx.Deadline()
	hadLittleTime := isBounded && time.Until(deadline) < progress.Patience
	err := work()
	if hadLittleTime && errors.Is(progress.Plain(err), progress.ErrNoResponse) {
		return errTimeLimit
	}
	return err
}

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

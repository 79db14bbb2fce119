package shard

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// commitTimeout returns how long an update with ctx may wait for its commit, or 0 for no limit.
//
// Errors: REQUEST_TIMED_OUT if no time is left.
func (s *Shard[V]) commitTimeout(ctx context.Context) (time.Duration, error) {
	deadline, limited := ctx.Deadline()
	if !limited || !s.opts.LimitCommits {
		return 0, nil
	}
	if left := time.Until(deadline); left > 0 {
		return left, nil
	}
	return 0, fmt.Errorf("the time has passed before the change could be stored: %w", kerr.RequestTimedOut)
}

// A lateCommit is the error of an update whose records are in the log, but were not committed in time.
type lateCommit struct {
	end       int64  // the records are below this offset
	committed func() // Write.CommittedLate
}

func (*lateCommit) Error() string {
	return "the change is not replicated yet, but may still take effect: " + kerr.RequestTimedOut.Error()
}

func (*lateCommit) Unwrap() error { return kerr.RequestTimedOut }

// finishInBackground calls release, which unlocks the key of late, once its records are committed or t has ended. The
// next update of that key therefore decides on a view that contains them.
func (s *Shard[V]) finishInBackground(t *term[V], late *lateCommit, release func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hasEnded() {
		release()
		return
	}
	s.lateCommits.Go(func() {
		defer release()
		if !s.awaitHighWatermark(t.epoch, late.end) {
			t.end()
		} else if late.committed != nil {
			late.committed()
		}
	})
}

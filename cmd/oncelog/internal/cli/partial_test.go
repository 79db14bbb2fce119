package cli

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestRetryPartly(t *testing.T) {
	const timeout = 15 * time.Second
	for name, test := range map[string]struct {
		err          error
		lasts, takes time.Duration
		fails        bool
	}{
		"an election is waited for":         {kerr.LeaderNotAvailable, time.Second, time.Second, false},
		"a missing leader is not":           {kerr.LeaderNotAvailable, time.Hour, timeout / 5, true},
		"nor is a missing coordinator":      {kerr.CoordinatorNotAvailable, time.Hour, timeout / 5, true},
		"a loading coordinator is":          {kerr.CoordinatorLoadInProgress, 10 * time.Second, 10 * time.Second, false},
		"the rest is shown after a timeout": {kerr.NotLeaderForPartition, time.Hour, timeout, true},
		"a lasting error is not retried":    {kerr.TopicAuthorizationFailed, time.Hour, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, began, shown := &App{Client: ClientFlags{Timeout: timeout}}, time.Now(), 0
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			err := a.retryPartly(ctx, func(bool) (func() error, error) {
				show := func() error { shown++; return nil }
				if time.Since(began) < test.lasts {
					return show, test.err
				}
				return show, nil
			})
			if took := time.Since(began); took != test.takes || errors.Is(err, test.err) != test.fails || shown != 1 {
				t.Errorf("%s: %v after %v, shown %d times", name, err, took, shown)
			}
			if test.fails && ExitCode(t.Context(), err) != ExitIncomplete {
				t.Errorf("%s: exit code %d, want %d", name, ExitCode(t.Context(), err), ExitIncomplete)
			}
		})
	}
}

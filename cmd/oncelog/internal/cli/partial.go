package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/testkit/logread"
)

// A PartialRead reads what a command shows, and changes and prints nothing. show prints the result. If a part is
// missing, it returns both show and the reason.
type PartialRead func(ctx context.Context, client *kgo.Client, args []string) (show func() error, err error)

// ReadPartly returns a cobra RunE function that retries read after transient errors. If a part is still missing in the
// end, the command prints the rest, and fails with the reason and ExitIncomplete.
func (a *App) ReadPartly(read PartialRead) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := a.ChooseBootstrap(cmd.Context()); err != nil {
			return err
		}
		options := append(logread.ClientOptions(), kgo.RetryTimeoutFn(a.retryTime))
		return a.Connected(cmd.Context(), func(ctx context.Context, first *kgo.Client) error {
			return a.retryPartly(ctx, func(isRetry bool) (func() error, error) {
				// A client keeps a coordinator that does not respond, so a retry gets a new one if it can.
				if isRetry && a.ChooseBootstrap(ctx) == nil {
					if client, err := a.Dial(ctx, options...); err == nil {
						defer client.Close()
						return read(ctx, client, args)
					}
				}
				return read(ctx, first, args)
			})
		}, options...)
	}
}

// electionTime returns how long a command waits for a missing leader or coordinator before it shows the rest.
func (a *App) electionTime() time.Duration { return a.Client.Timeout / 5 }

// retryTime returns how long the client itself retries a request. It repeats one that has timed out only if any broker can serve it.
func (a *App) retryTime(key int16) time.Duration {
	if key == kmsg.Metadata.Int16() || key == kmsg.FindCoordinator.Int16() {
		return a.Client.Timeout
	}
	return a.electionTime()
}

// retryPartly calls read until it succeeds, an error is not transient, ctx is done, or a leader or coordinator is missing
// and electionTime has passed since the first error. It then shows the newest result, and returns its error.
func (a *App) retryPartly(ctx context.Context, read func(isRetry bool) (show func() error, err error)) error {
	show, err := read(false)
	failed := time.Now()
	isFinal := func() bool { return !IsTransient(err) || lacksLeader(err) && time.Since(failed) >= a.electionTime() }
	for !isFinal() && sleep.For(ctx, retryPause) {
		nextShow, next := read(true)
		saysLess := ctx.Err() != nil || IsTransient(next) && nextShow == nil && show != nil
		if next == nil || !saysLess {
			show, err = nextShow, next
		}
	}
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	if err != nil && (show != nil || lacksLeader(err)) {
		err = &exitError{ExitIncomplete, requestError{err}}
	}
	if show == nil {
		return err
	}
	return errors.Join(show(), err) // a harm that show reports decides the exit code
}

// lacksLeader reports whether err is caused by a missing leader or coordinator.
func lacksLeader(err error) bool {
	return errors.Is(err, kerr.LeaderNotAvailable) || errors.Is(err, kerr.CoordinatorNotAvailable)
}

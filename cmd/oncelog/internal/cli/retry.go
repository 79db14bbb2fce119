package cli

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sleep"
)

// retryPause is the delay before a command retries a read.
const retryPause = 250 * time.Millisecond

// failoverErrors lists the errors that brokers return while a leader or a coordinator changes. Kafka marks more errors
// as retriable, such as that for a misspelled topic, but users must see those immediately.
var failoverErrors = []error{
	kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.OffsetNotAvailable,
	kerr.CoordinatorNotAvailable, kerr.NotCoordinator, kerr.CoordinatorLoadInProgress,
	kerr.BrokerNotAvailable, kerr.ReplicaNotAvailable, kerr.NetworkException, kerr.RequestTimedOut,
}

// IsTransient reports whether err may go away after a failover: a leader or coordinator change, or a lost or refused connection.
func IsTransient(err error) bool {
	var connection *net.OpError
	return slices.ContainsFunc(failoverErrors, func(known error) bool { return errors.Is(err, known) }) ||
		kgo.IsRetryableBrokerErr(err) || errors.As(err, &connection) && connection.Op == "dial"
}

// Retry calls read, and repeats it after transient errors until --timeout has passed since the first error or ctx is
// done. It returns the last error.
func (a *App) Retry(ctx context.Context, read func() error) error {
	err := read()
	for end := time.Now().Add(a.Client.Timeout); IsTransient(err) && time.Now().Before(end) && sleep.For(ctx, retryPause); {
		if next := read(); next == nil || ctx.Err() == nil { // otherwise the earlier error is more informative
			err = next
		}
	}
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	return err
}

// ReadWithClient returns a cobra RunE function that calls do with a Kafka client, and retries it after transient
// errors. So do must change nothing, and print only after its last request.
func (a *App) ReadWithClient(do func(context.Context, *kgo.Client, []string) error, extra ...kgo.Opt) func(*cobra.Command, []string) error {
	run := a.RunWithClient(func(ctx context.Context, client *kgo.Client, args []string) error {
		return a.Retry(ctx, func() error { return do(ctx, client, args) })
	}, extra...)
	return func(cmd *cobra.Command, args []string) error {
		if err := a.ChooseBootstrap(cmd.Context()); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// ReadWithAdmin returns a cobra RunE function that calls the read-only function do with an admin client, and retries it
// after transient errors.
func (a *App) ReadWithAdmin(do func(context.Context, *kadm.Client, []string) error) func(*cobra.Command, []string) error {
	return a.ReadWithClient(func(ctx context.Context, client *kgo.Client, args []string) error {
		return do(ctx, a.AdminOf(client), args)
	})
}

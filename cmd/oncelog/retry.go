package main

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

	"github.com/oncelog/oncelog/protocol/sleep"
)

// retryPause is how long a command waits before it reads again.
const retryPause = 250 * time.Millisecond

// failoverErrors are what brokers answer while a leader or a coordinator changes. Kafka calls more errors retriable, such as that
// of a misspelled topic, which users must see at once.
var failoverErrors = []error{
	kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.OffsetNotAvailable,
	kerr.CoordinatorNotAvailable, kerr.NotCoordinator, kerr.CoordinatorLoadInProgress,
	kerr.BrokerNotAvailable, kerr.ReplicaNotAvailable, kerr.NetworkException, kerr.RequestTimedOut,
}

// isTransient says that an error may end when the cluster has replaced a broker.
func isTransient(err error) bool {
	var connection *net.OpError
	return slices.ContainsFunc(failoverErrors, func(known error) bool { return errors.Is(err, known) }) ||
		kgo.IsRetryableBrokerErr(err) || errors.As(err, &connection) && connection.Op == "dial"
}

// retry calls read again after transient errors, for --timeout from the first one or until ctx ends.
func (a *app) retry(ctx context.Context, read func() error) error {
	err := read()
	for end := time.Now().Add(a.client.timeout); isTransient(err) && time.Now().Before(end) && sleep.For(ctx, retryPause); {
		if next := read(); next == nil || ctx.Err() == nil { // else the earlier error tells more
			err = next
		}
	}
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	return err
}

// readWithClient is runWithClient for a command that changes nothing, and prints only after its last request. So it can be repeated.
func (a *app) readWithClient(do func(context.Context, *kgo.Client, []string) error, extra ...kgo.Opt) func(*cobra.Command, []string) error {
	return a.runWithClient(func(ctx context.Context, client *kgo.Client, args []string) error {
		return a.retry(ctx, func() error { return do(ctx, client, args) })
	}, extra...)
}

// readWithAdmin is readWithClient with an administration client.
func (a *app) readWithAdmin(do func(context.Context, *kadm.Client, []string) error) func(*cobra.Command, []string) error {
	return a.readWithClient(func(ctx context.Context, client *kgo.Client, args []string) error {
		return do(ctx, a.adminOf(client), args)
	})
}

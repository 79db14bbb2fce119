// Package guarantees shows at most once, at least once and exactly once with franz-go. Each version of the service writes a
// receipt for each order, and returns at its first error. docs/guides/go-guarantees.md explains them.
package guarantees

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
)

// atMostOnce commits the offset of an order before it writes the receipt.
func atMostOnce(ctx context.Context, options ...kgo.Opt) error {
	client, err := kgo.NewClient(append(options, kgo.DisableAutoCommit())...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for order := range fetches.RecordsAll() {
			if err := client.CommitRecords(ctx, order); err != nil {
				return err
			}
			if err := client.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
				return err
			}
		}
	}
}

// atLeastOnce writes the receipt before it commits the offset of the order.
func atLeastOnce(ctx context.Context, options ...kgo.Opt) error {
	client, err := kgo.NewClient(append(options, kgo.DisableAutoCommit())...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for order := range fetches.RecordsAll() {
			if err := client.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
				return err
			}
			if err := client.CommitRecords(ctx, order); err != nil {
				return err
			}
		}
	}
}

// exactlyOnce writes the receipts and commits the offsets of their orders in one transaction.
func exactlyOnce(ctx context.Context, options ...kgo.Opt) error {
	options = append(options, kgo.TransactionalID("billing"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	session, err := kgo.NewGroupTransactSession(options...)
	if err != nil {
		return err
	}
	defer session.Close()
	for {
		fetches := session.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		if err := session.Begin(); err != nil {
			return err
		}
		for order := range fetches.RecordsAll() {
			if err := session.ProduceSync(ctx, receipt(order)).FirstErr(); err != nil {
				_, abortErr := session.End(ctx, kgo.TryAbort)
				return errors.Join(err, abortErr)
			}
		}
		// If End has to abort the transaction, the session reads the same orders again.
		if _, err := session.End(ctx, kgo.TryCommit); err != nil {
			return err
		}
	}
}

func receipt(order *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: "receipts", Value: append([]byte("paid "), order.Value...)}
}

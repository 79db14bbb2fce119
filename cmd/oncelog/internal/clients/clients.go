// Package clients has helpers that franz-go leaves to its users: ending a transaction safely when responses are lost,
// reading a topic to its end, removing a dead member from its group, and noticing that a request was repeated.
package clients

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sleep"
)

// ErrUnknown reports that no response arrived, so the transaction may or may not have ended. The client can then only be closed.
var ErrUnknown = errors.New("no response, so it may have happened or not")

// retryDelay is how long EndTransaction waits before it retries.
const retryDelay = 100 * time.Millisecond

// EndTransaction commits or aborts the client's transaction, and retries until it gets a definite response. If ctx is
// done first, it returns ErrUnknown. A transaction that cannot be committed is aborted, and the error gives the reason.
// A commit whose response is lost is retried, and never followed by an abort.
func EndTransaction(ctx context.Context, client *kgo.Client, how kgo.TransactionEndTry) error {
	for {
		err := client.EndTransaction(ctx, how)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, kerr.OperationNotAttempted), errors.Is(err, kerr.TransactionAbortable):
			return errors.Join(err, client.EndTransaction(ctx, kgo.TryAbort))
		case isDefinite(err):
			return err
		}
		if !sleep.For(ctx, retryDelay) {
			return fmt.Errorf("%w: %w", ErrUnknown, err)
		}
	}
}

// isDefinite reports whether err is a final Kafka error from the coordinator, as opposed to a network error, a
// retriable error, UNKNOWN_SERVER_ERROR or CONCURRENT_TRANSACTIONS.
func isDefinite(err error) bool {
	var code *kerr.Error
	return errors.As(err, &code) && !code.Retriable && code != kerr.UnknownServerError && code != kerr.ConcurrentTransactions
}

// Read consumes a topic from its start and calls each for every data record before its partition's offset in ends. The
// options configure the connection and the isolation level.
func Read(ctx context.Context, topic string, ends map[int32]int64, each func(*kgo.Record), options ...kgo.Opt) error {
	open := map[int32]int64{} // end offsets of the partitions that are not fully read yet
	start := map[int32]kgo.Offset{}
	for partition, end := range ends {
		if end > 0 {
			open[partition] = end
			start[partition] = kgo.NewOffset().AtStart()
		}
	}
	if len(open) == 0 {
		return nil
	}
	options = append(options, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: start}), kgo.KeepControlRecords())
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for len(open) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("read %s, whose partitions end at %v and are not read to there: %w", topic, open, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			end, reading := open[r.Partition]
			if reading && r.Offset < end && !r.Attrs.IsControl() {
				each(r)
			}
			if reading && r.Offset >= end-1 {
				delete(open, r.Partition)
			}
		})
	}
	return nil
}

// Package transient repeats the steps of a start, such as the creation of a topic, while the cluster has no working controller.
package transient

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/sleep"
)

const (
	// Limit is the time after which Retry begins no further attempt. It is twice the time that one change of the metadata may take.
	Limit = time.Minute
	pause = 100 * time.Millisecond
)

// Is reports whether err is a retriable Kafka error or the timeout of one attempt. KAFKA_STORAGE_ERROR does not count, because
// a full or broken disk needs the user.
func Is(err error) bool {
	return kerr.IsRetriable(err) && !errors.Is(err, kerr.KafkaStorageError) || errors.Is(err, context.DeadlineExceeded)
}

// Retry calls attempt until Is rejects its result, ctx ends or Limit has passed, and returns the last result. An attempt that has
// failed may still take effect, so it must be safe to repeat.
func Retry(ctx context.Context, attempt func() error) error { return RetryIf(ctx, Is, attempt) }

// RetryIf is like Retry, but repeats the attempt after the errors that retriable accepts.
func RetryIf(ctx context.Context, retriable func(error) bool, attempt func() error) error {
	for began := time.Now(); ; {
		switch err := attempt(); {
		case err == nil || !retriable(err):
			return err
		case time.Since(began) >= Limit:
			return fmt.Errorf("still failing after %.0f s: %w", time.Since(began).Seconds(), err)
		case !sleep.For(ctx, pause):
			return err
		}
	}
}

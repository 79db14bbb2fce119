package broker

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
)

// alterConfigsTime limits a request that changes settings, with all its resources. It is the default of request.timeout.ms,
// because these requests have no timeout of their own.
const alterConfigsTime = 30 * time.Second

// withTimeout returns two contexts for a request that changes something within a timeout of millis. changing is for the
// changes themselves and lasts at least peerWaitTime, so that a short timeout does not hide the outcome of a change
// that has started. waiting expires with the timeout, and is for what follows a change, such as leader elections.
func withTimeout(ctx context.Context, millis int32) (changing, waiting context.Context, cancel context.CancelFunc) {
	timeout := time.Duration(millis) * time.Millisecond
	changing, stopChanging := context.WithTimeout(ctx, max(timeout, peerWaitTime))
	waiting, stopWaiting := context.WithTimeout(changing, timeout)
	return changing, waiting, func() {
		stopWaiting()
		stopChanging()
	}
}

// checkTimeout rejects a request whose timeout is zero or negative. Source: Kafka's controller, whose event queue drops
// expired events before they start.
//
// Errors: REQUEST_TIMED_OUT.
func checkTimeout(millis int32) error {
	if millis <= 0 {
		return kafkaerr.New(kerr.RequestTimedOut, "The timeout is %d ms, so nothing was changed. Set a timeout above 0.", millis)
	}
	return nil
}

// ignoreTimeout returns nil if err is context.DeadlineExceeded, and err otherwise. It is for the wait after a change:
// the change is made, and its effects follow later.
func ignoreTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}

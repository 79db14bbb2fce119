package progress

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// An UnknownTopicError is the name of a topic that a Reading cannot find.
type UnknownTopicError string

func (e UnknownTopicError) Error() string { return "topic " + string(e) + " does not exist" }

// IsTransient reports whether a request that failed with err may succeed later, for example because a broker is down or not ready.
func IsTransient(err error) bool {
	var refused *kadm.AuthError
	var code *kerr.Error
	var network *net.OpError
	var ended *kgo.ErrFirstReadEOF
	switch {
	case errors.As(err, &refused):
		return false
	case errors.As(err, &code):
		return code.Retriable
	}
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.EOF) || errors.As(err, &network) || errors.As(err, &ended) ||
		isBrokerGone(err)
}

// ErrNoResponse is what Plain makes of a timeout.
var ErrNoResponse = errors.New("the broker did not respond in time")

// ErrTimeLimit is the reason for work that had no time, or too little, because earlier work had used it.
var ErrTimeLimit = errors.New("the time limit was reached")

// Patience is how long a piece of work must have waited before its timeout counts as the broker's failure.
const Patience = time.Second

// PlainInHaste is Plain for a request that had too little time. Its timeout is ErrTimeLimit.
func PlainInHaste(err error) error {
	if err = Plain(err); errors.Is(err, ErrNoResponse) {
		return ErrTimeLimit
	}
	return err
}

// Plain returns the error of a request without the words of Go and of the client library, for a message to a user.
func Plain(err error) error {
	if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(shards.Errs) > 0 {
		err = shards.Errs[0].Err
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return ErrNoResponse
	case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed), isBrokerGone(err):
		return errors.New("the connection to the broker was lost")
	}
	return err
}

// isBrokerGone reports whether err means that a request's broker has left the client's list, or that its connection has
// died. It matches the text, because kgo exports none of these errors.
func isBrokerGone(err error) bool {
	var shards *kadm.ShardErrors
	if errors.As(err, &shards) && len(shards.Errs) > 0 {
		err = shards.Errs[0].Err
	}
	text := err.Error()
	return strings.HasSuffix(text, "did not reply with that broker in the broker list") || strings.HasSuffix(text, "unknown broker") ||
		strings.Contains(text, "the broker connection has died")
}

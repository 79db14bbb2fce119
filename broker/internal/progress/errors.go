package progress

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"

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

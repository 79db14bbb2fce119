// Package kafkaerr builds errors with a Kafka error code, for clients and for other brokers.
package kafkaerr

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol"
)

// A refusal is an error with a Kafka error code whose message is exactly text, so that it can match Kafka's wording.
type refusal struct {
	code *kerr.Error
	text string
}

func (r *refusal) Error() string { return r.text }

func (r *refusal) Unwrap() error { return r.code }

// New returns an error that wraps the Kafka error code, with the formatted text as its whole message for the client.
func New(code *kerr.Error, format string, args ...any) error {
	return &refusal{code: code, text: fmt.Sprintf(format, args...)}
}

// MaxShownName is the maximum number of bytes of a name that the log or a response quotes.
const MaxShownName = 255

// A Remote is an error in the form in which it is sent between brokers.
type Remote struct {
	Code    int16  `json:"code"`
	Message string `json:"message,omitempty"`
}

// ToRemote returns the form of err that is sent to another broker. It is zero if err is nil.
func ToRemote(err error) Remote {
	if err == nil {
		return Remote{}
	}
	return Remote{protocol.Code(err), err.Error()}
}

// Err returns the error that the broker node has sent, or nil if there was none.
func (p Remote) Err(node int32) error {
	if p.Code == 0 {
		return nil
	}
	return fmt.Errorf("node %d: %s: %w", node, p.Message, kerr.ErrorForCode(p.Code))
}

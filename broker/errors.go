package broker

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Errors that this package returns.
var (
	// ErrClosed is returned after the broker has been closed.
	ErrClosed = errors.New("broker: closed")
	// ErrConfig is wrapped by errors about invalid settings.
	ErrConfig = errors.New("settings")
	// ErrNewerFormat is returned if the data directory was written by a newer release.
	ErrNewerFormat = errors.New("broker: folder written by a newer version of oncelog")
	// ErrResetDisabled is returned by a reset while oncelog.reset.enable is off.
	ErrResetDisabled = errors.New("this broker does not allow a reset, which deletes all topics: to allow it, start the broker with oncelog.reset.enable=true")
)

// A refusal is an error with a Kafka error code whose message is exactly text, so that it can match Kafka's wording.
type refusal struct {
	code *kerr.Error
	text string
}

func (r *refusal) Error() string { return r.text }
func (r *refusal) Unwrap() error { return r.code }

// refuse returns an error that wraps the Kafka error code, with the formatted text as its whole message for the client.
func refuse(code *kerr.Error, format string, args ...any) error {
	return &refusal{code: code, text: fmt.Sprintf(format, args...)}
}

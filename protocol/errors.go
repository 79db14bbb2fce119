package protocol

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/phrase"
)

// ErrClose indicates that the connection must be closed without a response. Every error of Serve and ReadFrame, except
// io.EOF, wraps it or comes from the reader.
var ErrClose = errors.New("close the connection")

// Code returns the Kafka error code for err: 0 for nil, the code of a wrapped *kerr.Error, REQUEST_TIMED_OUT for a
// canceled or expired context, and otherwise UNKNOWN_SERVER_ERROR.
func Code(err error) int16 {
	if err == nil {
		return 0
	}
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		return known.Code
	}
	if isContextError(err) {
		return kerr.RequestTimedOut.Code
	}
	return kerr.UnknownServerError.Code
}

// Message returns the error message to send with Code(err), or nil if err is nil. The message is err's text without the
// trailing name of the code or, if nothing else remains, the code's description. The text of an error without a Kafka
// code is not disclosed to the peer. Texts are truncated at 4 KiB.
func Message(err error) *string {
	if err == nil {
		return nil
	}
	text := kerr.UnknownServerError.Description
	var known *kerr.Error
	switch {
	case errors.As(err, &known):
		text = known.Description
		// The response already contains the code.
		why := strings.TrimSuffix(strings.TrimSuffix(err.Error(), known.Error()), known.Message)
		if why = strings.TrimSuffix(why, ": "); why != "" {
			text = why
		}
	case isContextError(err):
		text = kerr.RequestTimedOut.Description
	}
	text = phrase.Shorten(text, maxMessage)
	return &text
}

// Unexpected reports whether err is non-nil and maps to UNKNOWN_SERVER_ERROR, in which case the caller should log it.
func Unexpected(err error) bool {
	return err != nil && Code(err) == kerr.UnknownServerError.Code
}

func isContextError(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

package registry

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"
)

// An apiError is an error response. Its codes and messages are those of Confluent's registry, because clients compare
// the codes, and users search for the messages. Source: Errors, Rest*Exception.
type apiError struct {
	Code    int    `json:"error_code"` // the HTTP status, optionally followed by two more digits
	Message string `json:"message"`
}

func (e *apiError) Error() string { return e.Message }

// status returns the HTTP status code of the error.
func (e *apiError) status() int {
	if e.Code > 999 {
		return e.Code / 100
	}
	return e.Code
}

func fail(code int, format string, args ...any) *apiError {
	return &apiError{code, fmt.Sprintf(format, args...)}
}

func errNoSubject(s subject) error   { return fail(40401, "Subject '%s' not found.", s) }
func errNoVersion(version int) error { return fail(40402, "Version %d not found.", version) }
func errNoID(id any) error           { return fail(40403, "Schema %v not found", id) }
func errReferenced(v *version) error {
	return fail(42206, "One or more references exist to the schema {magic=1,keytype=SCHEMA,subject=%s,version=%d}.", v.Subject, v.Version)
}

var (
	errNoSchema    = fail(40403, "Schema not found")
	errEmptySchema = fail(42201, "Empty schema")
	errTooLarge    = fail(42209, "Register operation failed because schema is too large")
	errWrongLevel  = fail(42203, "Invalid compatibility level. Valid values are none, backward, forward, full, "+
		"backward_transitive, forward_transitive, and full_transitive")
	errWrongMode      = fail(42204, "Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD.")
	errForwardSubject = fail(42204, "Forward mode only supported on global level")
)

// errorOf converts any error into the apiError that is sent to the client.
func errorOf(err error) *apiError {
	var known *apiError
	switch {
	case errors.As(err, &known):
		return known
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return fail(http.StatusUnauthorized, "%v", err)
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fail(40301, "%v", err)
	}
	return fail(50001, "Error in the backend data store: %v", err)
}

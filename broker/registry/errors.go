package registry

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The error codes of the API. Except for codeForbidden, they have the names that they have in Confluent's class Errors.
const (
	codeForbidden                              = 40301
	codeSubjectNotFound                        = 40401
	codeVersionNotFound                        = 40402
	codeSchemaNotFound                         = 40403
	codeSubjectSoftDeleted                     = 40404
	codeSubjectNotSoftDeleted                  = 40405
	codeSchemaVersionSoftDeleted               = 40406
	codeSchemaVersionNotSoftDeleted            = 40407
	codeSubjectLevelCompatibilityNotConfigured = 40408
	codeSubjectLevelModeNotConfigured          = 40409
	codeIncompatibleSchema                     = 40901
	codeInvalidSchema                          = 42201
	codeInvalidVersion                         = 42202
	codeInvalidCompatibilityLevel              = 42203
	codeInvalidMode                            = 42204
	codeOperationNotPermitted                  = 42205
	codeReferenceExists                        = 42206
	codeInvalidSubject                         = 42208
	codeSchemaTooLarge                         = 42209
	codeContextNotEmpty                        = 42211
	codeStoreError                             = 50001
	codeOperationTimeout                       = 50002
)

// An apiError is an error response. Its codes and messages are those of Confluent's registry, because clients compare
// the codes, and users search for the messages. Source: Errors, Rest*Exception.
type apiError struct {
	Code    int    `json:"error_code"` // the HTTP status, optionally followed by two more digits
	Message string `json:"message"`

	summary string // a short form of Message for the event; empty if that is short enough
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
	return &apiError{Code: code, Message: fmt.Sprintf(format, args...)}
}

func errNoSubject(s subject) error { return fail(codeSubjectNotFound, "Subject '%s' not found.", s) }
func errNoVersion(version int) error {
	return fail(codeVersionNotFound, "Version %d not found.", version)
}
func errNoID(id any) error { return fail(codeSchemaNotFound, "Schema %v not found", id) }
func errReferenced(v *version) error {
	return fail(codeReferenceExists,
		"One or more references exist to the schema {magic=1,keytype=SCHEMA,subject=%s,version=%d}.", v.Subject, v.Version)
}

var (
	errNoSchema    = fail(codeSchemaNotFound, "Schema not found")
	errEmptySchema = fail(codeInvalidSchema, "Empty schema")
	errTooLarge    = fail(codeSchemaTooLarge, "Register operation failed because schema is too large")
	errWrongLevel  = fail(codeInvalidCompatibilityLevel, "Invalid compatibility level. Valid values are none, backward, forward, full, "+
		"backward_transitive, forward_transitive, and full_transitive")
	errWrongMode      = fail(codeInvalidMode, "Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD.")
	errForwardSubject = fail(codeInvalidMode, "Forward mode only supported on global level")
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
		return fail(codeForbidden, "%v", err)
	}
	return fail(codeStoreError, "Error in the backend data store: %v", err)
}

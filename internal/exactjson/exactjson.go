// Package exactjson decodes JSON that people and their programs write, and refuses text of which it would drop or alter a part.
package exactjson

import (
	"bytes"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// exact starts from the options of encoding/json, which writes the same types: for example, a time.Duration is a number, and null
// keeps a field's default.
var exact = json.JoinOptions(jsonv1.DefaultOptionsV1(),
	json.RejectUnknownMembers(true), jsontext.AllowDuplicateNames(false), jsontext.AllowInvalidUTF8(false),
	jsonv1.ReportErrorsWithLegacySemantics(false)) // those errors do not name the field, and they rule out Verbatim for a part

// Verbatim is the option for JSON whose text is kept as it is. It allows repeated names, and strings that are not Unicode.
var Verbatim = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// ErrNoBody is the error of DecodeBody for a request with an empty body.
var ErrNoBody = errors.New("the request has no body")

// Decode decodes the one JSON value in text into v. It fails for an unknown or repeated field, for a string with invalid UTF-8 or half
// of a surrogate pair, and for text after the value. After an error, v can be partly set.
func Decode(text []byte, v any, options ...json.Options) error {
	err := json.Unmarshal(text, v, append([]json.Options{exact}, options...)...)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return syntaxError{syntax}
	}
	mismatch, ok := errors.AsType[*json.SemanticError](err) // its own text is about Go's types
	if !ok {
		return err
	}
	field := strings.TrimPrefix(string(mismatch.JSONPointer), "/")
	switch wanted := describe(mismatch.GoType); {
	case mismatch.Err == json.ErrUnknownName:
		return fmt.Errorf("unknown field %.100q", field)
	case field == "" && mismatch.Err == nil:
		return fmt.Errorf("the JSON value must be %s", wanted)
	case mismatch.Err == nil, errors.Is(mismatch.Err, strconv.ErrSyntax):
		return fmt.Errorf("field %.100q must be %s", field, wanted)
	}
	return fmt.Errorf("field %.100q: %w", field, mismatch.Err)
}

// A syntaxError has a bounded text, without the name of Go's package.
type syntaxError struct{ cause *jsontext.SyntacticError }

func (e syntaxError) Error() string {
	return fmt.Sprintf("%.300s", strings.TrimPrefix(e.cause.Error(), "jsontext: "))
}

func (e syntaxError) Unwrap() error { return e.cause }

// describe names the JSON values that can be decoded into t, which may be nil.
func describe(t reflect.Type) string {
	if t == nil {
		return "of another type"
	}
	switch zero := reflect.Zero(t); {
	case zero.CanInt(), zero.CanUint():
		return "a whole number"
	case zero.CanFloat():
		return "a number"
	case t.Kind() == reflect.Bool:
		return "true or false"
	case t.Kind() == reflect.Struct && t != reflect.TypeFor[time.Time](), t.Kind() == reflect.Map:
		return "an object"
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		return "a list"
	}
	return "a string"
}

// DecodeBody is like Decode, for the body of a request. It returns an *http.MaxBytesError if that has more than limit bytes.
func DecodeBody(r *http.Request, limit int64, v any, options ...json.Options) error {
	text, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, limit))
	switch {
	case err != nil:
		return err
	case len(text) == 0:
		return ErrNoBody
	}
	return Decode(bytes.TrimPrefix(text, []byte("\uFEFF")), v, options...) // the body can be a file as an editor has saved it
}

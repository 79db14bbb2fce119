package textfile

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"

	"github.com/oncelog/oncelog/internal/exactjson"
	"github.com/oncelog/oncelog/internal/phrase"
)

// DecodeObject decodes the JSON object on one line into v, as exactjson.Decode does.
func DecodeObject(line []byte, v any, options ...json.Options) error {
	line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\uFEFF"))) // each of several concatenated files may have a byte-order mark
	if !bytes.HasPrefix(line, []byte("{")) {
		return errors.New(`a line must be a JSON object, {"name": value, ...}`)
	}
	err := exactjson.Decode(line, v, options...)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the JSON object does not end on its line; write each object on one line")
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok && json.Valid(line[:syntax.ByteOffset]) {
		rest := phrase.Shorten(string(line[syntax.ByteOffset:]), 40)
		return fmt.Errorf("%q follows the JSON object; write each object on a line of its own", rest)
	}
	return err
}

// DecodeDocument decodes a text of at most limit bytes that contains one JSON value into v. Unknown
// fields are ignored, because a newer version may have written them. An error in a particular line
// is a *LineError.
func DecodeDocument(r io.Reader, limit int, v any) error {
	text, err := ReadAll(r, limit)
	if err != nil {
		return err
	}
	return WithLine(text, json.Unmarshal(text, v))
}

// WithLine returns err, the result of decoding text as JSON, in a *LineError if it has a position.
func WithLine(text []byte, err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return &LineError{lineBefore(text, int64(len(text))), err}
	}
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return &LineError{lineBefore(text, mismatch.Offset), err}
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return &LineError{lineBefore(text, syntax.Offset), err}
	}
	return err
}

// lineBefore returns the number of the line that contains the byte before offset.
func lineBefore(text []byte, offset int64) int {
	return 1 + bytes.Count(text[:max(0, offset-1)], []byte("\n"))
}

package textfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// DecodeObject decodes the JSON object on one line into v, which must point to a struct. The line must contain exactly
// one object, and every field must be known. Errors are in plain words, such as "offset must be a number, not text".
func DecodeObject(line []byte, v any) error {
	line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\uFEFF"))) // each of several concatenated files may have a byte-order mark
	if bytes.IndexByte(line, 0) >= 0 {
		return errors.New("the line has zero bytes, as in UTF-16 or UTF-32; save the file as UTF-8")
	}
	if !bytes.HasPrefix(line, []byte("{")) {
		return errors.New(`a line must be a JSON object, {"name": value, ...}`)
	}
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(v)
	var syntax *json.SyntaxError
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the JSON object does not end on its line; write each object on one line")
	case errors.As(err, &syntax) && line[syntax.Offset-1] >= utf8.RuneSelf: // encoding/json names only its first byte
		char, _ := utf8.DecodeRune(line[syntax.Offset-1:])
		return fmt.Errorf(`not JSON at column %d: invalid character %q; use plain quotes (") and spaces`, column(line, syntax.Offset), char)
	case errors.As(err, &syntax):
		return fmt.Errorf("not JSON at column %d: %w", column(line, syntax.Offset), err)
	case err != nil:
		dropEmbedded(err, v)
		return explain(err)
	}
	if decoder.InputOffset() < int64(len(line)) {
		return fmt.Errorf("%q follows the JSON object; write each object on a line of its own", shorten(string(line[decoder.InputOffset():])))
	}
	return nil
}

// dropEmbedded removes the names of v's embedded structs, which do not appear in JSON, from the field path in a
// *json.UnmarshalTypeError. It modifies err in place and ignores other errors.
func dropEmbedded(err error, v any) {
	var mismatch *json.UnmarshalTypeError
	if !errors.As(err, &mismatch) {
		return
	}
	for _, field := range reflect.VisibleFields(reflect.TypeOf(v).Elem()) {
		if field.Anonymous {
			mismatch.Field = strings.TrimPrefix(mismatch.Field, field.Name+".")
		}
	}
}

// DecodeDocument decodes a text that contains one JSON object, on any number of lines of at most maxLine bytes, into v,
// which must point to a struct. Unknown fields are ignored, because a newer version may have written them. An error in
// a particular line is a *LineError.
func DecodeDocument(r io.Reader, maxLine int, v any) error {
	text := &numbered{Reader: NewReader(r, maxLine)}
	decoder := json.NewDecoder(text)
	err := decoder.Decode(v)
	var mismatch *json.UnmarshalTypeError
	var syntax *json.SyntaxError
	switch {
	case errors.Is(err, io.EOF):
		return errors.New("the file is empty")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return &LineError{text.line(math.MaxInt64), errors.New("the file ends in the middle of the JSON object")}
	case errors.As(err, &mismatch):
		return &LineError{text.line(mismatch.Offset), explain(err)}
	case errors.As(err, &syntax):
		return &LineError{text.line(syntax.Offset), explain(err)}
	case err != nil:
		return explain(err)
	}
	switch _, err := decoder.Token(); {
	case errors.Is(err, io.EOF):
		return nil
	case errors.As(err, &syntax), err == nil:
		return &LineError{text.line(decoder.InputOffset() + 1), errors.New("more text follows the JSON object that begins the file")}
	default:
		return err
	}
}

// numbered is a reader that records where the lines of a text end.
type numbered struct {
	io.Reader
	read int64
	ends []int64 // the offset after each line ending
}

func (n *numbered) Read(p []byte) (int, error) {
	got, err := n.Reader.Read(p)
	for i, b := range p[:got] {
		if b == '\n' {
			n.ends = append(n.ends, n.read+int64(i)+1)
		}
	}
	n.read += int64(got)
	return got, err
}

// line returns the 1-based number of the line that contains the byte before offset.
func (n *numbered) line(offset int64) int {
	at, _ := slices.BinarySearch(n.ends, offset)
	return min(at+1, max(1, len(n.ends)))
}

// explain rewrites an error of encoding/json in plain words, without the names of Go types.
func explain(err error) error {
	var mismatch *json.UnmarshalTypeError
	var syntax *json.SyntaxError
	var moment *time.ParseError
	switch {
	case errors.As(err, &mismatch) && mismatch.Field == "":
		return fmt.Errorf("the JSON must be %s, not %s", wanted(mismatch), given(mismatch.Value))
	case errors.As(err, &mismatch):
		return fmt.Errorf("%s must be %s, not %s", mismatch.Field, wanted(mismatch), given(mismatch.Value))
	case errors.As(err, &syntax):
		return fmt.Errorf("not JSON: %w", err)
	case errors.As(err, &moment):
		return fmt.Errorf("%s is not a time such as %q", strings.Trim(moment.Value, `"`), "2006-01-02T15:04:05Z")
	}
	if strings.HasPrefix(err.Error(), "Time.UnmarshalJSON: ") { // for example, if the value is a number
		return errors.New(`a time must be text such as "2006-01-02T15:04:05Z"`)
	}
	if name, unknown := strings.CutPrefix(err.Error(), "json: unknown field "); unknown {
		return fmt.Errorf("field %s is not known", name)
	}
	return err
}

// column returns the 1-based column, in characters, of the byte offset at which decoding stopped.
func column(line []byte, offset int64) int {
	return max(1, utf8.RuneCount(line[:min(offset, int64(len(line)))]))
}

// given translates encoding/json's description of a value, such as "string", "array" or "number 1.5", into plain words
// for an error message.
func given(value string) string {
	if number, ok := strings.CutPrefix(value, "number "); ok {
		return number
	}
	switch value {
	case "string":
		return "text"
	case "bool":
		return "true or false"
	case "array":
		return "a list"
	case "object":
		return "an object"
	}
	return "a " + value
}

// wanted describes in plain words the JSON values that the Go type in e accepts, such as "a whole number".
func wanted(e *json.UnmarshalTypeError) string {
	switch kind := e.Type.Kind(); kind {
	case reflect.String:
		return "text"
	case reflect.Bool:
		return "true or false"
	case reflect.Slice, reflect.Array:
		return "a list"
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		if !strings.HasPrefix(e.Value, "number ") {
			return "a number"
		}
		if strings.ContainsAny(e.Value[len("number "):], ".eE") {
			return "a whole number"
		}
		highest := int64(math.MaxInt64) >> (64 - e.Type.Bits())
		return fmt.Sprintf("a whole number from %d to %d", -highest-1, highest)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		if !strings.HasPrefix(e.Value, "number ") {
			return "a number"
		}
		return fmt.Sprintf("a whole number from 0 to %d", uint64(math.MaxUint64)>>(64-e.Type.Bits()))
	}
	return "a number"
}

// shorten truncates s to 40 characters plus "...", so that an error message fits on a line.
func shorten(s string) string {
	const limit = 40
	if runes := []rune(s); len(runes) > limit {
		return string(runes[:limit]) + "..."
	}
	return s
}

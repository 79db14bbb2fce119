// Package consolefile recognizes files that were written for Kafka's console producers, and says how to convert them.
// Each line of such a file is one record: a value, or a key, a separator and a value.
package consolefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/oncelog/oncelog/protocol/textfile"
)

// ErrAdvice is the advice of WithAdvice.
var ErrAdvice = errors.New(`if this file is for Kafka's console producer, send it with that tool or, unless it has headers or null ` +
	`markers, with "oncelog produce TOPIC -K SEPARATOR < FILE" (for a tab: -K $'\t'; without keys: no -K). ` +
	`Then use the output of "oncelog consume TOPIC -e --json"`)

// WithAdvice adds to err, the refusal of a file, how to convert a file of the console producers, unless err already says it.
func WithAdvice(err error) error {
	if errors.Is(err, ErrAdvice) {
		return err
	}
	return fmt.Errorf("%w; %w", err, ErrAdvice)
}

// Check returns a *textfile.LineError if a reader of JSON objects would make several records of what a console producer sends
// as one. text is a file or its beginning. If the objects are in oncelog's format, and not plain values, only a tab is a sign.
func Check(text []byte, plainValues bool) error {
	lines := textfile.NewScanner(bytes.NewReader(text), len(text)+1)
	lines.TakeBytes()
	values, hasArray, isJSONLines := 0, false, true
	for lines.Scan() { // it can fail at the cut end of text, and the reader of the objects reports all other errors
		line := bytes.TrimSpace(bytes.TrimPrefix(lines.Bytes(), []byte("\uFEFF")))
		gap, rest, ok := afterFirstValue(line)
		switch {
		case len(line) == 0:
		case ok && len(rest) == 0:
			values, hasArray = values+1, hasArray || line[0] == '['
		case ok && isSeparator(gap, rest, plainValues):
			return &textfile.LineError{Line: lines.Line(), Err: WithAdvice(errKeyAndValue)}
		default:
			isJSONLines = false
		}
		if plainValues && isJSONLines && hasArray && values > 1 {
			return &textfile.LineError{Line: lines.Line(), Err: WithAdvice(errArrays)}
		}
	}
	return nil
}

var (
	errKeyAndValue = errors.New("the line has two JSON values, which may be a key and a value. If they are two records, give each a line")
	errArrays      = errors.New("a line is a JSON array, which may be one value. If its objects are the records, give each a line")
)

// isSeparator reports whether gap, the white space after the first JSON value of a line, may separate a key from the value rest.
func isSeparator(gap, rest []byte, plainValues bool) bool {
	if bytes.ContainsRune(gap, '\t') {
		return rest[0] == '{' || rest[0] == '['
	}
	return plainValues && len(gap) > 0 && json.Valid(rest)
}

// afterFirstValue returns the white space after the JSON value at the start of line, and the rest of the line. It reports
// whether line starts with a JSON value.
func afterFirstValue(line []byte) (gap, rest []byte, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(line))
	if decoder.Decode(new(json.RawMessage)) != nil {
		return nil, nil, false
	}
	after := line[decoder.InputOffset():]
	rest = bytes.TrimLeft(after, " \t")
	return after[:len(after)-len(rest)], rest, true
}

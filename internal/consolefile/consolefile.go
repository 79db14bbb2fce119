// Package consolefile recognizes the default format of Kafka's console producer for records with keys: on each line a key,
// a tab and a value.
package consolefile

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/oncelog/oncelog/internal/manual"
)

// IsKeyAndValue reports whether line is exactly two JSON values with a tab between them.
func IsKeyAndValue(line []byte) bool {
	line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\uFEFF")))
	if !bytes.ContainsRune(line, '\t') {
		return false
	}
	decoder := json.NewDecoder(bytes.NewReader(line))
	if decoder.Decode(new(json.RawMessage)) != nil {
		return false
	}
	rest := line[decoder.InputOffset():]
	return bytes.HasPrefix(bytes.TrimLeft(rest, " "), []byte("\t")) && json.Valid(rest)
}

// WithAdvice adds a link on how to convert the file to err, the refusal of a line for which IsKeyAndValue is true.
func WithAdvice(err error) error {
	const page = manual.URL + "reference/fixtures.md#files-for-kafkas-console-producer"
	return fmt.Errorf("%w. If the line is a key and a value for Kafka's console producer, see %s", err, page)
}

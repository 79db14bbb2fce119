// Package jsonschema parses and compares JSON Schemas, and checks records against them.
package jsonschema

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"unicode/utf8"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// maxValues limits the JSON values in a schema and its references. Each can take 500 bytes of memory.
const maxValues = 100_000

// A Schema is a parsed schema.
type Schema struct {
	value *ordered.Value
	root  *node
	rule  func() (*rule, error) // validates records
	check func() error
}

// Parse parses a JSON Schema. references holds the texts of other schemas, under the names that this one uses for them.
func Parse(text string, references map[string]string) (*Schema, error) {
	count := countValues(text)
	for _, text := range references {
		count += countValues(text)
	}
	if count > maxValues {
		return nil, fmt.Errorf("the schema has %d JSON values with its references; at most %d are allowed", count, maxValues)
	}
	value, err := ordered.Parse(text)
	if err != nil {
		return nil, err
	}
	others := map[string]*ordered.Value{}
	for name, text := range references {
		others[name], err = ordered.Parse(text)
		if err != nil {
			return nil, fmt.Errorf("in the reference %q: %w", name, err)
		}
	}
	x := newIndex(value, others)
	l := newLoader(x)
	s := &Schema{value: value, root: l.load(value)}
	if x.bytes > maxURLBytes {
		return nil, fmt.Errorf("the ids and references of the schema expand to more than %d MB of URLs", maxURLBytes>>20)
	}
	s.rule = sync.OnceValues(func() (*rule, error) { return compile(newIndex(value, others), new(patterns)) })
	s.check = func() error {
		_, err := compile(newIndex(value, others), nil)
		return err
	}
	return s, l.err
}

// countValues returns the number of values in a JSON text, without parsing it. Empty arrays and objects count twice.
func countValues(text string) int {
	count, inString := 1, false
	for i := 0; i < len(text); i++ {
		switch char := text[i]; {
		case char == '\\':
			i++
		case char == '"':
			inString = !inString
		case !inString && (char == ',' || char == '[' || char == '{'):
			count++
		}
	}
	return count
}

// Check returns the first error that is rejected in a new schema but tolerated in a stored one: a keyword whose value
// has the wrong type, or a pattern that is not a regular expression.
func (s *Schema) Check() error {
	return s.check()
}

// Canonical returns the text that the registry stores: the schema without white space.
func (s *Schema) Canonical() string {
	return s.value.JSON()
}

// Normalized returns the text that the registry stores for normalize=true, with the keys in alphabetical order.
func (s *Schema) Normalized() string {
	return s.value.Sorted().JSON()
}

// Formatted returns the canonical text. JSON Schema has no other formats.
func (s *Schema) Formatted(string) string {
	return s.Canonical()
}

// Decode returns the payload unchanged if it is valid JSON. As with Confluent's clients, only writers validate it
// against the schema.
func (s *Schema) Decode(payload []byte) ([]byte, error) {
	if !json.Valid(payload) {
		return nil, errors.New("the record is not valid JSON")
	}
	return payload, nil
}

// Encode validates a JSON value against the schema, and returns it unchanged.
func (s *Schema) Encode(value []byte) ([]byte, error) {
	top, err := s.rule()
	if err != nil {
		return nil, fmt.Errorf("the schema has a mistake: %w", err)
	}
	if err := json.Unmarshal(value, new(json.RawMessage)); err != nil {
		return nil, err
	}
	if !utf8.Valid(value) {
		return nil, errors.New("the record is not valid UTF-8")
	}
	record, err := ordered.Parse(string(value))
	if err != nil {
		return nil, err
	}
	return value, top.validate(record, len(value))
}

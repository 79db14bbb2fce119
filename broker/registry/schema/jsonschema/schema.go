// Package jsonschema parses and compares JSON Schemas, and checks records against them.
package jsonschema

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"unicode/utf8"

	"github.com/oncelog/oncelog/broker/registry/schema/ordered"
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

// Parse reads a schema. References are the texts of other schemas, under the names that this one uses for them.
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

// countValues returns how many values a JSON text has, without parsing it. Empty arrays and objects count twice.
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

// Check returns the first mistake that a new schema must not have, but a stored one can: a keyword whose value has the wrong type,
// or a pattern that is not a regular expression.
func (s *Schema) Check() error {
	return s.check()
}

// Canonical is the text that the registry stores: the schema without spaces.
func (s *Schema) Canonical() string {
	return s.value.JSON()
}

// Normalized is the text that the registry stores for normalize=true: its keys are in alphabetical order.
func (s *Schema) Normalized() string {
	return s.value.Sorted().JSON()
}

// Formatted is the canonical text. There are no other formats.
func (s *Schema) Formatted(string) string {
	return s.Canonical()
}

// Decode returns a record, which is JSON. As with Confluent's clients, only writers check it against the schema.
func (s *Schema) Decode(payload []byte) ([]byte, error) {
	if !json.Valid(payload) {
		return nil, errors.New("the record is not valid JSON")
	}
	return payload, nil
}

// Encode returns JSON as it is, if the schema allows it.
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

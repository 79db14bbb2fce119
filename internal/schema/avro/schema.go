// Package avro parses and compares Avro schemas, and converts records to JSON and back.
//
// The text of a schema is what Apache Avro's Java library writes, because Confluent's registry uses that.
//
//   - node.go builds the types of a schema, check.go validates a new one, print.go writes it, and compare.go compares two.
//   - encode.go and decode.go convert records, with union.go for the choice of a branch and number.go for numbers and decimals.
//     index.go prepares the types for them, and times.go formats dates.
//   - limits.go has all limits.
package avro

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// A Schema is a parsed schema.
type Schema struct {
	root     *node
	outside  []string // the full names of the types that references define
	hasTimes bool
}

// Parse parses a schema. references holds the texts of the schemas that it refers to, each after its own dependencies.
// If strict is false, invalid names, attributes and defaults are tolerated, and so is any number of fields.
func Parse(text string, references []string, strict bool) (*Schema, error) {
	s := &Schema{}
	b := &builder{types: map[string]*node{}, outlines: map[*node]string{}}
	values := 0
	for _, one := range append(slices.Clone(references), text) {
		// This also counts the characters in strings and comments, which are few.
		values += strings.Count(one, ",") + strings.Count(one, "[") + strings.Count(one, "{")
		if values > maxValues {
			return nil, fmt.Errorf("the schema has more than %d JSON values with its references", maxValues)
		}
		value, err := ordered.Commented.Parse(one)
		if err != nil {
			return nil, err
		}
		if s.root != nil && s.root.named() {
			s.outside = append(s.outside, s.root.name.full())
		}
		s.root = b.build(value, "")
	}
	if b.err != nil {
		return nil, b.err
	}
	if names := b.undefined(); len(names) > 0 {
		return nil, &undefinedError{names}
	}
	// A type is written where it is first used, so the stored text can be deeper than the one that was sent.
	if depthOf(tree(s.root, s.outside, false)) > maxDepth {
		return nil, fmt.Errorf("with each type defined at its first use, values are nested more than %d deep", maxDepth)
	}
	index(b.nodes)
	s.hasTimes = slices.ContainsFunc(b.nodes, (*node).isTime)
	if strict {
		if err := check(b.nodes); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Canonical returns the text that the registry stores.
func (s *Schema) Canonical() string {
	return printed(s.root, s.outside, false)
}

// Normalized returns the text that the registry stores for normalize=true.
func (s *Schema) Normalized() string {
	return printed(s.root, s.outside, true)
}

// Formatted returns the canonical text. With the format "resolved", referenced types are inlined.
func (s *Schema) Formatted(format string) string {
	if format == "resolved" {
		return printed(s.root, nil, false)
	}
	return s.Canonical()
}

// Identity returns the normalized text with referenced types inlined.
func (s *Schema) Identity() string {
	return printed(s.root, nil, true)
}

// Decode converts a binary record to JSON, which Encode converts back to the same value. The branch of a union is
// named, as in {"long": 5}, only if Encode would not choose it for the value alone.
func (s *Schema) Decode(payload []byte) ([]byte, error) {
	return s.decode(payload, false)
}

// DecodeWithDates is like Decode, but writes dates, times and timestamps in the form of ISO 8601, which Encode also
// accepts. It returns nil if the schema has none of these types.
func (s *Schema) DecodeWithDates(payload []byte) ([]byte, error) {
	if !s.hasTimes {
		return nil, nil
	}
	return s.decode(payload, true)
}

func (s *Schema) decode(payload []byte, dates bool) ([]byte, error) {
	d := newDecoder(payload)
	d.dates = dates
	if err := d.read(s.root); err != nil {
		return nil, err
	}
	if len(d.rest) > 0 {
		return nil, fmt.Errorf("%d bytes are left after the record", len(d.rest))
	}
	return d.out, nil
}

// Encode converts JSON to a record. The branch of a union may be named, as in {"string": "x"}, and must be if the value is ambiguous.
func (s *Schema) Encode(value []byte) ([]byte, error) {
	parsed, err := ordered.Record.Parse(string(value))
	if err != nil {
		return nil, err
	}
	e := &encoder{out: []byte{}, steps: encodeSteps + stepsPerByte*min(len(value), maxCountedBytes)}
	if err := e.write(s.root, parsed); err != nil {
		return nil, err
	}
	return e.out, nil
}

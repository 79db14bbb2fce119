// Package avro parses and compares Avro schemas, and converts records to JSON and back.
//
// The text of a schema is what Apache Avro's Java library writes, because Confluent's registry uses that.
package avro

import (
	"fmt"
	"slices"

	"github.com/twmb/avro"

	"github.com/oncelog/oncelog/broker/registry/schema/ordered"
)

// A Schema is a parsed schema.
type Schema struct {
	root    *node
	outside []string // the full names of the types that references define
	codec   *avro.Schema
	err     error // why there is no codec
}

// Parse reads a schema and the schemas that it refers to, each one after those that it needs itself.
// If not strict, it can have names and defaults that are not valid, but its records cannot be converted then.
func Parse(text string, references []string, strict bool) (*Schema, error) {
	s := &Schema{}
	b := &builder{types: map[string]*node{}}
	for _, one := range append(slices.Clone(references), text) {
		value, err := ordered.Parse(one)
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
	for full, one := range b.types {
		if one.kind == "" {
			return nil, fmt.Errorf("the type %q must have one definition", full)
		}
	}
	s.codec, s.err = avro.Parse(printed(s.root, nil, false))
	if strict && s.err != nil {
		return nil, s.err
	}
	return s, nil
}

// Canonical is the text that the registry stores.
func (s *Schema) Canonical() string {
	return printed(s.root, s.outside, false)
}

// Normalized is the text that the registry stores for normalize=true.
func (s *Schema) Normalized() string {
	return printed(s.root, s.outside, true)
}

// Formatted is the canonical text. The format "resolved" includes the types of references.
func (s *Schema) Formatted(format string) string {
	if format == "resolved" {
		return printed(s.root, nil, false)
	}
	return s.Canonical()
}

// Identity is the normalized text with the types of references.
func (s *Schema) Identity() string {
	return printed(s.root, nil, true)
}

// Decode converts a record to JSON. The branches of unions have no names.
func (s *Schema) Decode(payload []byte) ([]byte, error) {
	if s.err != nil {
		return nil, s.err
	}
	var value any
	rest, err := s.codec.Decode(payload, &value)
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%d bytes are left after the record", len(rest))
	}
	return s.codec.EncodeJSON(value)
}

// Encode converts JSON to a record. The branches of unions may have names, as in {"string": "x"}.
func (s *Schema) Encode(value []byte) ([]byte, error) {
	if s.err != nil {
		return nil, s.err
	}
	var parsed any
	if err := s.codec.DecodeJSON(value, &parsed, avro.RejectUnknownKeys()); err != nil {
		return nil, err
	}
	return s.codec.Encode(parsed)
}

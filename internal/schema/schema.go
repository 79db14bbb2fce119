// Package schema parses Avro schemas, JSON Schemas and Protobuf files, checks whether a changed schema is compatible,
// and converts records to JSON and back. All verdicts and messages are those of Confluent's registry.
//
// It uses no network and no files, and does no work at program start. Only the time limit of regular expressions uses a clock.
package schema

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/oncelog/oncelog/internal/schema/avro"
	"github.com/oncelog/oncelog/internal/schema/difference"
	"github.com/oncelog/oncelog/internal/schema/jsonschema"
	"github.com/oncelog/oncelog/internal/schema/protobuf"
)

// A Kind is the language that a schema is written in.
type Kind string

// The kinds, as the registry's API names them.
const (
	Avro     Kind = "AVRO"
	JSON     Kind = "JSON"
	Protobuf Kind = "PROTOBUF"
)

// MaxText limits the text of a schema together with those that it refers to, in bytes. A record for the topic of schemas
// has at most 1 MB.
const MaxText = 2 << 20

// A Reference identifies a version of another schema that a schema depends on.
type Reference struct {
	Name    string `json:"name"` // the name used in the schema: a type, a URL or a file
	Subject string `json:"subject"`
	Version Number `json:"version"`
}

// A Number is an integer that clients may also send as a JSON string, as scripts do.
type Number int

// UnmarshalJSON accepts an integer with or without quotes, such as 1 or "1".
func (n *Number) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(bytes.Trim(text, `"`), (*int)(n))
}

// Named is the text of a referenced schema, with the name under which it is referenced.
type Named struct {
	Name string
	Text string
}

// A Schema is a parsed schema. It is immutable and safe for concurrent use.
type Schema struct {
	Kind Kind
	language
	references *[]Named // a pointer, so that Schema stays comparable
}

// language is the interface that the package of each kind implements.
type language interface {
	// Canonical returns the text that the registry stores and serves.
	Canonical() string

	// Normalized returns the text that the registry stores for normalize=true. It is the same for two schemas that differ
	// only in insignificant details.
	Normalized() string

	// Formatted returns the text that the registry serves for the parameter `format`. For a format that the kind does not
	// support, it returns the canonical text.
	Formatted(format string) string

	// Decode converts a record to JSON. The payload is what follows the 5 bytes of magic byte and schema id.
	Decode(payload []byte) ([]byte, error)

	// Encode converts JSON to the payload of a record.
	Encode(value []byte) ([]byte, error)
	// FieldAccepts reports whether the named field of a record takes a JSON string, and whether it takes null.
	FieldAccepts(name string) (text, null bool)
}

// An Incompatibility is one reason why a reader with one schema cannot read what a writer with another schema wrote.
type Incompatibility = difference.Difference

// Parse parses and strictly validates a new schema. references must hold all its direct and indirect dependencies, each
// after its own dependencies. The error describes what is wrong and where.
func Parse(kind Kind, text string, references []Named) (*Schema, error) {
	return parse(kind, text, references, true)
}

// ParseStored parses a schema that a registry has stored. It tolerates mistakes that older registries accepted: Avro
// names with special characters, defaults that do not fit their field, JSON Schema keywords with a wrong value, and
// unknown Protobuf types.
func ParseStored(kind Kind, text string, references []Named) (*Schema, error) {
	return parse(kind, text, references, false)
}

func parse(kind Kind, text string, references []Named, strict bool) (*Schema, error) {
	size := len(text)
	texts := make([]string, 0, len(references))
	byName := map[string]string{}
	for _, reference := range references {
		size += len(reference.Text)
		texts = append(texts, reference.Text)
		byName[reference.Name] = reference.Text
	}
	if size > MaxText {
		return nil, fmt.Errorf("the schema has %d bytes with its references; at most %d are allowed", size, MaxText)
	}
	var parsed language
	var err error
	switch kind {
	case Avro:
		parsed, err = avro.Parse(text, texts, strict)
	case JSON:
		parsed, err = parseJSON(text, byName, strict)
	case Protobuf:
		if strict {
			parsed, err = protobuf.Parse(text, byName)
		} else {
			parsed, err = protobuf.ParseStored(text, byName)
		}
	default:
		err = fmt.Errorf("schemas of type %q are not supported; use AVRO, JSON or PROTOBUF", kind)
	}
	if err != nil {
		return nil, err
	}
	return &Schema{Kind: kind, language: parsed, references: &references}, nil
}

// CheckStored returns an error if a registry could not parse text again after storing it. text is the canonical or the
// normalized text of s.
func (s *Schema) CheckStored(text string) error {
	again, err := ParseStored(s.Kind, text, *s.references)
	if err != nil {
		return fmt.Errorf("the text that the registry would store cannot be parsed: %w", err)
	}
	if file, ok := again.language.(*protobuf.Schema); ok {
		return file.CheckSyntax()
	}
	return nil
}

// LegacyText returns another text that a registry can have stored for the same Protobuf input.
// It returns "" for other kinds.
func (s *Schema) LegacyText(normalize bool) string {
	if file, ok := s.language.(*protobuf.Schema); ok {
		return file.LegacyText(normalize)
	}
	return ""
}

// ResemblesLegacy reports whether s is a Protobuf schema that can be mistaken for the LegacyText of
// another schema, which lacks custom options.
func (s *Schema) ResemblesLegacy() bool {
	file, ok := s.language.(*protobuf.Schema)
	return ok && file.ResemblesLegacy()
}

// WithMessage returns a schema whose Encode writes the named message of a Protobuf file. With "", it is the first message, and the
// schema can be of any kind.
func (s *Schema) WithMessage(name string) (*Schema, error) {
	file, ok := s.language.(*protobuf.Schema)
	switch {
	case !ok && name == "":
		return s, nil
	case !ok:
		return nil, fmt.Errorf("only Protobuf schemas have messages, and this one is of type %s", s.Kind)
	}
	chosen, err := file.WithMessage(name)
	if err != nil {
		return nil, err
	}
	return &Schema{Kind: s.Kind, language: chosen, references: s.references}, nil
}

// WithMessageOf returns a schema whose Encode writes the Protobuf message that the message indexes in a stored record's
// payload identify. For other kinds, it returns s.
func (s *Schema) WithMessageOf(payload []byte) (*Schema, error) {
	file, ok := s.language.(*protobuf.Schema)
	if !ok {
		return s, nil
	}
	chosen, err := file.WithMessageOf(payload)
	if err != nil {
		return nil, err
	}
	return &Schema{Kind: s.Kind, language: chosen, references: s.references}, nil
}

// UnknownField names a field of a Protobuf record that the schema does not have, and that Decode therefore leaves out. It returns
// "" if there is none, if the payload cannot be decoded, and for other kinds.
func (s *Schema) UnknownField(payload []byte) string {
	if file, ok := s.language.(*protobuf.Schema); ok {
		return file.UnknownField(payload)
	}
	return ""
}

// DecodeWithDates is like Decode, but writes Avro's dates, times and timestamps in the form of ISO 8601, which Encode also
// accepts. It returns nil if the schema has none of these types.
func (s *Schema) DecodeWithDates(payload []byte) ([]byte, error) {
	if one, ok := s.language.(*avro.Schema); ok {
		return one.DecodeWithDates(payload)
	}
	return nil, nil
}

func parseJSON(text string, references map[string]string, strict bool) (*jsonschema.Schema, error) {
	parsed, err := jsonschema.Parse(text, references)
	if err == nil && strict {
		err = parsed.Check()
	}
	return parsed, err
}

// Identity returns a text that is equal for two schemas that the registry treats as the same. For Avro, the order of
// properties is ignored, and a reference equals the inlined type.
func (s *Schema) Identity() string {
	if one, ok := s.language.(*avro.Schema); ok {
		return one.Identity()
	}
	return s.Canonical()
}

// Backward returns the reasons why a reader with one schema cannot read data written with the other. It returns none if
// they are compatible.
func Backward(reader, writer *Schema) []Incompatibility {
	if reader.Kind != writer.Kind {
		return []Incompatibility{{Type: "SCHEMA_TYPE_CHANGED", Text: otherKind}}
	}
	switch next := reader.language.(type) {
	case *avro.Schema:
		return next.Backward(writer.language.(*avro.Schema))
	case *jsonschema.Schema:
		return next.Backward(writer.language.(*jsonschema.Schema))
	default:
		return reader.language.(*protobuf.Schema).Backward(writer.language.(*protobuf.Schema))
	}
}

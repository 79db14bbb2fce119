// Package protobuf parses and compares Protobuf files, and converts records to JSON and back.
//
// Confluent's registry only requires that each type name of a file is defined in the file, in a reference or in a built-in file.
// So parsing (source.go), resolving names (resolve.go), printing (print.go, option.go) and comparing (compare.go) work with files
// that no compiler accepts. Only records (record.go, budget.go) and custom options in descriptors (descriptor.go) require files
// that link (link.go).
package protobuf

import (
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// maxDepth limits how deep messages are nested in a record, and braces in a file.
const maxDepth = 100

// root is the name of the file that is the schema itself.
const root = "default.proto"

// A Schema is a parsed file.
type Schema struct {
	files      *fileSet
	canonical  string
	descriptor *postedDescriptor              // nil if the schema was parsed from text
	message    protoreflect.MessageDescriptor // the message that Encode writes; nil for the first one
}

// Parse parses and validates a new file, given as text or as a descriptor in base64. references holds the texts of
// other files, by their import paths.
func Parse(text string, references map[string]string) (*Schema, error) {
	s, err := ParseStored(text, references)
	if err != nil {
		return nil, err
	}
	if err := s.files.root.refusal; err != nil {
		return nil, err
	}
	return s, nil
}

// ParseStored parses a Protobuf file that a registry has stored, as text or as a descriptor in base64. references holds
// the texts of other files, by their import paths. Unlike Parse, it tolerates unknown types and other mistakes, which
// the conversion of records then reports.
func ParseStored(text string, references map[string]string) (*Schema, error) {
	posted, err := decodeDescriptor(text)
	if err != nil {
		return nil, err
	}
	if posted != nil {
		return posted.parse(references)
	}
	return parseText(text, references)
}

func parseText(text string, references map[string]string) (*Schema, error) {
	file, err := parseSource(root, text)
	if err != nil {
		return nil, err
	}
	s := &Schema{canonical: printer{Result: file.Result}.file()} // with the type names as they are written
	if s.files, err = newFileSet(file, references); err != nil {
		return nil, err
	}
	s.files.linked = sync.OnceValues(s.files.linkForRecords)
	return s, nil
}

// linked returns the linked file, which is needed to convert records. The first call links it.
func (s *Schema) linked() (*linkedFile, error) {
	return s.files.linked()
}

// Imports parses the Protobuf file text and returns the paths that it imports, except those of built-in files. name is
// the file name for error messages.
func Imports(name, text string) (paths []string, err error) {
	file, err := parseSource(name, text)
	if err != nil {
		return nil, err
	}
	for _, path := range file.FileDescriptorProto().Dependency {
		if !isBuiltIn(path) {
			paths = append(paths, path)
		}
	}
	return paths, nil
}

// Canonical returns the text that the registry stores.
func (s *Schema) Canonical() string {
	return s.canonical
}

// Normalized returns the text that the registry stores for normalize=true.
func (s *Schema) Normalized() string {
	return printer{Result: s.files.root.Result, normalized: true, files: s.files}.file()
}

// LegacyText returns another text that a registry can have stored for the same input. It lacks the
// custom options of descriptors, and the names and values of its options are not normalized.
func (s *Schema) LegacyText(normalize bool) string {
	switch {
	case s.descriptor != nil:
		return s.descriptor.legacyText(normalize)
	case normalize:
		return printer{Result: s.files.root.Result, normalized: true, legacy: true, files: s.files}.file()
	}
	return s.canonical
}

// ResemblesLegacy reports whether custom options are defined for the file but it uses none. Such a file looks like the
// LegacyText of a descriptor that does use them.
func (s *Schema) ResemblesLegacy() bool {
	return len(s.files.extensions) > 0 && !s.files.root.usesOptions
}

// CheckSyntax returns an error for a file with an edition. ParseStored accepts such a file, because it can be in the stored data.
func (s *Schema) CheckSyntax() error {
	if s.files.root.hasEdition() {
		return errEdition
	}
	return nil
}

// Formatted returns the canonical text, or for the format "serialized" a descriptor in base64.
func (s *Schema) Formatted(format string) string {
	if format == "serialized" {
		if text, err := s.files.serialize(); err == nil {
			return text
		}
	}
	return s.canonical
}

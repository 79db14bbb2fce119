// Package protobuf parses and compares Protobuf files, and converts records to JSON and back.
package protobuf

import (
	"bytes"
	"embed"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/oncelog/oncelog/protocol/lazy"
)

// maxDepth limits how deep messages are nested in a record, and braces in a file.
const maxDepth = 100

// root is the name of the file that is the schema itself.
const root = "default.proto"

// imports has the files that every schema can import, with their fields only: Google's types and those of Confluent.
//
//go:embed imports
var imports embed.FS

// A Schema is a parsed file.
type Schema struct {
	file       linker.Result
	canonical  string
	normalized string
	explicit   bool // made from a descriptor, in which each map has a message for its entries; see markEntries
}

// A loader reads a file and those that it imports.
type loader struct {
	references map[string]string // the texts of files, under the names by which files import them
	loaded     map[string]linker.File
}

// Parse reads a file. References are the texts of other files, under the names by which files import them.
func Parse(text string, references map[string]string) (*Schema, error) {
	l := &loader{references: references, loaded: map[string]linker.File{}}
	return l.load(root, text)
}

// load reads a file. The registry stores its text as it is before the types are found, and after that for normalize=true.
func (l *loader) load(name, text string) (*Schema, error) {
	handler := reporter.NewHandler(nil)
	parsed, err := l.parse(name, text, handler)
	if err != nil {
		return nil, err
	}
	s := &Schema{explicit: parsed.AST() == nil || entryOption().MatchString(text)}
	s.canonical = printer{Result: parsed}.file()
	var files linker.Files
	for _, path := range parsed.FileDescriptorProto().Dependency {
		imported, err := l.imported(path)
		if err != nil {
			return nil, fmt.Errorf("in the import %q: %w", path, err)
		}
		files = append(files, imported)
	}
	descriptor := parsed.FileDescriptorProto().ProtoReflect()
	putBack := takeCustom(descriptor)
	s.file, err = linker.Link(parsed, files, nil, handler)
	if err != nil {
		return nil, err
	}
	for _, put := range putBack {
		put()
	}
	markEntries(parsed.FileDescriptorProto().MessageType)
	s.normalized = printer{Result: parsed, normalized: true}.file()
	takeCustom(descriptor)
	_, err = options.InterpretOptionsLenient(s.file)
	return s, err
}

// parse reads the text of a file. Some clients, such as the one for Python, register a descriptor in base64 instead.
func (l *loader) parse(name, text string, handler *reporter.Handler) (parser.Result, error) {
	descriptor := &descriptorpb.FileDescriptorProto{}
	data, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	shallow := proto.UnmarshalOptions{RecursionLimit: maxDepth}
	if err == nil && len(data) > 0 && shallow.Unmarshal(data, descriptor) == nil {
		descriptor.Name = &name
		return parser.ResultWithoutAST(descriptor), nil
	}
	if tooDeep(text) {
		return nil, fmt.Errorf("braces are nested more than %d deep", maxDepth)
	}
	tree, err := parser.Parse(name, strings.NewReader(strings.TrimPrefix(text, "\ufeff")), handler)
	if err != nil {
		return nil, err
	}
	return parser.ResultFromAST(tree, !entryOption().MatchString(text), handler) // people may not write that option
}

// entryOption is in the text that the registry stores for a descriptor with a map.
var entryOption = lazy.Regexp(`\boption\s+map_entry\s*=\s*true\s*;`)

// markEntries marks the messages with that option as those for the entries of maps.
func markEntries(messages []*descriptorpb.DescriptorProto) {
	for _, one := range messages {
		markEntries(one.NestedType)
		settings := one.GetOptions().GetUninterpretedOption()
		at := slices.IndexFunc(settings, func(s *descriptorpb.UninterpretedOption) bool { return s.Name[0].GetNamePart() == "map_entry" })
		if at >= 0 {
			one.Options.UninterpretedOption = slices.Delete(settings, at, at+1)
			one.Options.MapEntry = proto.Bool(len(one.Field) == 2)
		}
	}
}

var commentsAndStrings = lazy.Regexp(`(?s)//[^\n]*|/\*.*?\*/|"(\\.|[^"\\])*"|'(\\.|[^'\\])*'`)

// tooDeep finds values in values, of which the parser takes any number. Braces in comments and strings do not count.
func tooDeep(text string) bool {
	depth := 0
	for _, char := range commentsAndStrings().ReplaceAllLiteralString(text, "") {
		switch char {
		case '{', '[', '<':
			depth++
		case '}', ']', '>':
			depth--
		}
		if depth > maxDepth {
			return true
		}
	}
	return false
}

// imported finds a file that another one imports. One that is missing is empty: files often import custom options,
// which the registry does not need.
func (l *loader) imported(path string) (linker.File, error) {
	if known, begun := l.loaded[path]; begun {
		if known == nil {
			return nil, errors.New("the files import each other")
		}
		return known, nil
	}
	text, given := l.references[path]
	if path == "google/protobuf/descriptor.proto" && !given {
		return linker.NewFileRecursive(descriptorpb.File_google_protobuf_descriptor_proto)
	}
	l.loaded[path] = nil
	if common, err := imports.ReadFile("imports/" + path); err == nil && !given {
		text = string(common)
	}
	found, err := l.load(path, text)
	if err != nil {
		return nil, err
	}
	l.loaded[path] = found.file
	return found.file, nil
}

// Canonical is the text that the registry stores.
func (s *Schema) Canonical() string {
	return s.canonical
}

// Normalized is the text that the registry stores for normalize=true.
func (s *Schema) Normalized() string {
	return s.normalized
}

// Formatted is the canonical text. The format "serialized" gives a descriptor in base64.
func (s *Schema) Formatted(format string) string {
	if format == "serialized" {
		data, err := proto.Marshal(s.file.FileDescriptorProto())
		if err == nil {
			return base64.StdEncoding.EncodeToString(data)
		}
	}
	return s.canonical
}

// Decode converts a record to JSON. The payload begins with the place of its message in the file.
func (s *Schema) Decode(payload []byte) ([]byte, error) {
	of, rest, err := s.message(payload)
	if err != nil {
		return nil, err
	}
	resolver := linker.ResolverFromFile(s.file)
	record := dynamicpb.NewMessage(of)
	err = proto.UnmarshalOptions{Resolver: resolver, RecursionLimit: maxDepth}.Unmarshal(rest, record)
	if err != nil {
		return nil, err
	}
	text, err := protojson.MarshalOptions{Resolver: resolver, EmitDefaultValues: true}.Marshal(record)
	if err != nil {
		return nil, err
	}
	var compact bytes.Buffer // the library adds spaces at random places
	err = json.Compact(&compact, text)
	return compact.Bytes(), err
}

// message finds the message of a record. The payload has the number of places, then the place in the file,
// then the one in that message, and so on. One 0 stands for the first message.
func (s *Schema) message(payload []byte) (found protoreflect.MessageDescriptor, rest []byte, err error) {
	count, rest := number(payload)
	messages := s.file.Messages()
	for i := int64(0); i == 0 || i < count; i++ {
		place := min(count, 0)
		if count > 0 {
			place, rest = number(rest)
		}
		found = s.at(messages, place)
		if found == nil {
			return nil, nil, errors.New("the schema does not have the message that the record names")
		}
		messages = found.Messages()
	}
	return found, rest, nil
}

// number reads the next number. It is -1 if the payload ends before.
func number(payload []byte) (int64, []byte) {
	next, size := binary.Varint(payload)
	if size <= 0 {
		return -1, nil
	}
	return next, payload[size:]
}

// at returns the message at a place. The messages for the entries of maps count only if the schema has them.
func (s *Schema) at(messages protoreflect.MessageDescriptors, place int64) protoreflect.MessageDescriptor {
	for i := range messages.Len() {
		one := messages.Get(i)
		if one.IsMapEntry() && !s.explicit {
			continue
		}
		if place == 0 {
			return one
		}
		place--
	}
	return nil
}

// Encode converts JSON to a record with the first message of the file.
func (s *Schema) Encode(value []byte) ([]byte, error) {
	first := []byte{0}
	of, _, err := s.message(first)
	if err != nil {
		return nil, err
	}
	record := dynamicpb.NewMessage(of)
	resolver := linker.ResolverFromFile(s.file)
	err = protojson.UnmarshalOptions{Resolver: resolver, RecursionLimit: maxDepth}.Unmarshal(value, record)
	if err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(first, record)
}

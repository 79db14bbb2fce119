package protobuf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/oncelog/oncelog/internal/lazy"
)

// maxMistakes limits the number of tolerated errors in a file.
const maxMistakes = 1000

// maxSymbols limits the size of a file with its imports, as measure counts it. A symbol can take a kilobyte of memory.
const maxSymbols = 150_000

var errTooManySymbols = fmt.Errorf("the file and its imports have more than %d punctuation marks, strings and comments", maxSymbols)

var errEdition = errors.New(`editions are not supported; use syntax = "proto3" or "proto2"`)

// A source is one parsed file.
type source struct {
	parser.Result
	mistake     error     // the first reason why a compiler rejects the file
	refusal     error     // the first reason why the registry rejects it as a new schema
	needs       []*source // the files that define its types and options
	symbols     int       // see measure
	usesOptions bool      // it uses custom options that have a definition
}

// The parser's errors have no types, so their texts classify them. All others are mistakes that Confluent's registry accepts.
var (
	// fatalError matches errors after which the parsed file lacks a part of the text.
	fatalError = lazy.Regexp(`nesting depth|one package declaration|package name |is out of range|higher than max|must use |missing field tag`)
	// refusedError matches errors that only stored files may have.
	refusedError = lazy.Regexp(`have the same tag|label 'required' is not allowed|field has no label`)
)

// parseSource parses the text of a Protobuf file without resolving its names. Non-fatal errors are recorded in the
// result instead of being returned.
func parseSource(name, text string) (*source, error) {
	symbols, depth := measure(text)
	if depth > maxDepth {
		return nil, fmt.Errorf("braces are nested more than %d deep", maxDepth)
	}
	if symbols > maxSymbols {
		return nil, errTooManySymbols
	}
	text = strings.TrimPrefix(text, "\ufeff")
	text = strings.ReplaceAll(text, "\x00", `\000`) // Confluent's registry stores this character of a string without an escape
	tree, err := parser.Parse(name, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return nil, err
	}
	s, count := &source{symbols: symbols}, 0
	classify := func(found reporter.ErrorWithPos) error {
		cause := found.Unwrap()
		// The text for a descriptor with a map has that option, and a normalized enum begins with its lowest value: see zeroFirst.
		if strings.Contains(cause.Error(), "map_entry option should not") || strings.Contains(cause.Error(), "first value of enum") {
			return nil
		}
		if count++; count > maxMistakes || fatalError().MatchString(cause.Error()) {
			return found
		}
		s.report(found, refusedError().MatchString(cause.Error()))
		return nil
	}
	s.Result, err = parser.ResultFromAST(tree, true, reporter.NewHandler(reporter.NewReporter(classify, nil)))
	syntax := s.FileDescriptorProto().GetSyntax()
	switch {
	case err != nil && !errors.Is(err, reporter.ErrInvalidSource):
		return nil, err
	case s.hasEdition():
		s.mistake, s.refusal = errEdition, errEdition
	case tree.Syntax != nil && syntax != "proto3" && tree.Syntax.Syntax.AsString() != "proto2":
		return nil, s.mistake
	}
	return s, nil
}

// report records mistake as the file's first compile error, unless it has one. If refused is set, it also records it as
// the reason to reject a new schema.
func (s *source) report(mistake error, refused bool) {
	s.mistake = cmp.Or(s.mistake, mistake)
	if refused {
		s.refusal = cmp.Or(s.refusal, mistake)
	}
}

func (s *source) hasEdition() bool { return s.FileDescriptorProto().GetSyntax() == "editions" }

func (s *source) path() string { return s.FileDescriptorProto().GetName() }

var commentsAndStrings = lazy.Regexp(`(?s)//[^\n]*|/\*.*?\*/|"(\\.|[^"\\])*"|'(\\.|[^'\\])*'`)

// measure returns the number of punctuation marks, strings and comments in a text, and its deepest nesting of brackets.
// The parser limits neither.
func measure(text string) (symbols, deepest int) {
	depth := 0
	for _, char := range commentsAndStrings().ReplaceAllLiteralString(text, `"`) {
		switch char {
		case '{', '[', '<':
			depth++
		case '}', ']', '>':
			depth--
		}
		deepest = max(deepest, depth)
		if strings.ContainsRune(`{}[]<>();,.:="`, char) {
			symbols++
		}
	}
	return symbols, deepest
}

// arrange recursively marks map entries, and returns the messages of a scope with the explicitly declared ones first,
// which is the order of a record's message indexes. fields are the scope's fields, which identify groups. Source:
// ProtobufSchema.toMessageIndexes, which counts only messages declared with the keyword "message".
func arrange(messages []*descriptorpb.DescriptorProto, fields []*descriptorpb.FieldDescriptorProto) []*descriptorpb.DescriptorProto {
	groups := map[string]bool{}
	for _, f := range fields {
		if isGroup(f) {
			groups[f.GetTypeName()] = true
		}
	}
	var declared, implied []*descriptorpb.DescriptorProto
	for _, m := range messages {
		if m.GetOptions().GetMapEntry() || groups[m.GetName()] {
			implied = append(implied, m)
		} else {
			declared = append(declared, m)
		}
		m.NestedType = arrange(m.NestedType, slices.Concat(m.Field, m.Extension))
		if removeOptions(m, func(o *descriptorpb.UninterpretedOption) bool { return o.Name[0].GetNamePart() == "map_entry" }) {
			m.Options.MapEntry = new(hasKeyAndValue(m))
		}
	}
	return append(declared, implied...)
}

// zeroFirst moves the zero value of a proto3 enum to the front, where compilers require it. It records a mistake if there is none.
func (s *source) zeroFirst(e *descriptorpb.EnumDescriptorProto) {
	if s.FileDescriptorProto().GetSyntax() != "proto3" {
		return
	}
	at := slices.IndexFunc(e.Value, func(value *descriptorpb.EnumValueDescriptorProto) bool { return value.GetNumber() == 0 })
	if at >= 0 {
		e.Value = slices.Concat(e.Value[at:at+1], e.Value[:at], e.Value[at+1:])
	} else if s.mistake == nil {
		s.mistake = reporter.Errorf(s.spanOf(e), "the first value of the enum %s must be 0 in proto3", e.GetName())
	}
}

// hasKeyAndValue reports whether a message has the fields of a map's entry.
func hasKeyAndValue(m *descriptorpb.DescriptorProto) bool {
	if len(m.Field) != 2 {
		return false
	}
	key, value := m.Field[0], m.Field[1]
	validKey := key.TypeName == nil && !slices.Contains([]string{"float", "double", "bytes"}, typeOf(key))
	return validKey && key.GetNumber() == 1 && value.GetNumber() == 2 && !isRepeated(key) && !isRepeated(value) && !isGroup(value)
}

func isGroup(f *descriptorpb.FieldDescriptorProto) bool {
	return f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP
}

func isRepeated(f *descriptorpb.FieldDescriptorProto) bool {
	return f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED
}

// visit calls f for a file and for each of its elements. The scope is the full name of the innermost message or of the package,
// with a leading dot. A message is its own scope.
func visit(file *descriptorpb.FileDescriptorProto, f func(scope string, element proto.Message)) {
	var walk func(scope string, m protoreflect.Message)
	walk = func(scope string, m protoreflect.Message) {
		if message, ok := m.Interface().(*descriptorpb.DescriptorProto); ok {
			scope += "." + message.GetName()
		}
		f(scope, m.Interface())
		fields := m.Descriptor().Fields()
		for i := range fields.Len() {
			if field := fields.Get(i); field.IsList() && field.Message() != nil {
				children := m.Get(field).List()
				for j := range children.Len() {
					walk(scope, children.Get(j).Message())
				}
			}
		}
	}
	walk(strings.TrimSuffix("."+file.GetPackage(), "."), file.ProtoReflect())
}

// optionsOf returns the options of an element, or nil.
func optionsOf(element proto.Message) protoreflect.Message {
	m := element.ProtoReflect()
	field := m.Descriptor().Fields().ByName("options")
	if field == nil || !m.Has(field) {
		return nil
	}
	return m.Get(field).Message()
}

// writtenOptions returns the uninterpreted options of an options message, as the parser has left them. options may be nil.
func writtenOptions(options protoreflect.Message) []*descriptorpb.UninterpretedOption {
	if options == nil {
		return nil
	}
	return options.Interface().(interface {
		GetUninterpretedOption() []*descriptorpb.UninterpretedOption
	}).GetUninterpretedOption()
}

// removeOptions removes the uninterpreted options of an element for which remove returns true, and reports whether it removed any.
func removeOptions(element proto.Message, remove func(*descriptorpb.UninterpretedOption) bool) bool {
	options := optionsOf(element)
	all := writtenOptions(options)
	if !slices.ContainsFunc(all, remove) {
		return false
	}
	field := options.Descriptor().Fields().ByName("uninterpreted_option")
	options.Clear(field)
	for _, one := range all {
		if !remove(one) {
			options.Mutable(field).List().Append(protoreflect.ValueOfMessage(one.ProtoReflect()))
		}
	}
	return true
}

package protobuf

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

// A postedDescriptor is a file as some clients register it, such as the one for Python: a FileDescriptorProto in base64.
type postedDescriptor struct {
	data       []byte
	file       *descriptorpb.FileDescriptorProto // its custom options are unknown fields
	plainText  string                            // without custom options
	plain      *Schema                           // of that text
	hasOptions bool                              // custom ones
}

// decodeDescriptor decodes text as a base64 FileDescriptorProto. It returns nil and no error if text is not a descriptor.
func decodeDescriptor(text string) (*postedDescriptor, error) {
	d := &postedDescriptor{file: &descriptorpb.FileDescriptorProto{}}
	var err error
	d.data, err = base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	shallow := proto.UnmarshalOptions{RecursionLimit: maxDepth, Resolver: &protoregistry.Types{}}
	if err != nil || len(d.data) == 0 || shallow.Unmarshal(d.data, d.file) != nil {
		return nil, nil
	}
	if longestName(d.file.MessageType)+len(d.file.GetPackage()) > maxName {
		return nil, errLongName
	}
	visit(d.file, func(scope string, element proto.Message) {
		if set := optionsOf(element); set != nil && len(set.GetUnknown()) > 0 {
			d.hasOptions = true
		}
		if m, ok := element.(*descriptorpb.DescriptorProto); ok {
			for _, f := range m.Field {
				if at := int(f.GetOneofIndex()); f.OneofIndex != nil && (at < 0 || at >= len(m.OneofDecl)) {
					err = fmt.Errorf("the field %s.%s is in oneof %d, which the descriptor does not have", scope[1:], f.GetName(), at)
				}
			}
		}
	})
	if err != nil {
		return nil, err
	}
	keepIndexes(d.file.MessageType, d.file.Extension)
	d.plainText = printer{Result: parser.ResultWithoutAST(d.file), legacy: true}.file()
	return d, nil
}

// keepIndexes turns each group that precedes a message of its scope into an ordinary field, in all nested scopes too. The
// records of a descriptor count a group's message in their indexes, but those of a text count only the keyword "message".
// So the text must declare that message at its place, although it then cannot read the group's content. Source:
// ProtobufSchema.toMessage, which does this with all groups.
func keepIndexes(messages []*descriptorpb.DescriptorProto, fields []*descriptorpb.FieldDescriptorProto) {
	groups := map[string]*descriptorpb.FieldDescriptorProto{}
	for _, f := range fields {
		if isGroup(f) {
			groups[shortTypeOf(f)] = f
		}
	}
	precedesMessage := false
	for _, m := range slices.Backward(messages) {
		if group := groups[m.GetName()]; group == nil {
			precedesMessage = precedesMessage || !m.GetOptions().GetMapEntry()
		} else if precedesMessage {
			group.Type = descriptorpb.FieldDescriptorProto_TYPE_MESSAGE.Enum()
		}
		keepIndexes(m.NestedType, slices.Concat(m.Field, m.Extension))
	}
}

// parse converts the descriptor to Protobuf text and parses that. A descriptor has only the numbers of custom options,
// so it first parses the text without them to find their definitions.
func (d *postedDescriptor) parse(references map[string]string) (_ *Schema, err error) {
	if d.plain, err = parseText(d.plainText, references); err != nil {
		return nil, err
	}
	file := d.file
	if d.hasOptions {
		file = &descriptorpb.FileDescriptorProto{}
		named := proto.UnmarshalOptions{RecursionLimit: maxDepth, AllowPartial: true, Resolver: d.plain.files.optionTypes()}
		if err := named.Unmarshal(d.data, file); err != nil {
			return nil, fmt.Errorf("a custom option does not fit its definition: %w", err)
		}
		keepIndexes(file.MessageType, file.Extension)
	}
	full := d.plain
	if text := (printer{Result: parser.ResultWithoutAST(file)}).file(); text != d.plainText {
		if full, err = parseText(text, references); err != nil {
			return nil, err
		}
	}
	s := *full
	s.descriptor = d
	return &s, nil
}

func (d *postedDescriptor) legacyText(normalize bool) string {
	switch {
	case !normalize:
		return d.plainText
	case d.file.GetSyntax() == "proto2":
		return "syntax = \"proto2\";\n" + d.plain.LegacyText(true)
	}
	return d.plain.LegacyText(true)
}

// optionTypes returns the definitions of custom options. A file that does not compile defines none.
func (s *fileSet) optionTypes() *protoregistry.Types {
	l := s.newLinking(false)
	defining := map[*source]bool{}
	for _, one := range s.extensions {
		defining[one.file] = true
	}
	for _, file := range s.all {
		if defining[file] {
			_, _ = l.link(file) // the registry accepts such a file, as it accepts options without a definition
		}
	}
	return l.types
}

// serialize returns the descriptor of the root file in base64. It includes custom options if the files compile with them.
func (s *fileSet) serialize() (string, error) {
	c := s.copyForDescriptor(true)
	if _, err := s.newLinking(false).linkCopy(s.root, c); err != nil {
		c = s.copyForDescriptor(false)
		if _, err = s.newLinking(false).linkCopy(s.root, c); err != nil {
			c = s.copyForDescriptor(false)
			_, err = options.InterpretUnlinkedOptions(c.Result)
		}
		if err != nil {
			return "", err
		}
	}
	c.markEntries()
	visit(c.FileDescriptorProto(), func(_ string, element proto.Message) {
		removeOptions(element, func(*descriptorpb.UninterpretedOption) bool { return true })
	})
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(c.FileDescriptorProto())
	return base64.StdEncoding.EncodeToString(data), err
}

// copyForDescriptor returns a copy of the root file to serialize, with its custom options if customOptions is set. As
// in Confluent's descriptors, a field has a json_name only if the text has that option.
func (s *fileSet) copyForDescriptor(customOptions bool) *fileCopy {
	c := s.copyOf(s.root, customOptions)
	visit(c.FileDescriptorProto(), func(_ string, element proto.Message) {
		if f, ok := element.(*descriptorpb.FieldDescriptorProto); ok {
			f.JsonName = nil
		}
	})
	return c
}

package protobuf

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// A linking links copies of the files in a set, as a compiler does.
type linking struct {
	files *fileSet
	// forRecords is false if the files describe options. Maps then stay lists of entries, which keep their order.
	forRecords bool
	linked     map[*source]linker.File // nil while a file is being linked
	types      *protoregistry.Types
}

func (s *fileSet) newLinking(forRecords bool) *linking {
	return &linking{files: s, forRecords: forRecords, linked: map[*source]linker.File{}, types: &protoregistry.Types{}}
}

// A linkedFile is a linked file with the types needed to convert records.
type linkedFile struct {
	protoreflect.FileDescriptor
	types *protoregistry.Types // of the file and all its imports, for extensions and Any
}

func (s *fileSet) linkForRecords() (*linkedFile, error) {
	l := s.newLinking(true)
	file, err := l.link(s.root)
	if err != nil {
		return nil, fmt.Errorf("the schema does not compile: %w", err)
	}
	// A file that only re-exports another one uses that file's messages. Source: ProtobufSchema.effectiveFile.
	if imports := file.Imports(); file.Messages().Len()+file.Enums().Len() == 0 && imports.Len() == 1 && imports.Get(0).IsPublic {
		return &linkedFile{imports.Get(0).FileDescriptor, l.types}, nil
	}
	return &linkedFile{file, l.types}, nil
}

// link returns the linked form of a Protobuf file, without its custom options, and registers its messages and
// extensions in l.types. It caches the result, and fails on an import cycle.
func (l *linking) link(file *source) (linked linker.File, err error) {
	if known, begun := l.linked[file]; begun {
		if known == nil {
			return nil, errors.New("the files import each other")
		}
		return known, nil
	}
	l.linked[file] = nil
	if file.AST() == nil {
		linked, err = linker.NewFileRecursive(descriptorpb.File_google_protobuf_descriptor_proto)
	} else {
		linked, err = l.linkCopy(file, l.files.copyOf(file, false))
	}
	if err != nil {
		return nil, err
	}
	l.linked[file] = linked
	return linked, walk.Descriptors(linked, func(d protoreflect.Descriptor) error {
		if message, ok := d.(protoreflect.MessageDescriptor); ok {
			return l.types.RegisterMessage(dynamicpb.NewMessageType(message))
		}
		if field, ok := d.(protoreflect.FieldDescriptor); ok && field.IsExtension() {
			return l.types.RegisterExtension(dynamicpb.NewExtensionType(field))
		}
		return nil
	})
}

// A fileCopy is a file that the linker may change.
type fileCopy struct {
	parser.Result
	imports []*source
	entries []*descriptorpb.DescriptorProto // of maps; they are unmarked, because the linker rejects explicitly declared map entries
}

func (c *fileCopy) markEntries() {
	for _, m := range c.entries {
		m.Options.MapEntry = new(true)
	}
}

// copyOf returns a copy of a file for the linker. The copy imports the files that it uses, and no missing file. If
// customOptions is set, it keeps the custom options that have a definition; all others are removed.
func (s *fileSet) copyOf(file *source, customOptions bool) *fileCopy {
	c := &fileCopy{Result: parser.Clone(file.Result)}
	descriptor := c.FileDescriptorProto()
	visit(descriptor, func(_ string, element proto.Message) {
		removeOptions(element, func(o *descriptorpb.UninterpretedOption) bool {
			return o.Name[0].GetIsExtension() && (!customOptions || s.extensions[o.Name[0].GetNamePart()] == nil)
		})
		if m, ok := element.(*descriptorpb.DescriptorProto); ok && m.GetOptions().GetMapEntry() {
			m.Options.MapEntry = nil
			c.entries = append(c.entries, m)
		}
	})
	public := s.publicImports(file)
	descriptor.Dependency = nil
	descriptor.PublicDependency = nil
	descriptor.WeakDependency = nil
	c.imports = s.importsOf(file)
	for i, imported := range c.imports {
		descriptor.Dependency = append(descriptor.Dependency, imported.path())
		if slices.Contains(public, imported) {
			descriptor.PublicDependency = append(descriptor.PublicDependency, int32(i))
		}
	}
	return c
}

func (s *fileSet) publicImports(file *source) (found []*source) {
	descriptor := file.FileDescriptorProto()
	for _, i := range descriptor.PublicDependency {
		if imported := s.byPath[descriptor.Dependency[i]]; imported != nil {
			found = append(found, imported)
		}
	}
	return found
}

// importsOf returns the imports of a file that exist, and then the files that it uses without importing them.
func (s *fileSet) importsOf(file *source) (found []*source) {
	visible := map[*source]bool{}
	var see func(*source)
	see = func(imported *source) {
		if !visible[imported] {
			visible[imported] = true
			for _, next := range s.publicImports(imported) {
				see(next)
			}
		}
	}
	for _, path := range file.FileDescriptorProto().Dependency {
		if imported := s.byPath[path]; imported != nil && !slices.Contains(found, imported) {
			found = append(found, imported)
			see(imported)
		}
	}
	for _, needed := range file.needs {
		if !visible[needed] {
			found = append(found, needed)
		}
	}
	return found
}

// linkCopy links the copy of a file, and interprets its options.
func (l *linking) linkCopy(file *source, c *fileCopy) (linker.File, error) {
	if file.mistake != nil {
		return nil, file.mistake
	}
	var imports linker.Files
	for _, imported := range c.imports {
		linked, err := l.link(imported)
		if err != nil {
			return nil, fmt.Errorf("in the import %q: %w", imported.path(), err)
		}
		imports = append(imports, linked)
	}
	linked, err := linker.Link(c.Result, imports, nil, reporter.NewHandler(nil))
	if err != nil {
		return nil, err
	}
	if _, err := options.InterpretOptionsLenient(linked); err != nil {
		return nil, err
	}
	if l.forRecords {
		c.markEntries()
		separateJSONNames(c.FileDescriptorProto().MessageType)
	}
	return linked, nil
}

// separateJSONNames sets the JSON names of a message's fields to their Protobuf names if two fields would have the same
// JSON key, which proto2 allows. It also processes nested messages.
func separateJSONNames(messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		separateJSONNames(m.NestedType)
		keys := map[string]bool{}
		for _, f := range m.Field {
			keys[f.GetJsonName()] = true
		}
		if len(keys) < len(m.Field) {
			for _, f := range m.Field {
				f.JsonName = f.Name
			}
		}
	}
}

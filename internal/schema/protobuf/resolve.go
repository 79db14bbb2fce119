package protobuf

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
)

// maxName limits the full name of a message, which each of its elements repeats.
const maxName = 1000

// ErrUnknownType is wrapped in the error for a type that neither the file nor a reference defines.
var ErrUnknownType = errors.New("unknown type")

var errLongName = fmt.Errorf("the full name of a message has more than %d characters", maxName)

// builtIn contains the files that every schema can use, with their fields only: Google's types and those of Confluent.
//
//go:embed imports
var builtIn embed.FS

// descriptorFile is the one built-in file that comes from the library.
const descriptorFile = "google/protobuf/descriptor.proto"

func isBuiltIn(path string) bool {
	info, err := fs.Stat(builtIn, "imports/"+path)
	return path == descriptorFile || err == nil && !info.IsDir()
}

// A symbol is a message, an enum or an extension.
type symbol struct {
	name      string // the full name, with a leading dot
	file      *source
	message   *descriptorpb.DescriptorProto
	extension *descriptorpb.FieldDescriptorProto
}

// A fileSet is a root file with all the files that it can use. It does not change after newFileSet.
type fileSet struct {
	root       *source
	references map[string]string
	byPath     map[string]*source // without the root
	all        []*source
	types      map[string]*symbol
	extensions map[string]*symbol
	symbols    int                         // of all files
	linked     func() (*linkedFile, error) // calls linkForRecords once
	hasBuiltIn bool                        // all built-in files are loaded
}

// newFileSet returns the set of file, its imports and its references. It replaces the names of types and options in all
// of them with full names. A name that cannot be resolved is no error here; it is recorded in file.refusal.
func newFileSet(file *source, references map[string]string) (*fileSet, error) {
	s := &fileSet{
		root: file, references: references, byPath: map[string]*source{}, types: map[string]*symbol{}, extensions: map[string]*symbol{},
	}
	if err := s.add(file); err != nil {
		return nil, err
	}
	for _, path := range slices.Sorted(maps.Keys(references)) {
		if err := s.load(path); err != nil { // no file imports it, and a stored schema can have such a reference
			file.refusal = err
		}
	}
	for i := 0; i < len(s.all); i++ { // resolving can load built-in files
		s.resolve(s.all[i])
	}
	return s, nil
}

// load parses the reference or built-in file at path and adds it to the set, unless it is already there. Other paths
// are ignored: files often import custom options, which the registry does not need.
func (s *fileSet) load(path string) error {
	text, given := s.references[path]
	switch {
	case s.byPath[path] != nil || !given && !isBuiltIn(path):
		return nil
	case !given && path == descriptorFile:
		descriptor := protodesc.ToFileDescriptorProto(descriptorpb.File_google_protobuf_descriptor_proto)
		s.byPath[path] = &source{Result: parser.ResultWithoutAST(descriptor)}
		return s.add(s.byPath[path])
	case !given:
		content, err := builtIn.ReadFile("imports/" + path)
		if err != nil {
			return err
		}
		text = string(content)
	case s.symbols > maxSymbols:
		return errTooManySymbols
	}
	file, err := parseImport(path, text)
	if err == nil {
		s.byPath[path] = file
		err = s.add(file)
	}
	if err != nil {
		return fmt.Errorf("in the import %q: %w", path, err)
	}
	return nil
}

// parseImport parses an imported file, which can be a descriptor in base64.
func parseImport(path, text string) (*source, error) {
	posted, err := decodeDescriptor(text)
	if err != nil {
		return nil, err
	}
	if posted != nil {
		text = posted.plainText
	}
	return parseSource(path, text)
}

// add adds a file to the set, records its symbols, and loads its imports. The first definition of a name wins.
func (s *fileSet) add(file *source) error {
	if s.symbols += file.symbols; s.symbols > maxSymbols {
		return errTooManySymbols
	}
	descriptor := file.FileDescriptorProto()
	if longestName(descriptor.MessageType)+len(descriptor.GetPackage()) > maxName {
		return errLongName
	}
	descriptor.MessageType = arrange(descriptor.MessageType, descriptor.Extension)
	s.all = append(s.all, file)
	define := func(table map[string]*symbol, one symbol) {
		if table[one.name] == nil {
			table[one.name] = &one
		}
	}
	visit(descriptor, func(scope string, element proto.Message) {
		switch e := element.(type) {
		case *descriptorpb.DescriptorProto:
			define(s.types, symbol{name: scope, file: file, message: e})
		case *descriptorpb.EnumDescriptorProto:
			file.zeroFirst(e)
			define(s.types, symbol{name: scope + "." + e.GetName(), file: file})
		case *descriptorpb.FieldDescriptorProto:
			if e.Extendee != nil {
				define(s.extensions, symbol{name: scope + "." + e.GetName(), file: file, extension: e})
			}
		}
	})
	for _, path := range descriptor.Dependency {
		if err := s.load(path); err != nil {
			return err
		}
	}
	return nil
}

func longestName(messages []*descriptorpb.DescriptorProto) (longest int) {
	for _, m := range messages {
		longest = max(longest, 1+len(m.GetName())+longestName(m.NestedType))
	}
	return longest
}

// loadBuiltIn adds all built-in files to the set. It is needed when a built-in type is used without its import.
func (s *fileSet) loadBuiltIn() error {
	s.hasBuiltIn = true
	return fs.WalkDir(builtIn, "imports", func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return s.load(strings.TrimPrefix(path, "imports/"))
	})
}

// find resolves name in table, searching from scope outward, and returns the symbol or nil. It ignores imports, and
// records the defining file in file.needs. Source: Context.resolveFull.
func (s *fileSet) find(table map[string]*symbol, file *source, scope, name string) *symbol {
	relative, isAbsolute := strings.CutPrefix(name, ".")
	for outer := scope; ; outer = outer[:strings.LastIndexByte(outer, '.')] {
		if isAbsolute {
			outer = ""
		}
		if found := table[outer+"."+relative]; found != nil {
			if found.file != file && !slices.Contains(file.needs, found.file) {
				file.needs = append(file.needs, found.file)
			}
			return found
		}
		if outer == "" {
			break
		}
	}
	if s.hasBuiltIn || !strings.HasPrefix(relative, "google.") && !strings.HasPrefix(relative, "confluent.") {
		return nil
	}
	if err := s.loadBuiltIn(); err != nil {
		file.report(err, true)
	}
	return s.find(table, file, scope, name)
}

// resolve replaces the names of types and options in a file with full names. An unknown name is left unchanged, and an
// unknown type is recorded as an error of the file.
func (s *fileSet) resolve(file *source) {
	resolveType := func(scope string, name *string, element proto.Message) *symbol {
		found := s.find(s.types, file, scope, *name)
		if found != nil {
			*name = found.name
		} else if file.refusal == nil {
			file.report(reporter.Errorf(file.spanOf(element), "%w %s", ErrUnknownType, *name), true)
		}
		return found
	}
	visit(file.FileDescriptorProto(), func(scope string, element proto.Message) {
		switch e := element.(type) {
		case *descriptorpb.MethodDescriptorProto:
			resolveType(scope, e.InputType, e)
			resolveType(scope, e.OutputType, e)
		case *descriptorpb.FieldDescriptorProto:
			if e.Extendee != nil {
				resolveType(scope, e.Extendee, e)
			}
			if e.TypeName != nil {
				setType(file, e, resolveType(scope, e.TypeName, e))
			}
		}
		for _, option := range writtenOptions(optionsOf(element)) {
			if first := option.Name[0]; first.GetIsExtension() {
				if found := s.find(s.extensions, file, scope, first.GetNamePart()); found != nil {
					first.NamePart = new(found.name)
					file.usesOptions = true
				}
			}
		}
	})
}

// setType sets the type of the field f to enum or message, according to its resolved symbol of. An unknown type counts
// as a message.
func setType(file *source, f *descriptorpb.FieldDescriptorProto, of *symbol) {
	switch {
	case isGroup(f):
	case of != nil && of.message == nil:
		f.Type = descriptorpb.FieldDescriptorProto_TYPE_ENUM.Enum()
	default:
		f.Type = descriptorpb.FieldDescriptorProto_TYPE_MESSAGE.Enum()
	}
	if f.Extendee != nil && of != nil && of.message.GetOptions().GetMapEntry() {
		file.report(reporter.Errorf(file.spanOf(f), "the extension %s cannot be a map", f.GetName()), false)
	}
}

func (s *source) spanOf(element proto.Message) ast.SourceSpan {
	return s.FileNode().NodeInfo(s.Node(element))
}

package protobuf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"google.golang.org/protobuf/types/descriptorpb"
)

// maxNumber is the highest number of a field.
const maxNumber = 1<<29 - 1

// A printer writes a file in the form that the registry stores: without comments, and with a fixed order of statements.
type printer struct {
	parser.Result
	normalized bool     // also sorts unordered parts
	legacy     bool     // writes options in the form of Schema.LegacyText
	files      *fileSet // only if normalized
}

func (p printer) file() string {
	f := p.FileDescriptorProto()
	syntax := f.GetSyntax()
	if tree := p.AST(); tree != nil && tree.Syntax != nil && !p.normalized {
		syntax = tree.Syntax.Syntax.AsString()
	}
	var lines []string
	if syntax != "" {
		lines = append(lines, fmt.Sprintf("syntax = %q;", syntax))
	}
	if f.GetPackage() != "" {
		lines = append(lines, "package "+f.GetPackage()+";")
	}
	var services []string
	for _, one := range f.Service {
		services = append(services, p.service(one)...)
	}
	hidden := map[string]bool{}
	extends := p.extends(f.Extension, messagesByName(f.MessageType), hidden)
	sections := [][]string{p.imports(f), p.options(f.GetOptions()), p.types(f.MessageType, f.EnumType, hidden), extends, services}
	for _, section := range sections {
		if len(section) > 0 {
			lines = append(append(lines, ""), section...)
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

func (p printer) imports(f *descriptorpb.FileDescriptorProto) []string {
	var private, public []string
	isPublic, isWeak := setOf(f.PublicDependency), setOf(f.WeakDependency)
	for i, path := range f.Dependency {
		if isPublic[int32(i)] {
			public = append(public, fmt.Sprintf("import public %q;", path))
		} else if !isWeak[int32(i)] { // Confluent's registry drops weak imports, and finds their types in the references
			private = append(private, fmt.Sprintf("import %q;", path))
		}
	}
	if p.normalized {
		slices.Sort(private)
		slices.Sort(public)
	}
	return append(private, public...)
}

func setOf(indexes []int32) map[int32]bool {
	set := map[int32]bool{}
	for _, i := range indexes {
		set[i] = true
	}
	return set
}

// block returns the lines of a definition: head, then the indented sections in braces, separated by empty lines.
func block(head string, sections ...[]string) []string {
	lines := []string{head + " {"}
	for _, section := range sections {
		if len(section) > 0 && len(lines) > 1 {
			lines = append(lines, "")
		}
		for _, line := range section {
			lines = append(lines, "  "+line)
		}
	}
	if len(lines) == 1 {
		return []string{head + " {}"}
	}
	return append(lines, "}")
}

// types returns the lines that define the messages and then the enums. It omits the messages named in hidden, which
// have no definition of their own: groups and map entries.
func (p printer) types(
	messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto, hidden map[string]bool,
) (lines []string) {
	for _, one := range messages {
		if !hidden[one.GetName()] {
			lines = append(lines, p.message("message "+one.GetName(), one)...)
		}
	}
	for _, one := range enums {
		values := one.Value
		if p.normalized {
			values = slices.SortedStableFunc(slices.Values(values), func(a, b *descriptorpb.EnumValueDescriptorProto) int {
				return cmp.Or(cmp.Compare(a.GetNumber(), b.GetNumber()), cmp.Compare(a.GetName(), b.GetName()))
			})
		}
		var spans []span
		for _, r := range one.ReservedRange {
			spans = append(spans, span{r.GetStart(), r.GetEnd()})
		}
		body := append(p.reserved(p.EnumNode(one), spans, one.ReservedName), p.options(one.GetOptions())...)
		for _, value := range values {
			text := fmt.Sprintf("%s = %d%s;", value.GetName(), value.GetNumber(), p.bracketed(value.GetOptions()))
			body = append(body, strings.Split(text, "\n")...)
		}
		lines = append(lines, block("enum "+one.GetName(), body)...)
	}
	return lines
}

func (p printer) message(head string, m *descriptorpb.DescriptorProto) []string {
	var fields, oneofs, groups, extensions []string
	hidden := map[string]bool{}
	byName := messagesByName(m.NestedType)
	inside := make([][]string, len(m.OneofDecl))
	var order []int32 // of the oneofs
	for _, one := range p.byNumber(m.Field) {
		nested := p.nested(byName, one)
		if nested != nil {
			hidden[nested.GetName()] = true
		}
		lines := p.field(one, nested)
		at := one.GetOneofIndex()
		switch {
		case one.OneofIndex != nil && !one.GetProto3Optional():
			if inside[at] == nil {
				order = append(order, at)
			}
			inside[at] = append(inside[at], lines...)
		case isGroup(one):
			groups = append(groups, lines...)
		default:
			fields = append(fields, lines...)
		}
	}
	if !p.normalized {
		slices.Sort(order)
	}
	for _, at := range order {
		one := m.OneofDecl[at]
		oneofs = append(oneofs, block("oneof "+one.GetName(), p.options(one.GetOptions()), inside[at])...)
	}
	for _, one := range m.ExtensionRange {
		text := "extensions " + span{one.GetStart(), one.GetEnd() - 1}.text() + p.bracketed(one.GetOptions()) + ";"
		extensions = append(extensions, strings.Split(text, "\n")...)
	}
	var spans []span
	for _, one := range m.ReservedRange {
		spans = append(spans, span{one.GetStart(), one.GetEnd() - 1})
	}
	extends := p.extends(m.Extension, byName, hidden)
	return block(head, p.reserved(p.MessageNode(m), spans, m.ReservedName), p.options(m.GetOptions()), fields,
		oneofs, groups, extensions, extends, p.types(m.NestedType, m.EnumType, hidden))
}

func messagesByName(messages []*descriptorpb.DescriptorProto) map[string]*descriptorpb.DescriptorProto {
	byName := map[string]*descriptorpb.DescriptorProto{}
	for _, one := range messages {
		byName[one.GetName()] = one
	}
	return byName
}

func (p printer) byNumber(fields []*descriptorpb.FieldDescriptorProto) []*descriptorpb.FieldDescriptorProto {
	if !p.normalized {
		return fields
	}
	return slices.SortedStableFunc(slices.Values(fields), func(a, b *descriptorpb.FieldDescriptorProto) int {
		return cmp.Compare(a.GetNumber(), b.GetNumber())
	})
}

// nested returns the message that the group or map field f defines inline, or nil. It removes a group's message from
// byName. A descriptor has map entries as separate messages, and the registry keeps them so.
func (p printer) nested(
	byName map[string]*descriptorpb.DescriptorProto, f *descriptorpb.FieldDescriptorProto,
) *descriptorpb.DescriptorProto {
	name := f.GetTypeName()
	found := byName[shortTypeOf(f)]
	switch {
	case isGroup(f):
		delete(byName, found.GetName()) // a wrong descriptor can have it in many fields, which would multiply the text
		return found
	case p.AST() == nil || !found.GetOptions().GetMapEntry() || !isRepeated(f):
		return nil
	case name == found.GetName() || p.normalized && p.files.types[name] != nil && p.files.types[name].message == found:
		return found
	}
	return nil
}

// shortTypeOf returns the name of the message or enum of f without its scope.
func shortTypeOf(f *descriptorpb.FieldDescriptorProto) string {
	name := f.GetTypeName()
	return name[strings.LastIndexByte(name, '.')+1:]
}

func typeOf(f *descriptorpb.FieldDescriptorProto) string {
	if f.GetTypeName() != "" {
		return f.GetTypeName()
	}
	return strings.ToLower(strings.TrimPrefix(f.GetType().String(), "TYPE_"))
}

func (p printer) field(f *descriptorpb.FieldDescriptorProto, nested *descriptorpb.DescriptorProto) []string {
	label := strings.ToLower(strings.TrimPrefix(f.GetLabel().String(), "LABEL_")) + " "
	proto3 := p.FileDescriptorProto().GetSyntax() == "proto3"
	if !f.GetProto3Optional() && (f.OneofIndex != nil || proto3 && label == "optional ") {
		label = ""
	}
	of := typeOf(f)
	if nested != nil && !isGroup(f) {
		label = ""
		of = fmt.Sprintf("map<%s, %s>", typeOf(nested.Field[0]), typeOf(nested.Field[1]))
	} else if nested != nil {
		return p.message(fmt.Sprintf("%sgroup %s = %d", label, nested.GetName(), f.GetNumber()), nested)
	}
	text := fmt.Sprintf("%s%s %s = %d%s;", label, of, f.GetName(), f.GetNumber(), p.fieldOptions(f))
	return strings.Split(text, "\n")
}

// A span is an inclusive range of numbers.
type span struct {
	first, last int32
}

func (s span) text() string {
	switch {
	case s.first == s.last:
		return fmt.Sprint(s.first)
	case s.last >= maxNumber:
		return fmt.Sprintf("%d to max", s.first)
	}
	return fmt.Sprintf("%d to %d", s.first, s.last)
}

// reserved returns the reserved statements for spans and names. Like the registry, it keeps the source's grouping into
// statements, unless the text is normalized.
func (p printer) reserved(of ast.Node, spans []span, names []string) (lines []string) {
	if parent, known := of.(ast.CompositeNode); known && p.AST() != nil && !p.normalized {
		for _, child := range parent.Children() {
			if one, is := child.(*ast.ReservedNode); is {
				var parts []string
				for range one.Ranges {
					parts = append(parts, spans[0].text())
					spans = spans[1:]
				}
				for _, name := range one.Names {
					parts = append(parts, fmt.Sprintf("%q", name.AsString()))
				}
				lines = append(lines, "reserved "+strings.Join(parts, ", ")+";")
			}
		}
		return lines
	}
	if p.normalized {
		slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.first, b.first) })
		names = slices.Sorted(slices.Values(names))
	}
	for _, one := range spans {
		lines = append(lines, "reserved "+one.text()+";")
	}
	for _, name := range names {
		lines = append(lines, fmt.Sprintf("reserved %q;", name))
	}
	return lines
}

// extends returns the lines of the extend blocks for fields, one block per extended message. It adds the messages of
// groups to hidden.
func (p printer) extends(
	fields []*descriptorpb.FieldDescriptorProto, byName map[string]*descriptorpb.DescriptorProto, hidden map[string]bool,
) (lines []string) {
	var extended []string
	byMessage := map[string][]*descriptorpb.FieldDescriptorProto{}
	for _, one := range fields {
		name := one.GetExtendee()
		if byMessage[name] == nil {
			extended = append(extended, name)
		}
		byMessage[name] = append(byMessage[name], one)
	}
	for _, name := range extended {
		var body []string
		for _, one := range p.byNumber(byMessage[name]) {
			var group *descriptorpb.DescriptorProto
			if isGroup(one) && !p.legacy {
				group = p.nested(byName, one)
				hidden[group.GetName()] = true
			}
			body = append(body, p.field(one, group)...)
		}
		lines = append(lines, block("extend "+name, body)...)
	}
	return lines
}

func (p printer) service(s *descriptorpb.ServiceDescriptorProto) []string {
	stream := map[bool]string{true: "stream "}
	var calls []string
	for _, one := range s.Method {
		head := fmt.Sprintf("rpc %s (%s%s) returns (%s%s)", one.GetName(),
			stream[one.GetClientStreaming()], one.GetInputType(), stream[one.GetServerStreaming()], one.GetOutputType())
		lines := []string{head + ";"}
		if settings := p.options(one.GetOptions()); len(settings) > 0 {
			lines = block(head, settings)
			lines[len(lines)-1] = "};"
		}
		calls = append(calls, lines...)
	}
	return block("service "+s.GetName(), p.options(s.GetOptions()), calls)
}

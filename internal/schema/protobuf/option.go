package protobuf

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/bufbuild/protocompile/ast"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// A setting is an option, or a field in the value of an option.
type setting struct {
	name  string
	value any  // a scalar as its text, a list as []any, or a message as []setting
	part  bool // the value is a part of a message, as that of b in (a).b.c = 1
}

// options returns the lines of the option statements for the options message of, such as "option deprecated = true;".
func (p printer) options(of proto.Message) (lines []string) {
	for _, one := range p.settings(of) {
		lines = append(lines, strings.Split("option "+one+";", "\n")...)
	}
	return lines
}

// bracketed returns the options of a field or value in brackets, with a leading space, or "" if there are none.
func (p printer) bracketed(of proto.Message) string {
	return list(p.settings(of))
}

func list(settings []string) string {
	switch len(settings) {
	case 0:
		return ""
	case 1:
		return " [" + settings[0] + "]"
	}
	return " [\n" + indented(settings) + "]"
}

// fieldOptions returns a field's options in brackets, or "". As in the registry, default and json_name come last unless
// the text is normalized.
func (p printer) fieldOptions(f *descriptorpb.FieldDescriptorProto) string {
	settings := p.settings(f.GetOptions())
	if p.AST() == nil && f.DefaultValue != nil {
		value := f.GetDefaultValue()
		switch f.GetType() {
		case descriptorpb.FieldDescriptorProto_TYPE_STRING:
			value = quote(value)
		case descriptorpb.FieldDescriptorProto_TYPE_BYTES: // a descriptor stores this value already escaped
			value = `"` + value + `"`
		}
		settings = append(settings, "default = "+value)
	}
	if p.AST() == nil && f.JsonName != nil {
		settings = append(settings, fmt.Sprintf("json_name = %q", f.GetJsonName()))
	}
	rank := func(setting string) int {
		name, _, _ := strings.Cut(setting, " ")
		return slices.Index([]string{"default", "json_name"}, name)
	}
	if !p.normalizesOptions() {
		slices.SortStableFunc(settings, func(a, b string) int { return rank(a) - rank(b) })
	}
	return list(settings)
}

func (p printer) normalizesOptions() bool { return p.normalized && !p.legacy }

// settings returns each option of the options message of as a "name = value" string.
func (p printer) settings(of proto.Message) (found []string) {
	options := of.ProtoReflect()
	var all []setting
	switch {
	case !options.IsValid():
	case p.AST() == nil:
		all = p.descriptorSettings(options)
	case p.normalizesOptions():
		all = p.normalizedSettings(writtenOptions(options))
	default:
		for _, option := range writtenOptions(options) {
			all = append(all, p.writtenSetting(option))
		}
	}
	for _, one := range all {
		found = append(found, one.name+" = "+render(one.value))
	}
	if p.normalized && p.legacy {
		slices.SortFunc(found, func(a, b string) int { return strings.Compare(strings.Trim(a, "("), strings.Trim(b, "(")) })
	}
	return found
}

func (p printer) writtenSetting(option *descriptorpb.UninterpretedOption) setting {
	node := p.OptionNode(option)
	return setting{name: p.AST().NodeInfo(node.GetName()).RawText(), value: p.writtenValue(node.GetValue())}
}

func (p printer) writtenValue(node ast.ValueNode) any {
	switch value := node.Value().(type) {
	case string:
		return quote(value)
	case []ast.ValueNode:
		var items []any
		for _, one := range value {
			items = append(items, p.writtenValue(one))
		}
		return items
	case []*ast.MessageFieldNode:
		var fields []setting
		for _, one := range value {
			fields = append(fields, setting{name: one.Name.Value(), value: p.writtenValue(one.Val)})
		}
		return fields
	case int64, uint64:
		if p.normalizesOptions() {
			return fmt.Sprint(value)
		}
	case float64:
		if p.normalizesOptions() {
			return formatFloat(value, 64)
		}
	}
	return p.AST().NodeInfo(node).RawText()
}

// normalizedSettings returns the options sorted by name. Each custom option that has a definition gets its full name
// and a single merged value: (a).c = 1, (a).b = 2 becomes (p.a) = {b: 2, c: 1}. Source: FormatContext.filterOptions.
func (p printer) normalizedSettings(options []*descriptorpb.UninterpretedOption) (all []setting) {
	singular := map[*symbol]int{} // the index in all
	for _, option := range options {
		one := p.writtenSetting(option)
		defined := p.files.extensions[option.Name[0].GetNamePart()]
		if defined == nil || len(option.Name) > maxDepth {
			all = append(all, one)
			continue
		}
		for i, part := range slices.Backward(option.Name[1:]) {
			name := part.GetNamePart()
			if part.GetIsExtension() {
				name = "[" + strings.TrimPrefix(name, ".") + "]"
			}
			one.value = []setting{{name: name, value: one.value, part: i+2 < len(option.Name)}}
		}
		one.name = "(" + defined.name[1:] + ")"
		if at, seen := singular[defined]; seen {
			all[at].value = merge(all[at].value, one.value)
			continue
		}
		if !isRepeated(defined.extension) {
			singular[defined] = len(all)
		}
		all = append(all, one)
	}
	for i := range all {
		all[i].value = normalize(all[i].value)
	}
	key := func(s setting) string {
		name, _, _ := strings.Cut(strings.TrimPrefix(s.name, "("), ")")
		return name
	}
	slices.SortStableFunc(all, func(a, b setting) int { return strings.Compare(key(a), key(b)) })
	return all
}

// merge concatenates the fields of two option values if both are messages. Otherwise it returns later.
func merge(earlier, later any) any {
	first, isMessage := earlier.([]setting)
	second, isAlsoMessage := later.([]setting)
	if isMessage && isAlsoMessage {
		return append(first, second...)
	}
	return later
}

// normalize returns an option value with the fields of its messages sorted by name. A field with several values becomes
// a list, and a list with one value becomes that value.
func normalize(value any) any {
	fields, isMessage := value.([]setting)
	if !isMessage {
		return value
	}
	slices.SortStableFunc(fields, func(a, b setting) int { return strings.Compare(a.name, b.name) })
	var sorted []setting
	for len(fields) > 0 {
		name, inParts := fields[0].name, false
		var items []any
		for ; len(fields) > 0 && fields[0].name == name; fields = fields[1:] {
			inParts = inParts || fields[0].part
			if more, isList := fields[0].value.([]any); isList {
				items = append(items, more...)
			} else {
				items = append(items, fields[0].value)
			}
		}
		for inParts && len(items) > 1 {
			items[1] = merge(items[0], items[1])
			items = items[1:]
		}
		for i := range items {
			items[i] = normalize(items[i])
		}
		if len(items) == 1 {
			sorted = append(sorted, setting{name: name, value: items[0]})
		} else if len(items) > 1 {
			sorted = append(sorted, setting{name: name, value: items})
		}
	}
	return sorted
}

// descriptorSettings returns the options that are set in a descriptor's options message as names and values: the
// standard ones, then Confluent's, then other custom ones.
func (p printer) descriptorSettings(options protoreflect.Message) (all []setting) {
	rank := func(f protoreflect.FieldDescriptor) int {
		switch {
		case !f.IsExtension():
			return f.Index() - f.ContainingMessage().Fields().Len()
		case strings.HasPrefix(string(f.FullName()), "confluent."):
			return 0
		}
		return int(f.Number())
	}
	fields := populated(options)
	slices.SortStableFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(rank(a), rank(b)) })
	for _, field := range fields {
		name := string(field.Name())
		if field.IsExtension() {
			name = "(" + string(field.FullName()) + ")"
		}
		if name == "uninterpreted_option" || p.legacy && (field.IsList() || field.Message() != nil) {
			continue
		}
		value := fieldValue(options, field)
		items, isList := value.([]any)
		if !isList {
			items = []any{value}
		}
		for _, item := range items {
			all = append(all, setting{name: name, value: item})
		}
	}
	return all
}

// populated returns the fields and extensions that are set in m, sorted by number.
func populated(m protoreflect.Message) (fields []protoreflect.FieldDescriptor) {
	m.Range(func(field protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		fields = append(fields, field)
		return true
	})
	slices.SortFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	return fields
}

// fieldValue returns the value of a field of m for printing as an option: a scalar as its text, a list as []any, or a
// message as []setting. The field must not be a map; files that describe options are linked with maps as lists of
// entries.
func fieldValue(m protoreflect.Message, field protoreflect.FieldDescriptor) any {
	value := m.Get(field)
	if !field.IsList() {
		return singleValue(field, value)
	}
	var items []any
	for i := range value.List().Len() {
		items = append(items, singleValue(field, value.List().Get(i)))
	}
	return items
}

func singleValue(field protoreflect.FieldDescriptor, value protoreflect.Value) any {
	switch field.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		var fields []setting
		for _, one := range populated(value.Message()) {
			fields = append(fields, setting{name: one.TextName(), value: fieldValue(value.Message(), one)})
		}
		// The parameters of a decimal have their value first. Source: ProtobufSchema.toOption.
		if field.FullName() == "confluent.Meta.params" && len(fields) == 2 && (fields[0].value == `"precision"` || fields[0].value == `"scale"`) {
			slices.Reverse(fields)
		}
		return fields
	case protoreflect.EnumKind:
		if named := field.Enum().Values().ByNumber(value.Enum()); named != nil {
			return string(named.Name())
		}
	case protoreflect.StringKind:
		return quote(value.String())
	case protoreflect.BytesKind:
		return quote(string(value.Bytes()))
	case protoreflect.FloatKind:
		return formatFloat(value.Float(), 32)
	case protoreflect.DoubleKind:
		return formatFloat(value.Float(), 64)
	}
	return value.String()
}

func formatFloat(value float64, bits int) string {
	if size := math.Abs(value); size == 0 || size >= 1e-6 && size < 1e18 {
		return strconv.FormatFloat(value, 'f', -1, bits)
	}
	return strings.ToLower(strings.TrimPrefix(strconv.FormatFloat(value, 'g', -1, bits), "+")) // also inf and nan
}

func render(value any) string {
	var entries []string
	switch value := value.(type) {
	case []any:
		for _, one := range value {
			entries = append(entries, render(one))
		}
		return "[\n" + indented(entries) + "]"
	case []setting:
		for _, one := range value {
			entries = append(entries, one.name+": "+render(one.value))
		}
		return "{\n" + indented(entries) + "}"
	}
	return value.(string)
}

// indented returns the entries indented, one per line and separated by commas, or "" if there are none.
func indented(entries []string) string {
	if len(entries) == 0 {
		return ""
	}
	return "  " + strings.ReplaceAll(strings.Join(entries, ",\n"), "\n", "\n  ") + "\n"
}

// quote returns text as a Protobuf string literal. NUL and bytes that are not valid UTF-8 get octal escapes.
func quote(text string) string {
	const special, letters = "\a\b\f\n\r\t\v\\'\"", `abfnrtv\'"`
	quoted := []byte{'"'}
	for len(text) > 0 {
		char, size := utf8.DecodeRuneInString(text)
		switch at := strings.IndexByte(special, text[0]); {
		case at >= 0:
			quoted = append(quoted, '\\', letters[at])
		case char == 0 || char == utf8.RuneError && size == 1:
			quoted = fmt.Appendf(quoted, `\%03o`, text[0])
		default:
			quoted = append(quoted, text[:size]...)
		}
		text = text[size:]
	}
	return string(quoted) + `"`
}

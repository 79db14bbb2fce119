package protobuf

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/oncelog/oncelog/internal/schema/difference"
)

// maxFound limits how many differences of a message are kept. Other messages can contain the same message in many ways.
const maxFound = 100

// A message is a message definition, with the file and file set that contain it.
type message struct {
	*descriptorpb.DescriptorProto
	file  *source
	files *fileSet
}

// A field is a field definition, with the message that contains it.
type field struct {
	*descriptorpb.FieldDescriptorProto
	in message
}

// A pair is a message in the old and in the next schema.
type pair struct {
	old, next *symbol
}

// A comparison finds the changes that keep a reader with the next schema from reading data written with the old one.
type comparison struct {
	found map[pair][]difference.Difference // of imported messages; empty while one is being compared
}

// Backward returns the reasons why a reader with this schema cannot read data written with the schema writer.
func (s *Schema) Backward(writer *Schema) (found []difference.Difference) {
	if writer.files.root.FileDescriptorProto().GetPackage() != s.files.root.FileDescriptorProto().GetPackage() {
		found = append(found, changed("PACKAGE_CHANGED", "/"))
	}
	c := comparison{found: map[pair][]difference.Difference{}}
	return append(found, c.types(writer.files.outermost(), s.files.outermost(), "")...)
}

// outermost returns a synthetic message whose nested types are the top-level messages of the root file.
func (s *fileSet) outermost() message {
	return message{&descriptorpb.DescriptorProto{NestedType: s.root.FileDescriptorProto().MessageType}, s.root, s}
}

// types returns the incompatible differences between the nested Protobuf messages of old and next. Enums may change in any way.
func (c comparison) types(old, next message, path string) (found []difference.Difference) {
	before, others := old.nested(), next.nested()
	for _, name := range slices.Sorted(maps.Keys(before)) {
		after, exists := others[name]
		switch {
		case before[name].GetOptions().GetMapEntry():
		case !exists:
			found = append(found, changed("MESSAGE_REMOVED", path+"/"+name))
		default:
			found = append(found, c.messages(before[name], after, path+"/"+name)...)
		}
	}
	return found
}

func (m message) nested() map[string]message {
	found := map[string]message{}
	for _, one := range m.NestedType {
		found[one.GetName()] = message{one, m.file, m.files}
	}
	return found
}

// numbered holds the fields of a message by number.
type numbered map[int]*field

// fields returns the fields of a message by number, without groups, which the registry ignores.
func (m message) fields() numbered {
	found := numbered{}
	for _, one := range m.Field {
		if !isGroup(one) {
			found[int(one.GetNumber())] = &field{one, m}
		}
	}
	return found
}

// oneof returns the name of the oneof that a field is in, or "".
func (f *field) oneof() string {
	if f == nil || f.OneofIndex == nil || f.GetProto3Optional() {
		return ""
	}
	return f.in.OneofDecl[f.GetOneofIndex()].GetName()
}

func (f *field) isRequired() bool {
	return f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REQUIRED
}

func (c comparison) messages(old, next message, path string) []difference.Difference {
	before, after := old.fields(), next.fields()
	found := exclusive(before, after, path)
	// A oneof can be removed only as a whole. While its name exists, no field can leave it. Source: OneOfDiff.
	keepsName, keepsField := map[string]bool{}, map[string]bool{}
	for number, is := range after {
		keepsName[is.oneof()] = true
		keepsField[before[number].oneof()] = true
	}
	for _, number := range slices.Sorted(maps.Keys(before)) {
		was, is := before[number], after[number]
		at := func(oneof string) string { return strings.TrimSuffix(path+"/"+oneof, "/") + "/" + strconv.Itoa(number) }
		if from := was.oneof(); from != "" && from != is.oneof() && (keepsName[from] || is == nil && keepsField[from]) {
			found = append(found, changed("ONEOF_FIELD_REMOVED", at(from)))
		}
		if is != nil {
			found = append(found, c.field(was, is, at(is.oneof()))...)
		} else if was.isRequired() {
			found = append(found, changed("REQUIRED_FIELD_REMOVED", at("")))
		}
	}
	for _, number := range slices.Sorted(maps.Keys(after)) {
		if before[number] == nil && after[number].isRequired() {
			found = append(found, changed("REQUIRED_FIELD_ADDED", path+"/"+strconv.Itoa(number)))
		}
	}
	return append(found, c.types(old, next, path)...)
}

// exclusive returns an incompatibility for each oneof in the new message's fields, after, that contains fields which
// could be set together in the old message's fields, before.
func exclusive(before, after numbered, path string) (found []difference.Difference) {
	origins := map[string]map[string]bool{} // for each oneof, the oneofs and single fields that its fields come from
	moved := map[string]int{}
	for number, is := range after {
		was, name := before[number], is.oneof()
		if was == nil || name == "" {
			continue
		}
		origin := was.oneof()
		if origin == "" {
			origin = strconv.Itoa(number)
			moved[name]++
		}
		if origins[name] == nil {
			origins[name] = map[string]bool{}
		}
		origins[name][origin] = true
	}
	for _, name := range slices.Sorted(maps.Keys(origins)) {
		switch {
		case len(origins[name]) < 2:
		case moved[name] > 1:
			found = append(found, changed("MULTIPLE_FIELDS_MOVED_TO_ONEOF", path+"/"+name))
		default:
			found = append(found, changed("FIELD_MOVED_TO_EXISTING_ONEOF", path+"/"+name))
		}
	}
	return found
}

// entry returns the key and value fields of a map field, or nil for any other field.
func (f *field) entry() (key, value *field) {
	of := f.in.files.types[f.GetTypeName()]
	if of == nil || !of.message.GetOptions().GetMapEntry() || !isRepeated(f.FieldDescriptorProto) {
		return nil, nil
	}
	in := message{of.message, of.file, f.in.files}
	return &field{in.Field[0], in}, &field{in.Field[1], in}
}

func (c comparison) field(old, next *field, path string) []difference.Difference {
	before, after := old.encoding(), next.encoding()
	oldKey, oldValue := old.entry()
	nextKey, nextValue := next.entry()
	switch {
	case (oldKey == nil) != (nextKey == nil) || (before == "message") != (after == "message"):
		return []difference.Difference{changed("FIELD_KIND_CHANGED", path)}
	case oldKey != nil:
		return append(c.field(oldKey, nextKey, path), c.field(oldValue, nextValue, path)...)
	case before == "message":
		return c.named(old, next, path)
	case before != after:
		return []difference.Difference{changed("FIELD_SCALAR_KIND_CHANGED", path)}
	case before != "text" && old.label() != "" && next.label() != "" && old.label() != next.label():
		return []difference.Difference{changed("FIELD_NUMERIC_LABEL_CHANGED", path)}
	}
	return nil
}

// encoding returns the name of the field's wire encoding class. Scalar types of the same class can replace each other.
func (f *field) encoding() string {
	switch kind := strings.ToLower(strings.TrimPrefix(f.GetType().String(), "TYPE_")); kind {
	case "string", "bytes":
		return "text"
	case "sint32", "sint64":
		return "signed"
	case "message", "float", "double", "fixed32", "fixed64", "sfixed32", "sfixed64":
		return strings.TrimPrefix(kind, "s")
	}
	return "number"
}

// label returns the field's label, such as "LABEL_REPEATED", or "" if the field has no explicit label in the text.
func (f *field) label() string {
	optional := f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_OPTIONAL
	implied := f.OneofIndex != nil || f.in.file.FileDescriptorProto().GetSyntax() == "proto3"
	if optional && implied && !f.GetProto3Optional() || f.in.GetOptions().GetMapEntry() {
		return ""
	}
	return f.GetLabel().String()
}

// named returns the differences between the message types of two fields. Their names must match. Only imported messages
// are compared in depth: those of the root files are compared anyway, and unknown ones only by name.
func (c comparison) named(old, next *field, path string) []difference.Difference {
	both := pair{old.in.files.types[old.GetTypeName()], next.in.files.types[next.GetTypeName()]}
	unknown := both.old == nil || both.next == nil
	if unknown && old.GetTypeName() != next.GetTypeName() || !unknown && both.old.localName() != both.next.localName() {
		return []difference.Difference{changed("FIELD_NAMED_TYPE_CHANGED", path)}
	}
	if unknown || both.old.file == old.in.files.root && both.next.file == next.in.files.root {
		return nil
	}
	found, known := c.found[both]
	if !known {
		c.found[both] = nil
		before, after := message{both.old.message, both.old.file, old.in.files}, message{both.next.message, both.next.file, next.in.files}
		found = c.messages(before, after, "/"+strings.ReplaceAll(both.old.localName(), ".", "/"))
		found = found[:min(len(found), maxFound)]
		c.found[both] = found
	}
	if len(found) == 0 {
		return nil
	}
	return append(slices.Clone(found), changed("FIELD_NAMED_TYPE_CHANGED", path))
}

// localName returns the full name without the package.
func (s *symbol) localName() string {
	return strings.TrimPrefix(strings.TrimPrefix(s.name[1:], s.file.FileDescriptorProto().GetPackage()), ".")
}

// messages maps each kind of difference to the registry's message.
var messages = [...][2]string{
	{"PACKAGE_CHANGED", "The package at '{path}' in the {reader} schema does not match the package in the {writer} schema"},
	{"MESSAGE_REMOVED", "The {reader} schema is missing a MESSAGE type at path '{path}' in the {writer} schema"},
	{"FIELD_KIND_CHANGED", "The type of a field at path '{path}' in the {reader} schema does not match the {writer} schema"},
	{"FIELD_SCALAR_KIND_CHANGED",
		"The kind of a SCALAR field at path '{path}' in the {reader} schema does not match its kind in the {writer} schema"},
	{"FIELD_NAMED_TYPE_CHANGED",
		"The type of a MESSAGE field at path '{path}' in the {reader} schema does not match its type in the {writer} schema"},
	{"FIELD_NUMERIC_LABEL_CHANGED",
		"The label for a NUMERIC field at path '{path}' in the {reader} schema does not match its label in the {writer} schema"},
	{"REQUIRED_FIELD_ADDED", "A required field  at path '{path}' in the {reader} schema is missing in the {writer} schema"},
	{"REQUIRED_FIELD_REMOVED", "The {reader} schema is missing a required field at path: '{path}' in the {writer} schema"},
	{"ONEOF_FIELD_REMOVED", "The {reader} schema is missing a oneof field at path '{path}' in the {writer} schema"},
	{"MULTIPLE_FIELDS_MOVED_TO_ONEOF",
		"Multiple fields in the oneof at path '{path}' in the {reader} schema are outside a oneof in the {writer} schema"},
	{"FIELD_MOVED_TO_EXISTING_ONEOF",
		"A field in the oneof at path '{path}' in the {reader} schema is outside an existing oneof in the {writer} schema"},
}

func changed(kind, path string) difference.Difference {
	at := slices.IndexFunc(messages[:], func(one [2]string) bool { return one[0] == kind })
	return difference.Difference{Type: kind, Path: "#" + path, Text: `{errorType:"{type}", description:"` + messages[at][1] + `"}`}
}

package protobuf

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// textMessages are the well-known types that JSON writes as a string that may look like a number.
var textMessages = []protoreflect.FullName{"google.protobuf.StringValue", "google.protobuf.BytesValue"}

// FieldAccepts reports whether the named field of the message that Encode writes holds a text, and
// whether null can stand for an empty one. An unknown field counts as a text.
func (s *Schema) FieldAccepts(name string) (text, null bool) {
	message := s.message
	if file, err := s.linked(); message == nil && err == nil && file.Messages().Len() > 0 { // Encode reports the error
		message = file.Messages().Get(0)
	}
	if message == nil {
		return true, false
	}
	field := message.Fields().ByJSONName(name)
	if field == nil {
		field = message.Fields().ByTextName(name)
	}
	switch {
	case field == nil:
		return true, false
	case field.IsList(), field.IsMap():
		return false, true
	case field.Message() != nil:
		return slices.Contains(textMessages, field.Message().FullName()), true
	}
	text = field.Kind() == protoreflect.StringKind || field.Kind() == protoreflect.BytesKind
	return text, !text
}

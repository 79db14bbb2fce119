package protobuf

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/oncelog/oncelog/internal/phrase"
)

// maxListed limits how many messages an error names.
const maxListed = 10

// Decode converts a record to JSON. The payload begins with the indexes of its message in the file.
func (s *Schema) Decode(payload []byte) ([]byte, error) {
	file, record, err := s.unmarshal(payload)
	if err != nil {
		return nil, err
	}
	text, err := protojson.MarshalOptions{Resolver: file.types, EmitDefaultValues: true}.Marshal(record)
	if err != nil {
		return nil, err
	}
	var compact bytes.Buffer // the library adds spaces at random places
	err = json.Compact(&compact, text)
	return compact.Bytes(), err
}

// UnknownField names a field of a record that the schema does not have, such as "field 2 of shop.Order". It returns "" if there is
// none, or if the payload cannot be decoded.
func (s *Schema) UnknownField(payload []byte) (name string) {
	file, record, err := s.unmarshal(payload)
	if err != nil {
		return ""
	}
	visit := func(at protopath.Values) error {
		if at.Index(-1).Step.Kind() != protopath.UnknownAccessStep {
			return nil
		}
		number, _, _ := protowire.ConsumeTag(at.Index(-1).Value.Bytes())
		name = fmt.Sprintf("field %d of %s", number, at.Index(-2).Value.Message().Descriptor().FullName())
		return protorange.Terminate
	}
	_ = protorange.Options{Stable: true, Resolver: file.types}.Range(record.ProtoReflect(), visit, nil) // it returns only errors of visit
	return name
}

// unmarshal returns the compiled schema, and the message in a record's payload.
func (s *Schema) unmarshal(payload []byte) (*linkedFile, proto.Message, error) {
	file, err := s.linked()
	if err != nil {
		return nil, nil, err
	}
	of, rest, err := file.messageAt(payload)
	if err != nil {
		return nil, nil, err
	}
	record, err := newBudget(file.types).unmarshal(of, rest, 1)
	return file, record, err
}

// messageAt returns the message type that the indexes at the start of payload select, and the rest of the payload. They
// consist of their count, the message's index in the file, then the index within that message, and so on. A single 0
// stands for the first message.
func (f *linkedFile) messageAt(payload []byte) (found protoreflect.MessageDescriptor, rest []byte, err error) {
	count, rest := number(payload)
	messages := f.Messages()
	for i := int64(0); i == 0 || i < count; i++ {
		index := min(count, 0)
		if count > 0 {
			index, rest = number(rest)
		}
		if index < 0 || index >= int64(messages.Len()) {
			return nil, nil, errors.New("the schema does not have the message that the record names")
		}
		found = messages.Get(int(index))
		messages = found.Messages()
	}
	return found, rest, nil
}

// number reads a zig-zag varint from payload, and returns it and the remaining bytes. It returns -1 if the varint is
// truncated or invalid.
func number(payload []byte) (int64, []byte) {
	next, size := binary.Varint(payload)
	if size <= 0 {
		return -1, nil
	}
	return next, payload[size:]
}

// indexesOf returns the encoded message indexes with which a record's payload identifies the message type m.
func indexesOf(m protoreflect.MessageDescriptor) []byte {
	var indexes []int64
	for d := protoreflect.Descriptor(m); d.Parent() != nil; d = d.Parent() {
		indexes = append(indexes, int64(d.Index()))
	}
	if len(indexes) == 1 && indexes[0] == 0 {
		return []byte{0}
	}
	encoded := binary.AppendVarint(nil, int64(len(indexes)))
	for _, index := range slices.Backward(indexes) {
		encoded = binary.AppendVarint(encoded, index)
	}
	return encoded
}

// declared returns the messages and all their nested messages, parents first, without map entries.
func declared(messages protoreflect.MessageDescriptors) (all []protoreflect.MessageDescriptor) {
	for i := range messages.Len() {
		if m := messages.Get(i); !m.IsMapEntry() {
			all = append(append(all, m), declared(m.Messages())...)
		}
	}
	return all
}

func listNames(messages []protoreflect.MessageDescriptor) string {
	var names []string
	for _, m := range messages[:min(len(messages), maxListed)] {
		names = append(names, string(m.FullName()))
	}
	return phrase.AndMore(strings.Join(names, ", "), len(messages)-maxListed)
}

// WithMessage returns a schema whose Encode writes the named message, or the first one for "". The name may omit the
// package and outer messages if it is still unique. It returns an error if no single message matches, or if the schema
// does not compile.
func (s *Schema) WithMessage(name string) (*Schema, error) {
	file, err := s.linked()
	if err != nil {
		return nil, err
	}
	all := declared(file.Messages())
	if len(all) == 0 {
		return nil, errNoMessage
	}
	var matching []protoreflect.MessageDescriptor
	for _, m := range all {
		if name == "" || m.FullName() == protoreflect.FullName(strings.TrimPrefix(name, ".")) {
			matching = []protoreflect.MessageDescriptor{m}
			break
		}
		if strings.HasSuffix(string(m.FullName()), "."+name) {
			matching = append(matching, m)
		}
	}
	switch {
	case len(matching) == 0:
		return nil, fmt.Errorf("the schema has no message %s; it has %s", name, listNames(all))
	case len(matching) > 1:
		return nil, fmt.Errorf("several messages are named %s; give the full name: %s", name, listNames(matching))
	}
	chosen := *s
	if chosen.message = nil; name != "" {
		chosen.message = matching[0]
	}
	return &chosen, nil
}

// WithMessageOf returns a schema whose Encode writes the message type that the payload of a stored record identifies.
func (s *Schema) WithMessageOf(payload []byte) (*Schema, error) {
	file, err := s.linked()
	if err != nil {
		return nil, err
	}
	chosen := *s
	chosen.message, _, err = file.messageAt(payload)
	return &chosen, err
}

var errNoMessage = errors.New("the schema has no message")

// ErrFirstMessage is wrapped in an error of Encode if the caller has chosen no message and the file has several.
var ErrFirstMessage = errors.New("the value does not fit the first message of the schema")

// Encode converts JSON to a record's payload, using the message chosen by WithMessage or else the first message of the file.
func (s *Schema) Encode(value []byte) ([]byte, error) {
	file, err := s.linked()
	switch {
	case err != nil:
		return nil, err
	case s.message != nil:
		return file.encode(s.message, value)
	case file.Messages().Len() == 0:
		return nil, errNoMessage
	}
	payload, err := file.encode(file.Messages().Get(0), value)
	if err == nil || errors.Is(err, errTooLarge) {
		return payload, err
	}
	if all := declared(file.Messages()); len(all) > 1 {
		err = fmt.Errorf("%w, %s: %w; the other messages are %s", ErrFirstMessage, all[0].FullName(), err, listNames(all[1:]))
	}
	return nil, err
}

func (f *linkedFile) encode(of protoreflect.MessageDescriptor, value []byte) ([]byte, error) {
	if costOfJSON(value) > maxCost {
		return nil, errTooLarge
	}
	record := dynamicpb.NewMessage(of)
	if err := (protojson.UnmarshalOptions{Resolver: f.types, RecursionLimit: maxDepth}).Unmarshal(value, record); err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(indexesOf(of), record)
}

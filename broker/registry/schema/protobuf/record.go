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
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// maxListed limits how many messages an error names.
const maxListed = 10

// Decode converts a record to JSON. The payload begins with the indexes of its message in the file.
func (s *Schema) Decode(payload []byte) ([]byte, error) {
	file, err := s.linked()
	if err != nil {
		return nil, err
	}
	of, rest, err := file.messageAt(payload)
	if err != nil {
		return nil, err
	}
	record, err := newBudget(file.types).unmarshal(of, rest, 1)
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

// messageAt returns the message of a record. The payload has the number of indexes, then the index in the file,
// then the one in that message, and so on. One 0 stands for the first message.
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

// number reads the next number. It is -1 if the payload ends before.
func number(payload []byte) (int64, []byte) {
	next, size := binary.Varint(payload)
	if size <= 0 {
		return -1, nil
	}
	return next, payload[size:]
}

// indexesOf returns the bytes with which a record names its message.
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

// declared lists messages, each before those that it contains. The entries of maps are left out.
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
	if len(messages) > maxListed {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(messages)-maxListed)
	}
	return strings.Join(names, ", ")
}

// WithMessage returns a schema whose Encode writes the named message, or the first one for "". The name can omit the package and
// outer messages if only one message then has it. It is an error if the schema cannot write records.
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

// WithMessageOf returns a schema whose Encode writes the same message as a stored record has.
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

// ErrFirstMessage is in the error of Encode if the caller has chosen no message, and the file has several.
var ErrFirstMessage = errors.New("the value does not fit the first message of the schema")

// Encode converts JSON to a record with the message of WithMessage, or else with the first message of the file.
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

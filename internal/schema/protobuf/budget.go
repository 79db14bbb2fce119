package protobuf

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
)

// The cost of a record estimates the bytes of memory that its conversion takes. It can be far above the size of the record:
// an empty message has two bytes, but its JSON has all fields with their defaults.
const (
	maxCost     = 128 << 20
	messageCost = 400 // of a message in memory, without its fields
	valueCost   = 64  // of a field or of an element of a list
	textCost    = 4   // of a byte of JSON, which is copied as its buffer grows
	byteCost    = 16  // of a byte of a string, whose escape can have six characters
	// searchedPerCost bounds the time, too: the library searches the fields of a message, or the values of an enum, for each value.
	searchedPerCost = 2
)

var (
	errTooLarge = fmt.Errorf("the record is too large to convert: that would take more than %d MiB of memory", maxCost>>20)
	errTooDeep  = fmt.Errorf("the record has messages that are nested more than %d deep", maxDepth)
)

// costOfJSON returns the estimated memory, in bytes, needed to encode a JSON text as a record. Each element can become
// a message, as in a google.protobuf.ListValue.
func costOfJSON(text []byte) int64 {
	cost, quoted := int64(len(text))*textCost, false
	for i := 0; i < len(text); i++ {
		switch char := text[i]; {
		case char == '\\':
			i++
		case char == '"':
			quoted = !quoted
		case !quoted && (char == ',' || char == '{' || char == '['):
			cost += messageCost
		}
	}
	return cost
}

// A budget adds up the cost of decoding one record, before the library allocates it.
type budget struct {
	types  *protoregistry.Types
	spent  int64
	costs  map[protoreflect.Descriptor]int64 // of an empty message, or of an enum's value
	hasAny bool
}

func newBudget(types *protoregistry.Types) *budget {
	return &budget{types: types, costs: map[protoreflect.Descriptor]int64{}}
}

// unmarshal decodes a message. It returns an error if the estimated memory for the message, or for the contents of its
// Any fields, exceeds the budget.
func (b *budget) unmarshal(of protoreflect.MessageDescriptor, data []byte, depth int) (proto.Message, error) {
	if err := b.message(of, data, depth); err != nil {
		return nil, err
	}
	record := dynamicpb.NewMessage(of)
	if err := (proto.UnmarshalOptions{Resolver: b.types, AllowPartial: true}).Unmarshal(data, record); err != nil {
		return nil, err
	}
	if !b.hasAny {
		return record, nil
	}
	return record, b.packed(record, depth)
}

// message adds the estimated memory for decoding the wire-format message data to the budget. It returns an error if the
// budget or the depth limit is exceeded.
func (b *budget) message(of protoreflect.MessageDescriptor, data []byte, depth int) error {
	if depth > maxDepth {
		return errTooDeep
	}
	b.hasAny = b.hasAny || of.FullName() == anyName
	b.spent += b.costOf(of)
	for len(data) > 0 && b.spent <= maxCost {
		number, kind, size := protowire.ConsumeField(data)
		if size < 0 {
			return fmt.Errorf("in %s: %w", of.FullName(), protowire.ParseError(size))
		}
		b.spent += int64(of.Fields().Len() / searchedPerCost)
		_, _, tag := protowire.ConsumeTag(data)
		if err := b.field(b.fieldOf(of, number), number, kind, data[tag:size], depth); err != nil {
			return err
		}
		data = data[size:]
	}
	if b.spent > maxCost {
		return errTooLarge
	}
	return nil
}

// fieldOf returns the field or extension with the given number in the message of, or nil.
func (b *budget) fieldOf(of protoreflect.MessageDescriptor, number protowire.Number) protoreflect.FieldDescriptor {
	if field := of.Fields().ByNumber(number); field != nil {
		return field
	}
	b.spent += int64(of.ExtensionRanges().Len() / searchedPerCost)
	if extension, err := b.types.FindExtensionByNumber(of.FullName(), number); err == nil {
		b.spent += int64(len(extension.TypeDescriptor().FullName())) * textCost
		return extension.TypeDescriptor()
	}
	return nil
}

// field adds the estimated memory for one complete wire-format value to the budget. field is nil for an unknown field.
func (b *budget) field(field protoreflect.FieldDescriptor, number protowire.Number, kind protowire.Type, value []byte, depth int) error {
	b.spent += valueCost
	switch kind {
	case protowire.BytesType:
		value, _ = protowire.ConsumeBytes(value)
	case protowire.StartGroupType:
		value, _ = protowire.ConsumeGroup(number, value)
	default:
		value = nil
	}
	size := int64(len(value))
	switch {
	case field == nil:
		b.spent += size * textCost
	case field.Message() != nil:
		if field.IsMap() && field.MapValue().Message() != nil { // an entry without a value has an empty message
			b.spent += b.costOf(field.MapValue().Message())
		}
		return b.message(field.Message(), value, depth+1)
	case field.Kind() == protoreflect.StringKind || field.Kind() == protoreflect.BytesKind:
		b.spent += size * byteCost
	case field.Enum() != nil:
		b.spent += max(size, 1) * (valueCost + b.costOf(field.Enum()))
	default: // a packed list has at most one element for each byte
		b.spent += size * valueCost
	}
	return nil
}

// costOf returns the estimated memory for an empty message, or for the longest value of an enum, and caches it.
func (b *budget) costOf(d protoreflect.Descriptor) int64 {
	cost, known := b.costs[d]
	if known {
		return cost
	}
	switch d := d.(type) {
	case protoreflect.EnumDescriptor:
		for i := range d.Values().Len() {
			cost = max(cost, int64(len(d.Values().Get(i).Name()))*textCost)
		}
		cost += int64(d.Values().Len() / searchedPerCost)
	case protoreflect.MessageDescriptor:
		cost = messageCost
		for i := range d.Fields().Len() {
			field := d.Fields().Get(i)
			cost += int64(len(field.JSONName())+len(`"":false,`)) * textCost
			if field.Enum() != nil {
				cost += b.costOf(field.Enum())
			}
		}
	}
	b.costs[d] = cost
	return cost
}

const anyName = "google.protobuf.Any"

// packed adds to the memory budget the estimated cost of the messages inside each Any of the decoded message m, and
// returns an error if a limit is exceeded. The library would unpack them without a limit.
func (b *budget) packed(m protoreflect.Message, depth int) (err error) {
	if m.Descriptor().FullName() == anyName {
		return b.unpack(m, depth)
	}
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case field.IsMap() && field.MapValue().Message() != nil:
			value.Map().Range(func(_ protoreflect.MapKey, one protoreflect.Value) bool {
				err = b.packed(one.Message(), depth+1)
				return err == nil
			})
		case field.IsMap() || field.Message() == nil:
		case field.IsList():
			for i := 0; i < value.List().Len() && err == nil; i++ {
				err = b.packed(value.List().Get(i).Message(), depth+1)
			}
		default:
			err = b.packed(value.Message(), depth+1)
		}
		return err == nil
	})
	return err
}

func (b *budget) unpack(m protoreflect.Message, depth int) error {
	url, value := m.Descriptor().Fields().ByNumber(1), m.Descriptor().Fields().ByNumber(2)
	if !m.Has(url) {
		return nil
	}
	of, err := b.types.FindMessageByURL(m.Get(url).String())
	if err != nil {
		return fmt.Errorf("an Any has the type %.200q, which the schema and its imports do not define", m.Get(url).String())
	}
	_, err = b.unmarshal(of.Descriptor(), m.Get(value).Bytes(), depth+1)
	return err
}

package consumer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// The records have Kafka's own format, so Kafka's tools can print them: a key with its kind,
// a value with its version and tagged fields. Source: group-coordinator/src/main/resources.

// valueVersion is the only version of each value.
const valueVersion = 0

var errTooLong = errors.New("a name is longer than 32,767 bytes")

// An Encoder encodes records into one buffer. The zero value is ready to use.
type Encoder struct{ buf []byte }

// firstBuffer is enough for the records of a member that joins.
const firstBuffer = 512

// Encode returns the key and the value of a record; the value of a tombstone is nil.
//
// Errors: a name is too long for the key.
func (e *Encoder) Encode(r Record) (key, value []byte, err error) {
	if len(r.Group) > math.MaxInt16 || len(r.Name) > math.MaxInt16 {
		return nil, nil, errTooLong
	}
	if e.buf == nil {
		e.buf = make([]byte, 0, firstBuffer)
	}
	key = e.taken(r.appendKey(e.buf))
	if r.Value != nil {
		value = e.taken(r.appendValue(binary.BigEndian.AppendUint16(e.buf, valueVersion)))
	}
	return key, value, nil
}

// taken returns b, which was appended to e.buf, with its capacity clipped, and advances e.buf past it.
func (e *Encoder) taken(b []byte) []byte {
	e.buf = b[len(b):]
	return b[:len(b):len(b)]
}

// Key returns the encoded key of a record. The names must fit into a key, as those read from the log do.
func (r Record) Key() []byte { return r.appendKey(nil) }

func (r Record) appendKey(b []byte) []byte {
	b = appendKeyString(binary.BigEndian.AppendUint16(b, uint16(r.number())), r.Group)
	if r.Kind.hasName() {
		b = appendKeyString(b, r.Name)
	}
	return b
}

func (k Kind) hasName() bool {
	return k != KindGroup && k != KindTargets && k != KindTopics && k != KindStates
}

func appendKeyString(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

// Knows reports whether the key version k belongs to a record of a KIP-848 consumer group or of a share group.
func (k Kind) Knows() bool {
	return k >= KindGroup && k <= KindCurrent || k >= firstShareKind && k <= KindPattern
}

// A Decoder decodes records. Consecutive records usually have the same group and member, and then share these strings.
// The zero value is ready to use.
type Decoder struct{ group, name string }

// Decode parses a record's key and value. The key must have a kind for which Kind.Knows is true.
func (d *Decoder) Decode(key, value []byte) (Record, error) {
	k := readerOf(key)
	r := recordOf(Kind(k.Int16()))
	d.group = k.keyString(d.group)
	r.Group = d.group
	if r.Kind.hasName() {
		d.name = k.keyString(d.name)
		r.Name = d.name
	}
	if err := k.end(); err != nil {
		return r, fmt.Errorf("key of kind %d: %w", r.Kind, err)
	}
	if value == nil || r.Kind == KindTopics {
		return r, nil
	}
	v := readerOf(value)
	if version := v.Int16(); version != valueVersion {
		return r, fmt.Errorf("group %q: value version %d of kind %d is not supported", r.Group, version, r.Kind)
	}
	if r.Share {
		r.Value = v.shareValue(r.Kind)
	} else {
		r.Value = v.value(r.Kind)
	}
	if err := v.end(); err != nil {
		return r, fmt.Errorf("group %q: value of kind %d: %w", r.Group, r.Kind, err)
	}
	return r, nil
}

func (v GroupValue) appendTo(b []byte) []byte {
	b = appendInt32(b, v.Epoch)
	if v.MetadataHash == 0 {
		return append(b, 0)
	}
	return appendTag(b, binary.BigEndian.AppendUint64(nil, uint64(v.MetadataHash)))
}

func (v TargetsValue) appendTo(b []byte) []byte {
	b = appendInt32(b, v.Epoch)
	if v.Time == 0 {
		return append(b, 0)
	}
	return appendTag(b, binary.BigEndian.AppendUint64(nil, uint64(v.Time)))
}

func (v Target) appendTo(b []byte) []byte {
	topics := byTopic(v)
	b = appendLength(b, len(topics))
	for _, t := range topics {
		b = append(b, t[0].Topic[:]...)
		b = appendIndexes(b, t)
		b = append(b, 0)
	}
	return append(b, 0)
}

func (v Resolved) appendTo(b []byte) []byte {
	b = appendStrings(b, v.Topics)
	b = binary.BigEndian.AppendUint64(b, uint64(v.Version))
	b = binary.BigEndian.AppendUint64(b, uint64(v.Time))
	return append(b, 0)
}

func (v *Current) appendTo(b []byte) []byte {
	b = appendInt32(b, v.Epoch)
	b = appendInt32(b, v.PreviousEpoch)
	b = append(b, byte(v.State))
	for _, held := range [...]Holdings{v.Assigned, v.Revoking} {
		topics := byTopic(held)
		b = appendLength(b, len(topics))
		for _, t := range topics {
			b = append(b, t[0].Topic[:]...)
			b = appendIndexes(b, t)
			epochs := appendLength(make([]byte, 0, 64), len(t))
			for _, one := range t {
				epochs = appendInt32(epochs, one.Since)
			}
			b = appendTag(b, epochs)
		}
	}
	return append(b, 0)
}

func (v *Subscription) appendTo(b []byte) []byte {
	b = appendNullable(b, v.InstanceID)
	b = appendNullable(b, v.RackID)
	b = appendString(b, v.ClientID)
	b = appendString(b, v.ClientHost)
	b = appendStrings(b, v.Topics)
	b = appendString(b, v.Pattern)
	b = appendInt32(b, v.RebalanceTimeout)
	b = appendNullable(b, v.Assignor)
	if v.Classic == nil {
		return appendTag(b, []byte{0}) // null, which is not Kafka's default
	}
	c := []byte{1} // not null
	c = appendInt32(c, v.Classic.SessionTimeout)
	c = appendLength(c, len(v.Classic.Protocols))
	for _, p := range v.Classic.Protocols {
		c = appendString(c, p.Name)
		c = appendLength(c, len(p.Metadata))
		c = append(c, p.Metadata...)
		c = append(c, 0)
	}
	return appendTag(b, append(c, 0))
}

// byTopic splits sorted partitions into one slice per topic.
func byTopic[P located](all []P) (topics [][]P) {
	for len(all) > 0 {
		topic, n := all[0].partition().Topic, 1
		for n < len(all) && all[n].partition().Topic == topic {
			n++
		}
		topics, all = append(topics, all[:n]), all[n:]
	}
	return topics
}

func appendInt32(b []byte, v int32) []byte { return binary.BigEndian.AppendUint32(b, uint32(v)) }

// appendLength appends the length of a compact string or array: n+1 as a uvarint.
func appendLength(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)+1) }

// appendString appends a compact string of any length. kbin's function drops strings above 32,767 bytes, which a client can send.
func appendString(b []byte, s string) []byte { return append(appendLength(b, len(s)), s...) }

func appendNullable(b []byte, s *string) []byte {
	if s == nil {
		return append(b, 0)
	}
	return appendString(b, *s)
}

func appendStrings(b []byte, list []string) []byte {
	b = appendLength(b, len(list))
	for _, s := range list {
		b = appendString(b, s)
	}
	return b
}

func appendIndexes[P located](b []byte, partitions []P) []byte {
	b = appendLength(b, len(partitions))
	for _, p := range partitions {
		b = appendInt32(b, p.partition().Index)
	}
	return b
}

// appendTag appends a tagged-field section that contains only field, with tag 0.
func appendTag(b, field []byte) []byte {
	b = append(b, 1, 0)
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

package consumer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
)

var errMalformed = errors.New("it is cut short or malformed")

// A reader reads the fields of a key or a value. After an error it returns zero values, and end returns the error.
type reader struct{ kbin.Reader }

func readerOf(b []byte) *reader { return &reader{kbin.Reader{Src: b}} }

func (r *reader) end() error {
	if !r.Ok() {
		return errMalformed
	}
	return nil
}

// length reads the length of a compact array or string, or -1 for null. It fails on a length above the remaining bytes,
// since each element takes at least one byte; this bounds allocations.
func (r *reader) length() int {
	n := int(r.Uvarint())
	if n > len(r.Src)+1 {
		r.Span(-1)
		return 0
	}
	return n - 1
}

// bytes reads a compact byte string, or nil for null. The result aliases the input.
func (r *reader) bytes() []byte {
	n := r.length()
	if n < 0 {
		return nil
	}
	return r.Span(n)
}

func (r *reader) string() string { return string(r.bytes()) }

func (r *reader) nullable() *string {
	if b := r.bytes(); b != nil {
		return new(string(b))
	}
	return nil
}

// keyString reads a string with an int16 length. If it equals last, it returns last to avoid an allocation.
func (r *reader) keyString(last string) string {
	if b := r.Span(int(r.Int16())); string(b) != last {
		return string(b)
	}
	return last
}

func (r *reader) strings() []string {
	n := r.length()
	list := make([]string, 0, max(n, 0))
	for range n {
		list = append(list, r.string())
	}
	return list
}

// int32s is an array of big-endian int32 values in their stored form.
type int32s []byte

func (s int32s) len() int { return len(s) / 4 }

func (s int32s) at(i int) int32 { return int32(binary.BigEndian.Uint32(s[4*i:])) }

func (r *reader) int32s() int32s {
	n := r.length()
	return int32s(r.Span(4 * max(n, 0)))
}

// tags reads a tagged-field section. If read is not nil, it is called for the field with tag 0, with r limited to that
// field. Other tags belong to newer versions and are skipped.
func (r *reader) tags(read func()) {
	for range r.Uvarint() {
		tag := r.Uvarint()
		field := r.Span(int(r.Uvarint()))
		if tag == 0 && read != nil && r.Ok() {
			rest := r.Src
			r.Src = field
			read()
			r.Src = rest
		}
		if !r.Ok() {
			r.Src = nil
			return
		}
	}
}

func (r *reader) value(kind Kind) Value {
	switch kind {
	case KindGroup:
		v := GroupValue{Epoch: r.Int32()}
		r.tags(func() { v.MetadataHash = r.Int64() })
		return v
	case KindTargets:
		v := TargetsValue{Epoch: r.Int32()}
		r.tags(func() { v.Time = r.Int64() })
		return v
	case KindTarget:
		return r.target()
	case KindCurrent:
		v := &Current{Epoch: r.Int32(), PreviousEpoch: r.Int32(), State: MemberState(r.Int8())}
		v.Assigned, v.Revoking = r.held(v.Epoch), r.held(v.Epoch)
		r.tags(nil)
		return v
	case KindPattern:
		v := Resolved{Topics: r.strings(), Version: r.Int64(), Time: r.Int64()}
		r.tags(nil)
		return v
	default:
		return r.subscription()
	}
}

func (r *reader) target() Target {
	v := Target{}
	for range r.length() {
		topic := TopicID(r.Uuid())
		indexes := r.int32s()
		v = slices.Grow(v, indexes.len())
		for i := range indexes.len() {
			v = append(v, Partition{topic, indexes.at(i)})
		}
		r.tags(nil)
		if !r.Ok() {
			break
		}
	}
	slices.SortFunc(v, comparePartitions)
	return v
}

// held reads partitions with the epochs in which the member got them. Records of Kafka 4.2 and older have no such
// epochs, and memberEpoch is used instead. Source: Utils.assignmentFromTopicPartitions.
func (r *reader) held(memberEpoch int32) Holdings {
	var held Holdings
	for range r.length() {
		topic, indexes := TopicID(r.Uuid()), r.int32s()
		var epochs int32s
		r.tags(func() { epochs = r.int32s() })
		if !r.Ok() {
			break
		}
		held = slices.Grow(held, indexes.len())
		for i := range indexes.len() {
			epoch := max(memberEpoch, 0)
			if epochs.len() == indexes.len() {
				epoch = epochs.at(i)
			}
			held = append(held, Holding{Partition{topic, indexes.at(i)}, epoch})
		}
	}
	return held.sorted()
}

func (r *reader) subscription() *Subscription {
	v := &Subscription{InstanceID: r.nullable(), RackID: r.nullable(), ClientID: r.string(), ClientHost: r.string(), Topics: r.strings()}
	v.Pattern = r.string()
	v.RebalanceTimeout = r.Int32()
	v.Assignor = r.nullable()
	r.tags(func() {
		if r.Uvarint() == 0 {
			return // null
		}
		v.Classic = &Classic{SessionTimeout: r.Int32()}
		for range r.length() {
			v.Classic.Protocols = append(v.Classic.Protocols, Protocol{Name: r.string(), Metadata: bytes.Clone(r.bytes())})
			r.tags(nil)
			if !r.Ok() {
				return
			}
		}
		r.tags(nil)
	})
	return v
}

package consumer

import (
	"encoding/binary"
	"slices"
)

// Share groups have their own record types. They hold the same data as those of other groups, but have different key
// versions, and some have a different encoding.

// shareKinds are the kinds of records of a share group, in the order of their numbers.
var shareKinds = [...]Kind{KindMember, KindGroup, KindTargets, KindTarget, KindCurrent, KindStates}

// firstShareKind is the number of the first of them.
const firstShareKind Kind = 10

// number returns the version of the record's key, which differs from its Kind in share groups.
func (r Record) number() Kind {
	if r.Share {
		return firstShareKind + Kind(slices.Index(shareKinds[:], r.Kind))
	}
	return r.Kind
}

// recordOf returns a Record with the Kind and Share fields that correspond to the key version number.
func recordOf(number Kind) Record {
	if at := int(number - firstShareKind); at >= 0 && at < len(shareKinds) {
		return Record{Share: true, Kind: shareKinds[at]}
	}
	return Record{Kind: number}
}

// A shareValue is a value that has a different encoding in a share group.
type shareValue interface{ appendShared(b []byte) []byte }

func (r Record) appendValue(b []byte) []byte {
	if v, ok := r.Value.(shareValue); ok && r.Share {
		return v.appendShared(b)
	}
	return r.Value.appendTo(b)
}

func (v GroupValue) appendShared(b []byte) []byte {
	b = appendInt32(b, v.Epoch)
	b = binary.BigEndian.AppendUint64(b, uint64(v.MetadataHash))
	return append(b, 0)
}

func (v *Current) appendShared(b []byte) []byte {
	b = appendInt32(b, v.Epoch)
	b = appendInt32(b, v.PreviousEpoch)
	b = append(b, byte(v.State))
	return Target(v.Assigned.partitions()).appendTo(b)
}

func (v *Subscription) appendShared(b []byte) []byte {
	b = appendNullable(b, v.RackID)
	b = appendString(b, v.ClientID)
	b = appendString(b, v.ClientHost)
	b = appendStrings(b, v.Topics)
	return append(b, 0)
}

// shareValue reads the value of a share group record of the given kind.
func (r *reader) shareValue(kind Kind) Value {
	switch kind {
	case KindGroup:
		v := GroupValue{Epoch: r.Int32(), MetadataHash: r.Int64()}
		r.tags(nil)
		return v
	case KindCurrent:
		v := &Current{Epoch: r.Int32(), PreviousEpoch: r.Int32(), State: MemberState(r.Int8())}
		for _, p := range r.target() {
			v.Assigned = append(v.Assigned, Holding{Partition: p})
		}
		r.tags(nil)
		return v
	case KindMember:
		v := *initialSubscription
		v.RackID = r.nullable()
		v.ClientID, v.ClientHost = r.string(), r.string()
		v.Topics = r.strings()
		r.tags(nil)
		return &v
	case KindStates:
		return r.states()
	}
	return r.value(kind)
}

// States lists the partitions whose state the share coordinator stores for a group.
type States struct {
	Unsure      []Partition // sorted; their state is being stored or deleted, or that failed
	Initialized []Partition // sorted; these can be assigned to members
	names       map[TopicID]string
}

// All returns the sorted partitions that may have a state in the share coordinator: the initialized ones, and those
// whose initialization or deletion has not completed.
func (v States) All() []Partition { return sortedPartitions(v.Unsure, v.Initialized) }

func (v States) applyTo(g *Group, _ string) { g.states = v }

func (v States) appendTo(b []byte) []byte {
	for _, list := range [...][]Partition{v.Unsure, v.Initialized} {
		topics := byTopic(list)
		b = appendLength(b, len(topics))
		for _, of := range topics {
			id := of[0].Topic
			b = appendString(append(b, id[:]...), v.names[id])
			b = append(appendIndexes(b, of), 0)
		}
	}
	b = appendLength(b, 0) // Kafka lists topics here whose state is being deleted; these are among Unsure
	return append(b, 0)
}

func (r *reader) states() States {
	v := States{names: map[TopicID]string{}}
	for _, list := range [...]*[]Partition{&v.Unsure, &v.Initialized} {
		for range r.length() {
			id := TopicID(r.Uuid())
			v.names[id] = r.string()
			indexes := r.int32s()
			for i := range indexes.len() {
				*list = append(*list, Partition{id, indexes.at(i)})
			}
			r.tags(nil)
			if !r.Ok() {
				return v
			}
		}
		slices.SortFunc(*list, comparePartitions)
	}
	for range r.length() {
		r.Uuid()
		r.bytes()
		r.tags(nil)
		if !r.Ok() {
			return v
		}
	}
	r.tags(nil)
	return v
}

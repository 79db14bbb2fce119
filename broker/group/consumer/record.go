package consumer

import (
	"maps"
	"slices"
)

// A Kind is the type of a record. It is the version of the record's key; see Record.number for share groups. Source:
// CoordinatorRecordType.
type Kind int16

// Kinds of records.
const (
	KindGroup   Kind = 3  // GroupValue
	KindMember  Kind = 5  // Subscription
	KindTargets Kind = 6  // TargetsValue
	KindTarget  Kind = 7  // Target
	KindCurrent Kind = 8  // Current
	KindStates  Kind = 15 // States, which only share groups have
	KindPattern Kind = 16 // Resolved
)

// KindTopics is written by Kafka 4.0 only. Nothing is read from it.
const KindTopics Kind = 4

// A Record is one record of a group. Without a value it is a tombstone.
type Record struct {
	Kind  Kind
	Share bool // the group is a share group
	Group string
	Name  string // the member id or the regular expression; "" for kinds with one record per group
	Value Value
}

// IsOfMember reports whether r is a member's subscription or current assignment, and so may affect the member's session
// or deadlines.
func (r Record) IsOfMember() bool { return r.Kind == KindMember || r.Kind == KindCurrent }

// A Value is the content of a record.
type Value interface {
	appendTo(b []byte) []byte
	applyTo(g *Group, name string)
}

// A GroupValue is the group epoch.
type GroupValue struct {
	Epoch        int32
	MetadataHash int64
}

// A TargetsValue records the group epoch and the time for which the target assignment was computed.
type TargetsValue struct {
	Epoch int32
	Time  int64 // Unix ms
}

// A Target is the target assignment of one member, sorted.
type Target []Partition

// Resolved holds the topics that a regular expression matched.
type Resolved struct {
	Topics  []string // sorted
	Version int64    // of the cluster metadata
	Time    int64    // Unix ms
}

// Apply applies a committed record or tombstone to the group.
func (g *Group) Apply(r Record) {
	if r.Value != nil {
		r.Value.applyTo(g, r.Name)
		return
	}
	switch r.Kind {
	case KindMember:
		g.removeMember(r.Name)
	case KindTargets:
		g.AssignmentEpoch, g.AssignedAt = -1, 0
	case KindTarget:
		g.targets.Delete(r.Name)
	case KindCurrent:
		if m := g.members.Get(r.Name); m != nil {
			g.setCurrent(*m, &Current{Epoch: leaveEpoch, PreviousEpoch: leaveEpoch})
		}
	case KindPattern:
		delete(g.patterns, r.Name)
	case KindStates:
		g.states = States{}
	}
}

func (v GroupValue) applyTo(g *Group, _ string) { g.Epoch, g.MetadataHash = v.Epoch, v.MetadataHash }

func (v TargetsValue) applyTo(g *Group, _ string) { g.AssignmentEpoch, g.AssignedAt = v.Epoch, v.Time }

func (v Target) applyTo(g *Group, name string) { g.targets.Set(name, v) }

func (v Resolved) applyTo(g *Group, name string) { set(&g.patterns, name, v) }

func (v *Subscription) applyTo(g *Group, name string) {
	m := g.memberOrNew(name)
	g.countPattern(m.Pattern, -1)
	g.countPattern(v.Pattern, 1)
	m.Subscription = v
	g.members.Set(name, &m)
	if v.InstanceID != nil {
		set(&g.static, *v.InstanceID, name)
	}
}

func (g *Group) countPattern(pattern string, by int) {
	if pattern == "" {
		return
	}
	if set(&g.subscribers, pattern, g.subscribers[pattern]+by); g.subscribers[pattern] == 0 {
		delete(g.subscribers, pattern)
	}
}

func (v *Current) applyTo(g *Group, name string) { g.setCurrent(g.memberOrNew(name), v) }

// memberOrNew returns a copy of the member with the given id, or a new member if there is none.
func (g *Group) memberOrNew(id string) Member {
	if m := g.members.Get(id); m != nil {
		return *m
	}
	return newMember(id)
}

// setCurrent stores m with the current assignment c, and updates the owners of its partitions.
func (g *Group) setCurrent(m Member, c *Current) {
	g.release(&m)
	m.Current = c
	if g.owners != nil {
		g.own(&m)
	}
	g.members.Set(m.ID, &m)
}

// own records m as the owner of its assigned and revoking partitions.
func (g *Group) own(m *Member) {
	for _, holdings := range [...]Holdings{m.Assigned, m.Revoking} {
		for _, held := range holdings {
			g.owners[held.Partition] = m.ID
		}
	}
}

// release removes m as the owner of its partitions, except those that another member already owns.
func (g *Group) release(m *Member) {
	for _, holdings := range [...]Holdings{m.Assigned, m.Revoking} {
		for _, held := range holdings {
			if g.owners[held.Partition] == m.ID {
				delete(g.owners, held.Partition)
			}
		}
	}
}

func (g *Group) removeMember(id string) {
	m := g.members.Get(id)
	if m == nil {
		return
	}
	g.release(m)
	g.countPattern(m.Pattern, -1)
	g.members.Delete(id)
	if m.InstanceID != nil && g.static[*m.InstanceID] == id {
		delete(g.static, *m.InstanceID)
	}
}

// Tombstones returns the tombstones that delete all records of the group. Source:
// ConsumerGroup.createGroupTombstoneRecords, ShareGroup.createGroupTombstoneRecords.
func (g *Group) Tombstones() []Record {
	var all []Record
	add := func(kind Kind, names ...string) {
		for _, name := range names {
			all = append(all, Record{Kind: kind, Share: g.Share, Group: g.ID, Name: name})
		}
	}
	members := g.members.names()
	add(KindCurrent, members...)
	add(KindTarget, g.targets.names()...)
	add(KindTargets, "")
	add(KindMember, members...)
	add(KindPattern, slices.Sorted(maps.Keys(g.patterns))...)
	if g.Share {
		add(KindStates, "")
	}
	add(KindGroup, "")
	return all
}

// Package consumer has the decision logic for consumer groups of the new protocol (KIP-848): their members, epochs and
// assignments. A share group (KIP-932) is such a group with fewer rules: its members need not revoke a partition before
// other members get it. The differences are in the files share*.go.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// A Group is a function of its records in __consumer_offsets. A decision reads the group and a request, modifies
// neither, and returns records and a response. The response is valid once the records are committed. Applying a record
// cannot fail.
//
// The package reads no clock and does not depend on timers, sockets or the log.
package consumer

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
)

// Epochs that a member sends instead of its own. Source: ConsumerGroupHeartbeatRequest.
const (
	joinEpoch        = 0
	leaveEpoch       = -1
	leaveStaticEpoch = -2 // a static member leaves and intends to return
)

// A TopicID is the unique id of a topic.
type TopicID = [16]byte

// A Partition is one partition of a topic.
type Partition struct {
	Topic TopicID
	Index int32
}

func (p Partition) partition() Partition { return p }

// located is implemented by Partition and Holding.
type located interface{ partition() Partition }

func comparePartitions(a, b Partition) int {
	if a.Topic != b.Topic {
		return bytes.Compare(a.Topic[:], b.Topic[:])
	}
	return cmp.Compare(a.Index, b.Index)
}

// A Group is the state of a group, built from its records. Only Apply changes it.
type Group struct {
	ID    string
	Share bool  // it is a share group
	Epoch int32 // increases when members, subscriptions or topics change
	// MetadataHash is computed from the topics that the members subscribe to.
	MetadataHash int64
	// AssignmentEpoch is the group epoch that the target assignment was computed for.
	AssignmentEpoch int32
	// AssignedAt is when it was computed, in Unix ms, or 0 if unknown.
	AssignedAt int64

	members  Table[*Member]
	targets  Table[[]Partition]   // by member id; sorted, never changed
	static   map[string]string    // instance id -> member id
	owners   map[Partition]string // see ownersOfPartitions; nil until first needed
	patterns map[string]Resolved  // by regular expression
	states   States               // of a share group
	// subscribers counts the members of each regular expression.
	subscribers map[string]int
}

// New returns a KIP-848 consumer group without members and records, at epoch 1. Source: ModernGroup,
// TargetAssignmentMetadata.INITIAL.
func New(id string) *Group {
	return &Group{ID: id, Epoch: 1, AssignmentEpoch: 1}
}

// set stores value under key in *m, allocating the map if it is nil. Most groups are small and need few of their maps.
func set[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// clone returns a copy of g with its own tables and maps. Their values are immutable and are shared.
func (g *Group) clone() *Group {
	c := *g
	c.members = slices.Clone(g.members)
	c.targets = slices.Clone(g.targets)
	c.static = maps.Clone(g.static)
	c.owners = maps.Clone(g.owners)
	c.patterns = maps.Clone(g.patterns)
	c.subscribers = maps.Clone(g.subscribers)
	return &c
}

// A Member is one consumer of the group. It and the values that it points to are immutable: a record replaces them.
type Member struct {
	ID string
	*Subscription
	*Current
}

// A Subscription holds the topics and other metadata that a member reports about itself.
type Subscription struct {
	InstanceID       *string // group.instance.id of a static member
	RackID           *string
	ClientID         string
	ClientHost       string
	Topics           []string // sorted
	Pattern          string   // a regular expression, or ""
	RebalanceTimeout int32    // ms
	Assignor         *string  // its preferred server-side assignor
	Classic          *Classic // nil for a member of the new protocol
}

// Classic holds the additional metadata of a member that uses the classic protocol.
type Classic struct {
	SessionTimeout int32 // ms
	Protocols      []Protocol
}

// A Protocol is an assignor of a classic member, with the metadata for it.
type Protocol struct {
	Name     string
	Metadata []byte
}

// Current is a member's current assignment and its progress toward the target assignment.
type Current struct {
	Epoch         int32
	PreviousEpoch int32 // still accepted, in case the response with Epoch was lost
	State         MemberState
	Assigned      Holdings
	Revoking      Holdings // partitions that the member must revoke
}

// A MemberState is the reconciliation state of a member. Source: org.apache.kafka.coordinator.group.modern.MemberState.
type MemberState int8

// States of a member.
const (
	MemberStable         MemberState = 0 // it has its target assignment
	UnrevokedPartitions  MemberState = 1 // it must revoke partitions
	UnreleasedPartitions MemberState = 2 // it waits for other members to revoke its new partitions
)

// The initial values of a member, until records replace them. Source: ConsumerGroupMember.Builder.
var (
	initialSubscription = &Subscription{RebalanceTimeout: -1}
	initialCurrent      = &Current{PreviousEpoch: -1}
)

// newMember returns a member with the initial subscription and no assignment.
func newMember(id string) Member {
	return Member{ID: id, Subscription: initialSubscription, Current: initialCurrent}
}

// isReconciledTo reports whether the member is stable at the given assignment epoch.
func (m *Member) isReconciledTo(epoch int32) bool { return m.State == MemberStable && m.Epoch == epoch }

// Equal reports whether two subscriptions would be stored as the same record.
func (s Subscription) Equal(o Subscription) bool {
	return equalPointers(s.InstanceID, o.InstanceID) && equalPointers(s.RackID, o.RackID) && equalPointers(s.Assignor, o.Assignor) &&
		s.ClientID == o.ClientID && s.ClientHost == o.ClientHost && s.Pattern == o.Pattern && s.RebalanceTimeout == o.RebalanceTimeout &&
		slices.Equal(s.Topics, o.Topics) && s.Classic.equal(o.Classic)
}

func equalPointers[T comparable](a, b *T) bool { return a == b || a != nil && b != nil && *a == *b }

func (c *Classic) equal(o *Classic) bool {
	if c == nil || o == nil {
		return c == o
	}
	return c.SessionTimeout == o.SessionTimeout && slices.EqualFunc(c.Protocols, o.Protocols, func(a, b Protocol) bool {
		return a.Name == b.Name && slices.Equal(a.Metadata, b.Metadata)
	})
}

func (c Current) equal(o Current) bool {
	return c.Epoch == o.Epoch && c.PreviousEpoch == o.PreviousEpoch && c.State == o.State &&
		slices.Equal(c.Assigned, o.Assigned) && slices.Equal(c.Revoking, o.Revoking)
}

// Member returns the member with the given id, or nil if there is none.
func (g *Group) Member(id string) *Member { return g.members.Get(id) }

// Members returns all members, sorted by id.
func (g *Group) Members() []*Member {
	all := make([]*Member, 0, len(g.members))
	for _, e := range g.members {
		all = append(all, e.Value)
	}
	return all
}

// Size returns the number of members.
func (g *Group) Size() int { return len(g.members) }

// staticMember returns the member with the given instance id, or nil if instance is nil or unknown.
func (g *Group) staticMember(instance *string) *Member {
	if instance == nil {
		return nil
	}
	return g.members.Get(g.static[*instance])
}

// Target returns the target assignment of a member, sorted.
func (g *Group) Target(memberID string) []Partition { return g.targets.Get(memberID) }

// ownersOfPartitions returns the id of the member that is assigned, or is still revoking, each partition. It builds the
// map on first use, and returns nil while the group has had only one member, which never waits for another.
func (g *Group) ownersOfPartitions() map[Partition]string {
	if g.owners == nil && len(g.members) > 1 {
		g.owners = map[Partition]string{}
		for _, m := range g.Members() {
			g.own(m)
		}
	}
	return g.owners
}

// A State is a state of the group, as ListGroups names it.
type State int8

// States of a group. Source: ConsumerGroup.ConsumerGroupState, ShareGroup.ShareGroupState.
const (
	Empty       State = iota // no members
	Assigning                // the target assignment must be recomputed
	Reconciling              // members move to the target assignment
	Stable                   // every member has its target assignment
)

// String returns the state's name on the wire.
func (s State) String() string { return [...]string{"Empty", "Assigning", "Reconciling", "Stable"}[s] }

// State computes the group's state from its members and epochs: Empty, Assigning, Reconciling or Stable. A share group
// with members is always Stable.
func (g *Group) State() State {
	switch {
	case len(g.members) == 0:
		return Empty
	case g.Share:
		return Stable // its members need no reconciliation
	case g.Epoch > g.AssignmentEpoch:
		return Assigning
	}
	for _, e := range g.members {
		if !e.Value.isReconciledTo(g.AssignmentEpoch) {
			return Reconciling
		}
	}
	return Stable
}

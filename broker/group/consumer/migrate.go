package consumer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A ClassicGroup is a classic consumer group that is the input of an upgrade to the new protocol, or the result of a downgrade.
type ClassicGroup struct {
	ID           string
	ProtocolType string
	Protocol     string // the assignor that the members use
	Generation   int32
	Members      []ClassicMember
	Rebalance    bool // its members must rejoin
}

// A ClassicMember is a member of a ClassicGroup.
type ClassicMember struct {
	ID               string
	InstanceID       *string
	ClientID         string
	ClientHost       string
	RebalanceTimeout int32 // ms
	Classic
	Assignment []byte // encoded as in SyncGroup
}

// Upgrade converts a classic group to a KIP-848 consumer group, in which the members keep their assignments. It returns
// the new group and its records, which the caller stores after a tombstone for the classic group.
//
// Errors: GroupIDNotFound if the settings forbid it, or the group cannot be converted. Source:
// GroupMetadataManager.convertToConsumerGroup, ConsumerGroup.fromClassicGroup.
func Upgrade(old ClassicGroup, env Env) (*Group, []Record, error) {
	refuse := func(why string) (*Group, []Record, error) {
		return nil, nil, fmt.Errorf("the classic group %s cannot be upgraded: %s: %w", old.ID, why, kerr.GroupIDNotFound)
	}
	switch {
	case !env.Config.Migration.Upgrade:
		return refuse("group.consumer.migration.policy forbids it")
	case old.ProtocolType != protocolType:
		return refuse("its members are not consumers")
	case len(old.Members) > env.Config.MaxSize:
		return refuse("it has more members than group.consumer.max.size")
	}
	c := &change{Group: New(old.ID), env: env}
	c.put(KindTargets, "", TargetsValue{Epoch: old.Generation})
	for _, m := range old.Members {
		if err := c.upgradeMember(m, old); err != nil {
			return refuse(err.Error())
		}
	}
	c.put(KindGroup, "", GroupValue{Epoch: old.Generation, MetadataHash: c.metadataHash()})
	return c.Group, c.out.Records, nil
}

var errCustomAssignor = errors.New("it uses an assignor that stores data of its own")

func (c *change) upgradeMember(m ClassicMember, old ClassicGroup) error {
	var reported kmsg.ConsumerMemberMetadata
	at := slices.IndexFunc(m.Protocols, func(p Protocol) bool { return p.Name == old.Protocol })
	if at < 0 || readSubscription(&reported, m.Protocols[at].Metadata) != nil {
		return fmt.Errorf("the subscription of member %s cannot be read", m.ID)
	}
	var assigned Holdings
	if len(m.Assignment) > 0 {
		var a kmsg.ConsumerMemberAssignment
		if err := a.ReadFrom(m.Assignment); err != nil {
			return fmt.Errorf("the assignment of member %s cannot be read", m.ID)
		}
		if len(a.UserData) > 0 {
			return errCustomAssignor
		}
		for _, t := range a.Topics {
			if topic, ok := c.env.Topics.ByName(t.Topic); ok {
				for _, index := range t.Partitions {
					assigned = append(assigned, Holding{Partition{topic.ID, index}, old.Generation})
				}
			}
		}
	}
	assigned = slices.Compact(assigned.sorted())
	s := Subscription{
		InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost, Topics: sortedSet(reported.Topics),
		RebalanceTimeout: m.RebalanceTimeout, Classic: &m.Classic,
	}
	if reported.Rack != nil && *reported.Rack != "" {
		s.RackID = reported.Rack
	}
	c.put(KindMember, m.ID, new(s))
	c.put(KindTarget, m.ID, Target(assigned.partitions()))
	c.put(KindCurrent, m.ID, &Current{Epoch: old.Generation, PreviousEpoch: old.Generation, Assigned: assigned})
	return nil
}

// becomesClassic reports whether only classic members remain once the members in gone are removed, and the settings
// allow a downgrade to a classic group. Source: GroupMetadataManager.validateOnlineDowngradeWithFencedMembers.
func (c *change) becomesClassic(gone []*Member) bool {
	left := len(c.members) - len(gone)
	if left == 0 || left > c.env.Config.ClassicMaxSize || !c.env.Config.Migration.Downgrade {
		return false
	}
	for _, e := range c.members {
		if m := e.Value; m.Classic == nil && !slices.Contains(gone, m) {
			return false
		}
	}
	return true
}

// downgrade converts the group, without the members in gone, to a classic group: it adds tombstones for all its records
// and sets the outcome's Classic. Every member keeps its target assignment until it rejoins. Source:
// GroupMetadataManager.convertToClassicGroup, ClassicGroup.fromConsumerGroup.
func (c *change) downgrade(gone []*Member, reason string) {
	next := &ClassicGroup{ID: c.ID, ProtocolType: protocolType, Generation: c.Epoch, Rebalance: true}
	var stay []*Member
	for _, m := range c.Members() {
		if !slices.Contains(gone, m) {
			stay = append(stay, m)
		}
	}
	for _, p := range stay[0].Classic.Protocols {
		if c.allSupport(p.Name) {
			next.Protocol = p.Name
			break
		}
	}
	for _, m := range stay {
		used := m.Classic.Protocols[max(0, slices.IndexFunc(m.Classic.Protocols, func(p Protocol) bool { return p.Name == next.Protocol }))]
		next.Members = append(next.Members, ClassicMember{
			ID: m.ID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost, RebalanceTimeout: m.RebalanceTimeout,
			Classic: *m.Classic, Assignment: classicAssignment(c.targets.Get(m.ID), used.Metadata, c.env.Topics),
		})
	}
	c.out.Records = append(c.out.Records, c.Tombstones()...)
	c.out.Classic, c.out.Reason = next, reason
}

// classicAssignment encodes partitions as a classic member's assignment, using the version of its encoded subscription.
func classicAssignment(partitions []Partition, subscription []byte, topics Topics) []byte {
	a := kmsg.ConsumerMemberAssignment{}
	if len(subscription) >= 2 {
		a.Version = int16(binary.BigEndian.Uint16(subscription))
	}
	for _, of := range byTopic(partitions) {
		if t, ok := topics.ByID(of[0].Topic); ok {
			a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: t.Name, Partitions: indexes(of)})
		}
	}
	return a.AppendTo(nil)
}

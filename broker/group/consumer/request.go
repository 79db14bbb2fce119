package consumer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CheckHeartbeat validates the fields of a ConsumerGroupHeartbeat request, without looking at the group. assignors
// lists the supported assignors.
//
// Errors: InvalidRequest, UnsupportedAssignor. Source:
// GroupCoordinatorService.throwIfConsumerGroupHeartbeatRequestIsInvalid.
func CheckHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest, assignors []string) error {
	switch {
	case blank(req.MemberID) && (req.Version >= 1 || req.MemberEpoch > joinEpoch || req.MemberEpoch == leaveEpoch):
		return invalid("the request has no member id")
	case blank(req.Group):
		return invalid("the request has no group id")
	case req.InstanceID != nil && blank(*req.InstanceID):
		return invalid("the instance id is empty")
	case req.RackID != nil && blank(*req.RackID):
		return invalid("the rack id is empty")
	case req.MemberEpoch < leaveStaticEpoch:
		return invalid(fmt.Sprintf("there is no member epoch %d", req.MemberEpoch))
	case req.MemberEpoch == leaveStaticEpoch && req.InstanceID == nil:
		return invalid("a member without an instance id cannot leave with epoch -2")
	case req.MemberEpoch != joinEpoch:
	case req.RebalanceTimeoutMillis == -1:
		return invalid("a member that joins must name its rebalance timeout")
	case req.Topics == nil || len(req.Topics) > 0:
		return invalid("a member that joins must name an empty list of partitions")
	case req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
		return invalid("a member that joins must name its topics or a regular expression")
	}
	if a := req.ServerAssignor; a != nil && !slices.Contains(assignors, *a) {
		return fmt.Errorf("assignor %q is not supported; the assignors are %s: %w",
			*a, strings.Join(assignors, " and "), kerr.UnsupportedAssignor)
	}
	return nil
}

func invalid(why string) error { return fmt.Errorf("%s: %w", why, kerr.InvalidRequest) }

func blank(s string) bool { return strings.TrimSpace(s) == "" }

// ownedPartitions returns the partitions that a heartbeat reports as owned, or nil if it omits them.
func ownedPartitions(req *kmsg.ConsumerGroupHeartbeatRequest) []Partition {
	if req.Topics == nil {
		return nil
	}
	owned := []Partition{}
	for _, t := range req.Topics {
		for _, index := range t.Partitions {
			owned = append(owned, Partition{t.TopicID, index})
		}
	}
	return owned
}

func wireAssignment(assigned Holdings) *kmsg.ConsumerGroupHeartbeatResponseAssignment {
	a := kmsg.NewConsumerGroupHeartbeatResponseAssignment()
	a.Topics = []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{}
	for _, partitions := range byTopic(assigned) {
		t := kmsg.NewConsumerGroupHeartbeatResponseAssignmentTopic()
		t.TopicID, t.Partitions = partitions[0].Topic, indexes(partitions)
		a.Topics = append(a.Topics, t)
	}
	return &a
}

func indexes[P located](partitions []P) []int32 {
	list := make([]int32, len(partitions))
	for i, p := range partitions {
		list[i] = p.partition().Index
	}
	return list
}

// Describe returns the group's entry for a ConsumerGroupDescribe response. Source: ConsumerGroup.asDescribedGroup.
func (g *Group) Describe(topics Topics, defaultAssignor string) kmsg.ConsumerGroupDescribeResponseGroup {
	d := kmsg.NewConsumerGroupDescribeResponseGroup()
	d.Group = g.ID
	d.State = g.State().String()
	d.Epoch = g.Epoch
	d.AssignmentEpoch = g.AssignmentEpoch
	d.AssignorName = cmp.Or(g.preferredAssignor(), defaultAssignor)
	for _, m := range g.Members() {
		e := kmsg.NewConsumerGroupDescribeResponseGroupMember()
		e.MemberID = m.ID
		e.InstanceID = m.InstanceID
		e.RackID = m.RackID
		e.MemberEpoch = m.Epoch
		e.ClientID, e.ClientHost = m.ClientID, m.ClientHost
		e.SubscribedTopics, e.SubscribedTopicRegex = m.Topics, &m.Pattern
		e.MemberType = 1
		if m.Classic != nil {
			e.MemberType = 0
		}
		held := m.Assigned.and(m.Revoking) // a member owns revoking partitions until it confirms their revocation
		e.Assignment.TopicPartitions = describeTopics(held.partitions(), topics)
		e.TargetAssignment.TopicPartitions = describeTopics(g.targets.Get(m.ID), topics)
		d.Members = append(d.Members, e)
	}
	return d
}

func describeTopics(partitions []Partition, topics Topics) []kmsg.AssignmentTopicPartition {
	var list []kmsg.AssignmentTopicPartition
	for _, of := range byTopic(partitions) {
		if t, ok := topics.ByID(of[0].Topic); ok {
			e := kmsg.NewAssignmentTopicPartition()
			e.TopicID = t.ID
			e.Topic = t.Name
			e.Partitions = indexes(of)
			list = append(list, e)
		}
	}
	return list
}

// sortedSet returns a sorted copy of list without duplicates.
func sortedSet(list []string) []string {
	list = slices.Clone(list)
	slices.Sort(list)
	return slices.Compact(list)
}

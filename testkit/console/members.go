package console

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ClassicMembers returns the members of a classic group, with their assignments, from a DescribeGroups response.
func ClassicMembers(described *kmsg.DescribeGroupsResponseGroup) []Member {
	members := []Member{}
	for _, m := range described.Members {
		one := Member{ID: m.MemberID, ClientID: m.ClientID, Protocol: "classic", Epoch: -1, Assignment: []TopicAndPart{}}
		var assigned kmsg.ConsumerMemberAssignment
		// other protocol types have opaque assignments
		if described.ProtocolType == "consumer" && assigned.ReadFrom(m.MemberAssignment) == nil {
			for _, t := range assigned.Topics {
				one.Assignment = append(one.Assignment, places(t.Topic, t.Partitions)...)
			}
		}
		var subscription kmsg.ConsumerMemberMetadata
		if described.ProtocolType == "consumer" && subscription.ReadFrom(m.ProtocolMetadata) == nil {
			one.Subscription = subscription.Topics
		}
		members = append(members, one)
	}
	return members
}

// ConsumerMembers returns the sorted members of a KIP-848 group from a ConsumerGroupDescribe response, with the
// partitions that each must still revoke or is waiting for.
func ConsumerMembers(described *kmsg.ConsumerGroupDescribeResponseGroup) []Member {
	members := []Member{}
	owners := map[TopicAndPart]string{}
	for _, m := range described.Members {
		one := Member{ID: m.MemberID, ClientID: m.ClientID, Protocol: "consumer", Epoch: m.MemberEpoch, Assignment: assigned(m.Assignment), Target: assigned(m.TargetAssignment)}
		one.Subscription = m.SubscribedTopics
		if m.MemberType == 0 {
			one.Protocol = "classic"
		}
		for _, p := range one.Assignment {
			owners[p] = one.ID
		}
		members = append(members, one)
	}
	slices.SortFunc(members, func(a, b Member) int { return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.ID, b.ID)) })
	for i := range members {
		m := &members[i]
		for _, p := range m.Assignment {
			if !slices.Contains(m.Target, p) {
				m.GivesUp = append(m.GivesUp, p)
			}
		}
		for _, p := range m.Target {
			if owner := owners[p]; owner != "" && owner != m.ID {
				m.WaitsFor = append(m.WaitsFor, Wait{TopicAndPart: p, Member: owner})
			}
		}
	}
	return members
}

// ShareMembers returns the sorted members of a share group from a ShareGroupDescribe response. Their assignments may overlap.
func ShareMembers(described *kmsg.ShareGroupDescribeResponseGroup) []Member {
	members := []Member{}
	for _, m := range described.Members {
		var has kmsg.Assignment
		for _, t := range m.Assignment.TopicPartitions {
			has.TopicPartitions = append(has.TopicPartitions, kmsg.AssignmentTopicPartition(t))
		}
		members = append(members, Member{
			ID: m.MemberID, ClientID: m.ClientID, Protocol: "share", Epoch: m.MemberEpoch, Assignment: assigned(has), Subscription: m.SubscribedTopicNames,
		})
	}
	slices.SortFunc(members, func(a, b Member) int { return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.ID, b.ID)) })
	return members
}

// assigned returns the partitions of an assignment, sorted by topic and partition.
func assigned(to kmsg.Assignment) []TopicAndPart {
	all := []TopicAndPart{}
	for _, t := range to.TopicPartitions {
		all = append(all, places(t.Topic, t.Partitions)...)
	}
	slices.SortFunc(all, func(a, b TopicAndPart) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}

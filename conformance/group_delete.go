package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

var groupDeleteCases = []Case{{
	ID:          "group/delete/1",
	Title:       "DeleteGroups deletes an empty group with its offsets, and returns NON_EMPTY_GROUP for a group with members",
	Requirement: "KIP-229; GroupMetadataManager.validateDeleteGroup",
	Run: func(t *T) {
		log, group := t.oneLog(), t.name("group")
		t.code("DeleteGroups of a group nobody knows", t.deleteGroup(group), codeGroupIDNotFound)
		m := t.newMember(group, "").alone()
		t.mustCode("OffsetCommit", t.commitOffset(group, log, commitCall{member: m, offset: 4}), codeNone)
		t.code("DeleteGroups of a group with a member", t.deleteGroup(group), codeNonEmptyGroup)
		t.code("LeaveGroup", m.leave(), codeNone)
		t.equal("offset after the last member left", t.fetchOffset(group, log, true).offset, 4)
		t.code("DeleteGroups of the empty group", t.deleteGroup(group), codeNone)
		t.equal("offset after the deletion", t.fetchOffset(group, log, true).offset, -1)
		t.code("DeleteGroups once more", t.deleteGroup(group), codeGroupIDNotFound)
	},
}, {
	ID:          "group/delete/2",
	Title:       "OffsetDelete deletes the committed offset of the requested partition only",
	Requirement: "KIP-496",
	Needs:       []Need{api(keyOffsetDelete, 0)},
	Run: func(t *T) {
		tp, group := t.newTopic(2), t.newGroup()
		for i := range int32(2) {
			t.mustCode("OffsetCommit", t.commitOffset(group, tp.at(i), commitCall{offset: 4}), codeNone)
		}
		t.code("OffsetDelete", t.deleteOffset(group, tp.at(0)), codeNone)
		t.equal("offset deleted", t.fetchOffset(group, tp.at(0), true).offset, -1)
		t.equal("offset left", t.fetchOffset(group, tp.at(1), true).offset, 4)
	},
}, {
	ID:          "group/delete/3",
	Title:       "OffsetDelete returns GROUP_SUBSCRIBED_TO_TOPIC for a topic that a member subscribes to",
	Requirement: "KIP-496; GROUP_SUBSCRIBED_TO_TOPIC",
	Needs:       []Need{api(keyOffsetDelete, 0)},
	Run: func(t *T) {
		used, other, group := t.oneLog(), t.oneLog(), t.newGroup()
		for _, p := range []partition{used, other} {
			t.mustCode("OffsetCommit", t.commitOffset(group, p, commitCall{offset: 4}), codeNone)
		}
		m := t.newMember(group, "")
		m.topics = []string{used.topic.name}
		m.alone()
		t.code("OffsetDelete of a topic that is read", t.deleteOffset(group, used), codeGroupSubscribed)
		t.code("OffsetDelete of another topic", t.deleteOffset(group, other), codeNone)
		t.equal("offset left", t.fetchOffset(group, used, true).offset, 4)
		t.equal("offset deleted", t.fetchOffset(group, other, true).offset, -1)
		t.code("LeaveGroup", m.leave(), codeNone)
		t.code("OffsetDelete once nobody reads", t.deleteOffset(group, used), codeNone)
		t.equal("offset deleted", t.fetchOffset(group, used, true).offset, -1)
	},
}, {
	ID:          "group/delete/4",
	Title:       "DeleteTopics deletes the topic's committed offsets; their group stays in the state Empty until DeleteGroups",
	Requirement: "OffsetMetadataManager.onPartitionsDeleted removes offsets, not groups",
	Needs:       []Need{kafka4()}, // Kafka 3.9 deletes the group as well
	Run: func(t *T) {
		log, group := t.oneLog(), t.newGroup()
		t.mustCode("OffsetCommit without members", t.commitOffset(group, log, commitCall{offset: 4}), codeNone)
		t.mustCode("DeleteTopics", t.deleteTopic(log.topic), codeNone)
		t.untilEqual("the offset goes with its topic", -1, func() any { return t.fetchOffsetAt(7, group, log, true).offset })
		described := t.describeGroup(-1, group)
		t.code("DescribeGroups", described.ErrorCode, codeNone)
		t.equal("state", described.State, "Empty")
		t.code("DeleteGroups", t.deleteGroup(group), codeNone)
		t.code("DeleteGroups once more", t.deleteGroup(group), codeGroupIDNotFound)
	},
}, {
	ID:          "group/delete/5",
	Title:       "DeleteGroups also removes a group that has issued an unused member_id; joining with that id returns UNKNOWN_MEMBER_ID",
	Requirement: "KIP-229, KIP-394; GroupMetadataManager.removeGroup drops the pending members",
	Needs:       []Need{api(keyJoinGroup, 4)},
	Run: func(t *T) {
		group := t.existingGroup(t.oneLog()) // Kafka 3 may remove an empty group without offsets at any time
		m := t.newMember(group, "")
		issued := m.firstJoin(-1)
		t.mustCode("JoinGroup without a member id", issued.ErrorCode, codeMemberIDRequired)
		t.mustCode("DeleteGroups", t.deleteGroup(group), codeNone)
		t.equal("state in ListGroups", t.listed(group), "")
		t.equal("state in DescribeGroups v5 or older", t.describeGroup(5, group).State, "Dead")
		t.code("DeleteGroups once more", t.deleteGroup(group), codeGroupIDNotFound)
		m.id = issued.MemberID
		t.code("JoinGroup with the issued id", m.firstJoin(-1).ErrorCode, codeUnknownMemberID)
	},
}}

// deleteOffset sends OffsetDelete for a group's offset of one partition, and returns the error code.
func (t *T) deleteOffset(group string, p partition) int16 {
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = group
	req.Topics = []kmsg.OffsetDeleteRequestTopic{{
		Topic: p.topic.name, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: p.index}},
	}}
	return t.coordinate(groupCoordinator, group, func(node int32) int16 {
		resp := rpc[*kmsg.OffsetDeleteResponse](t, node, req)
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return resp.ErrorCode
		}
		return resp.Topics[0].Partitions[0].ErrorCode
	})
}

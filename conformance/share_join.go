package conformance

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var shareJoinCases = []Case{{
	ID:          "share/join/1",
	Title:       "ShareGroupHeartbeat assigns partitions to every member; members share a partition if there are too few",
	Requirement: "KIP-932; SimpleAssignor",
	Needs:       shareGroups(),
	Run: func(t *T) {
		one, group := t.newTopic(1), t.shareGroup()
		a, b := t.shareConsumer(group, one), t.shareConsumer(group, one)
		t.equal("partition of both members", fmt.Sprint(a.has), fmt.Sprint(b.has))
		t.record("epoch", b.epoch > 0, "above 0", fmt.Sprint(b.epoch))
		two, other := t.newTopic(2), t.shareGroup()
		c := t.shareConsumer(other, two)
		d := t.newShareConsumer(other, two).join(1)
		t.until("one partition each", func() (string, bool) {
			t.mustCode("heartbeat", c.beat(), codeNone)
			return fmt.Sprint(c.has, d.has), len(c.has) == 1 && c.has[0] != d.has[0]
		})
		t.code("leave", d.leave(), codeNone)
		t.equal("epoch of a member that left", d.epoch, leaveEpoch)
		t.untilEqual("partitions of the member that stays", 2, func() any {
			t.mustCode("heartbeat", c.beat(), codeNone)
			return len(c.has)
		})
	},
}, {
	ID:          "share/join/2",
	Title:       "a joining ShareGroupHeartbeat without a valid member_id or subscribed_topic_names returns INVALID_REQUEST",
	Requirement: "GroupCoordinatorService.throwIfShareGroupHeartbeatRequestIsInvalid; KafkaApis.isMemberIdValid",
	Needs:       shareGroups(),
	Run: func(t *T) {
		c := t.newShareConsumer(t.shareGroup(), t.newTopic(1))
		for _, one := range []struct {
			what string
			edit func(*kmsg.ShareGroupHeartbeatRequest)
		}{
			{"no topics", func(r *kmsg.ShareGroupHeartbeatRequest) { r.SubscribedTopicNames = nil }},
			{"an empty list of topics", func(r *kmsg.ShareGroupHeartbeatRequest) { r.SubscribedTopicNames = []string{} }},
			{"no member id", func(r *kmsg.ShareGroupHeartbeatRequest) { r.MemberID = "" }},
			{"a member id of 37 characters", func(r *kmsg.ShareGroupHeartbeatRequest) { r.MemberID = strings.Repeat("m", 37) }},
			{"an epoch that does not exist", func(r *kmsg.ShareGroupHeartbeatRequest) { r.MemberEpoch = -2 }},
		} {
			req := c.request(joinEpoch)
			one.edit(req)
			t.code(one.what, c.send(req), codeInvalidRequest)
		}
		t.code("a heartbeat of a group that does not exist", c.send(c.request(1)), codeGroupIDNotFound)
	},
}}

var shareFenceCases = []Case{{
	ID:          "share/fence/1",
	Title:       "ShareGroupHeartbeat accepts the current and the previous member_epoch; older or newer ones get FENCED_MEMBER_EPOCH",
	Requirement: "KIP-932; GroupMetadataManager.throwIfShareGroupMemberEpochIsInvalid",
	Needs:       shareGroups(),
	Run: func(t *T) {
		tp, group := t.newTopic(1), t.shareGroup()
		a := t.shareConsumer(group, tp)
		newer := func(than int32) {
			t.until("a newer epoch", func() (string, bool) {
				t.mustCode("heartbeat", a.beat(), codeNone)
				return fmt.Sprint(a.epoch), a.epoch > than
			})
		}
		oldest := a.epoch
		b := t.shareConsumer(group, tp)
		newer(oldest)
		before := a.epoch
		t.code("another member leaves", b.leave(), codeNone)
		newer(before)
		now := a.epoch
		t.code("an epoch that does not exist yet", a.send(a.request(now+1)), codeFencedMemberEpoch)
		t.code("the epoch before the last", a.send(a.request(oldest)), codeFencedMemberEpoch)
		t.code("the last epoch", a.send(a.request(before)), codeNone)
		t.equal("epoch in the answer", a.epoch, now)
		t.code("an unknown member", b.send(b.request(now)), codeUnknownMemberID)
		t.code("the member leaves", a.leave(), codeNone)
		t.code("it leaves again", a.leave(), codeUnknownMemberID)
	},
}}

var shareDescribeCases = []Case{{
	ID:          "share/describe/1",
	Title:       "ShareGroupDescribe and ListGroups report a share group, and DeleteGroups deletes it once it is empty",
	Requirement: "KIP-932, KIP-1043; ShareGroupDescribe, ListGroups 5",
	Needs:       shareGroups(api(keyShareGroupDescribe, 1), api(keyListGroups, 5), api(keyDescribeGroups, 6), api(keyDeleteGroups, 0)),
	Run: func(t *T) {
		tp, group := t.newTopic(2), t.shareGroup()
		t.code("a group that does not exist", t.describeShareGroup(group).ErrorCode, codeGroupIDNotFound)
		c := t.shareConsumer(group, tp)
		g := t.describeShareGroup(group)
		t.equal("state and assignor", g.GroupState+" "+g.Assignor, "Stable simple")
		t.equal("epochs of the group and its assignment", g.GroupEpoch, g.AssignmentEpoch)
		if t.equal("members", len(g.Members), 1) {
			m := g.Members[0]
			t.equal("member id", m.MemberID, c.id)
			t.equal("member epoch", m.MemberEpoch, c.epoch)
			t.equal("topics", fmt.Sprint(m.SubscribedTopicNames), fmt.Sprint([]string{tp.name}))
			if t.equal("topics with partitions", len(m.Assignment.TopicPartitions), 1) {
				t.equal("partitions", len(m.Assignment.TopicPartitions[0].Partitions), 2)
			}
		}
		t.code("DescribeGroups", t.describeGroup(-1, group).ErrorCode, codeGroupIDNotFound)
		for _, kind := range []string{"share", "consumer", "classic"} {
			t.equal("listed with the type "+kind, t.listed(group, kind) != "", kind == "share")
		}
		t.code("DeleteGroups", t.deleteGroup(group), codeNonEmptyGroup)
		t.code("leave", c.leave(), codeNone)
		t.equal("state", t.describeShareGroup(group).GroupState, "Empty")
		t.code("DeleteGroups of the empty group", t.deleteGroup(group), codeNone)
		t.code("the deleted group", t.describeShareGroup(group).ErrorCode, codeGroupIDNotFound)
	},
}}

var shareMixedCases = []Case{{
	ID:          "share/mixed/1",
	Title:       "a share group rejects JoinGroup, ConsumerGroupHeartbeat and OffsetCommit; a classic group rejects ShareGroupHeartbeat",
	Requirement: "KIP-932; GroupMetadataManager.getOrMaybeCreateShareGroup, classicGroupJoin; ShareGroup.validateOffsetCommit",
	Needs:       shareGroups(newGroups()...),
	Run: func(t *T) {
		log, classic := t.oneLog(), t.newGroup()
		group := t.shareGroup()
		t.shareConsumer(group, log.topic)
		t.code("JoinGroup", t.newMember(group, "").firstJoin(-1).ErrorCode, codeInconsistentProtocol)
		other := t.newConsumer(group, "", log.topic)
		t.code("ConsumerGroupHeartbeat", other.send(other.request(joinEpoch)), codeGroupIDNotFound)
		t.code("OffsetCommit", t.commitOffset(group, log, commitCall{offset: 1}), codeGroupIDNotFound)
		t.mustCode("OffsetCommit for a classic group", t.commitOffset(classic, log, commitCall{offset: 1}), codeNone)
		c := t.newShareConsumer(classic, log.topic)
		t.code("a share consumer joins that one", c.send(c.request(joinEpoch)), codeGroupIDNotFound)
	},
}}

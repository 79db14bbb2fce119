package conformance

import (
	"fmt"
	"slices"
)

var consumerRebalanceCases = []Case{{
	ID:          "consumer/rebalance/1",
	Title:       "ConsumerGroupHeartbeat assigns a partition to a new member only after its previous owner has revoked it",
	Requirement: "KIP-848; CurrentAssignmentBuilder",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp, group := t.newTopic(4), t.newGroup()
		a := t.newConsumer(group, "", tp).alone(4)
		first := a.epoch
		b := t.newConsumer(group, "", tp).join()
		t.equal("partitions of the second while the first has all", len(b.has), 0)
		t.until("the first is told to give up two partitions", func() (string, bool) {
			t.mustCode("heartbeat of the first", a.beat(), codeNone)
			return fmt.Sprint(a.has), len(a.has) == 2
		})
		t.equal("epoch of the first until it has done so", a.epoch, first)
		t.mustCode("heartbeat of the second", b.beat(), codeNone)
		t.equal("partitions of the second meanwhile", len(b.has), 0)
		t.equal("state", t.describeConsumers(group).State, "Reconciling")
		t.mustCode("the first has given them up", a.confirm(), codeNone)
		t.equal("the first has a newer epoch", a.epoch > first, true)
		t.mustCode("heartbeat of the second", b.beat(), codeNone)
		t.equal("partitions of the second", len(b.has), 2)
		t.equal("epochs", a.epoch, b.epoch)
		for _, p := range b.has {
			t.equal("the first still has "+p.String(), slices.Contains(a.has, p), false)
		}
		t.equal("state", t.describeConsumers(group).State, "Stable")
		t.code("leave", a.leave(), codeNone)
		t.balanced(4, b)
		t.code("leave", b.leave(), codeNone)
	},
}}

var consumerFenceCases = []Case{{
	ID:          "consumer/fence/1",
	Title:       "ConsumerGroupHeartbeat returns FENCED_MEMBER_EPOCH for a wrong epoch, and UNKNOWN_MEMBER_ID for an unknown member",
	Requirement: "KIP-848; GroupMetadataManager.throwIfConsumerGroupMemberEpochIsInvalid",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp, group := t.newTopic(2), t.newGroup()
		a := t.newConsumer(group, "", tp).join()
		b := t.newConsumer(group, "", tp).join()
		t.balanced(1, a, b)
		now := a.epoch
		t.code("a newer epoch", a.send(a.request(now+1)), codeFencedMemberEpoch)
		t.code("an older epoch", a.send(a.request(1)), codeFencedMemberEpoch)
		lost := a.request(now - 1)
		lost.Topics = a.owned()
		t.code("the epoch before, with its partitions: the answer was lost", a.send(lost), codeNone)
		t.equal("epoch", a.epoch, now)
		t.code("an unknown member", t.newConsumer(group, "", tp).send(t.newConsumer(group, "", tp).request(now)), codeUnknownMemberID)
		t.code("a classic Heartbeat", t.newMember(group, "").heartbeat(), codeUnknownMemberID)
		t.code("leave", a.leave(), codeNone)
		t.code("leave again", a.send(a.request(leaveEpoch)), codeUnknownMemberID)
		t.code("leave", b.leave(), codeNone)
	},
}}

var consumerStaticCases = []Case{{
	ID:          "consumer/static/1",
	Title:       "a static member keeps its partitions across a restart; joining before it has left returns UNRELEASED_INSTANCE_ID",
	Requirement: "KIP-848; GroupMetadataManager.getOrMaybeSubscribeStaticConsumerGroupMember",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp, group := t.newTopic(2), t.newGroup()
		a := t.newConsumer(group, "till", tp).join()
		other := t.newConsumer(group, "", tp).join()
		t.balanced(1, a, other)
		epoch, had := a.epoch, fmt.Sprint(a.has)
		b := t.newConsumer(group, "till", tp)
		t.code("a second consumer while the first one runs", b.send(b.request(joinEpoch)), codeUnreleasedInstanceID)
		t.code("the first one stops for a restart", a.send(a.request(leaveStaticEpoch)), codeNone)
		t.code("heartbeat of the other", other.beat(), codeNone)
		t.equal("partitions of the other meanwhile", len(other.has), 1)
		b.join()
		t.equal("partitions after the restart", fmt.Sprint(b.has), had)
		t.equal("epoch after the restart", b.epoch, epoch)
		t.code("heartbeat of the old member id", a.send(a.request(epoch)), codeFencedInstanceID)
		t.code("leave", b.leave(), codeNone)
		t.code("leave", other.leave(), codeNone)
	},
}}

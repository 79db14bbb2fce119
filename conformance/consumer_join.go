package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// newGroups returns the needs of cases that use the new consumer group protocol (KIP-848).
func newGroups() []Need {
	return []Need{api(int16(kmsg.ConsumerGroupHeartbeat), 1), api(int16(kmsg.ConsumerGroupDescribe), 1)}
}

var consumerJoinCases = []Case{{
	ID:          "consumer/join/1",
	Title:       "ConsumerGroupHeartbeat assigns all partitions to the first member, whose epoch stays while nothing changes",
	Requirement: "KIP-848; GroupMetadataManager.consumerGroupHeartbeat",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp, group := t.newTopic(4), t.newGroup()
		c := t.newConsumer(group, "", tp).alone(4)
		joined := c.epoch
		t.record("epoch", joined > 0, "above 0", fmt.Sprint(joined))
		t.code("heartbeat", c.beat(), codeNone)
		t.equal("epoch after a heartbeat in which nothing changed", c.epoch, joined)
		t.code("leave", c.leave(), codeNone)
		t.equal("epoch of a consumer that left", c.epoch, leaveEpoch)
		t.equal("state of the group", t.describeConsumers(group).State, "Empty")
	},
}, {
	ID:          "consumer/join/2",
	Title:       "a joining ConsumerGroupHeartbeat that lacks a required field or already owns partitions returns INVALID_REQUEST",
	Requirement: "GroupCoordinatorService.throwIfConsumerGroupHeartbeatRequestIsInvalid",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp := t.newTopic(1)
		c := t.newConsumer(t.newGroup(), "", tp)
		for _, one := range []struct {
			what string
			edit func(*kmsg.ConsumerGroupHeartbeatRequest)
		}{
			{"no rebalance timeout", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.RebalanceTimeoutMillis = -1 }},
			{"no subscription", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicNames = nil }},
			{"no list of partitions", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.Topics = nil }},
			{"a partition that it has already", func(r *kmsg.ConsumerGroupHeartbeatRequest) {
				r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{{TopicID: tp.id, Partitions: []int32{0}}}
			}},
			{"no member id", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberID = "" }},
			{"an epoch that does not exist", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -3 }},
		} {
			req := c.request(joinEpoch)
			one.edit(req)
			t.code(one.what, c.send(req), codeInvalidRequest)
		}
		t.code("a heartbeat of a group that does not exist", c.send(c.request(1)), codeGroupIDNotFound)
	},
}}

var consumerAssignorCases = []Case{{
	ID:          "consumer/assignor/1",
	Title:       "server_assignor=range gives a member the same partitions of each topic; an unknown one returns UNSUPPORTED_ASSIGNOR",
	Requirement: "KIP-848; RangeAssignor, group.consumer.assignors",
	Needs:       newGroups(),
	Run: func(t *T) {
		one, two, group := t.newTopic(2), t.newTopic(2), t.newGroup()
		name, unknown := "range", "mine"
		a, b := t.newConsumer(group, "", one, two), t.newConsumer(group, "", one, two)
		refused := a.request(joinEpoch)
		refused.ServerAssignor = &unknown
		t.code("an unknown assignor", a.send(refused), codeUnsupportedAssignor)
		for _, c := range []*consumer{a, b} {
			req := c.request(joinEpoch)
			req.ServerAssignor = &name
			t.mustCode("join of "+c.id, c.send(req), codeNone)
		}
		t.balanced(2, a, b)
		t.equal("assignor", t.describeConsumers(group).AssignorName, name)
		for _, c := range []*consumer{a, b} {
			t.record("partitions of "+c.id, c.has[0].index == c.has[1].index && c.has[0].topic != c.has[1].topic, "the same partition of two topics", fmt.Sprint(c.has))
			t.code("leave", c.leave(), codeNone)
		}
	},
}}

var consumerPatternCases = []Case{{
	ID:          "consumer/pattern/1",
	Title:       "subscribed_topic_regex subscribes to the matching topics; a malformed one returns INVALID_REGULAR_EXPRESSION",
	Requirement: "KIP-848; GroupMetadataManager.refreshRegularExpressions, RE2",
	Needs:       newGroups(),
	Run: func(t *T) {
		long, other, group := t.newTopic(2), t.newTopic(1), t.newGroup()
		c := t.newConsumer(group, "", long, other)
		subscribe := func(pattern string) int16 {
			req := c.request(joinEpoch)
			req.SubscribedTopicNames, req.SubscribedTopicRegex = nil, &pattern
			return c.send(req)
		}
		t.code("an expression that is not valid", subscribe("("), codeInvalidRegularExpression)
		t.mustCode("join", subscribe(long.name[:len(long.name)-1]+"["+long.name[len(long.name)-1:]+"]"), codeNone)
		t.until("the consumer has the topic that matches", func() (string, bool) {
			t.mustCode("heartbeat", c.beat(), codeNone)
			return fmt.Sprint(c.has), len(c.has) == 2
		})
		t.equal("partitions", fmt.Sprint(c.has), fmt.Sprint([]partition{long.at(0), long.at(1)}))
		t.code("leave", c.leave(), codeNone)
	},
}}

package conformance

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var consumerRetainCases = []Case{{
	ID:          "consumer/retain/1",
	Title:       "when the session of its last dynamic or static member expires, a consumer group is Empty and keeps its committed offsets",
	Requirement: "KIP-211, KIP-848; GroupMetadataManager.scheduleConsumerGroupSessionTimeout",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp := t.newTopic(2)
		commit := func(instance string) (*consumer, retainedOffsets) {
			c := t.newConsumer(t.shortSessionGroup(), instance, tp).alone(2)
			return c, t.commitBoth(c.as(c.epoch), tp)
		}
		_, dynamic := commit("")
		_, static := commit("till")
		c, stopped := commit("till")
		t.mustCode("a static member stops for a restart", c.send(c.request(leaveStaticEpoch)), codeNone)
		t.awaitExpiry(dynamic.group, static.group, stopped.group)
		dynamic.checkNoConsumers("after the session of a dynamic member")
		static.checkNoConsumers("after the session of a static member")
		stopped.checkNoConsumers("after the session of a stopped static member")
		dynamic.checkNextConsumer("")
		static.checkNextConsumer("till")
	},
}, {
	ID:          "consumer/retain/2",
	Title:       "a consumer group keeps its committed offsets while members join, rejoin, change their subscription and leave",
	Requirement: "KIP-211, KIP-848; GroupMetadataManager.consumerGroupHeartbeat",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp, other, group := t.newTopic(2), t.newTopic(1), t.newGroup()
		a := t.newConsumer(group, "", tp).alone(2)
		kept := t.commitBoth(a.as(a.epoch), tp)
		b := t.newConsumer(group, "", tp).join()
		a.awaitRevocation(1)
		kept.check("during a revocation")
		t.balanced(1, a, b)
		kept.check("after a partition has moved")
		t.mustCode("leave", a.leave(), codeNone)
		t.balanced(2, b)
		kept.check("after the member that committed them has left")
		t.mustCode("a wrong epoch", b.send(b.request(b.epoch+1)), codeFencedMemberEpoch)
		b.alone(2)
		kept.check("after a fenced member has rejoined")
		change := b.request(b.epoch)
		change.SubscribedTopicNames, b.topics = []string{other.name}, []*topic{tp, other}
		t.mustCode("another subscription", b.send(change), codeNone)
		t.balanced(1, b)
		kept.check("after a change of the subscription")
		t.mustCode("leave", b.leave(), codeNone)
		kept.checkNoConsumers("after the last member has left")
		kept.checkNextConsumer("")
	},
}, {
	ID:          "consumer/retain/3",
	Title:       "a consumer group keeps its committed offsets when a static member restarts, and when it leaves",
	Requirement: "KIP-211, KIP-848; GroupMetadataManager.consumerGroupStaticMemberGroupLeave",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp, group := t.newTopic(2), t.newGroup()
		first := t.newConsumer(group, "till", tp).alone(2)
		kept := t.commitBoth(first.as(first.epoch), tp)
		t.mustCode("the member stops for a restart", first.send(first.request(leaveStaticEpoch)), codeNone)
		kept.check("while the member is stopped")
		back := t.newConsumer(group, "till", tp).alone(2)
		kept.check("after the restart")
		t.mustCode("leave", back.leave(), codeNone)
		kept.checkNoConsumers("after the member has left")
	},
}, {
	ID:          "consumer/retain/4",
	Title:       "a consumer group keeps its committed offsets when it removes a member that revokes nothing within rebalance_timeout_ms",
	Requirement: "KIP-211, KIP-848; GroupMetadataManager.scheduleConsumerGroupRebalanceTimeout",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp, group := t.newTopic(2), t.newGroup()
		stuck := t.newConsumer(group, "", tp)
		join := stuck.request(joinEpoch)
		join.RebalanceTimeoutMillis = 1000
		t.mustCode("join", stuck.send(join), codeNone)
		t.balanced(2, stuck)
		kept := t.commitBoth(stuck.as(stuck.epoch), tp)
		next := t.newConsumer(group, "", tp).join()
		stuck.awaitRevocation(1)
		t.balanced(2, next)
		kept.check("after the rebalance timeout")
		t.code("leave", next.leave(), codeNone)
	},
}, {
	ID:          "consumer/retain/5",
	Title:       "an empty group keeps its committed offsets when it changes from JoinGroup to ConsumerGroupHeartbeat, and back",
	Requirement: "KIP-848; GroupMetadataManager.maybeDeleteEmptyClassicGroup, maybeDeleteEmptyConsumerGroup",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp, group := t.newTopic(2), t.newGroup()
		old := t.subscriber(group, "", tp).alone()
		kept := t.commitBoth(old, tp)
		t.mustCode("LeaveGroup", old.leave(), codeNone)
		kept.checkNextConsumer("")
		kept.checkSuccessor("")
	},
}, {
	ID:          "consumer/retain/6",
	Title:       "a group with members keeps its committed offsets when it changes from JoinGroup to ConsumerGroupHeartbeat, and back",
	Requirement: "KIP-848; group.consumer.migration.policy=bidirectional",
	Needs:       newGroups(),
	Run: func(t *T) {
		tp, group := t.newTopic(2), t.newGroup()
		old := t.subscriber(group, "", tp)
		old.admit(old.joinEmpty())
		t.mustCode("SyncGroup", old.sync(map[string]string{old.id: string(assignment(tp, 0, 1))}).ErrorCode, codeNone)
		kept := t.commitBoth(old, tp)
		c := t.newConsumer(group, "", tp).join()
		t.mustCode("the group uses the new protocol", t.describeConsumers(group).ErrorCode, codeNone)
		kept.check("after the upgrade")
		t.mustCode("the new consumer leaves", c.leave(), codeNone)
		t.code("the group uses the classic protocol", t.describeGroup(-1, group).ErrorCode, codeNone)
		kept.check("after the downgrade")
		t.code("the classic consumer leaves", old.leave(), codeNone)
	},
}}

// shortSessionGroup is like newGroup, and shortens the sessions of the group's consumers if the
// broker allows that. With its default settings, Kafka does not.
func (t *T) shortSessionGroup() string {
	defer t.fixture()()
	group := t.newGroup()
	if t.cluster.offers(kmsg.IncrementalAlterConfigs.Int16()) {
		t.configureGroup(group, "consumer.session.timeout.ms", fmt.Sprint(shortestSession))
	}
	return group
}

// awaitExpiry waits until the consumer groups have no members. The broker chooses their session
// timeout, so the case is skipped if that is longer than Kafka's default of 45 s, or than its time.
func (t *T) awaitExpiry(groups ...string) {
	const longest, forChecks = 50 * time.Second, 5 * time.Second
	end := time.Now().Add(longest)
	if deadline, ok := t.ctx.Deadline(); ok && deadline.Add(-forChecks).Before(end) {
		end = deadline.Add(-forChecks)
	}
	for _, group := range groups {
		t.untilWithin(longest+waitTime, "the sessions expire", func() (string, bool) {
			members := len(t.describeConsumers(group).Members)
			if members > 0 && time.Now().After(end) {
				t.skipf("needs sessions of consumers that expire within %v, and %v before --timeout", longest, forChecks)
			}
			return fmt.Sprint(members, " members"), members == 0
		})
	}
}

// awaitRevocation sends heartbeats until c may keep only so many partitions. It revokes none.
func (c *consumer) awaitRevocation(left int) {
	c.t.until("the consumer must give up partitions", func() (string, bool) {
		c.t.mustCode("heartbeat", c.beat(), codeNone)
		return fmt.Sprint(c.has), len(c.has) == left
	})
}

// checkNoConsumers is like check, and also requires that the consumer group exists without members.
func (r retainedOffsets) checkNoConsumers(moment string) {
	r.check(moment)
	r.t.equal("state "+moment, r.t.describeConsumers(r.group).State, "Empty")
}

// checkNextConsumer checks the offsets while a new consumer is in the group, which was empty.
func (r retainedOffsets) checkNextConsumer(instance string) {
	next := r.t.newConsumer(r.group, instance, r.topic).alone(2)
	r.check("of the next consumer")
	r.t.code("leave", next.leave(), codeNone)
}

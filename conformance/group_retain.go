package conformance

import (
	"fmt"
	"strings"
)

// shortestSession is the lowest session timeout that Kafka allows by default, in ms.
const shortestSession = 6000

var groupRetainCases = []Case{{
	ID:          "group/retain/1",
	Title:       "when the session of its last member expires, a group is Empty and keeps its committed offsets",
	Requirement: "KIP-211; offsets.retention.minutes, GroupMetadataManager.expireClassicGroupMemberHeartbeat",
	Run:         func(t *T) { t.retainsAfterExpiry("") },
}, {
	ID:          "group/retain/2",
	Title:       "when the session of its last static member expires, a group is Empty and keeps its committed offsets",
	Requirement: "KIP-211, KIP-345; GroupMetadataManager.expireClassicGroupMemberHeartbeat",
	Needs:       []Need{api(keyJoinGroup, 5), api(keySyncGroup, 3), api(keyOffsetCommit, 7), api(keyLeaveGroup, 3)},
	Run:         func(t *T) { t.retainsAfterExpiry("instance-1") },
}, {
	ID:          "group/retain/3",
	Title:       "a group keeps its committed offsets while members join, change their subscription and leave",
	Requirement: "KIP-211; OffsetMetadataManager.cleanupExpiredOffsets removes offsets only after offsets.retention.minutes",
	Run: func(t *T) {
		tp, other, group := t.newTopic(2), t.newTopic(1), t.newGroup()
		a := t.subscriber(group, "", tp).alone()
		kept := t.commitBoth(a, tp)
		b := t.subscriber(group, "", tp).identify()
		joined := b.startJoin()
		t.untilCode("the first member hears of the rebalance", codeRebalanceInProgress, a.heartbeat)
		kept.check("during a rebalance")
		a.join()
		leader, follower := a, b
		if joined().LeaderID == b.id {
			leader, follower = b, a
		}
		t.mustCode("SyncGroup", leader.sync(map[string]string{a.id: "one", b.id: "two"}).ErrorCode, codeNone)
		t.mustCode("SyncGroup", follower.sync(nil).ErrorCode, codeNone)
		kept.check("after a second member has joined")
		t.mustCode("LeaveGroup", a.leave(), codeNone)
		t.untilCode("the second member hears of the rebalance", codeRebalanceInProgress, b.heartbeat)
		b.rejoinAlone()
		kept.check("after the member that committed them has left")
		b.topics = []string{other.name}
		b.rejoinAlone()
		kept.check("after a change of the subscription")
		t.mustCode("LeaveGroup", b.leave(), codeNone)
		kept.checkEmpty("after the last member has left")
		kept.checkSuccessor("")
	},
}, {
	ID:          "group/retain/4",
	Title:       "a group keeps its committed offsets when a static member restarts, and when LeaveGroup removes it",
	Requirement: "KIP-211, KIP-345; GroupMetadataManager.updateStaticMemberThenRebalanceOrCompleteJoin",
	Needs:       []Need{api(keyJoinGroup, 5), api(keySyncGroup, 3), api(keyOffsetCommit, 7), api(keyLeaveGroup, 3)},
	Run: func(t *T) {
		tp, group := t.newTopic(2), t.newGroup()
		kept := t.commitBoth(t.subscriber(group, "instance-1", tp).alone(), tp)
		back := t.subscriber(group, "instance-1", tp).alone()
		kept.check("after the restart")
		back.id = "" // as an admin client removes a static member
		t.mustCode("LeaveGroup", back.leave(), codeNone)
		kept.checkEmpty("after the removal")
		kept.checkSuccessor("instance-1")
	},
}, {
	ID:          "group/retain/5",
	Title:       "a group keeps its committed offsets when a rebalance removes a member at its session or rebalance timeout",
	Requirement: "KIP-62, KIP-211; GroupMetadataManager.completeClassicGroupJoin",
	Run: func(t *T) {
		tp := t.newTopic(2)
		// replace begins a rebalance in which the only member stays silent, and returns the check of its end.
		replace := func(moment string, session, rebalance int32) (check func()) {
			group := t.newGroup()
			silent, next := t.subscriber(group, "", tp), t.subscriber(group, "", tp)
			silent.session, silent.rebalance, next.rebalance = session, rebalance, rebalance
			kept := t.commitBoth(silent.alone(), tp)
			joined := next.identify().startJoin()
			return func() {
				t.equal("members "+moment, len(joined().Members), 1)
				t.mustCode("SyncGroup", next.sync(map[string]string{next.id: "all"}).ErrorCode, codeNone)
				kept.check(moment)
				t.code("LeaveGroup", next.leave(), codeNone)
			}
		}
		expired := replace("after the session timeout", shortestSession, 3*shortestSession)
		overdue := replace("after the rebalance timeout", 3*shortestSession, shortestSession)
		expired()
		overdue()
	},
}}

// retainsAfterExpiry checks the offsets of a classic group whose only member commits and then
// crashes. A non-empty instance makes the member static.
func (t *T) retainsAfterExpiry(instance string) {
	tp, group := t.newTopic(2), t.newGroup()
	m := t.subscriber(group, instance, tp)
	m.session = shortestSession
	kept := t.commitBoth(m.alone(), tp)
	t.until("state of the silent member's group", func() (string, bool) {
		state := t.describeGroup(-1, group).State
		return state, isEmptyOrRemoved(state)
	})
	kept.checkEmpty("after the session has expired")
	kept.checkSuccessor(instance)
}

// subscriber is like newMember, for a member that subscribes to tp.
func (t *T) subscriber(group, instance string, tp *topic) *member {
	m := t.newMember(group, instance)
	m.topics = []string{tp.name}
	return m
}

// rejoinAlone completes a rebalance of a group whose only member is m.
func (m *member) rejoinAlone() {
	m.join()
	m.t.mustCode("SyncGroup", m.sync(map[string]string{m.id: "all"}).ErrorCode, codeNone)
}

// retainedOffsets are a group's committed offsets of both partitions of a topic, which must stay.
type retainedOffsets struct {
	t     *T
	group string
	topic *topic
}

// retainedOffset returns the offset that commitBoth commits for a partition.
func retainedOffset(index int32) int64 { return 7 + int64(index) }

// commitBoth lets m commit an offset for each of the two partitions of tp.
func (t *T) commitBoth(m *member, tp *topic) retainedOffsets {
	for i := range int32(2) {
		t.mustCode("OffsetCommit", t.commitOffset(m.group, tp.at(i), commitCall{member: m, offset: retainedOffset(i)}), codeNone)
	}
	return retainedOffsets{t, m.group, tp}
}

// check checks that OffsetFetch still returns the offsets. moment ends the name of the check.
func (r retainedOffsets) check(moment string) {
	var got, want []string
	for i := range int32(2) {
		got = append(got, r.t.fetchOffset(r.group, r.topic.at(i), true).offsetOrError())
		want = append(want, fmt.Sprint(retainedOffset(i)))
	}
	r.t.equal("committed offsets "+moment, strings.Join(got, " "), strings.Join(want, " "))
}

// checkEmpty is like check, and also requires that the classic group exists without members.
func (r retainedOffsets) checkEmpty(moment string) {
	r.check(moment)
	r.t.equal("state "+moment, r.t.describeGroup(-1, r.group).State, "Empty")
}

// checkSuccessor checks the offsets while a new classic member is in the group, which was empty.
func (r retainedOffsets) checkSuccessor(instance string) {
	next := r.t.subscriber(r.group, instance, r.topic).alone()
	r.check("of the next classic member")
	r.t.code("LeaveGroup", next.leave(), codeNone)
}

package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

var shareSessionCases = []Case{{
	ID:          "share/session/1",
	Title:       "ShareFetch opens a session with share_session_epoch=0; a skipped or repeated epoch gets INVALID_SHARE_SESSION_EPOCH",
	Requirement: "KIP-932; SharePartitionManager.newContext, acknowledgeSessionUpdate",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 5)
		c := t.shareConsumer(group, log.topic)
		t.code("an acknowledgement with epoch 0", c.accept(log, 0, 4), codeInvalidShareSessionEpoch)
		early := shareFetch{acks: []ack{{0, 4, []int8{typeAccept}}}}
		t.code("a first fetch with an acknowledgement", c.fetch(log, early).code, codeInvalidRequest)
		c.session = 1
		t.code("a fetch with epoch 1, without a session", c.fetch(log, shareFetch{}).code, codeShareSessionNotFound)
		c.session = 0
		t.equal("records of the first fetch", c.take(log, shareFetch{}), "0-4 (delivery 1)")
		next := c.session
		c.session = next + 1
		t.code("a fetch with an epoch too far", c.fetch(log, shareFetch{}).code, codeInvalidShareSessionEpoch)
		t.code("an acknowledgement with it", c.accept(log, 0, 4), codeInvalidShareSessionEpoch)
		c.session = next - 1
		t.code("an acknowledgement with the epoch before", c.accept(log, 0, 4), codeInvalidShareSessionEpoch)
		c.session = next
		t.code("an acknowledgement with the next epoch", c.accept(log, 0, 4), codeNone)
		t.code("a fetch with the one after it", c.fetch(log, shareFetch{}).code, codeNone)
	},
}, {
	ID:          "share/session/2",
	Title:       "closing a share session releases the member's acquired records",
	Requirement: "KIP-932; SharePartitionManager.releaseSession",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, a, b := t.sharedByTwo()
		t.equal("records of the second member", b.fetch(log, shareFetch{}), "nothing")
		t.code("the first closes its session", a.endSession(), codeNone)
		t.equal("records of the second member after that", b.take(log, shareFetch{}), "0-4 (delivery 2)")
		t.code("an acknowledgement in the closed session", a.accept(log, 0, 4), codeShareSessionNotFound)
		t.code("an acknowledgement of the second", b.accept(log, 0, 4), codeNone)
	},
}, {
	ID:          "share/session/3",
	Title:       "closing the connection of a share session releases the member's acquired records",
	Requirement: "KIP-932; ShareSessionCache.ClientConnectionDisconnectListener",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, a, b := t.sharedByTwo()
		t.equal("records of the second member", b.fetch(log, shareFetch{}), "nothing")
		a.disconnect()
		t.equal("records of the second member when the first is gone", b.take(log, shareFetch{}), "0-4 (delivery 2)")
	},
}, {
	ID:          "share/session/4",
	Title:       "a member that reopens its session with share_session_epoch=0 keeps its acquired records and can acknowledge them",
	Requirement: "KIP-932; SharePartitionManager.newContext releases nothing for epoch 0",
	Level:       Observed,
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, a, b := t.sharedByTwo()
		a.session = 0
		t.equal("records in its new session", a.fetch(log, shareFetch{}), "nothing")
		t.equal("records of the second member", b.fetch(log, shareFetch{}), "nothing")
		t.code("an acknowledgement in the new session", a.accept(log, 0, 4), codeNone)
	},
}, {
	ID:          "share/session/5",
	Title:       "a share session keeps its partitions until a ShareFetch lists them in forgotten_topics_data",
	Requirement: "KIP-932; ShareSession.update",
	Needs:       shareGroups(),
	Run: func(t *T) {
		tp, group := t.together(2), t.shareGroup()
		first, second := tp.at(0), tp.at(1)
		c := t.shareConsumer(group, tp)
		t.store(first, 1)
		t.equal("records of partition 0", c.take(first, shareFetch{}), "0-0 (delivery 1)")
		t.store(first, 1)
		t.store(second, 1)
		fetch := func(p partition, edit func(*kmsg.ShareFetchRequest)) string {
			req := c.fetchRequest(p, shareFetch{wait: 200})
			edit(req)
			return c.read(p, rpcOn[*kmsg.ShareFetchResponse](t, c.conn, req)).String()
		}
		t.untilEqual("records of partition 0, which the fetch does not name", "1-1 (delivery 1)", func() any {
			return fetch(first, func(r *kmsg.ShareFetchRequest) { r.Topics = nil })
		})
		t.store(first, 1)
		t.untilEqual("records of partition 1, when the fetch names it and forgets partition 0", "0-0 (delivery 1)", func() any {
			return fetch(second, func(r *kmsg.ShareFetchRequest) {
				r.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: tp.id, Partitions: []int32{0}}}
			})
		})
		t.equal("records of partition 0 after that", fetch(first, func(r *kmsg.ShareFetchRequest) { r.Topics = nil }), "nothing")
	},
}, {
	ID:          "share/session/6",
	Title:       "a record's delivery_count is kept after all members have left the share group",
	Requirement: "KIP-932; SharePartition.maybeInitialize, __share_group_state",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 4)
		a := t.shareConsumer(group, log.topic)
		t.equal("records of the first member", a.take(log, shareFetch{}), "0-3 (delivery 1)")
		acks := []ack{{0, 0, []int8{typeAccept}}, {1, 3, []int8{typeRelease}}}
		t.code("it accepts one and gives the others back", a.acknowledge(log, acks...), codeNone)
		a.disconnect()
		t.code("it leaves", a.leave(), codeNone)
		b := t.shareConsumer(group, log.topic)
		t.equal("records of a later member", b.take(log, shareFetch{}), "1-3 (delivery 2)")
	},
}, {
	ID:          "share/session/7",
	Title:       "a member that leaves the share group keeps its acquired records until its share session closes",
	Requirement: "KIP-932; GroupMetadataManager.shareGroupLeave tells no leader of a partition",
	Level:       Observed,
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, a, b := t.sharedByTwo()
		t.code("it leaves", a.leave(), codeNone)
		t.equal("records of the second member", b.fetch(log, shareFetch{}), "nothing")
		t.code("an acknowledgement of the member that left", a.accept(log, 0, 1), codeNone)
		t.code("it closes its session", a.endSession(), codeNone)
		t.equal("records of the second member after that", b.take(log, shareFetch{}), "2-4 (delivery 2)")
	},
}}

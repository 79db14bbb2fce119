package conformance

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var shareFetchCases = []Case{{
	ID:          "share/fetch/1",
	Title:       "ShareFetch acquires whole batches, even above max_records, and never records that another member has acquired",
	Requirement: "KIP-932; SharePartition.acquire, share.acquire.mode=batch_optimized",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 5, 5, 5)
		a, b := t.shareConsumer(group, log.topic), t.shareConsumer(group, log.topic)
		first := a.take(log, shareFetch{records: 1})
		t.equal("the first member wants 1 record", first, "0-4 (delivery 1)")
		t.equal("values", fmt.Sprint(first.values), "[0 1 2 3 4]")
		t.equal("the second wants 7", b.take(log, shareFetch{records: 7}), "5-14 (delivery 1)")
		t.equal("the first wants more", a.fetch(log, shareFetch{}), "nothing")
		t.code("the first accepts its records", a.accept(log, 0, 4), codeNone)
		t.equal("the first wants more after that", a.fetch(log, shareFetch{}), "nothing")
	},
}, {
	ID:          "share/fetch/2",
	Title:       "ShareFetch in record-limit mode acquires at most max_records, and the next one continues inside the batch",
	Requirement: "KIP-1206; SharePartition.acquire, share.acquire.mode=record_limit",
	Needs:       shareGroups(api(keyShareFetch, 2)),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 6, 4)
		a, b := t.shareConsumer(group, log.topic), t.shareConsumer(group, log.topic)
		t.equal("the first member wants 3 records", a.take(log, shareFetch{records: 3, exactly: true}), "0-2 (delivery 1)")
		second := b.take(log, shareFetch{records: 3, exactly: true})
		t.equal("the second wants 3", second, "3-5 (delivery 1)")
		t.equal("its values", fmt.Sprint(second.values), "[3 4 5]")
		t.equal("the first wants 9", a.take(log, shareFetch{records: 9, exactly: true}), "6-9 (delivery 1)")
		t.code("the second accepts its records", b.accept(log, 3, 5), codeNone)
	},
}, {
	ID:          "share/fetch/3",
	Title:       "ShareFetch waits up to max_wait_ms, and returns as soon as a record is produced",
	Requirement: "KIP-932; DelayedShareFetch",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		c := t.shareConsumer(group, log.topic)
		// A group's first fetch may return as soon as the leader has loaded the partition's state.
		t.equal("records of an empty partition, the first time", c.fetch(log, shareFetch{wait: 300}), "nothing")
		started := time.Now()
		t.equal("records of an empty partition", c.fetch(log, shareFetch{wait: 300}), "nothing")
		t.record("wait", time.Since(started) >= 290*time.Millisecond, "300 ms", time.Since(started).String())
		result := c.startFetch(log, shareFetch{wait: 30000})
		started = time.Now()
		t.store(log, 1)
		t.equal("records once there is one", result(), "0-0 (delivery 1)")
		t.record("wait", time.Since(started) < 10*time.Second, "below 10 s", time.Since(started).String())
	},
}, {
	ID:          "share/fetch/4",
	Title:       "ShareAcknowledge returns UNKNOWN_TOPIC_ID for an unknown topic, and UNKNOWN_TOPIC_OR_PARTITION for an unknown partition",
	Requirement: "KafkaApis.handleFetchFromShareFetchRequest, handleAcknowledgements",
	// Kafka's authorizer fails with UNKNOWN_SERVER_ERROR for a topic id without a name.
	Needs: shareGroups(Need{Access: noLogin}),
	Run: func(t *T) {
		log, c := t.sharedByOne(1)
		ghost := partition{&topic{id: [16]byte{1, 2, 3}}, 0}
		t.code("ShareAcknowledge for a topic id that does not exist", c.accept(ghost, 0, 0), codeUnknownTopicID)
		t.code("ShareAcknowledge for a partition that does not exist", c.accept(partition{log.topic, 7}, 0, 0), codeUnknownTopicOrPartition)
		t.code("ShareFetch of that partition", c.fetch(partition{log.topic, 7}, shareFetch{}).code, codeUnknownTopicOrPartition)
		t.code("ShareAcknowledge for the record", c.accept(log, 0, 0), codeNone)
	},
}, {
	ID:          "share/fetch/5",
	Title:       "ShareFetch in record-limit mode acquires max_records even if they span two batches",
	Requirement: "KIP-1206; SharePartition.acquire, share.acquire.mode=record_limit",
	Needs:       shareGroups(api(keyShareFetch, 2)),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 5, 5, 5)
		c := t.shareConsumer(group, log.topic)
		for _, want := range []string{"0-2", "3-5", "6-8", "9-11", "12-14"} {
			t.equal("3 records", c.take(log, shareFetch{records: 3, exactly: true}), want+" (delivery 1)")
		}
		t.code("accept all", c.accept(log, 0, 14), codeNone)
	},
}}

var shareLeaderCases = []Case{{
	ID:          "share/leader/1",
	Title:       "ShareFetch to a non-leader returns NOT_LEADER_OR_FOLLOWER with current_leader and node_endpoints",
	Requirement: "KIP-932, KIP-951; KafkaApis.processShareFetchResponse",
	Needs:       shareGroups(Need{Brokers: 3}),
	Run: func(t *T) {
		for _, one := range t.misled() {
			c := t.newShareConsumer(t.shareGroup(), one.partition.topic).join(2)
			c.conn = t.dialNode(one.node)
			resp := rpcOn[*kmsg.ShareFetchResponse](t, c.conn, c.fetchRequest(one.partition, shareFetch{}))
			t.mustCode("ShareFetch "+one.what, resp.ErrorCode, codeNone)
			topic := single(t, resp.Topics)
			result := single(t, topic.Partitions)
			t.code(one.what, result.ErrorCode, codeNotLeaderOrFollower)
			leader := endpoint{result.CurrentLeader.LeaderID, result.CurrentLeader.LeaderEpoch, nil}
			for _, b := range resp.NodeEndpoints {
				leader.at = append(leader.at, fmt.Sprintf("%d at %s:%d", b.NodeID, b.Host, b.Port))
			}
			t.equal(one.what+", leader", leader, t.endpointOf(one.partition))
		}
	},
}}

package conformance

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var fetchWaitCases = []Case{{
	ID:          "fetch/wait/1",
	Title:       "a waiting Fetch returns as soon as a record is produced, or without records after max_wait_ms",
	Requirement: "DelayedFetch; fetch.min.bytes, fetch.max.wait.ms",
	Run: func(t *T) {
		log := t.oneLog()
		result := send[*kmsg.FetchResponse](t, t.dialNode(log.leader()), t.fetchRequest(log, fetchCall{wait: 30000}))
		started := time.Now()
		t.fill(log, 1)
		t.equal("batches", len(t.readFetch(result()).batches), 1)
		t.record("wait", time.Since(started) < 10*time.Second, "below 10 s", time.Since(started).String())
		started = time.Now()
		empty := t.fetch(log, fetchCall{offset: 1, wait: 200})
		t.code("fetch with nothing to come", empty.ErrorCode, codeNone)
		t.equal("batches", len(empty.batches), 0)
		t.record("wait", time.Since(started) >= 190*time.Millisecond, "200 ms", time.Since(started).String())
	},
}, {
	ID:          "fetch/wait/2",
	Title:       "Fetch waits for min_bytes, and returns the available records after max_wait_ms",
	Requirement: "DelayedFetch; fetch.min.bytes",
	Run: func(t *T) {
		log := t.oneLog()
		t.fill(log, 1)
		one := len(t.fetch(log, fetchCall{}).RecordBatches)
		request := func(wait int32, atLeast int) *kmsg.FetchRequest {
			req := t.fetchRequest(log, fetchCall{wait: wait})
			req.MinBytes = int32(atLeast)
			return req
		}
		began := time.Now()
		short := t.readFetch(rpc[*kmsg.FetchResponse](t, log.leader(), request(300, one+1)))
		t.equal("batches of too few bytes", len(short.batches), 1)
		t.record("wait", time.Since(began) >= 290*time.Millisecond, "300 ms", time.Since(began).String())
		began = time.Now()
		result := send[*kmsg.FetchResponse](t, t.dialNode(log.leader()), request(30000, 3*one))
		t.fill(log, 2)
		t.equal("batches once there are enough", len(t.readFetch(result()).batches), 3)
		t.record("wait", time.Since(began) < 10*time.Second, "below 10 s", time.Since(began).String())
	},
}, {
	ID:          "fetch/wait/3",
	Title:       "a waiting Fetch of two topics returns as soon as one of them is deleted",
	Requirement: "DelayedFetch.tryComplete",
	Run: func(t *T) {
		stays := t.together(1).at(0)
		for _, version := range []int16{12, -1} { // by name, and by topic id
			goes := t.together(1).at(0)
			req := t.fetchRequest(stays, fetchCall{version: &version, wait: 30000})
			req.Topics = append(req.Topics, t.fetchRequest(goes, fetchCall{version: &version}).Topics...)
			result := send[*kmsg.FetchResponse](t, t.dialNode(stays.leader()), req)
			t.fetch(stays, fetchCall{wait: 100}) // when this fetch returns, the other one is waiting too
			started := time.Now()
			t.mustCode("DeleteTopics", t.deleteTopic(goes.topic), codeNone)
			resp := result()
			t.record("wait", time.Since(started) < 10*time.Second, "below 10 s", time.Since(started).String())
			if t.equal("topics in the answer", len(resp.Topics), 2) {
				t.code("the topic that stays", resp.Topics[0].Partitions[0].ErrorCode, codeNone)
				t.code("the deleted one", resp.Topics[1].Partitions[0].ErrorCode, codeUnknownTopicOrPartition)
			}
		}
	},
}, {
	ID:          "fetch/wait/4",
	Title:       "Fetch does not wait for max_wait_ms if one of its partitions returns NOT_LEADER_OR_FOLLOWER",
	Requirement: "ReplicaManager.fetchMessages; a consumer learns of a leader that moved",
	Needs:       []Need{{Brokers: 3}},
	Run: func(t *T) {
		here := t.together(1).at(0)
		away := t.assigned([]int32{t.cluster.nodes()[1]})
		req := t.fetchRequest(here, fetchCall{wait: 30000})
		req.Topics = append(req.Topics, t.fetchRequest(away.at(0), fetchCall{}).Topics...)
		started := time.Now()
		resp := rpc[*kmsg.FetchResponse](t, here.leader(), req)
		t.record("wait", time.Since(started) < 10*time.Second, "below 10 s", time.Since(started).String())
		if t.equal("topics in the answer", len(resp.Topics), 2) {
			t.code("the partition that is here", resp.Topics[0].Partitions[0].ErrorCode, codeNone)
			t.code("the other broker's", resp.Topics[1].Partitions[0].ErrorCode, codeNotLeaderOrFollower)
		}
	},
}}

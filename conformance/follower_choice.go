package conformance

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var followerChoiceCases = []Case{{
	ID:          "follower/choice/1",
	Title:       "for a Fetch with a follower's rack_id, the leader returns that follower as preferred_read_replica, and no records",
	Requirement: "KIP-392; RackAwareReplicaSelector; Fetch 11",
	Needs:       inRacks(),
	Run: func(t *T) {
		log, followers := t.replicatedOn(t.rackAwareBrokers())
		t.store(log, 3)
		for _, follower := range followers {
			t.awaitChoice(log, follower, 3)
			rack := t.cluster.racks[follower]
			f := t.fetch(log, fetchCall{rack: rack})
			t.equal("the leader's response", f.outcome(), sentTo(follower))
			t.equal("its log start, last stable offset and high watermark",
				fmt.Sprint(f.LogStartOffset, f.LastStableOffset, f.HighWatermark), "0 3 3")
			t.equal("in version 11", t.fetch(log, fetchCall{rack: rack, version: at(11)}).outcome(), sentTo(follower))
			t.equal("with read_committed", t.fetch(log, fetchCall{rack: rack, isolation: readCommitted}).outcome(), sentTo(follower))
		}
	},
}, {
	ID:          "follower/choice/2",
	Title:       "the leader serves a Fetch itself if rack_id is its own rack, a rack without a replica, unknown or empty",
	Requirement: "KIP-392; RackAwareReplicaSelector",
	Needs:       inRacks(),
	Run: func(t *T) {
		nodes := t.rackAwareBrokers()
		log, followers := t.replicatedOn(nodes[:2])
		t.store(log, 2)
		t.awaitChoice(log, followers[0], 0)
		for _, one := range []struct{ what, rack string }{
			{"the leader's rack", t.cluster.racks[log.leader()]},
			{"the rack of a broker without a replica", t.cluster.racks[nodes[2]]},
			{"an unknown rack", t.name("rack")},
			{"no rack", ""},
		} {
			t.equal(one.what, t.fetch(log, fetchCall{rack: one.rack}).outcome(), "records [0 1]")
		}
	},
}, {
	ID:          "follower/choice/3",
	Title:       "a response that names a preferred read replica does not wait for records",
	Requirement: "KIP-392; ReplicaManager.fetchMessages",
	Needs:       inRacks(),
	Run: func(t *T) {
		const wait = 2 * waitTime
		log, followers := t.replicatedOn(t.rackAwareBrokers())
		t.store(log, 1)
		t.awaitChoice(log, followers[0], 1)
		began := time.Now()
		f := t.fetch(log, fetchCall{offset: 1, rack: t.cluster.racks[followers[0]], wait: int32(wait.Milliseconds())})
		t.equal("a fetch at the end of the log that may wait", f.outcome(), sentTo(followers[0]))
		t.equal("it has waited", time.Since(began) >= waitTime, false)
	},
}, {
	ID:          "follower/choice/4",
	Title:       "in a fetch session, each response names the preferred read replica, although nothing has changed",
	Requirement: "KIP-392, KIP-227; CachedPartition.maybeUpdateResponseData",
	Needs:       inRacks(),
	Run: func(t *T) {
		log, followers := t.replicatedOn(t.rackAwareBrokers())
		t.store(log, 1)
		t.awaitChoice(log, followers[0], 1)
		s := t.sessionWith(fetchCall{rack: t.cluster.racks[followers[0]]}, log)
		t.equal("preferred read replica of the first response", s.last.PreferredReadReplica, followers[0])
		for range 2 {
			t.equal("partitions of the next response", s.fetch(t).count, 1)
			t.equal("its preferred read replica", s.last.PreferredReadReplica, followers[0])
		}
	},
}, {
	ID:          "follower/choice/5",
	Title:       "one Fetch response can have records for one partition and a preferred_read_replica for another",
	Requirement: "KIP-392; ReplicaManager.readFromLog",
	Needs:       inRacks(),
	Run: func(t *T) {
		log, followers := t.replicatedOn(t.rackAwareBrokers())
		alone, _ := t.replicatedOn([]int32{log.leader()})
		t.store(log, 2)
		t.store(alone, 2)
		t.awaitChoice(log, followers[0], 2)
		call := fetchCall{rack: t.cluster.racks[followers[0]]}
		req := t.fetchRequest(log, call)
		req.Topics = append(req.Topics, t.fetchRequest(alone, call).Topics...)
		resp := rpc[*kmsg.FetchResponse](t, log.leader(), req)
		outcomes := map[*topic]string{}
		for _, result := range resp.Topics {
			one := &kmsg.FetchResponse{ErrorCode: resp.ErrorCode, Topics: []kmsg.FetchResponseTopic{result}}
			for _, tp := range []*topic{log.topic, alone.topic} {
				if result.Topic == tp.name || result.Topic == "" && result.TopicID == tp.id {
					outcomes[tp] = t.readFetch(one).outcome()
				}
			}
		}
		t.equal("the partition with a replica in the rack", outcomes[log.topic], sentTo(followers[0]))
		t.equal("the partition without one", outcomes[alone.topic], "records [0 1]")
	},
}, {
	ID:          "follower/choice/6",
	Title:       "the leader returns OFFSET_OUT_OF_RANGE and UNKNOWN_LEADER_EPOCH also for a Fetch with a follower's rack_id",
	Requirement: "KIP-392; ReplicaManager.findPreferredReadReplica",
	Needs:       inRacks(api(keyDeleteRecords, 0)),
	Run: func(t *T) {
		log, followers := t.replicatedOn(t.rackAwareBrokers())
		t.store(log, 2, 2)
		t.awaitChoice(log, followers[0], 4)
		rack, newer := t.cluster.racks[followers[0]], log.topic.epochs[0]+1
		t.code("an offset above the log end", t.fetch(log, fetchCall{offset: 5, rack: rack}).ErrorCode, codeOffsetOutOfRange)
		t.code("a newer leader epoch", t.fetch(log, fetchCall{epoch: &newer, rack: rack}).ErrorCode, codeUnknownLeaderEpoch)
		t.mustCode("DeleteRecords before 2", t.deleteRecords(log, 2).ErrorCode, codeNone)
		t.code("an offset below the log start", t.fetch(log, fetchCall{offset: 1, rack: rack}).ErrorCode, codeOffsetOutOfRange)
	},
}, {
	ID:          "follower/choice/7",
	Title:       "a follower never names a preferred read replica, whatever the consumer's rack is",
	Requirement: "KIP-392; ReplicaManager.findPreferredReadReplica",
	Needs:       inRacks(),
	Run: func(t *T) {
		log, followers := t.replicatedOn(t.rackAwareBrokers())
		t.store(log, 2)
		on := t.awaitFollower(log, followers[0])
		for _, one := range []struct {
			what string
			node int32
		}{{"its own rack", followers[0]}, {"the other follower's rack", followers[1]}, {"the leader's rack", log.leader()}} {
			t.equal(one.what, t.fetch(log, fetchCall{rack: t.cluster.racks[one.node], on: on}).outcome(), "records [0 1]")
		}
	},
}, {
	ID:          "follower/choice/8",
	Title:       "after a reassignment, preferred_read_replica names the new follower, and the old one returns NOT_LEADER_OR_FOLLOWER",
	Requirement: "KIP-392, KIP-455; ReplicaManager.findPreferredReadReplica",
	Needs:       inRacks(api(keyAlterReassignments, 0), api(keyListReassignments, 0)),
	Run: func(t *T) {
		nodes := t.rackAwareBrokers()
		log, followers := t.replicatedOn(nodes[:2])
		former, next := followers[0], nodes[2]
		t.store(log, 2)
		t.awaitChoice(log, former, 0)
		t.awaitFollower(log, former)
		replicas := []int32{log.leader(), next}
		t.mustCode("AlterPartitionReassignments", t.reassign(log, replicas), codeNone)
		t.moved(log, replicas)
		t.awaitChoice(log, next, 0)
		t.equal("a consumer in the former rack", t.fetch(log, fetchCall{rack: t.cluster.racks[former]}).outcome(), "records [0 1]")
		t.equal("the new follower", t.fetch(log, fetchCall{on: t.awaitFollower(log, next)}).outcome(), "records [0 1]")
		t.untilCode("the former follower", codeNotLeaderOrFollower, func() int16 {
			return t.fetch(log, fetchCall{on: t.node(former)}).ErrorCode
		})
	},
}}

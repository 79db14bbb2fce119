package conformance

import (
	"bytes"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var followerReadCases = []Case{{
	ID:          "follower/read/1",
	Title:       "a follower returns the same batches as the leader for Fetch v11+, even without a rack_id",
	Requirement: "KIP-392; FetchParams.fetchOnlyLeader",
	Needs:       followers(),
	Run: func(t *T) {
		log, followers := t.replicated()
		t.store(log, 2, 1)
		leader := t.fetch(log, fetchCall{})
		for _, follower := range followers {
			on := t.awaitFollower(log, follower)
			f := t.fetch(log, fetchCall{on: on})
			t.equal("the follower's response", f.outcome(), "records [0 1 2]")
			t.equal("its batches equal the leader's", bytes.Equal(f.RecordBatches, leader.RecordBatches), true)
			t.equal("from offset 2, in version 11", t.fetch(log, fetchCall{offset: 2, version: at(11), on: on}).outcome(), "records [2]")
		}
	},
}, {
	ID:          "follower/read/2",
	Title:       "a follower returns NOT_LEADER_OR_FOLLOWER for Fetch v10 or older",
	Requirement: "KIP-392; KafkaApis.handleFetchRequest",
	Needs:       followers(),
	Run: func(t *T) {
		if t.cluster.apis[keyFetch].min > 10 {
			t.skipf("needs Fetch v10, which is not offered")
		}
		log, followers := t.replicated()
		t.store(log, 1)
		on := t.awaitFollower(log, followers[0])
		t.code("version 10", t.fetch(log, fetchCall{version: at(10), on: on}).ErrorCode, codeNotLeaderOrFollower)
		t.equal("version 11", t.fetch(log, fetchCall{version: at(11), on: on}).outcome(), "records [0]")
	},
}, {
	ID:          "follower/read/3",
	Title:       "a Fetch that waits on a follower returns when the high watermark advances, without a further Produce",
	Requirement: "KIP-392: high watermark propagation; DelayedFetch",
	Needs:       followers(),
	Run: func(t *T) {
		log, followers := t.replicated()
		t.store(log, 1)
		t.awaitFollower(log, followers[0])
		f := t.fetchDuring(log, followers[0], fetchCall{offset: 1}, func() { t.store(log, 1) })
		t.equal("the fetch that has waited", f.outcome(), "records [1]")
		t.equal("its high watermark", f.HighWatermark, 2)
	},
}, {
	ID:          "follower/read/4",
	Title:       "a follower returns UNKNOWN_LEADER_EPOCH for a Fetch with a newer epoch, and FENCED_LEADER_EPOCH for an older one",
	Requirement: "KIP-392, KIP-320; Partition.localLogWithEpochOrThrow",
	Needs:       followers(api(keyElectLeaders, 1), api(keyAlterReassignments, 0), api(keyListReassignments, 0)),
	Run: func(t *T) {
		log, followers := t.replicated()
		t.store(log, 1)
		older, replicas := log.topic.epochs[0], []int32{followers[1], followers[0], log.leader()}
		t.mustCode("AlterPartitionReassignments", t.reassign(log, replicas), codeNone)
		t.moved(log, replicas)
		t.until("another broker leads", func() (string, bool) {
			code := t.electLeader(0, log)
			_, located := t.located(log.topic, 1)
			return codeName(code), located && log.leader() == followers[1]
		})
		t.untilCode("the new leader has its high watermark", codeNone, func() int16 {
			return t.listOffset(log, offsetLatest, readUncommitted).ErrorCode
		})
		current, newer := log.topic.epochs[0], log.topic.epochs[0]+1
		on := t.awaitFollower(log, followers[0])
		t.untilEqual("the current epoch", "records [0]", func() any { return t.fetch(log, fetchCall{epoch: &current, on: on}).outcome() })
		t.code("a newer epoch", t.fetch(log, fetchCall{epoch: &newer, on: on}).ErrorCode, codeUnknownLeaderEpoch)
		t.code("the former leader's epoch", t.fetch(log, fetchCall{epoch: &older, on: on}).ErrorCode, codeFencedLeaderEpoch)
	},
}, {
	ID:          "follower/read/5",
	Title:       "an incremental Fetch from a follower returns only the partitions that have changed",
	Requirement: "KIP-392, KIP-227; FetchSession",
	Needs:       followers(),
	Run: func(t *T) {
		log, followers := t.replicated()
		s := t.sessionWith(fetchCall{on: t.awaitFollower(log, followers[0])}, log)
		t.equal("partitions when nothing is new", s.fetch(t).count, 0)
		t.store(log, 1)
		t.awaitFollower(log, followers[0])
		t.equal("partitions after a produce", s.fetch(t).count, 1)
		t.equal("high watermark", s.last.HighWatermark, 1)
		t.equal("it has records", len(s.last.RecordBatches) > 0, true)
	},
}, {
	ID:          "follower/read/6",
	Title:       "a follower returns NOT_LEADER_OR_FOLLOWER for a consumer's ListOffsets and OffsetForLeaderEpoch",
	Requirement: "KIP-392; ReplicaManager.fetchOffset, ReplicaManager.lastOffsetForLeaderEpoch",
	Needs:       followers(api(keyOffsetForLeaderEpoch, 3)),
	Run: func(t *T) {
		log, followers := t.replicated()
		t.store(log, 1)
		on := t.awaitFollower(log, followers[0])
		listed := single(t, rpcOn[*kmsg.ListOffsetsResponse](t, on, t.listRequest(-1, offsetLatest, log.topic, log.index)).Topics)
		t.code("ListOffsets", single(t, listed.Partitions).ErrorCode, codeNotLeaderOrFollower)
		epoch := log.topic.epochs[0]
		version := t.cluster.nearest(keyOffsetForLeaderEpoch, 3)
		t.code("OffsetForLeaderEpoch", t.epochEndAt(followers[0], version, log, epoch, epoch).ErrorCode, codeNotLeaderOrFollower)
	},
}}

var followerCommittedCases = []Case{{
	ID:          "follower/committed/1",
	Title:       "a read_committed Fetch from a follower stops at the last stable offset, and a waiting one returns on the commit",
	Requirement: "KIP-392, KIP-98; UnifiedLog.lastStableOffset",
	Needs:       followers(),
	Run: eachProtocol(func(t *T, tv int) {
		log, followers := t.replicated()
		t.store(log, 1)
		p := t.transactional(tv).begin(log)
		p.append(log, 2)
		t.store(log, 1)
		on := t.awaitFollower(log, followers[0])
		f := t.fetch(log, fetchCall{isolation: readCommitted, on: on})
		t.equal("before the commit", f.outcome(), "records [0]")
		t.equal("last stable offset and high watermark", fmt.Sprint(f.LastStableOffset, f.HighWatermark), "1 4")
		t.equal("batches with read_uncommitted", len(t.fetch(log, fetchCall{on: on}).batches), 3)
		f = t.fetchDuring(log, followers[0], fetchCall{offset: 1, isolation: readCommitted}, func() { p.end(true) })
		t.code("the fetch that has waited", f.ErrorCode, codeNone)
		t.equal("its records", len(visible(f)), 3)
	}),
}, {
	ID:          "follower/committed/2",
	Title:       "with read_committed, a follower lists the aborted transactions of the records that it sends",
	Requirement: "KIP-392, KIP-98; LocalLog.addAbortedTransactions",
	Needs:       followers(),
	Run: eachProtocol(func(t *T, tv int) {
		log, followers := t.replicated()
		p := t.transactional(tv).begin(log)
		p.appendEach(log, 2)
		p.endSettled(false, log)
		t.store(log, 1)
		on := t.awaitFollower(log, followers[0])
		for _, offset := range []int64{0, 1} {
			f := t.fetch(log, fetchCall{offset: offset, isolation: readCommitted, on: on})
			t.mustCode(fmt.Sprintf("Fetch from offset %d", offset), f.ErrorCode, codeNone)
			t.equal("first offset of the aborted transaction", single(t, f.AbortedTransactions).FirstOffset, 0)
			t.equal("records that a consumer shows", visible(f), "[3]")
		}
	}),
}}

// Kafka's followers also respond with OFFSET_OUT_OF_RANGE when they merely lag, so a client must not reset its offset
// because of a follower's response. A follower that redirects the client to the leader, or makes it wait, is equally
// safe.
var followerRangeCases = []Case{{
	ID:          "follower/range/1",
	Title:       "for a Fetch above the log end offset, a follower returns no records and the leader returns OFFSET_OUT_OF_RANGE",
	Requirement: "KIP-392: out of range handling; FetchCollector.handleInitializeErrors",
	Needs:       followers(),
	Run: func(t *T) {
		log, followers := t.replicated()
		t.store(log, 2)
		on := t.awaitFollower(log, followers[0])
		t.equal("the follower, at its log end", t.fetch(log, fetchCall{offset: 2, on: on}).outcome(), "records []")
		f := t.fetch(log, fetchCall{offset: 100, on: on})
		t.code("the follower, above its log end", f.ErrorCode, codeOffsetOutOfRange, codeOffsetNotAvailable, codeNotLeaderOrFollower, codeNone)
		t.equal("its batches", len(f.batches), 0)
		t.code("the leader", t.fetch(log, fetchCall{offset: 100}).ErrorCode, codeOffsetOutOfRange)
	},
}, {
	ID:          "follower/range/2",
	Title:       "a follower learns the new log start offset after DeleteRecords, and then serves no deleted record",
	Requirement: "KIP-392, KIP-107; ReplicaFetcherThread.processPartitionData",
	Needs:       followers(api(keyDeleteRecords, 0)),
	Run: func(t *T) {
		log, followers := t.replicated()
		t.store(log, 2, 2)
		t.mustCode("DeleteRecords before 2", t.deleteRecords(log, 2).ErrorCode, codeNone)
		on := t.awaitFollower(log, followers[0])
		t.untilEqual("the follower's log start offset", 2, func() any { return t.fetch(log, fetchCall{offset: 2, on: on}).LogStartOffset })
		f := t.fetch(log, fetchCall{offset: 1, on: on})
		t.code("the follower, below the log start", f.ErrorCode, codeOffsetOutOfRange, codeNotLeaderOrFollower)
		t.equal("its batches", len(f.batches), 0)
		t.equal("the follower, at the log start", t.fetch(log, fetchCall{offset: 2, on: on}).outcome(), "records [2 3]")
	},
}}

// fetchDuring sends node a fetch that waits for records, calls write, and returns the response. It checks that the
// response arrives before the fetch's maximum wait expires. The fetch uses its own connection, because it blocks the
// requests behind it.
func (t *T) fetchDuring(log partition, node int32, c fetchCall, write func()) fetched {
	const wait = 2 * waitTime
	c.wait = int32(wait.Milliseconds())
	began := time.Now()
	response := send[*kmsg.FetchResponse](t, t.dialNode(node), t.fetchRequest(log, c))
	t.pause(100 * time.Millisecond) // the fetch should be waiting by now; if not, the case tests less, but still passes
	write()
	f := t.readFetch(response())
	t.equal("the fetch has waited to its end", time.Since(began) >= wait, false)
	return f
}

package conformance

import (
	"fmt"
	"slices"
	"strings"
)

var deadLetterWriteCases = []Case{{
	ID:          "deadletter/write/1",
	Title:       "each rejected record gets one dead letter and is not delivered again",
	Requirement: "KIP-1191; AcknowledgeType.REJECT",
	Needs:       shareGroups2(api(keyDescribeShareOffsets, 1)),
	Run: func(t *T) {
		log, dead, c := t.withDeadLetters(3)
		c.reject(log, 0, 2)
		t.equal("dead letters", sorted(t.letters(dead, 3)), "0 (delivery 1), 1 (delivery 1), 2 (delivery 1)")
		t.awaitNoLag(c.group, log)
		t.store(log, 1)
		t.equal("records after another is written", c.take(log, shareFetch{}), "3-3 (delivery 1)")
		t.equal("dead letters by then", len(t.letters(dead, 3)), 3)
	},
}, {
	ID:          "deadletter/write/2",
	Title:       "a record that is released at share.delivery.count.limit gets a dead letter; one released earlier does not",
	Requirement: "KIP-1191; share.delivery.count.limit",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		log, dead, c := t.withDeadLetters(1, "share.delivery.count.limit", "2")
		t.code("release", c.release(log, 0, 0), codeNone)
		t.equal("records", c.take(log, shareFetch{}), "0-0 (delivery 2)")
		t.equal("dead letters before the last release", t.highWatermark(dead), 0)
		t.code("release", c.release(log, 0, 0), codeNone)
		t.equal("dead letters", sorted(t.letters(dead, 1)), "0 (delivery 2)")
		t.equal("records after that", c.fetch(log, shareFetch{}), "nothing")
	},
}, {
	ID:          "deadletter/write/3",
	Title:       "a record whose acquisition lock expires at share.delivery.count.limit gets a dead letter",
	Requirement: "KIP-1191; SharePartition.releaseAcquisitionLockOnTimeout",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		lock := fmt.Sprint(t.shortestLock().Milliseconds())
		log, dead, c := t.withDeadLetters(1, "share.delivery.count.limit", "2", "share.record.lock.duration.ms", lock)
		t.code("release", c.release(log, 0, 0), codeNone, codeInvalidRecordState) // the short lock may have expired
		t.equal("records", c.take(log, shareFetch{}), "0-0 (delivery 2)")
		t.equal("dead letters", sorted(t.letters(dead, 1)), "0 (delivery 2)")
		t.equal("records after that", c.fetch(log, shareFetch{}), "nothing")
	},
}, {
	ID:          "deadletter/write/4",
	Title:       "a record at share.delivery.count.limit gets a dead letter when its member closes the share session",
	Requirement: "KIP-1191; SharePartition.releaseAcquiredRecords",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		log, dead, c := t.withDeadLetters(1, "share.delivery.count.limit", "2")
		t.code("release", c.release(log, 0, 0), codeNone)
		t.equal("records", c.take(log, shareFetch{}), "0-0 (delivery 2)")
		t.code("close the session", c.endSession(), codeNone)
		t.equal("dead letters", sorted(t.letters(dead, 1)), "0 (delivery 2)")
	},
}, {
	ID:          "deadletter/write/5",
	Title:       "if ShareFetch acknowledges a batch with mixed acknowledge_types, only the rejected records get dead letters",
	Requirement: "KIP-1191; SharePartition.acknowledgePerOffsetBatchRecords",
	Needs:       shareGroups2(api(keyDescribeShareOffsets, 1)),
	Run: func(t *T) {
		log, dead, c := t.withDeadLetters(5)
		mixed := ack{0, 3, []int8{typeAccept, typeReject, typeGap, typeReject}}
		t.code("acknowledgements in a fetch", c.fetch(log, shareFetch{acks: []ack{mixed}}).acks, codeNone)
		t.code("release the last", c.release(log, 4, 4), codeNone)
		t.equal("records", c.take(log, shareFetch{}), "4-4 (delivery 2)")
		t.code("accept it", c.accept(log, 4, 4), codeNone)
		t.awaitNoLag(c.group, log)
		t.equal("dead letters", sorted(t.letters(dead, 2)), "1 (delivery 1), 3 (delivery 1)")
	},
}, {
	ID:          "deadletter/write/6",
	Title:       "a repeated Reject acknowledgement, or one by another member, returns INVALID_RECORD_STATE and writes no dead letter",
	Requirement: "KIP-1191; SharePartition.acknowledge",
	Needs:       shareGroups2(api(keyDescribeShareOffsets, 1)),
	Run: func(t *T) {
		log, dead, c := t.withDeadLetters(2)
		other := t.shareConsumer(c.group, log.topic)
		t.equal("records of another member", other.fetch(log, shareFetch{}), "nothing")
		t.code("it rejects the first record", other.acknowledge(log, ack{0, 0, []int8{typeReject}}), codeInvalidRecordState)
		c.reject(log, 1, 1) // the group's start stays before it; Kafka ignores acknowledgements below the start
		t.code("reject the second record again", c.acknowledge(log, ack{1, 1, []int8{typeReject}}), codeInvalidRecordState)
		t.code("accept the first", c.accept(log, 0, 0), codeNone)
		t.awaitNoLag(c.group, log)
		t.equal("dead letters", sorted(t.letters(dead, 1)), "1 (delivery 1)")
	},
}, {
	ID:          "deadletter/write/7",
	Title:       "records of aborted transactions, which a read_committed group skips, get no dead letters",
	Requirement: "KIP-1191; SharePartition.maybeFilterAbortedTransactionalAcquiredRecords",
	Needs:       shareGroups2(api(keyDescribeShareOffsets, 1)),
	Run: eachProtocol(func(t *T, tv int) {
		log, dead := t.oneLog(), t.deadLetterTopic(1).at(0)
		t.transactional(tv).transact(log, 2, false)
		t.store(log, 1)
		c := t.shareConsumer(t.deadLetterGroup(dead.topic.name, "share.isolation.level", "read_committed"), log.topic)
		d := c.take(log, shareFetch{})
		t.equal("values", d.values, "[3]")
		if d.acquired[0].FirstOffset < 3 { // a broker may lock the marker's offset, too
			t.code("acknowledge the marker as a gap", c.acknowledge(log, ack{2, 2, []int8{typeGap}}), codeNone)
		}
		c.reject(log, 3, 3)
		t.awaitNoLag(c.group, log)
		t.equal("dead letters", sorted(t.letters(dead, 1)), "3 (delivery 1)")
	}),
}}

// sorted returns the String of each dead letter, sorted and joined with commas. A broker may write the dead letters of
// one acknowledgement in any order.
func sorted(letters []letter) string {
	var all []string
	for _, l := range letters {
		all = append(all, l.String())
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

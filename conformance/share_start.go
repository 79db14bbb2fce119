package conformance

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var shareStartCases = []Case{{
	ID:          "share/start/1",
	Title:       "a new share group starts at share.auto.offset.reset: latest (the default), earliest or by_duration",
	Requirement: "KIP-932; share.auto.offset.reset",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log := t.oneLog()
		for _, age := range []time.Duration{3 * time.Hour, time.Hour} {
			b := plain("old")
			b.timestamp = time.Now().Add(-age).UnixMilli()
			t.mustCode("Produce", t.produce(log, call{}, b).ErrorCode, codeNone)
		}
		latest := t.shareConsumer(t.newShareGroup(), log.topic)
		t.equal("by default", latest.fetch(log, shareFetch{wait: 1000}), "nothing")
		earliest := t.shareConsumer(t.shareGroup(), log.topic)
		t.equal("earliest", earliest.take(log, shareFetch{}), "0-1 (delivery 1)")
		recent := t.shareConsumer(t.shareGroup("share.auto.offset.reset", "by_duration:PT2H"), log.topic)
		t.equal("the last two hours", recent.take(log, shareFetch{}), "1-1 (delivery 1)")
		t.store(log, 1)
		t.equal("by default, after another record is written", latest.take(log, shareFetch{}), "2-2 (delivery 1)")
		t.code("another value", t.configureGroup(t.newGroup(), "share.auto.offset.reset", "none"), codeInvalidConfig)
	},
}}

var shareLogCases = []Case{{
	ID:          "share/log/1",
	Title:       "ShareFetch continues at the log start offset after DeleteRecords removed undelivered records",
	Requirement: "KIP-932; SharePartition.updateCacheAndOffsets",
	Needs:       shareGroups(api(keyDeleteRecords, 0)),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 5, 5, 5)
		c := t.shareConsumer(group, log.topic)
		t.equal("records", c.take(log, shareFetch{records: 1}), "0-4 (delivery 1)")
		t.code("accept", c.accept(log, 0, 4), codeNone)
		t.code("DeleteRecords before 10", t.deleteRecords(log, 10).ErrorCode, codeNone)
		t.equal("records after that", c.take(log, shareFetch{}), "10-14 (delivery 1)")
		t.code("accept", c.accept(log, 10, 14), codeNone)
	},
}, {
	ID:          "share/log/2",
	Title:       "ShareFetch skips released records that compaction has since removed",
	Requirement: "KIP-932; SharePartition.maybeArchiveStaleBatches",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log := t.oneLog("min.cleanable.dirty.ratio", "0", "segment.ms", "60000")
		for i, values := range [][]string{{"0", "1"}, {"2"}, {"3"}} { // each starts a segment, and the last one is never compacted
			b := plain(values...)
			b.key = "same"
			b.timestamp = time.Now().Add(time.Duration(i-3) * time.Hour).UnixMilli()
			t.mustCode("Produce", t.produce(log, call{}, b).ErrorCode, codeNone)
		}
		c := t.shareConsumer(t.shareGroup(), log.topic)
		t.equal("records", c.take(log, shareFetch{records: 1}), "0-1 (delivery 1)")
		t.code("release", c.release(log, 0, 1), codeNone)
		t.mustCode("compact the topic", t.alterConfig(log.topic, "cleanup.policy", kmsg.IncrementalAlterConfigOpSet, "compact"), codeNone)
		t.untilWithin(45*time.Second, "compaction removes both records", func() (string, bool) { // Kafka checks every 15 s
			left := fmt.Sprint(t.values(log))
			return left, left == "[2 3]"
		})
		t.equal("records after that", c.take(log, shareFetch{records: 1}), "2-2 (delivery 1)")
		t.code("accept", c.accept(log, 2, 2), codeNone)
	},
}}

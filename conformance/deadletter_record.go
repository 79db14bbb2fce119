package conformance

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var deadLetterRecordCases = []Case{{
	ID:          "deadletter/record/1",
	Title:       "the __dlq.errors.* headers hold topic, partition, offset, group and delivery count; key and value are null by default",
	Requirement: "KIP-1191; ShareGroupDLQStateManager",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		log, dead := t.together(2).at(1), t.deadLetterTopic(1).at(0)
		t.mustCode("Produce", t.produce(log, call{}, keyed("k", "a", "b")).ErrorCode, codeNone)
		c := t.shareConsumer(t.deadLetterGroup(dead.topic.name), log.topic)
		t.equal("records", c.take(log, shareFetch{}), "0-1 (delivery 1)")
		t.code("release", c.release(log, 0, 1), codeNone)
		t.equal("records", c.take(log, shareFetch{}), "0-1 (delivery 2)")
		c.reject(log, 1, 1)
		l := single(t, t.letters(dead, 1))
		for _, h := range [][2]string{
			{"topic", log.topic.name}, {"partition", "1"}, {"offset", "1"}, {"group", c.group}, {"delivery.count", "2"},
		} {
			t.equal(headerPrefix+h[0], l.header(h[0]), h[1])
		}
		t.equal("the dead letter", l.content(), "key null, value null")
	},
}, {
	ID:          "deadletter/record/2",
	Title:       "the header __dlq.errors.message says whether the record was rejected or has reached the delivery limit",
	Requirement: "ShareGroupDLQManager.CLIENT_REJECT, DELIVERY_COUNT_EXCEEDED",
	Level:       Observed,
	Needs:       shareGroups2(),
	Run: func(t *T) {
		log, dead, c := t.withDeadLetters(2, "share.delivery.count.limit", "2")
		c.reject(log, 0, 0)
		t.equal("message of a rejected record", t.letters(dead, 1)[0].header("message"), "Offset rejected by client.")
		t.code("release", c.release(log, 1, 1), codeNone)
		t.equal("records", c.take(log, shareFetch{}), "1-1 (delivery 2)")
		t.code("release", c.release(log, 1, 1), codeNone)
		t.equal("message at the limit", t.letters(dead, 2)[1].header("message"), "Offset delivery count exceeded the threshold.")
	},
}, {
	ID:          "deadletter/record/3",
	Title:       "with errors.deadletterqueue.copy.record.enable, a dead letter has the key and the value of its record; null stays null",
	Requirement: "KIP-1191; ShareGroupDLQRecordFetcher",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		log, dead := t.oneLog(), t.deadLetterTopic(1).at(0)
		b := batchOf(
			kmsg.Record{Key: []byte("k0"), Value: []byte("accepted")},
			kmsg.Record{Key: []byte("k1"), Value: []byte("rejected")},
			kmsg.Record{Key: []byte("k2")},
			kmsg.Record{Value: []byte{}},
		)
		t.mustCode("Produce", t.produce(log, call{}, b).ErrorCode, codeNone)
		c := t.shareConsumer(t.deadLetterGroup(dead.topic.name, deadLetterCopy, "true"), log.topic)
		t.equal("records", c.take(log, shareFetch{}), "0-3 (delivery 1)")
		t.code("accept the first", c.accept(log, 0, 0), codeNone)
		for i, want := range []string{`key "k1", value "rejected"`, `key "k2", value null`, `key null, value ""`} {
			c.reject(log, int64(i+1), int64(i+1))
			t.equal("the dead letter", t.letters(dead, i+1)[i].content(), want)
		}
	},
}, {
	ID:          "deadletter/record/4",
	Title:       "a copied dead letter has neither the headers nor the timestamp of its record",
	Requirement: "ShareGroupDLQStateManager: six headers, and the time of the write",
	Level:       Observed,
	Needs:       shareGroups2(),
	Run: func(t *T) {
		log, dead := t.oneLog(), t.deadLetterTopic(1).at(0)
		b := batchOf(kmsg.Record{Value: []byte("old"), Headers: []kmsg.Header{{Key: "trace", Value: []byte("7")}}})
		b.timestamp = t.longAgo()
		t.mustCode("Produce", t.produce(log, call{}, b).ErrorCode, codeNone)
		c := t.shareConsumer(t.deadLetterGroup(dead.topic.name, deadLetterCopy, "true"), log.topic)
		t.equal("records", c.take(log, shareFetch{}), "0-0 (delivery 1)")
		c.reject(log, 0, 0)
		l := single(t, t.letters(dead, 1))
		t.equal("the dead letter", l.content(), `key null, value "old"`)
		t.equal("its headers", l.headerNames(), "__dlq.errors.topic __dlq.errors.partition __dlq.errors.offset __dlq.errors.group "+
			"__dlq.errors.delivery.count __dlq.errors.message")
		t.equal("its timestamp is of the last minutes", time.Since(time.UnixMilli(l.timestamp)).Abs() < 10*time.Minute, true)
	},
}, {
	ID:          "deadletter/record/5",
	Title:       "errors.deadletterqueue.copy.record.enable also copies the key and value of a record in a compressed batch",
	Requirement: "KIP-1191; ShareGroupDLQRecordFetcher",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		log, dead := t.oneLog("compression.type", "gzip"), t.deadLetterTopic(1).at(0)
		t.mustCode("Produce", t.produce(log, call{}, keyed("k", "a", "b", "c")).ErrorCode, codeNone)
		t.equal("codec of the stored batch", single(t, t.log(log)).codec(), 1)
		c := t.shareConsumer(t.deadLetterGroup(dead.topic.name, deadLetterCopy, "true"), log.topic)
		t.equal("records", c.take(log, shareFetch{}), "0-2 (delivery 1)")
		c.reject(log, 1, 1)
		t.equal("the dead letter", single(t, t.letters(dead, 1)).content(), `key "k", value "b"`)
	},
}, {
	ID:          "deadletter/record/6",
	Title:       "a record above the dead-letter topic's max.message.bytes gets a dead letter without key or value",
	Requirement: "KIP-1191; ShareGroupDLQRecordFetcher; max.message.bytes",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		log, dead := t.oneLog(), t.deadLetterTopic(1, "max.message.bytes", "2000").at(0)
		t.mustCode("Produce", t.produce(log, call{}, plain(strings.Repeat("x", 5000))).ErrorCode, codeNone)
		c := t.shareConsumer(t.deadLetterGroup(dead.topic.name, deadLetterCopy, "true"), log.topic)
		t.equal("records", c.take(log, shareFetch{}), "0-0 (delivery 1)")
		c.reject(log, 0, 0)
		l := single(t, t.letters(dead, 1))
		t.equal("the dead letter", l.String()+", "+l.content(), "0 (delivery 1), key null, value null")
	},
}, {
	ID:          "deadletter/record/7",
	Title:       "an acquired record that is rejected after DeleteRecords removed it gets a dead letter without key or value",
	Requirement: "ShareGroupDLQRecordFetcher",
	Level:       Observed,
	Needs:       shareGroups2(api(keyDeleteRecords, 0)),
	Run: func(t *T) {
		log, dead, c := t.withDeadLetters(2, deadLetterCopy, "true")
		t.mustCode("DeleteRecords before 1", t.deleteRecords(log, 1).ErrorCode, codeNone)
		c.reject(log, 0, 0)
		l := single(t, t.letters(dead, 1))
		t.equal("the dead letter", l.String()+", "+l.content(), "0 (delivery 1), key null, value null")
	},
}}

// keyed returns a batch without a producer id, with one record for each value and the same key in all.
func keyed(key string, values ...string) batch {
	b := plain(values...)
	b.key = key
	return b
}

// batchOf returns a batch without a producer id, with the keys, values and headers of the given records.
func batchOf(records ...kmsg.Record) batch {
	var raw []byte
	for i, r := range records {
		r.OffsetDelta, r.TimestampDelta64 = int32(i), int64(i)
		r.Length = int32(len(r.AppendTo(nil)) - 1) // excludes the length byte, which is still 0
		raw = r.AppendTo(raw)
	}
	b := plain(make([]string, len(records))...)
	b.packed = string(raw)
	return b
}

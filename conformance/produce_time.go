package conformance

import (
	"fmt"
	"time"
)

var produceTimeCases = []Case{{
	ID:          "produce/time/1",
	Title:       "Produce returns INVALID_TIMESTAMP for a timestamp far in the future",
	Requirement: "message.timestamp.after.max.ms (KIP-937), an hour unless it is set (KIP-1030)",
	Needs:       []Need{kafka4()},
	Run: func(t *T) {
		log := t.oneLog()
		b := plain("a")
		b.timestamp = time.Now().Add(30 * 24 * time.Hour).UnixMilli()
		t.code("30 days ahead", t.produce(log, call{}, b).ErrorCode, codeInvalidTimestamp)
		b.timestamp = 1 << 62
		t.code("2^62 ms", t.produce(log, call{}, b).ErrorCode, codeInvalidTimestamp)
		b.timestamp = time.Now().Add(-time.Hour).UnixMilli()
		t.code("an hour ago", t.produce(log, call{}, b).ErrorCode, codeNone)
		t.equal("high watermark", t.highWatermark(log), 1)
	},
}, {
	ID:          "produce/time/2",
	Title:       "log_append_time_ms of Produce is the stored broker time for a LogAppendTime topic, and -1 for a CreateTime topic",
	Requirement: "KIP-32; message.timestamp.type",
	Run: func(t *T) {
		create, stamp := t.oneLog(), t.oneLog("message.timestamp.type", "LogAppendTime")
		b := plain("a")
		b.timestamp = time.Now().Add(-time.Hour).UnixMilli()
		kept := t.produce(create, call{}, b)
		t.code("CreateTime", kept.ErrorCode, codeNone)
		t.equal("its append time", kept.LogAppendTime, -1)
		stamped := t.produce(stamp, call{}, b)
		t.code("LogAppendTime", stamped.ErrorCode, codeNone)
		t.record("its append time", stamped.LogAppendTime > b.timestamp, "after the record's", time.UnixMilli(stamped.LogAppendTime).String())
		if all := t.log(create); t.equal("batches", len(all), 1) {
			t.equal("timestamp kept", all[0].MaxTimestamp, b.timestamp)
		}
		if all := t.log(stamp); t.equal("batches", len(all), 1) {
			t.equal("timestamp stored", all[0].MaxTimestamp, stamped.LogAppendTime)
		}
	},
}, {
	ID:          "produce/time/3",
	Title:       "records with negative timestamps can be produced and fetched, but ListOffsets by timestamp does not find them",
	Requirement: "message.timestamp.before.max.ms has no limit unless it is set (KIP-937); LogValidator, LogSegment.findOffsetByTimestamp",
	Run: func(t *T) {
		log := t.oneLog()
		for _, at := range []int64{-1000, -86400_000 * 365, 5} {
			b := plain("a", "b")
			b.timestamp = at
			t.code(fmt.Sprintf("%d ms", at), t.produce(log, call{}, b).ErrorCode, codeNone)
		}
		largest := ""
		for _, b := range t.log(log) {
			largest += fmt.Sprint(b.MaxTimestamp, " ")
		}
		t.equal("largest timestamps stored", largest, "-1 -1 6 ")
		t.equal("values", fmt.Sprint(t.values(log)), "[a b a b a b]")
		first := t.listOffset(log, 0, readUncommitted)
		t.equal("the first record since 1970", fmt.Sprint(first.Offset, first.Timestamp), "4 5")
		t.code("a time before 1970", t.listOffset(log, -1000, readUncommitted).ErrorCode, codeUnsupportedVersion)
	},
}}

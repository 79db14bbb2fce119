package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var offsetsListCases = []Case{{
	ID:          "offsets/list/1",
	Title:       "ListOffsets supports the special timestamps latest, earliest, max timestamp, earliest local and latest tiered",
	Requirement: "KIP-734, KIP-405, KIP-1005; without tiers local earliest is earliest, tiered is -1",
	Needs:       []Need{api(keyListOffsets, 9)},
	Run: func(t *T) {
		log := t.oneLog()
		lookup := func(timestamp int64) string {
			result := t.listOffset(log, timestamp, readUncommitted)
			return fmt.Sprintf("%s %d", codeName(result.ErrorCode), result.Offset)
		}
		t.equal("latest of an empty log", lookup(offsetLatest), "NONE 0")
		t.equal("earliest of an empty log", lookup(offsetEarliest), "NONE 0")
		t.equal("newest timestamp of an empty log", lookup(offsetMaxTimestamp), "NONE -1")
		now := t.stamp(log, 300, 100, 200)
		t.equal("latest", lookup(offsetLatest), "NONE 3")
		t.equal("earliest", lookup(offsetEarliest), "NONE 0")
		t.equal("earliest local", lookup(offsetLocal), "NONE 0")
		t.equal("latest tiered", lookup(offsetTiered), "NONE -1")
		top := t.listOffset(log, offsetMaxTimestamp, readUncommitted)
		t.equal("newest timestamp", fmt.Sprint(top.Offset, top.Timestamp-now), "0 300")
	},
}, {
	ID:          "offsets/list/2",
	Title:       "ListOffsets returns the first record at or after a timestamp, or offset -1 if there is no such record",
	Requirement: "KIP-79; LogSegment.findOffsetByTimestamp",
	Run: func(t *T) {
		log := t.oneLog()
		now := t.stamp(log, 100, 300, 200, 500)
		for _, tt := range []struct {
			at                int64
			offset, timestamp int64
		}{{0, 0, 100}, {100, 0, 100}, {101, 1, 300}, {200, 1, 300}, {301, 3, 500}, {500, 3, 500}} {
			result := t.listOffset(log, now+tt.at, readUncommitted)
			t.equal(fmt.Sprintf("time %d", tt.at), fmt.Sprint(result.Offset, result.Timestamp-now), fmt.Sprint(tt.offset, tt.timestamp))
		}
		behind := t.listOffset(log, now+501, readUncommitted)
		t.code("time behind all", behind.ErrorCode, codeNone)
		t.equal("offset and timestamp behind all", fmt.Sprint(behind.Offset, behind.Timestamp), "-1 -1")
	},
}, {
	ID:          "offsets/list/3",
	Title:       "ListOffsets by timestamp finds a record in the middle of a batch",
	Requirement: "KIP-79; the offset of the record, not of its batch",
	Run: func(t *T) {
		log := t.oneLog()
		b := plain("a", "b", "c") // a millisecond apart
		b.timestamp = t.longAgo()
		t.mustCode("Produce", t.produce(log, call{}, b).ErrorCode, codeNone)
		result := t.listOffset(log, b.timestamp+1, readUncommitted)
		t.equal("offset and timestamp", fmt.Sprint(result.Offset, result.Timestamp-b.timestamp), "1 1")
	},
}, {
	ID:          "offsets/list/4",
	Title:       "ListOffsets returns UNSUPPORTED_VERSION for a negative timestamp that the request's version does not define",
	Requirement: "ReplicaManager.fetchOffset, ListOffsetsRequest",
	Level:       Should,
	Needs:       []Need{api(keyListOffsets, 7)},
	Run: func(t *T) {
		log := t.oneLog()
		t.code("newest timestamp at 6", t.listOffsetAt(6, log, offsetMaxTimestamp, readUncommitted).ErrorCode, codeUnsupportedVersion)
		t.code("newest timestamp at 7", t.listOffsetAt(7, log, offsetMaxTimestamp, readUncommitted).ErrorCode, codeNone)
		t.code("earliest local at 7", t.listOffsetAt(7, log, offsetLocal, readUncommitted).ErrorCode, codeUnsupportedVersion)
		t.code("-99", t.listOffset(log, -99, readUncommitted).ErrorCode, codeUnsupportedVersion)
	},
}, {
	ID:          "offsets/list/5",
	Title:       "ListOffsets returns the leader_epoch of the offset that it finds",
	Requirement: "KIP-320; ListOffsets 4",
	Needs:       []Need{api(keyListOffsets, 4)},
	Run: func(t *T) {
		log := t.oneLog()
		now := t.stamp(log, 0, 100)
		current := log.topic.epochs[0]
		t.equal("epoch of latest", t.listOffset(log, offsetLatest, readUncommitted).LeaderEpoch, current)
		t.equal("epoch of earliest", t.listOffset(log, offsetEarliest, readUncommitted).LeaderEpoch, current)
		t.equal("epoch of a time", t.listOffset(log, now+50, readUncommitted).LeaderEpoch, current)
		t.equal("epoch of a time behind all", t.listOffset(log, now+500, readUncommitted).LeaderEpoch, -1)
	},
}, {
	ID:          "offsets/list/6",
	Title:       "ListOffsets returns INVALID_REQUEST for a partition that is listed twice, and serves the other partitions",
	Requirement: "ListOffsetsRequest.duplicatePartitions",
	Level:       Should,
	Run: func(t *T) {
		tp := t.together(2)
		t.fill(tp.at(1), 1)
		req := t.listRequest(-1, offsetLatest, tp, 0, 1, 0)
		for _, topic := range rpc[*kmsg.ListOffsetsResponse](t, tp.at(0).leader(), req).Topics {
			for _, p := range topic.Partitions {
				if p.Partition == 0 {
					t.code("named twice", p.ErrorCode, codeInvalidRequest)
					continue
				}
				t.code("named once", p.ErrorCode, codeNone)
				t.equal("its latest offset", p.Offset, 1)
			}
		}
	},
}}

// stamp produces one single-record batch for each delta, with the timestamp base+delta, and returns base: the time one
// hour ago in Unix milliseconds.
func (t *T) stamp(log partition, deltas ...int64) int64 {
	now := t.longAgo()
	for _, delta := range deltas {
		b := plain("stamped")
		b.timestamp = now + delta
		t.mustCode("Produce", t.produce(log, call{}, b).ErrorCode, codeNone)
	}
	return now
}

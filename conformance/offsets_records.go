package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

var offsetsRecordsCases = []Case{{
	ID:          "offsets/records/1",
	Title:       "DeleteRecords advances the log start offset, at most to the high watermark, which offset -1 selects",
	Requirement: "KIP-107; Partition.deleteRecordsOnLeader",
	Needs:       []Need{api(keyDeleteRecords, 0)},
	Run: func(t *T) {
		log := t.oneLog()
		t.fill(log, 5)
		cut := t.deleteRecords(log, 2)
		t.code("DeleteRecords before 2", cut.ErrorCode, codeNone)
		t.equal("low watermark", cut.LowWatermark, 2)
		t.equal("earliest", t.listOffset(log, offsetEarliest, readUncommitted).Offset, 2)
		t.code("fetch below the log start", t.fetch(log, fetchCall{offset: 1}).ErrorCode, codeOffsetOutOfRange)
		t.equal("log start told by a fetch", t.fetch(log, fetchCall{offset: 2}).LogStartOffset, 2)
		t.code("DeleteRecords above the high watermark", t.deleteRecords(log, 9).ErrorCode, codeOffsetOutOfRange)
		t.equal("DeleteRecords below the log start", t.deleteRecords(log, 1).LowWatermark, 2)
		t.equal("DeleteRecords before -1", t.deleteRecords(log, -1).LowWatermark, 5)
		t.fill(log, 1)
		t.equal("latest after a produce", t.highWatermark(log), 6)
	},
}}

// deleteRecords sends DeleteRecords to the leader of p for the offsets below before, and returns the partition's response.
func (t *T) deleteRecords(p partition, before int64) kmsg.DeleteRecordsResponseTopicPartition {
	req := newest(t, kmsg.NewPtrDeleteRecordsRequest(), -1)
	req.TimeoutMillis = 10000
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{
		Topic: p.topic.name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: p.index, Offset: before}},
	}}
	resp := rpc[*kmsg.DeleteRecordsResponse](t, p.leader(), req)
	topic := single(t, resp.Topics)
	return single(t, topic.Partitions)
}

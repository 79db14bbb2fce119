package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var offsetsEpochCases = []Case{{
	ID:          "offsets/epoch/1",
	Title:       "OffsetForLeaderEpoch returns the log end offset for the current epoch, and -1 for a future epoch",
	Requirement: "KIP-279, KIP-320; UnifiedLog.endOffsetForEpoch",
	Needs:       []Need{api(keyOffsetForLeaderEpoch, 2)},
	Run: func(t *T) {
		log := t.oneLog()
		t.fill(log, 3)
		current := log.topic.epochs[0]
		first, last := t.cluster.nearest(keyOffsetForLeaderEpoch, 2), t.cluster.nearest(keyOffsetForLeaderEpoch, 4)
		for version := first; version <= last; version++ {
			now := t.epochEnd(version, log, -1, current)
			t.equal("current epoch", fmt.Sprint(codeName(now.ErrorCode), now.LeaderEpoch, now.EndOffset), fmt.Sprint("NONE", current, 3))
			next := t.epochEnd(version, log, -1, current+1)
			t.equal("an epoch to come", fmt.Sprint(codeName(next.ErrorCode), next.LeaderEpoch, next.EndOffset), "NONE-1 -1")
			t.code("asked with a newer epoch", t.epochEnd(version, log, current+1, current).ErrorCode, codeUnknownLeaderEpoch)
		}
	},
}}

// epochEnd sends OffsetForLeaderEpoch to the leader of p to find the end offset of epoch, and returns the partition's
// response. current is the client's current leader epoch, or -1.
func (t *T) epochEnd(version int16, p partition, current, epoch int32) kmsg.OffsetForLeaderEpochResponseTopicPartition {
	return t.epochEndAt(p.leader(), version, p, current, epoch)
}

// epochEndAt sends OffsetForLeaderEpoch to the given node to find the end offset of epoch, and returns the partition's
// response. current is the client's current leader epoch, or -1.
func (t *T) epochEndAt(node int32, version int16, p partition, current, epoch int32) kmsg.OffsetForLeaderEpochResponseTopicPartition {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.Version, req.ReplicaID = version, -1
	part := kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: p.index, CurrentLeaderEpoch: current, LeaderEpoch: epoch}
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{
		Topic: p.topic.name, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{part},
	}}
	resp := rpc[*kmsg.OffsetForLeaderEpochResponse](t, node, req)
	topic := single(t, resp.Topics)
	if topic.Topic != p.topic.name { // a consumer would wait for this partition forever
		t.fatalf("topic in the response to OffsetForLeaderEpoch", p.topic.name, "%q", topic.Topic)
	}
	return single(t, topic.Partitions)
}

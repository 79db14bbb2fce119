package conformance

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	readUncommitted int8 = 0
	readCommitted   int8 = 1
)

// The special timestamps of ListOffsets.
const (
	offsetLatest       int64 = -1
	offsetEarliest     int64 = -2
	offsetMaxTimestamp int64 = -3
	offsetLocal        int64 = -4
	offsetTiered       int64 = -5
)

// listOffset sends a ListOffsets for one timestamp to the leader of p, at the newest version, and returns the partition's response.
func (t *T) listOffset(p partition, timestamp int64, isolation int8) kmsg.ListOffsetsResponseTopicPartition {
	return t.listOffsetAt(-1, p, timestamp, isolation)
}

// listOffsetAt sends a ListOffsets for one timestamp to the leader of p and returns the partition's response. A
// negative version selects the newest.
func (t *T) listOffsetAt(version int16, p partition, timestamp int64, isolation int8) kmsg.ListOffsetsResponseTopicPartition {
	req := t.listRequest(version, timestamp, p.topic, p.index)
	req.IsolationLevel = isolation
	resp := rpc[*kmsg.ListOffsetsResponse](t, p.leader(), req)
	topic := single(t, resp.Topics)
	return single(t, topic.Partitions)
}

// listRequest builds a ListOffsets for partitions of a topic.
func (t *T) listRequest(version int16, timestamp int64, of *topic, partitions ...int32) *kmsg.ListOffsetsRequest {
	req := newest(t, kmsg.NewPtrListOffsetsRequest(), version)
	req.ReplicaID = -1
	req.TimeoutMillis = 10000
	one := kmsg.ListOffsetsRequestTopic{Topic: of.name}
	for _, index := range partitions {
		part := kmsg.NewListOffsetsRequestTopicPartition()
		part.Partition = index
		part.Timestamp = timestamp
		one.Partitions = append(one.Partitions, part)
	}
	req.Topics = append(req.Topics, one)
	return req
}

// latest returns the response of the leader of p to ListOffsets for the latest offset.
func (t *T) latest(p partition, isolation int8) (result kmsg.ListOffsetsResponseTopicPartition) {
	t.readLeader(p, func() int16 {
		result = t.listOffset(p, offsetLatest, isolation)
		return result.ErrorCode
	})
	return result
}

// highWatermark returns the high watermark of p, from ListOffsets for the latest offset with read_uncommitted.
func (t *T) highWatermark(p partition) int64 {
	result := t.latest(p, readUncommitted)
	t.mustRead("ListOffsets latest, read_uncommitted", result.ErrorCode)
	return result.Offset
}

// lastStable returns the last stable offset of p, from ListOffsets for the latest offset with read_committed.
func (t *T) lastStable(p partition) int64 {
	result := t.latest(p, readCommitted)
	t.mustRead("ListOffsets latest, read_committed", result.ErrorCode)
	return result.Offset
}

// stable waits until the last stable offset of p reaches the high watermark, so that no transaction is open, and
// returns that offset.
func (t *T) stable(p partition) int64 { return t.stableWithin(t.waitLimit(), p) }

// stableWithin is like stable, with another limit for the wait.
func (t *T) stableWithin(limit time.Duration, p partition) int64 {
	var end int64
	t.untilWithin(limit, "last stable offset reaches the high watermark", func() (string, bool) {
		lso, hw := t.lastStable(p), t.highWatermark(p)
		end = hw
		return fmt.Sprintf("LSO %d, HW %d", lso, hw), lso == hw
	})
	return end
}

// longAgo returns the time one hour ago in Unix milliseconds, for records that must not be ahead of the broker's clock.
func (t *T) longAgo() int64 { return time.Now().Add(-time.Hour).UnixMilli() }

package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication"
)

// Special timestamps of ListOffsets, each of which selects a position in the log. Source:
// org.apache.kafka.common.requests.ListOffsetsRequest.
const (
	latest          = -1
	earliest        = -2
	maxTimestamp    = -3
	earliestLocal   = -4
	latestTiered    = -5
	earliestPending = -6
)

// specialSince maps each special timestamp to the request version that introduced it.
var specialSince = map[int64]int16{latest: 0, earliest: 0, maxTimestamp: 7, earliestLocal: 8, latestTiered: 9, earliestPending: 11}

// readCommitted is the isolation level that hides open and aborted transactions.
const readCommitted = 1

// ListOffsets: v1-11
//
// listOffsets returns, for each requested partition, the offset for a timestamp or a special position such as earliest or latest.
//
//   - The latest offset is the high watermark, or the last stable offset with read_committed.
//   - If the partition has no leader yet, the broker waits up to 500 ms and then returns OFFSET_NOT_AVAILABLE, or
//     LEADER_NOT_AVAILABLE below v5. A replica that is offline or cut off returns NOT_LEADER_OR_FOLLOWER.
//   - A search by time reads the log, so it gets KAFKA_STORAGE_ERROR while the disk fails.
//   - If no visible record has reached the timestamp, the result is offset -1, timestamp -1.
//   - There is no tiered storage: the earliest local offset is the earliest, and
//     nothing is tiered or pending.
//
// Versions: v2 isolation level; v4 current leader epoch; v7 max timestamp
// (KIP-734); v8 earliest local (KIP-405); v9 latest tiered (KIP-1005); v11
// earliest pending upload (KIP-1023).
func (b *core) listOffsets(ctx context.Context, req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) error {
	ctx, cancel := context.WithTimeout(ctx, awaitLeaderTime) // for all partitions together
	defer cancel()
	type place struct {
		topic     string
		partition int32
	}
	requested := make(map[place]int)
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			requested[place{t.Topic, p.Partition}]++
		}
	}
	permissions := b.permissionsOf(ctx)
	for _, t := range req.Topics {
		topic := protocol.Append(&resp.Topics)
		topic.Topic = t.Topic
		missing := permissions.Require(acl.Describe, acl.Topic, t.Topic)
		for _, p := range t.Partitions {
			result := protocol.Append(&topic.Partitions)
			result.Partition = p.Partition
			err := error(kerr.InvalidRequest)
			switch {
			case missing != nil:
				err = missing
			case requested[place{t.Topic, p.Partition}] == 1:
				err = b.listOffset(ctx, req, t.Topic, p, result)
			}
			result.ErrorCode = protocol.Code(err)
		}
	}
	return nil
}

// listOffset looks up the offset for the requested timestamp in one partition and stores it in result.
func (b *core) listOffset(ctx context.Context, req *kmsg.ListOffsetsRequest, topic string, requested kmsg.ListOffsetsRequestTopicPartition, result *kmsg.ListOffsetsResponseTopicPartition) error {
	p, err := b.partitionByName(topic, requested.Partition)
	if err != nil {
		return err
	}
	awaitLeader(ctx, p, awaitLeaderTime)
	if err := b.checkListLeader(p, requested.CurrentLeaderEpoch, req.Version); err != nil {
		return err
	}
	if requested.Timestamp < 0 {
		since, special := specialSince[requested.Timestamp]
		if !special || req.Version < since {
			return fmt.Errorf("timestamp %d is not supported in version %d: %w", requested.Timestamp, req.Version, kerr.UnsupportedVersion)
		}
	}
	view := viewOf(p)
	end := view.HighWatermark()
	if req.IsolationLevel == readCommitted {
		end = view.LastStableOffset()
	}
	found, err := offsetAt(p.Log(), &view, requested.Timestamp, end)
	result.Offset, result.Timestamp, result.LeaderEpoch = found.offset, found.timestamp, found.epoch
	if err != nil && !errors.Is(err, log.ErrCorrupt) { // a retry would meet the same damage
		return fmt.Errorf("%w: %w", err, kerr.KafkaStorageError)
	}
	return err
}

// checkListLeader returns an error unless this node leads p in the given leader epoch (any epoch if negative). During an
// election it returns OFFSET_NOT_AVAILABLE (LEADER_NOT_AVAILABLE below ListOffsets v5), so that the client is
// not sent to another broker (KIP-207).
func (b *core) checkListLeader(p *replication.Partition, epoch int32, version int16) error {
	l := p.Leadership()
	err := b.checkLeader(p, epoch)
	switch {
	case err == nil || l.Leader >= 0 || !b.mayBeElected(p):
		return err
	case version >= 5:
		return kerr.OffsetNotAvailable
	}
	return kerr.LeaderNotAvailable
}

// mayBeElected reports whether p, which knows no leader, can take part in an election. A replica that is offline or cut off does not
// learn of a new leader, and aiokafka would stay with it for the whole outage.
func (b *core) mayBeElected(p *replication.Partition) bool {
	voters := p.Voters()
	return len(voters) <= 1 || !p.LogInfo().Offline && len(b.member.Heard(voters)) > len(voters)/2
}

// A foundOffset is a position in a log. A field without a value is -1.
type foundOffset struct {
	offset, timestamp int64
	epoch             int32
}

// offsetAt returns the position for an ordinary or special ListOffsets timestamp, considering only records below the
// offset end. If nothing matches, all fields are -1.
func offsetAt(l *log.Log, view *log.View, timestamp, end int64) (foundOffset, error) {
	none := foundOffset{-1, -1, -1}
	var found foundOffset
	var ok bool
	var err error
	switch timestamp {
	case latest:
		return foundOffset{end, -1, view.EpochFor(view.EndOffset())}, nil
	case earliest, earliestLocal:
		start := view.StartOffset()
		return foundOffset{start, -1, view.EpochFor(start)}, nil
	case latestTiered, earliestPending:
		return none, nil
	case maxTimestamp:
		found.offset, found.timestamp, found.epoch, ok, err = l.MaxTimestamp(end)
	default:
		found.offset, found.timestamp, found.epoch, ok, err = l.OffsetForTime(timestamp, end)
	}
	if err != nil || !ok {
		return none, err
	}
	return found, nil
}

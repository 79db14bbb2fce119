package broker

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/share/delivery"
	sharestore "github.com/oncelog/oncelog/broker/share/store"
	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication"
)

// Short names for the response entries of one group and of one partition.
type (
	shareOffsetsOfGroup     = kmsg.DescribeShareGroupOffsetsResponseGroup
	shareOffsetsOfPartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

// DescribeShareGroupOffsets: v0-1
//
// describeShareGroupOffsets returns the start offset and lag of the requested share groups' partitions.
//
//   - The response has each partition's start offset: all records before it are finished. It is -1 if delivery has not started.
//   - A null topic list selects all topics of a group. An unknown group has none, which is no error.
//   - A listing of all topics omits those that the client may not describe.
//
// Versions: v1 lag (KIP-1226).
func (b *core) describeShareGroupOffsets(
	ctx context.Context, req *kmsg.DescribeShareGroupOffsetsRequest, resp *kmsg.DescribeShareGroupOffsetsResponse,
) error {
	p := b.permissionsOf(ctx)
	resp.Groups = budget.Map(ctx, req.Groups, func(requested kmsg.DescribeShareGroupOffsetsRequestGroup) shareOffsetsOfGroup {
		result := shareOffsetsResult(requested, nil)
		err := b.requireShareGroups()
		if err == nil {
			err = p.Require(acl.Describe, acl.Group, requested.GroupID)
		}
		if err == nil {
			err = b.listSharePartitions(ctx, p, &requested, &result)
		}
		if err != nil {
			return shareOffsetsResult(requested, err)
		}
		return result
	}, shareOffsetsResult)
	return b.fillShareOffsets(ctx, req, resp)
}

// fillShareOffsets looks up the start offset and lag of every partition listed in resp. That is slow, so the memory
// budget must have accepted the list first.
func (b *core) fillShareOffsets(
	ctx context.Context, req *kmsg.DescribeShareGroupOffsetsRequest, resp *kmsg.DescribeShareGroupOffsetsResponse,
) error {
	const step = 1000 // partitions
	set, size := b.topics.load(), budget.Measure(resp).Total()
	for i, group := range resp.Groups {
		for _, topic := range group.Topics {
			known := set.ids[topic.TopicID]
			if known == nil {
				continue
			}
			for some := range slices.Chunk(topic.Partitions, step) {
				size -= budget.Measure(&some).Total()
				b.findShareOffsets(ctx, group.GroupID, known, some, fetching.IsAsked(&req.Groups[i].UnknownTags))
				size += budget.Measure(&some).Total()
				if err := cmp.Or(ctx.Err(), budget.From(ctx).Reserve(size)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// shareOffsetsResult returns a DescribeShareGroupOffsets result that holds only the group id and the code and message of err.
func shareOffsetsResult(requested kmsg.DescribeShareGroupOffsetsRequestGroup, err error) shareOffsetsOfGroup {
	return shareOffsetsOfGroup{GroupID: requested.GroupID, ErrorCode: protocol.Code(err), ErrorMessage: protocol.Message(err)}
}

// listSharePartitions adds to result the requested partitions of one share group, or all of the group's if the topic
// list is null, without their offsets. It sets the ids of the topics that the client may describe; other requested
// topics get an authorization error.
//
// Errors: those of SharePartitions.
func (b *core) listSharePartitions(
	ctx context.Context, p *access.Permissions, requested *kmsg.DescribeShareGroupOffsetsRequestGroup, result *shareOffsetsOfGroup,
) error {
	topics := requested.Topics
	if topics == nil {
		all, err := b.groups.SharePartitions(ctx, requested.GroupID)
		if err != nil {
			return err
		}
		topics = b.describableTopics(p, all)
	}
	set := b.topics.load()
	for _, t := range topics {
		topic := protocol.Append(&result.Topics)
		topic.Topic = t.Topic
		refused := p.Require(acl.Describe, acl.Topic, t.Topic)
		for _, index := range t.Partitions {
			one := protocol.Append(&topic.Partitions)
			one.Partition, one.StartOffset = index, -1
			one.ErrorCode, one.ErrorMessage = protocol.Code(refused), protocol.Message(refused)
		}
		if known := set.names[t.Topic]; known != nil && refused == nil {
			topic.TopicID = known.ID
		}
	}
	return nil
}

// describableTopics groups partitions by topic in the form of a request, omitting topics that do not exist or that the
// client may not describe.
func (b *core) describableTopics(
	p *access.Permissions, partitions []consumer.Partition,
) (topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic) {
	for _, one := range partitions { // sorted by topic
		t, exists := b.image().TopicByID(one.Topic)
		if !exists || !p.May(acl.Describe, acl.Topic, t.Name) {
			continue
		}
		if n := len(topics); n == 0 || topics[n-1].Topic != t.Name {
			protocol.Append(&topics).Topic = t.Name
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, one.Index)
	}
	return topics
}

// findShareOffsets fills in the group's start offset and lag for the given partitions of t. If the share coordinator
// does not respond, the start offset stays -1, as in Kafka. withDone adds the ranges of finished records after the
// start offset, for package await.
func (b *core) findShareOffsets(ctx context.Context, group string, t *topic, partitions []shareOffsetsOfPartition, withDone bool) {
	indexes := make([]int, len(partitions))
	for i := range partitions {
		indexes[i] = i
	}
	store := shareStore{b}
	errs := forEachLimited(indexes, func(i int) error {
		one := &partitions[i]
		key := shareKey(group, consumer.Partition{Topic: t.ID, Index: one.Partition})
		s, err := store.ask(ctx, sharestore.Request{Kind: sharestore.Summary, Key: key, WithBatches: withDone})
		if err != nil {
			b.logger.Debug("a share coordinator did not tell where a group is",
				"group", group, "topic", t.Name, "partition", one.Partition, "error", err)
			return nil
		}
		one.StartOffset, one.LeaderEpoch = s.Start, s.LeaderEpoch
		if s.Start < 0 || s.Complete < 0 {
			return nil
		}
		if withDone {
			fetching.Respond(&one.UnknownTags, doneRanges(s.Batches))
		}
		end, err := b.endOffset(ctx, t, one.Partition)
		one.Lag = end - s.Start - int64(s.Complete)
		return err
	})
	for i, err := range errs {
		if err != nil {
			partitions[i] = shareOffsetsOfPartition{Partition: partitions[i].Partition, Lag: -1}
			partitions[i].ErrorCode, partitions[i].ErrorMessage = protocol.Code(err), protocol.Message(err)
		}
	}
}

func doneRanges(batches []delivery.Batch) (done []fetching.Range) {
	for _, b := range batches {
		if b.State == delivery.Acknowledged || b.State == delivery.Archived {
			done = append(done, fetching.Range{First: b.First, Last: b.Last})
		}
	}
	return done
}

// endOffset returns the high watermark of a partition from its leader, which may be another node.
//
// Errors: UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE, NETWORK_EXCEPTION.
func (b *core) endOffset(ctx context.Context, t *topic, partition int32) (int64, error) {
	if !t.has(partition) {
		return 0, errUnknownTopic
	}
	switch leader := b.leaderOf(ctx, t, partition); leader {
	case -1:
		return 0, kerr.LeaderNotAvailable
	case b.nodeID():
		return t.partitions[partition].HighWatermark(), nil
	default:
		info, err := b.askPeer[replication.ReplicaLogInfo](ctx, leader, peerLogInfo, t.partitionID(int(partition)))
		return info.HighWatermark, err
	}
}

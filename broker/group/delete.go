package group

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
)

// OffsetDelete removes offsets of partitions that no member consumes.
//
// Errors: InvalidGroupID, GroupIDNotFound, NonEmptyGroup and those of the shard for the whole request; per partition
// GroupSubscribedToTopic, UnknownTopicOrPartition.
func (c *Coordinator) OffsetDelete(ctx context.Context, req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) error {
	if req.Group == "" {
		resp.ErrorCode = kerr.InvalidGroupID.Code
		return nil
	}
	results := make([]kmsg.OffsetDeleteResponseTopic, len(req.Topics))
	err := c.update(ctx, req.Group, func(v *view, now time.Time) (shard.Write, error) {
		g := v.find(req.Group)
		if g == nil {
			return shard.Write{}, kerr.GroupIDNotFound
		}
		if err := g.checkOffsetDelete(); err != nil {
			return shard.Write{}, err
		}
		var records []record.Record
		for i, requested := range req.Topics {
			records = append(records, c.deleteOffsetsLocked(v, g, requested, &results[i], now)...)
		}
		return shard.Write{Records: records}, nil
	})
	if err != nil {
		resp.ErrorCode = c.clientError(err).Code
		return nil
	}
	resp.Topics = results
	return nil
}

// deleteOffsetsLocked fills in the response for one topic of an OffsetDelete, and returns the tombstones to append.
func (c *Coordinator) deleteOffsetsLocked(
	v *view, g offsetGroup, requested kmsg.OffsetDeleteRequestTopic, result *kmsg.OffsetDeleteResponseTopic, now time.Time,
) []record.Record {
	*result = kmsg.NewOffsetDeleteResponseTopic()
	result.Topic = requested.Topic
	_, _, count, unknown := c.topic(requested.Topic, [16]byte{}, false)
	var records []record.Record
	for _, a := range requested.Partitions {
		p := partition{requested.Topic, a.Partition}
		one := kmsg.NewOffsetDeleteResponseTopicPartition()
		one.Partition = a.Partition
		_, stable := v.offsets.stable[g.groupID()][p]
		switch {
		case unknown != nil || p.index < 0 || p.index >= count:
			one.ErrorCode = kerr.UnknownTopicOrPartition.Code
		case g.subscribes(requested.Topic):
			one.ErrorCode = kerr.GroupSubscribedToTopic.Code
		case stable || v.offsets.isPending(g.groupID(), p):
			records = append(records, offsetTombstone(g.groupID(), p, now))
		}
		result.Partitions = append(result.Partitions, one)
	}
	return records
}

// DeleteGroups deletes empty groups with all their offsets.
//
// Errors, per group: GroupIDNotFound, NonEmptyGroup, those of the shard and, for a share group, of the share coordinator.
func (c *Coordinator) DeleteGroups(ctx context.Context, req *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse) error {
	seen := map[string]bool{}
	for _, id := range req.Groups {
		if seen[id] {
			continue
		}
		seen[id] = true
		result := kmsg.NewDeleteGroupsResponseGroup()
		result.Group = id
		if err := c.deleteGroup(ctx, id); err != nil {
			known := c.clientError(err)
			result.ErrorCode = known.Code
			result.ErrorMessage = &known.Description
		}
		resp.Groups = append(resp.Groups, result)
	}
	return nil
}

func (c *Coordinator) deleteGroup(ctx context.Context, id string) error {
	s, err := c.partitionOf(id)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if err := s.deleteAllStates(ctx, id); err != nil {
		return err
	}
	all := sweep{removes: func(offsetGroup, partition, committed) bool { return true }}
	found := false
	err = s.removeFrom(ctx, id, func(v *view, g offsetGroup) ([]record.Record, bool, error) {
		found = true
		if err := g.checkDelete(); err != nil {
			return nil, false, err
		}
		now := v.now()
		records, more := all.tombstonesLocked(v, g, now)
		if !more {
			// Write the tombstone even if the log has no group record: it records that the group was deleted.
			records = append(records, g.deletion(now)...)
		}
		return records, more, nil
	})
	if err == nil && !found {
		return kerr.GroupIDNotFound
	}
	return err
}

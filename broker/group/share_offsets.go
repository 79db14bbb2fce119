package group

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/protocol"
)

// This file changes the start offsets of share groups. Only the share coordinator stores these offsets.

// SharePartitions returns the partitions for which a share group has initialized state. It returns none for a group
// that does not exist.
//
// Errors: InvalidGroupID and those of the shard.
func (c *Coordinator) SharePartitions(ctx context.Context, id string) (partitions []consumer.Partition, err error) {
	err = c.viewGroup(ctx, id, shareType, func(g *consumer.Group) { partitions = g.States().Initialized })
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil
	}
	return partitions, err
}

// requireEmpty returns NonEmptyGroup if the group has members.
func requireEmpty(g *consumer.Group) error {
	if g.Size() > 0 {
		return kerr.NonEmptyGroup
	}
	return nil
}

// AlterShareGroupOffsets sets the start offsets of a share group without members. It creates the group if there is none.
//
// Errors: InvalidGroupID, GroupIDNotFound for a group of another type, NonEmptyGroup and those of the shard; per partition
// UnknownTopicOrPartition and those of the share coordinator. Source: GroupMetadataManager.alterShareGroupOffsets.
func (c *Coordinator) AlterShareGroupOffsets(
	ctx context.Context, req *kmsg.AlterShareGroupOffsetsRequest, resp *kmsg.AlterShareGroupOffsetsResponse,
) error {
	s, err := c.shareCoordinator(req.GroupID)
	if err != nil {
		return err
	}
	starts, refused := c.shareStarts(req)
	unlock, err := s.c.stateLocks.lock(ctx, req.GroupID)
	if err != nil {
		return err
	}
	defer unlock()
	failed, err := s.initialize(ctx, req.GroupID, starts, requireEmpty)
	if err != nil {
		return c.refusal(err)
	}
	for _, t := range req.Topics {
		topic := protocol.Append(&resp.Topics)
		topic.Topic = t.Topic
		topic.TopicID, _, _ = c.config.Topics.ByName(t.Topic)
		for _, p := range t.Partitions {
			result := protocol.Append(&topic.Partitions)
			result.Partition = p.Partition
			err := refused[partition{t.Topic, p.Partition}]
			if failure := failed[consumer.Partition{Topic: topic.TopicID, Index: p.Partition}]; err == nil && failure != nil {
				err = c.clientError(failure)
			}
			result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
		}
	}
	return nil
}

// shareStarts returns the start offsets that a request sets, and an error for each partition that does not exist. If a
// partition is listed twice, the last offset wins.
func (c *Coordinator) shareStarts(req *kmsg.AlterShareGroupOffsetsRequest) (starts []ShareStart, refused map[partition]error) {
	refused = map[partition]error{}
	at := map[consumer.Partition]int{}
	for _, t := range req.Topics {
		_, id, count, unknown := c.topic(t.Topic, [16]byte{}, false)
		for _, p := range t.Partitions {
			if unknown != nil || p.Partition < 0 || p.Partition >= count {
				refused[partition{t.Topic, p.Partition}] = kerr.UnknownTopicOrPartition
				continue
			}
			start := ShareStart{Topic: id, Index: p.Partition, Offset: p.StartOffset, Anew: true}
			if i, again := at[start.Partition]; again {
				starts[i] = start
				continue
			}
			at[start.Partition] = len(starts)
			starts = append(starts, start)
		}
	}
	return starts, refused
}

// DeleteShareGroupOffsets deletes the state of an empty share group for the requested topics, so that the group starts
// afresh on them.
//
// Errors: InvalidGroupID, GroupIDNotFound, NonEmptyGroup and those of the shard; per topic UnknownTopicOrPartition and those
// of the share coordinator. Source: GroupMetadataManager.sharePartitionsEligibleForOffsetDeletion.
func (c *Coordinator) DeleteShareGroupOffsets(
	ctx context.Context, req *kmsg.DeleteShareGroupOffsetsRequest, resp *kmsg.DeleteShareGroupOffsetsResponse,
) error {
	s, err := c.shareCoordinator(req.GroupID)
	if err != nil {
		return err
	}
	deleted := map[consumer.TopicID]error{}
	for _, t := range req.Topics {
		if id, _, exists := c.config.Topics.ByName(t.Topic); exists {
			deleted[id] = errNoShareOffsets
		}
	}
	failed, err := s.deleteStates(ctx, req.GroupID, func(g *consumer.Group) (chosen []consumer.Partition, _ error) {
		for _, p := range g.States().All() {
			if _, requested := deleted[p.Topic]; requested {
				chosen, deleted[p.Topic] = append(chosen, p), nil
			}
		}
		return chosen, requireEmpty(g)
	})
	if err != nil {
		return c.refusal(err)
	}
	for p, err := range failed {
		deleted[p.Topic] = c.clientError(err)
	}
	for _, t := range req.Topics {
		result := protocol.Append(&resp.Topics)
		result.Topic = t.Topic
		id, _, exists := c.config.Topics.ByName(t.Topic)
		err := deleted[id]
		switch {
		case !exists:
			err = kerr.UnknownTopicOrPartition
		case err == nil:
			result.TopicID = id
		}
		result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	}
	return nil
}

// errNoShareOffsets uses Kafka's wording, which Kafka's tools print.
var errNoShareOffsets = fmt.Errorf("%s: %w", "There is no offset information to delete.", kerr.UnknownTopicOrPartition)

// shareCoordinator returns the local partition of __consumer_offsets that serves a share group.
//
// Errors: InvalidGroupID, NotCoordinator.
func (c *Coordinator) shareCoordinator(group string) (*servedPartition, error) {
	if group == "" {
		return nil, kerr.InvalidGroupID
	}
	return c.partitionOf(group)
}

package group

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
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

// DeleteGroups deletes empty groups with all their offsets. It waits at most OffsetCommitTimeout for all of them.
//
// Errors, per group: GroupIDNotFound, NonEmptyGroup, those of the shard and, for a share group, of the share coordinator.
func (c *Coordinator) DeleteGroups(ctx context.Context, req *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse) error {
	ctx, cancel := context.WithTimeout(ctx, c.config.OffsetCommitTimeout)
	defer cancel()
	seen := map[string]bool{}
	for _, id := range req.Groups {
		if !seen[id] {
			seen[id] = true
			protocol.Append(&resp.Groups).Group = id
		}
	}
	forEachConcurrently(len(resp.Groups), maxConcurrentDeletions, func(i int) {
		result := &resp.Groups[i]
		if err := c.deleteGroup(ctx, result.Group); err != nil {
			known := c.clientError(err)
			result.ErrorCode, result.ErrorMessage = known.Code, &known.Description
		}
	})
	return nil
}

// forEachConcurrently calls do for 0 to n-1, in at most limit goroutines. If a call panics, so does forEachConcurrently,
// because only the goroutine of a request recovers.
func forEachConcurrently(n, limit int, do func(i int)) {
	var next atomic.Int64
	var bug atomic.Value
	var workers sync.WaitGroup
	for range min(n, limit) {
		workers.Go(func() {
			defer func() {
				if r := recover(); r != nil {
					bug.Store(fmt.Sprintf("%v\n%s", r, debug.Stack()))
				}
			}()
			for i := int(next.Add(1) - 1); i < n; i = int(next.Add(1) - 1) {
				do(i)
			}
		})
	}
	workers.Wait()
	if r := bug.Load(); r != nil {
		panic(r)
	}
}

// maxConcurrentDeletions is how many groups one request deletes concurrently, so that their commits share its time limit.
const maxConcurrentDeletions = 64

func (c *Coordinator) deleteGroup(ctx context.Context, id string) error {
	s, err := c.partitionOf(id)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if err := s.deleteAllStates(ctx, id); err != nil {
		return err
	}
	// The tombstone spares a group with a pending member id, which is right only for an id that is issued from now on.
	err = s.shard.View(ctx, func(v *view) {
		if g := v.groups[id]; g != nil && g.checkDelete() == nil {
			clear(g.pendingJoin)
		}
	})
	if err != nil {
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

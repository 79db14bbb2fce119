package group

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/protocol/record"
)

// This file initializes and deletes the partition state that the share coordinator keeps for share groups. The intent
// is first written to the group's log, so that the group's next coordinator can finish the operation.

// stateRetry is the delay before a failed initialization is retried. Members wait for it in their heartbeats.
const stateRetry = 5 * time.Second

// stateErrors holds the error for each partition whose state could not be stored or deleted.
type stateErrors map[consumer.Partition]error

// initializeFor initializes the share state of the partitions that the sender of a heartbeat subscribes to and that
// have none yet, because only initialized partitions can be assigned. If there are any, it first calls onMissing.
//
// If the initialization of a partition fails, the member continues with the other partitions.
//
// Errors: those of the shard, and of noteStates.
func (s *servedPartition) initializeFor(ctx context.Context, req *kmsg.ShareGroupHeartbeatRequest, onMissing func()) error {
	if req.MemberEpoch < 0 {
		return nil
	}
	var missing []ShareStart
	look := func(v *view) { missing = v.withoutState(req, s.c.config.Consumer.Topics(), v.now()) }
	if err := s.shard.Answer(ctx, look); err != nil || len(missing) == 0 {
		return err
	}
	onMissing()
	unlock, err := s.c.stateLocks.lock(ctx, req.GroupID)
	if err != nil {
		return err
	}
	if err := s.shard.Answer(ctx, look); err != nil || len(missing) == 0 { // another member may have initialized them meanwhile
		unlock()
		return err
	}
	group, result := req.GroupID, make(chan error, 1)
	s.c.runInBackground(func() { // it takes three commits, and goes on if the heartbeat times out
		defer unlock()
		result <- s.initializeMissing(s.c.ctx, group, missing)
	})
	select {
	case err := <-result:
		return err
	case <-s.c.ctx.Done():
		return kerr.NotCoordinator
	case <-ctx.Done():
		return ctx.Err()
	}
}

// initializeMissing initializes the state of partitions for the members of the share group id. It delays the next attempt
// for those that fail. The caller must hold the group's lock in stateLocks.
func (s *servedPartition) initializeMissing(ctx context.Context, id string, missing []ShareStart) error {
	failed, err := s.initialize(ctx, id, missing, func(*consumer.Group) error { return nil })
	if err != nil || len(failed) == 0 {
		return err
	}
	s.c.logger.Warn("the state of partitions of a share group could not be stored",
		"group", id, "partitions", len(failed), "err", errors.Join(slices.Collect(maps.Values(failed))...))
	return s.shard.View(ctx, func(v *view) {
		if g := v.consumers[id]; g != nil {
			g.retryStates = v.now().Add(stateRetry)
		}
	})
}

// withoutState returns the partitions whose share state must be initialized for the sender of a heartbeat, with their
// start offsets (-1 leaves the choice to share.auto.offset.reset). A partition that was added to a topic that the group
// already reads starts at offset 0. Source: GroupMetadataManager.buildInitializeShareGroupStateRequest.
func (v *view) withoutState(req *kmsg.ShareGroupHeartbeatRequest, topics consumer.Topics, now time.Time) (starts []ShareStart) {
	g, err := v.shareGroup(req.GroupID, req.MemberEpoch == 0)
	if err != nil {
		return nil // the heartbeat will be rejected
	}
	if known := v.consumers[req.GroupID]; known != nil && now.Before(known.retryStates) {
		return nil
	}
	missing := g.WithoutState(req, topics)
	if len(missing) == 0 {
		return nil
	}
	read := map[consumer.TopicID]bool{}
	for _, p := range g.States().Initialized {
		read[p.Topic] = true
	}
	for _, p := range missing {
		start := ShareStart{Partition: p, Offset: -1}
		if read[p.Topic] {
			start.Offset = 0
		}
		starts = append(starts, start)
	}
	return starts
}

// initialize calls the share coordinator to initialize the state of partitions, records this in the group's log, and
// returns the errors per partition. check can reject the group, which may be new. The caller must hold the group's lock
// in stateLocks.
//
// Errors: those of check, GroupIDNotFound for a group of another type, and those of the shard.
func (s *servedPartition) initialize(
	ctx context.Context, id string, starts []ShareStart, check func(*consumer.Group) error,
) (stateErrors, error) {
	partitions := make([]consumer.Partition, len(starts))
	for i, start := range starts {
		partitions[i] = start.Partition
	}
	epoch := int32(0)
	err := s.noteStates(ctx, id, consumer.StateStoring, func(g *consumer.Group) ([]consumer.Partition, error) {
		epoch = g.Epoch
		return partitions, check(g)
	})
	if err != nil {
		return nil, err
	}
	bounded, cancel := context.WithTimeout(ctx, s.c.config.OffsetCommitTimeout)
	defer cancel()
	return s.finish(ctx, id, consumer.StateStored, partitions, s.c.config.Share.States.Initialize(bounded, id, epoch, starts))
}

// deleteStates deletes a share group's state for the partitions that choose returns, and returns the errors per partition.
//
// Errors: those of choose, GroupIDNotFound if there is no share group, and those of the shard.
func (s *servedPartition) deleteStates(
	ctx context.Context, id string, choose func(*consumer.Group) ([]consumer.Partition, error),
) (stateErrors, error) {
	unlock, err := s.c.stateLocks.lock(ctx, id)
	if err != nil {
		return nil, err
	}
	defer unlock()
	var partitions []consumer.Partition
	err = s.noteStates(ctx, id, consumer.StateDeleting, func(g *consumer.Group) (_ []consumer.Partition, err error) {
		partitions, err = choose(g)
		return partitions, err
	})
	if err != nil || len(partitions) == 0 {
		return nil, err
	}
	bounded, cancel := context.WithTimeout(ctx, s.c.config.OffsetCommitTimeout)
	defer cancel()
	return s.finish(ctx, id, consumer.StateDeleted, partitions, s.c.config.Share.States.Delete(bounded, id, partitions))
}

// deleteAllStates deletes the state of all partitions of an empty share group. It does nothing for other types of groups.
//
// Errors: NonEmptyGroup, and those of the shard and the share coordinator.
func (s *servedPartition) deleteAllStates(ctx context.Context, id string) error {
	share := false
	err := s.shard.View(ctx, func(v *view) {
		g := v.consumers[id]
		share = g != nil && g.Share
	})
	if err != nil || !share {
		return err
	}
	failed, err := s.deleteStates(ctx, id, func(g *consumer.Group) ([]consumer.Partition, error) {
		return g.States().All(), requireEmpty(g)
	})
	return cmp.Or(err, failed.any())
}

// finish completes the initialization or deletion of a share group's state. errs has the share coordinator's result for
// each of partitions. finish records in the log that the successful ones have reached step, and returns the errors of
// the others.
func (s *servedPartition) finish(
	ctx context.Context, id string, step consumer.StateStep, partitions []consumer.Partition, errs []error,
) (stateErrors, error) {
	failed := stateErrors{}
	var done []consumer.Partition
	for i, p := range partitions {
		if errs[i] != nil {
			failed[p] = errs[i]
		} else {
			done = append(done, p)
		}
	}
	if len(done) == 0 {
		return failed, nil // the group may not exist either
	}
	return failed, s.noteStates(ctx, id, step, func(*consumer.Group) ([]consumer.Partition, error) { return done, nil })
}

// noteStates records in the log of the share group id that the share state of the partitions returned by choose has
// reached step, a stage of its initialization or deletion. The first step, StateStoring, creates the group if
// necessary.
func (s *servedPartition) noteStates(
	ctx context.Context, id string, step consumer.StateStep, choose func(*consumer.Group) ([]consumer.Partition, error),
) error {
	decide := func(v *view, _ *consumerGroup, env consumer.Env) (none []record.Record, out consumer.Outcome, err error) {
		g, err := v.shareGroup(id, step == consumer.StateStoring)
		if err != nil {
			return nil, out, err
		}
		partitions, err := choose(g)
		if err != nil {
			return nil, out, err
		}
		return nil, g.NoteStates(partitions, step, env), nil
	}
	if step == consumer.StateDeleting || step == consumer.StateDeleted {
		return s.changeConsumer(ctx, id, removal, decide)
	}
	return s.changeConsumer(ctx, id, ordinaryChange, decide)
}

// deleteStatesOfDeletedTopics deletes the state that share groups have for partitions of deleted topics.
func (s *servedPartition) deleteStatesOfDeletedTopics(ctx context.Context) error {
	deleted := func(g *consumer.Group) (gone []consumer.Partition, _ error) {
		for _, p := range g.States().All() {
			if s.c.config.Topics.Deleted(p.Topic) {
				gone = append(gone, p)
			}
		}
		return gone, nil
	}
	var ids []string
	err := s.shard.View(ctx, func(v *view) {
		for id, g := range v.consumers {
			if gone, _ := deleted(g.Group); len(gone) > 0 {
				ids = append(ids, id)
			}
		}
	})
	for _, id := range ids {
		failed, failure := s.deleteStates(ctx, id, deleted)
		if !errors.Is(failure, kerr.GroupIDNotFound) { // it was deleted meanwhile
			err = errors.Join(err, failure)
		}
		err = errors.Join(err, failed.any())
	}
	return err
}

// any returns an arbitrary one of the errors, or nil if there are none.
func (e stateErrors) any() error {
	for _, err := range e {
		return err
	}
	return nil
}

package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker/group"
	"github.com/oncelog/oncelog/broker/internal/settings"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/replication/shard"
)

// maxConcurrentOpens limits how many partitions are opened concurrently, and maxConcurrentRemovals how many are removed
// concurrently in the background. Concurrent operations share their disk syncs.
const (
	maxConcurrentOpens    = 64
	maxConcurrentRemovals = 8
)

// openTopic returns the new snapshot of the topic one, reusing the open replicas of its previous snapshot was, which
// may be nil. Replicas that must be opened are opened by goroutines of tasks, which the caller must wait for.
// in is the set that the snapshot is for.
func (t *topics) openTopic(ctx context.Context, tasks *errgroup.Group, was *topic, one *cluster.Topic, in *topicSet) *topic {
	s := in.settings
	next := &topic{Topic: one, partitions: make([]*replication.Partition, len(one.Partitions)), counters: t.b.metrics.topic(one.Name)}
	if was != nil {
		next.begin = was.begin
	} else if t.b.life.following.Load() {
		next.begin = &topicStart{since: time.Now()}
	}
	var err error
	if next.settings, err = settings.ForTopic(one.Configs, s); err != nil {
		t.b.logger.Warn("invalid topic settings; using the defaults", "topic", one.Name, "error", err)
		if next.settings, err = settings.ForTopic(nil, s); err != nil {
			panic(fmt.Sprintf("broker: checked settings do not resolve: %v", err))
		}
	}
	config := next.settings.LogConfig(s)
	if one.Name == registrystore.Topic && canExpire(config) {
		next.schemasExpire = true
		config.Retention, config.RetentionBytes = log.Unlimited, log.Unlimited // until keepSchemas has changed the policy
	}
	for i := range one.Partitions {
		if !next.isHere(i, s.NodeID) {
			continue // no replica on this node
		}
		config := config
		config.Clock = clockOf(one, i)
		if was != nil && i < len(was.partitions) && was.partitions[i] != nil && !mustReopen(was.partitions[i], &one.Partitions[i]) {
			next.partitions[i] = was.partitions[i]
			next.partitions[i].SetConfig(config)
			next.partitions[i].SetPreferred(one.Partitions[i].Replicas)
			if beginsFirstMove(&one.Partitions[i]) {
				tasks.Go(func() error {
					t.syncBeforeFirstMove(next.partitions[i])
					return nil
				})
			}
			continue
		}
		tasks.Go(func() error {
			if was != nil && i < len(was.partitions) {
				t.closeReplica(ctx, was, i)
			}
			p, err := t.openPartition(ctx, next, int32(i), config, s, in.image.FirstLeaderEpoch())
			if err != nil {
				t.b.logger.Error("partition is offline: it cannot be opened", "topic", one.Name, "partition", i, "error", err)
				if !errors.Is(err, log.ErrCorrupt) && !errors.Is(err, log.ErrNewerFormat) {
					t.soon.Store(true)
				}
			}
			next.partitions[i] = p
			return nil
		})
	}
	return next
}

// mustReopen reports whether the open replica p must be reopened to match its metadata record: either the record has a
// newer generation, after an unclean recovery, or a reassignment is to copy a partition whose Raft group was never
// created.
func mustReopen(p *replication.Partition, record *cluster.Partition) bool {
	return p.Generation() < record.Generation() || record.Moving() && p.IsUnfounded()
}

func (t *topics) openPartition(
	ctx context.Context, one *topic, i int32, config log.Config, s *settings.Broker, firstEpoch int32,
) (*replication.Partition, error) {
	id := replication.PartitionID{TopicID: one.ID, Partition: i}
	record := &one.Partitions[i]
	founders := record.FoundedBy()
	if r := record.Recovery; r != nil && r.Survivor == s.NodeID {
		founders = []int32{s.NodeID} // no replica has copied its log yet, so it may also start with an empty one
	}
	p, err := t.b.node.OpenPartition(ctx, replication.Spec{
		ID: id, Topic: one.Name, Voters: founders, Replicas: record.Replicas, Joins: !slices.Contains(founders, s.NodeID),
		Existed: t.disk.mayHaveLost(id), LostTerm: t.disk.lostTerm(id), FirstEpoch: firstEpoch,
		Log: config, Recovery: recoveryOf(record), OnDemand: !record.Moving(),
	})
	if err != nil {
		return nil, err
	}
	if beginsFirstMove(record) {
		t.syncBeforeFirstMove(p)
	}
	switch one.Name {
	case offsetsTopic:
		err = t.b.groups.Lead(i, shard.OnReplica(p, s.NodeID, one.minInSync(i)))
	case txnTopic:
		t.b.txns.Lead(i, shard.OnReplica(p, s.NodeID, one.minInSync(i)))
	case shareTopic:
		t.b.shareStates.Lead(i, shard.OnReplica(p, s.NodeID, one.minInSync(i)), p.DeleteRecords)
	case registrystore.Topic:
		if i == 0 {
			t.b.schemas.Lead(one.ID, shard.OnReplica(p, s.NodeID, one.minInSync(i)))
		}
	}
	return p, err
}

// beginsFirstMove reports whether a partition is being reassigned while the metadata does not yet record that its Raft
// group was created. The controller is then about to record that.
func beginsFirstMove(record *cluster.Partition) bool { return record.Moving() && !record.Founded }

// syncBeforeFirstMove syncs the log of p, which may never have been synced, before its first reassignment, and logs a
// failure. Once the controller has recorded that the Raft group exists, no replica creates it again, so its first entry
// must survive a power failure.
func (t *topics) syncBeforeFirstMove(p *replication.Partition) {
	if err := p.Log().Sync(); err != nil {
		t.b.logger.Warn("could not sync a partition before its first move", "topic", p.Topic(), "partition", p.ID().Partition, "error", err)
	}
}

// removeMovedReplicas removes the local replicas of a topic that are open in the snapshot was but not in now, because
// they have moved to other brokers.
func (t *topics) removeMovedReplicas(ctx context.Context, was, now *topic) {
	for i := range was.partitions {
		if was.partitions[i] == nil || now.partitions[i] != nil {
			continue
		}
		t.resignCoordinator(was, i)
		t.removeReplica(ctx, was, i, t.b.node.RemoveReplica)
		t.b.logger.Info("replica removed", "topic", was.Name, "partition", i, "replicas", now.Partitions[i].Replicas)
	}
}

// resignCoordinator makes the coordinator of an internal topic give up one of its partitions. It does nothing for other topics.
func (t *topics) resignCoordinator(was *topic, partition int) {
	switch was.Name {
	case offsetsTopic:
		t.b.groups.Resign(int32(partition))
	case txnTopic:
		t.b.txns.Resign(int32(partition))
	case shareTopic:
		t.b.shareStates.Resign(int32(partition))
	case registrystore.Topic:
		if partition == 0 {
			t.b.schemas.Resign()
		}
	}
}

// resignDeletedCoordinators makes the coordinators give up the partitions of internal topics that are in old but
// deleted in image. That must happen before a topic of the same name is opened.
func (t *topics) resignDeletedCoordinators(old *topicSet, image *cluster.Image) {
	for _, name := range coordinatorTopics {
		was, ok := old.names[name]
		if !ok {
			continue
		}
		if _, lives := image.TopicByID(was.ID); lives {
			continue
		}
		for i := range was.partitions {
			t.resignCoordinator(was, i)
		}
	}
}

// closeReplica closes this node's replica of a partition, if it has one, without waiting for pending appends, so that
// it can be reopened, as after an unclean recovery.
func (t *topics) closeReplica(ctx context.Context, was *topic, partition int) {
	p := was.partitions[partition]
	if p == nil {
		return
	}
	t.resignCoordinator(was, partition)
	over, cancel := context.WithCancel(ctx)
	cancel() // appends in progress would wait for a majority that is gone
	if err := t.b.node.ClosePartition(over, p.ID()); err != nil {
		t.b.logger.Warn("could not close an older replica", "topic", was.Name, "partition", partition, "error", err)
	}
}

// A removal is Node.RemoveReplica for a partition that has moved, and Node.DeletePartition for one of a deleted topic.
type removal func(context.Context, replication.PartitionID) error

// removeReplica calls remove to close this node's replica of a partition, if it has one, and delete its files. A
// failure is only logged.
func (t *topics) removeReplica(ctx context.Context, was *topic, partition int, remove removal) {
	p := was.partitions[partition]
	if p == nil {
		return
	}
	if err := remove(ctx, p.ID()); err != nil {
		t.b.logger.Warn("could not delete the files of a removed replica", "topic", was.Name, "topic_id", was.ID, "partition", partition, "error", err)
	}
}

// internalRemovalPause delays the removal of the replicas of deleted internal topics. No request waits for it, and
// there are many of them: removing them would take CPU time from notifying clients and other brokers of the deletion.
const internalRemovalPause = 200 * time.Millisecond

// removeDeletedTopics removes the local replicas of deleted topics, the internal ones last, and then frees their Raft
// terms, since topic ids are never reused. If the broker stops first, the rest is removed at its next start.
func (t *topics) removeDeletedTopics(ctx context.Context, deleted []*topic) {
	var internal, others []*topic
	for _, was := range deleted {
		if was.Internal {
			internal = append(internal, was)
		} else {
			others = append(others, was)
		}
	}
	t.removeReplicas(ctx, others)
	if len(internal) > 0 && sleep.For(ctx, internalRemovalPause) {
		t.removeReplicas(ctx, internal)
	}
	t.b.forgetTerms(func(id [16]byte) bool {
		return slices.ContainsFunc(deleted, func(was *topic) bool { return was.ID == id })
	})
}

// removeReplicas deletes the local replicas of deleted topics concurrently, so that the removals share their disk
// syncs. It may take seconds, so it must not delay applying the metadata.
func (t *topics) removeReplicas(ctx context.Context, deleted []*topic) {
	var tasks errgroup.Group
	tasks.SetLimit(maxConcurrentRemovals)
	for _, was := range deleted {
		for i := range was.partitions {
			tasks.Go(func() error {
				t.removeReplica(ctx, was, i, t.b.node.DeletePartition)
				return nil
			})
		}
	}
	_ = tasks.Wait() // the tasks log their own errors
}

// cleanUpAfter starts background tasks that delete the replicas and committed offsets of missing, the topics that are in
// old but not in next. These tasks go by topic id, because a topic of the same name may exist when they run.
func (t *topics) cleanUpAfter(ctx context.Context, missing []*cluster.Topic, old, next *topicSet) {
	var gone []group.DeletedTopic
	var deleted []*topic
	for _, was := range missing {
		if next.names[was.Name] == nil {
			t.b.metrics.forget(was.Name)
		}
		gone = append(gone, group.DeletedTopic{Name: was.Name, ID: was.ID})
		deleted = append(deleted, old.ids[was.ID])
	}
	if len(gone) == 0 {
		return
	}
	t.b.life.tasks.Go(func() { t.removeDeletedTopics(ctx, deleted) })
	t.b.life.tasks.Go(func() {
		if err := t.b.groups.TopicsDeleted(ctx, gone); err != nil && ctx.Err() == nil {
			t.b.logger.Warn("could not delete the committed offsets of deleted topics, trying again later", "error", err)
		}
	})
}

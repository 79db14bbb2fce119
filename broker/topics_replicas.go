package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/group"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/sleep"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/replication/shard"
	"golang.org/x/sync/errgroup"
)

// openAtOnce bounds how many partitions are opened together, and removeAtOnce how
// many are removed, in the background; they share syncs.
const (
	openAtOnce   = 64
	removeAtOnce = 8
)

// openTopic makes the topic of an image from the one before, if there was one.
// Partitions that are new are opened by tasks.
func (t *topics) openTopic(ctx context.Context, tasks *errgroup.Group, was *topic, one *cluster.Topic, s *settings) *topic {
	next := &topic{Topic: one, partitions: make([]*replication.Partition, len(one.Partitions)), counters: t.b.metrics.topic(one.Name)}
	if was != nil {
		next.begin = was.begin
	} else if t.b.following.Load() {
		next.begin = &topicStart{since: time.Now()}
	}
	var err error
	if next.settings, err = resolveTopic(one.Configs, s); err != nil {
		t.b.logger.Warn("invalid topic settings; using the defaults", "topic", one.Name, "error", err)
		if next.settings, err = resolveTopic(nil, s); err != nil {
			panic(fmt.Sprintf("broker: checked settings do not resolve: %v", err))
		}
	}
	config := next.settings.logConfig(s)
	if one.Name == registrystore.Topic && canExpire(config) {
		next.schemasExpire = true
		config.Retention, config.RetentionBytes = log.Unlimited, log.Unlimited // until keepSchemas has changed the policy
	}
	for i := range one.Partitions {
		if !next.isHere(i, s.nodeID) {
			continue // others hold it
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
			p, err := t.openPartition(ctx, next, int32(i), config, s)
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

// mustReopen says whether an open replica must be opened again: in a newer generation, or
// because other replicas are to get a log that was never founded.
func mustReopen(p *replication.Partition, record *cluster.Partition) bool {
	return p.Generation() < record.Generation() || record.Moving() && p.IsUnfounded()
}

func (t *topics) openPartition(ctx context.Context, one *topic, i int32, config log.Config, s *settings) (*replication.Partition, error) {
	id := replication.PartitionID{TopicID: one.ID, Partition: i}
	record := &one.Partitions[i]
	founders := record.FoundedBy()
	if r := record.Recovery; r != nil && r.Survivor == s.nodeID {
		founders = []int32{s.nodeID} // no replica has copied its log yet, so it may also begin with an empty one
	}
	p, err := t.b.node.OpenPartition(ctx, replication.Spec{
		ID: id, Topic: one.Name, Voters: founders, Replicas: record.Replicas, Joins: !slices.Contains(founders, s.nodeID),
		Existed: t.existedAtStart(id), Log: config, Recovery: recoveryOf(record), OnDemand: !record.Moving(),
	})
	if err != nil {
		return nil, err
	}
	if beginsFirstMove(record) {
		t.syncBeforeFirstMove(p)
	}
	switch one.Name {
	case offsetsTopic:
		err = t.b.groups.Lead(i, shard.OnReplica(p, s.nodeID, one.minInSync(i)))
	case txnTopic:
		t.b.txns.Lead(i, shard.OnReplica(p, s.nodeID, one.minInSync(i)))
	case shareTopic:
		t.b.shareStates.Lead(i, shard.OnReplica(p, s.nodeID, one.minInSync(i)), p.DeleteRecords)
	case registrystore.Topic:
		if i == 0 {
			t.b.schemas.Lead(one.ID, shard.OnReplica(p, s.nodeID, one.minInSync(i)))
		}
	}
	return p, err
}

// beginsFirstMove reports whether the controller is about to record that a partition's group exists.
func beginsFirstMove(record *cluster.Partition) bool { return record.Moving() && !record.Founded }

// syncBeforeFirstMove syncs a log that may never have been synced. Once the controller has recorded that the group exists, no
// replica creates it again, so a power failure must not take its first entry.
func (t *topics) syncBeforeFirstMove(p *replication.Partition) {
	if err := p.Log().Sync(); err != nil {
		t.b.logger.Warn("could not sync a partition before its first move", "topic", p.Topic(), "partition", p.ID().Partition, "error", err)
	}
}

// existedAtStart reports whether a partition may be older than this run of the broker. If the
// disk has nothing of such a partition, the disk may have been replaced.
func (t *topics) existedAtStart(id replication.PartitionID) bool {
	one, ok := t.atStart.TopicByID(id.TopicID)
	return !t.b.caughtUp || ok && int(id.Partition) < len(one.Partitions)
}

// removeMovedReplicas removes the replicas that moved to other brokers.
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

// resignCoordinator takes a partition away from its coordinator.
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

// resignDeletedCoordinators takes the partitions of deleted internal topics from their
// coordinators, before a topic of the same name is opened.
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

// closeReplica closes a replica of this node, if it has one, so that it can be opened
// again in another generation.
func (t *topics) closeReplica(ctx context.Context, was *topic, partition int) {
	p := was.partitions[partition]
	if p == nil {
		return
	}
	t.resignCoordinator(was, partition)
	over, cancel := context.WithCancel(ctx)
	cancel() // appends under way would wait for a majority that is gone
	if err := t.b.node.ClosePartition(over, p.ID()); err != nil {
		t.b.logger.Warn("could not close an older replica", "topic", was.Name, "partition", partition, "error", err)
	}
}

// A removal is Node.RemoveReplica for a partition that has moved, and Node.DeletePartition for one of a deleted topic.
type removal func(context.Context, replication.PartitionID) error

// removeReplica closes a replica of this node, if it has one, and removes its files.
func (t *topics) removeReplica(ctx context.Context, was *topic, partition int, remove removal) {
	p := was.partitions[partition]
	if p == nil {
		return
	}
	if err := remove(ctx, p.ID()); err != nil {
		t.b.logger.Warn("could not delete the files of a removed replica", "topic", was.Name, "topic_id", was.ID, "partition", partition, "error", err)
	}
}

// internalRemovalPause is how long the replicas of deleted internal topics stay. Nobody
// waits for them, and there are many: their removal would keep the processor from telling
// clients and other brokers that topics are gone.
const internalRemovalPause = 200 * time.Millisecond

// removeDeletedTopics removes the replicas of deleted topics, whose ids never come back:
// the internal ones last. What a broker that stops leaves is removed at its next start.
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

// removeReplicas removes the replicas of topics. It may take seconds, which the metadata
// does not wait for; together the removals share their syncs.
func (t *topics) removeReplicas(ctx context.Context, deleted []*topic) {
	var tasks errgroup.Group
	tasks.SetLimit(removeAtOnce)
	for _, was := range deleted {
		for i := range was.partitions {
			tasks.Go(func() error {
				t.removeReplica(ctx, was, i, t.b.node.DeletePartition)
				return nil
			})
		}
	}
	_ = tasks.Wait() // its tasks log what fails
}

// deleteMissingTopics has the partitions of topics removed that the new set lacks, and
// removes the replicas that moved elsewhere.
func (t *topics) deleteMissingTopics(ctx context.Context, old, next *topicSet) {
	var gone []group.DeletedTopic
	var deleted []*topic
	for id, was := range old.ids {
		if now := next.ids[id]; now != nil {
			t.removeMovedReplicas(ctx, was, now)
			continue
		}
		if next.names[was.Name] == nil {
			t.b.metrics.forget(was.Name)
		}
		gone = append(gone, group.DeletedTopic{Name: was.Name, ID: id})
		deleted = append(deleted, was)
	}
	if len(gone) == 0 {
		return
	}
	t.b.tasks.Go(func() { t.removeDeletedTopics(ctx, deleted) })
	t.b.tasks.Go(func() {
		if err := t.b.groups.TopicsDeleted(ctx, gone); err != nil && ctx.Err() == nil {
			t.b.logger.Warn("could not delete the committed offsets of deleted topics, trying again later", "error", err)
		}
	})
}

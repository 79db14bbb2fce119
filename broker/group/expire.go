package group

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
)

// maxTombstoneBytes bounds the batch of tombstones that one update appends.
const maxTombstoneBytes = 256 << 10

// expired reports whether an offset of the group has outlived its retention, which starts when the group becomes empty.
// For a standalone consumer, and for a topic that no member consumes any more, it starts at the commit. Source:
// OffsetExpirationCondition, KIP-211.
func (g *group) expired(p partition, c committed, now time.Time, retention time.Duration) bool {
	since := c.commitMs
	switch {
	case g.subscribes(p.topic):
		return false
	case g.protocolType == "", g.state == Stable && g.protocolType == consumerProtocol && g.subscribed != nil:
	case g.state != Empty:
		return false // members may still need it
	case g.stateSince >= 0:
		since = g.stateSince
	}
	return c.isOlder(since, now, retention)
}

// isOlder reports whether the retention period that started at since (Unix ms) has ended. If the offset has its own
// expiry time, that applies instead.
func (c committed) isOlder(since int64, now time.Time, retention time.Duration) bool {
	if c.expireMs >= 0 {
		return now.UnixMilli() >= c.expireMs
	}
	return now.UnixMilli()-since >= retention.Milliseconds()
}

// A DeletedTopic identifies a topic that was deleted.
type DeletedTopic struct {
	Name string
	ID   [16]byte
}

// TopicsDeleted removes the committed offsets and the share group state of the given topics, so that a topic that is
// recreated under the same name starts without them. It skips partitions of __consumer_offsets that another node
// coordinates, and those that are loading, which check for deleted topics when they finish.
func (c *Coordinator) TopicsDeleted(ctx context.Context, topics []DeletedTopic) error {
	byName := make(map[string][16]byte, len(topics))
	for _, t := range topics {
		byName[t.Name] = t.ID
	}
	doomed := func(_ offsetGroup, p partition, o committed) bool {
		id, ok := byName[p.topic]
		return ok && (o.topicID == [16]byte{} || o.topicID == id)
	}
	var errs []error
	for _, s := range c.allServed() {
		err := errors.Join(s.sweep(ctx, sweep{removes: doomed}), s.deleteStatesOfDeletedTopics(ctx))
		if !errors.Is(err, kerr.NotCoordinator) && !errors.Is(err, kerr.CoordinatorLoadInProgress) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// removeExpired removes expired offsets, offsets of deleted topics, and groups that are
// left with nothing.
func (s *servedPartition) removeExpired(ctx context.Context) error {
	now := s.c.now()
	return s.sweep(ctx, sweep{groups: true, removes: func(g offsetGroup, p partition, o committed) bool {
		return s.ofDeletedTopic(g, p, o) || g.expired(p, o, now, s.c.config.OffsetsRetention)
	}})
}

// forgetDeletedTopics removes the offsets and share group state of deleted topics, which may have been deleted while no
// node coordinated the groups.
func (s *servedPartition) forgetDeletedTopics(ctx context.Context) error {
	return errors.Join(s.sweep(ctx, sweep{removes: s.ofDeletedTopic}), s.deleteStatesOfDeletedTopics(ctx))
}

func (s *servedPartition) ofDeletedTopic(_ offsetGroup, _ partition, o committed) bool {
	return o.topicID != [16]byte{} && s.c.config.Topics.Deleted(o.topicID)
}

// A sweep selects offsets to remove and, if groups is set, also removes the groups that are left without offsets.
type sweep struct {
	removes func(g offsetGroup, p partition, c committed) bool
	groups  bool
}

// selectsLocked reports whether sw removes the offset c of g's partition p. A tombstone has only the topic's name, and
// also removes the pending offsets of p. So c stays if one of those must stay, as that of a recreated topic does.
// OffsetFetch hides c until a commit replaces it or a later sweep removes it.
//
// An offset does not expire while its partition has any pending offset, and so the group stays too. Source:
// OffsetMetadataManager.cleanupExpiredOffsets.
func (sw sweep) selectsLocked(v *view, g offsetGroup, p partition, c committed) bool {
	if !sw.removes(g, p, c) {
		return false
	}
	return !slices.ContainsFunc(v.offsets.pendingOf(g.groupID(), p), func(pending committed) bool {
		return sw.groups || !sw.removes(g, p, pending)
	})
}

// affectsLocked reports whether sw may have anything to remove from g: an offset, or the group itself.
func (sw sweep) affectsLocked(v *view, g offsetGroup) bool {
	for p, c := range v.offsets.all(g.groupID()) {
		if sw.selectsLocked(v, g, p, c) {
			return true
		}
	}
	return sw.groups && !v.offsets.has(g.groupID())
}

// tombstonesLocked returns up to about maxTombstoneBytes of tombstones for the offsets of g that sw selects for
// removal, and for the group itself if it expires. more reports whether more remain.
func (sw sweep) tombstonesLocked(v *view, g offsetGroup, now time.Time) (records []record.Record, more bool) {
	size, left := 0, false
	for p, c := range v.offsets.all(g.groupID()) {
		if !sw.selectsLocked(v, g, p, c) {
			left = true
			continue
		}
		if size >= maxTombstoneBytes {
			return records, true
		}
		r := offsetTombstone(g.groupID(), p, now)
		size += recordSize(r)
		records = append(records, r)
	}
	if sw.groups && !left && g.mayExpire() && g.vacant() {
		records = append(records, g.deletion(now)...)
	}
	return records, false
}

// An offsetGroup is the interface through which offsets are expired and deleted for a group of any type.
type offsetGroup interface {
	groupID() string
	vacant() bool    // it has no members and none is about to join
	mayExpire() bool // it is deleted when it is vacant and has no offsets
	subscribes(topic string) bool
	expired(p partition, c committed, now time.Time, retention time.Duration) bool
	checkDelete() *kerr.Error
	checkOffsetDelete() *kerr.Error
	deletion(now time.Time) []record.Record // tombstones for everything but its offsets
}

func (g *group) groupID() string { return g.id }

func (g *group) mayExpire() bool { return g.stored }

func (g *group) deletion(now time.Time) []record.Record {
	return []record.Record{metadataTombstone(g.id, now)}
}

// vacant reports whether the group has no members and none is about to join.
func (g *group) vacant() bool { return g.state == Empty && len(g.pendingJoin) == 0 }

// sweep deletes the offsets that sw selects from every group of the partition and, if sw.groups is set, the empty
// groups that are left without offsets. It finds the affected groups in one pass, and decides again for each of them
// while that group is locked.
func (s *servedPartition) sweep(ctx context.Context, sw sweep) error {
	var ids []string
	err := s.shard.View(ctx, func(v *view) {
		for id, g := range v.groups {
			if sw.affectsLocked(v, g) {
				ids = append(ids, id)
			}
		}
		for id, g := range v.consumers {
			if sw.affectsLocked(v, g) {
				ids = append(ids, id)
			}
		}
	})
	if err != nil {
		return err
	}
	for _, id := range ids {
		if err := s.removeFrom(ctx, id, func(v *view, g offsetGroup) ([]record.Record, bool, error) {
			records, more := sw.tombstonesLocked(v, g, v.now())
			return records, more, nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// forgetVacant drops g from memory if it has no members, no offsets and no record in the log, and reports whether it did.
func (v *view) forgetVacant(g *group) (forgotten bool) {
	if !g.vacant() || g.stored || v.offsets.has(g.id) {
		return false
	}
	v.discard(g)
	return true
}

// removeFrom appends the tombstones that choose returns for a group, batch by batch, until choose reports that there
// are no more. choose is not called if the group does not exist.
func (s *servedPartition) removeFrom(
	ctx context.Context, id string, choose func(v *view, g offsetGroup) (records []record.Record, more bool, err error),
) error {
	for more := true; more; {
		_, err := s.shard.Update(ctx, id, func(v *view, _ int32) (shard.Write, error) {
			more = false
			g := v.find(id)
			if g == nil {
				return shard.Write{}, nil
			}
			records, again, err := choose(v, g)
			more = again
			return shard.Write{Records: records}, err
		})
		if err != nil {
			return err
		}
	}
	return s.shard.View(ctx, func(v *view) {
		if g := v.groups[id]; g != nil {
			v.forgetVacant(g)
		}
	})
}

package group

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
)

// maxTombstoneBytes bounds the batch of tombstones that one update appends.
const maxTombstoneBytes = 256 << 10

// expired says whether an offset of the group is past its retention, which begins when the group
// becomes empty. For a standalone consumer, and for a topic that no member consumes any more, it begins
// with the commit. Source: OffsetExpirationCondition, KIP-211.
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

// isOlder says whether the retention is over that began at since, in ms of the Unix epoch. An offset
// may have a time of its own.
func (c committed) isOlder(since int64, now time.Time, retention time.Duration) bool {
	if c.expireMs >= 0 {
		return now.UnixMilli() >= c.expireMs
	}
	return now.UnixMilli()-since >= retention.Milliseconds()
}

// A DeletedTopic is a topic that is no more.
type DeletedTopic struct {
	Name string
	ID   [16]byte
}

// TopicsDeleted removes the offsets that were committed for these topics, so that a topic
// that is created again under the same name has none of them, and what share groups know of them. Partitions of
// __consumer_offsets that this node does not coordinate are left to their coordinator. One
// that is loading looks for deleted topics at its end.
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

// forgetDeletedTopics removes what groups hold of topics that may have been deleted while no node
// coordinated the groups.
func (s *servedPartition) forgetDeletedTopics(ctx context.Context) error {
	return errors.Join(s.sweep(ctx, sweep{removes: s.ofDeletedTopic}), s.deleteStatesOfDeletedTopics(ctx))
}

func (s *servedPartition) ofDeletedTopic(_ offsetGroup, _ partition, o committed) bool {
	return o.topicID != [16]byte{} && s.c.config.Topics.Deleted(o.topicID)
}

// A sweep removes offsets, and perhaps the groups that are left with none.
type sweep struct {
	removes func(g offsetGroup, p partition, c committed) bool
	groups  bool
}

// tombstonesLocked are what sw removes of a group now, at most about maxTombstoneBytes of them;
// more says that there is more to remove. The offset of a partition does not expire while a transaction
// has one pending for it, and so the group stays. Source: OffsetMetadataManager.cleanupExpiredOffsets.
func (sw sweep) tombstonesLocked(v *view, g offsetGroup, now time.Time) (records []record.Record, more bool) {
	size, left := 0, false
	for p, c := range v.offsets.all(g.groupID()) {
		if sw.groups && v.offsets.isPending(g.groupID(), p) || !sw.removes(g, p, c) {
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

// An offsetGroup is a group of either kind, as far as its offsets need it.
type offsetGroup interface {
	groupID() string
	vacant() bool    // nobody is in it or about to join
	mayExpire() bool // it is deleted when it is vacant and has no offsets
	subscribes(topic string) bool
	expired(p partition, c committed, now time.Time, retention time.Duration) bool
	checkDelete() *kerr.Error
	checkOffsetDelete() *kerr.Error
	deletion(now time.Time) []record.Record // tombstones of all but its offsets
}

func (g *group) groupID() string { return g.id }

func (g *group) mayExpire() bool { return g.stored }

func (g *group) deletion(now time.Time) []record.Record {
	return []record.Record{metadataTombstone(g.id, now)}
}

// vacant says that nobody is in the group or about to join.
func (g *group) vacant() bool { return g.state == Empty && len(g.pendingJoin) == 0 }

// sweep removes from every group of the partition what sw says, one group at a
// time, so that nobody waits long for the view lock.
func (s *servedPartition) sweep(ctx context.Context, sw sweep) error {
	var ids []string
	err := s.shard.View(ctx, func(v *view) {
		ids = slices.AppendSeq(slices.Collect(maps.Keys(v.groups)), maps.Keys(v.consumers))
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

// forgetVacant drops a group of which neither the log nor a member knows.
func (v *view) forgetVacant(g *group) (forgotten bool) {
	if !g.vacant() || g.stored || v.offsets.has(g.id) {
		return false
	}
	v.discard(g)
	return true
}

// removeFrom appends the tombstones that choose returns, batch by batch while it
// says that there are more. choose is not called for a group that is gone.
func (s *servedPartition) removeFrom(
	ctx context.Context, id string, choose func(v *view, g offsetGroup) (records []record.Record, more bool, err error),
) error {
	ctx, cancel := context.WithTimeout(ctx, s.c.config.OffsetCommitTimeout)
	defer cancel()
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

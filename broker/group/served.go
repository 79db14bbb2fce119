package group

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
)

// startCoordinatingLocked is called when this node becomes the coordinator. It starts a new session for every member,
// sets the groups' timers, and starts the cleanup of deleted topics.
func (s *servedPartition) startCoordinatingLocked(v *view, epoch int32) {
	v.coordinating, v.config = true, &s.c.config
	v.wake = func(g *consumerGroup) { s.setConsumerTimerLocked(v, g) }
	v.ahead = s.c.config.Ahead()
	now := v.now()
	members := 0
	for _, g := range v.consumers {
		g.startSessions(s.c.config.settings(g.ID, g.Share), now)
		members += g.Size()
		v.wake(g)
	}
	for _, g := range v.groups {
		if v.forgetVacant(g) {
			continue
		}
		t := transition{group: g, config: &s.c.config, now: now}
		t.each(t.renewSession)
		members += len(g.members)
		if len(g.members) > s.c.config.MaxSize {
			t.prepareRebalance("the group has more members than group.max.size")
		}
		s.setTimerLocked(v, g, now)
	}
	level := slog.LevelInfo
	groups := len(v.groups) + len(v.consumers)
	if groups == 0 {
		level = slog.LevelDebug // most of the partitions of a small cluster
	}
	s.c.logger.Log(context.Background(), level, "group coordinator loaded", "partition", s.index, "leader_epoch", epoch,
		"groups", groups, "members", members, "unknown_records", v.unknown)
	s.c.runInBackground(func() { s.logSweepError(s.forgetDeletedTopics(s.c.ctx)) })
}

// stopCoordinatingLocked is called under the view lock when this node stops being the coordinator. It stops the groups'
// timers and wakes waiting requests.
func (s *servedPartition) stopCoordinatingLocked(v *view, epoch int32) {
	close(v.stopped)
	for _, g := range v.groups {
		g.stop()
	}
	for _, g := range v.consumers {
		g.stop()
	}
	s.c.logger.Debug("group coordinator unloaded", "partition", s.index, "leader_epoch", epoch)
}

// runTransition runs step on a classic group while the partition's state is locked, and then appends the group metadata
// record that step returns, if any. If create is set, it creates a group that does not exist. The returned channel is
// closed when this node no longer coordinates the group.
//
// Errors: errNewProtocol, errShareGroup, UnknownMemberID if there is no group, and those of the shard.
func (s *servedPartition) runTransition(
	ctx context.Context, id string, create bool, step func(transition) *pendingRecord,
) (gone <-chan struct{}, err error) {
	var at *view
	var next *pendingRecord
	var other error
	err = s.shard.View(ctx, func(v *view) {
		if other = v.otherProtocol(id); other != nil {
			return
		}
		now := v.now()
		g, known := v.groups[id]
		if !known {
			if !create {
				return
			}
			g = newGroup(id, now.UnixMilli())
			v.groups[id] = g
		}
		at, next = v, step(transition{group: g, config: &s.c.config, now: now})
		s.setTimerLocked(v, g, now)
		if !known {
			v.forgetVacant(g) // the join was rejected
		}
	})
	if err := cmp.Or(err, other); err != nil {
		return nil, err
	}
	if at == nil {
		return nil, kerr.UnknownMemberID
	}
	s.appendPending(at, id, next)
	return at.stopped, nil
}

// appendPending appends next, a metadata record of the classic group id, reports the result to the group, and repeats
// that for each further record that the group then needs. at is the partition state in which next was created. It does
// not use a client's context: a client that disconnects has still joined.
func (s *servedPartition) appendPending(at *view, id string, next *pendingRecord) {
	for next != nil {
		next = s.appendOnce(at, id, next)
	}
}

func (s *servedPartition) appendOnce(at *view, id string, st *pendingRecord) (next *pendingRecord) {
	ctx, cancel := limitWait(s.c.ctx, s.c.config.OffsetCommitTimeout)
	defer cancel()
	_, failed := s.shard.Update(ctx, id, func(v *view, _ int32) (shard.Write, error) {
		now := v.now()
		g := v.groups[id]
		if v != at || g == nil || (transition{group: g, config: &s.c.config, now: now}).isOutdated(st) {
			return shard.Write{}, nil
		}
		value := transition{group: g, config: &s.c.config, now: now}.groupMetadata(st)
		r, err := metadataRecord(id, value, now)
		return shard.Write{Records: []record.Record{r}, Limited: st.kind != recordEmpty}, err
	})
	st.err = failed
	served := s.afterUpdate(at, func(v *view) {
		now := v.now()
		if g := v.groups[id]; g != nil {
			next = transition{group: g, config: &s.c.config, now: now}.recordAppended(st, failed)
			s.setTimerLocked(v, g, now)
		}
	})
	if failed != nil && served { // otherwise the waiting members get the error
		s.c.logger.Warn("group metadata could not be stored", "group", id, "generation", st.generation, "err", failed)
	}
	return next
}

// setTimerLocked sets the group's timer to its next deadline.
func (s *servedPartition) setTimerLocked(v *view, g *group, now time.Time) {
	g.set(now, func() { s.c.runInBackground(func() { s.handleDeadlines(v, g) }) })
}

// handleDeadlines processes the expired deadlines of a classic group, resets its timer, and appends any resulting record.
func (s *servedPartition) handleDeadlines(at *view, g *group) {
	var next *pendingRecord
	s.whileServed(at, func(v *view) {
		if v.groups[g.id] != g {
			return
		}
		now := v.now()
		g.timerAt = time.Time{}
		next = transition{group: g, config: &s.c.config, now: now}.handleDeadlines()
		s.setTimerLocked(v, g, now)
	})
	s.appendPending(at, g.id, next)
}

// viewRetry is the delay before a failed access to the view is retried.
const viewRetry = 250 * time.Millisecond

// whileServed runs fn once with the partition's state locked, retrying until it can access that state, and returns
// true. It returns false without running fn if at is no longer the current state, because this node has stopped being
// the coordinator; the next one starts fresh sessions.
func (s *servedPartition) whileServed(at *view, fn func(v *view)) bool {
	return s.retryView(s.shard.View, at, fn)
}

// afterUpdate is like whileServed, but for processing the result of a write. It does not wait while this coordinator lacks its
// majority, because requests wait for that result.
func (s *servedPartition) afterUpdate(at *view, fn func(v *view)) bool {
	return s.retryView(s.shard.ViewUnfenced, at, fn)
}

func (s *servedPartition) retryView(access func(context.Context, func(*view)) error, at *view, fn func(v *view)) bool {
	for {
		found := false
		err := access(s.c.ctx, func(v *view) {
			if found = v == at; found {
				fn(v)
			}
		})
		if err == nil {
			return found
		}
		select {
		case <-at.stopped:
			return false
		case <-s.c.ctx.Done():
			return false
		case <-time.After(viewRetry):
		}
	}
}

package group

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/group/consumer"
)

// This file keeps a deadline from passing while the coordinator refuses the request that would meet it.

// restartDeadlinesLocked is called when the coordinator serves again after it has refused requests. Each timeout begins anew, as
// with a new coordinator, because the members must first find this one again.
func (s *servedPartition) restartDeadlinesLocked(v *view) {
	now := v.now()
	for _, g := range v.groups {
		transition{group: g, config: &s.c.config, now: now}.restartDeadlines()
		s.setTimerLocked(v, g, now)
	}
	for _, g := range v.consumers {
		settings := s.c.config.settings(g.ID, g.Share)
		for _, m := range g.Members() {
			g.restartDeadlines(m, settings, now)
		}
		v.wake(g)
	}
}

// restartDeadlines restarts the timeouts of the sessions, the pending member ids and the rebalance. The initial rebalance delay
// stays, because it waits for no particular member.
func (t transition) restartDeadlines() {
	for _, m := range t.members {
		m.doubted = time.Time{} // a refused client may have closed its connection
		if m.isNew {
			t.setSessionDeadline(m, t.config.NewMemberJoinTimeout)
		} else {
			t.renewSession(m)
		}
	}
	for id, pending := range t.pendingJoin {
		t.awaitPendingID(id, pending.timeout)
	}
	if !t.rebalance.deadline.IsZero() && !t.rebalance.initial {
		t.setRebalanceTimer(t.rebalanceTimeout())
	}
	if !t.syncDeadline.IsZero() {
		t.syncDeadline = t.now.Add(t.rebalanceTimeout())
		t.wakeBy(t.syncDeadline)
	}
}

// restartDeadlines restarts the session of m, and its rebalance timeout if that is running.
func (g *consumerGroup) restartDeadlines(m *consumer.Member, settings consumer.Config, now time.Time) {
	g.renewSession(m, settings, now)
	d := g.deadlinesOf(m.ID)
	d.doubted = time.Time{}
	for _, deadline := range []*time.Time{&d.revoke, &d.join, &d.sync} {
		if !deadline.IsZero() {
			*deadline = now.Add(millis(m.RebalanceTimeout))
			g.wakeBy(*deadline)
		}
	}
}

// excuseMember restarts the deadlines of a member of a share group or a KIP-848 consumer group if err, the result of its request,
// means that the coordinator could not store the change. A coordinator can be unable to write while it serves all other requests.
func (s *servedPartition) excuseMember(ctx context.Context, group, memberID string, err error) {
	if err == nil || ctx.Err() != nil || !s.shard.Ready() { // the next coordinator starts new sessions
		return
	}
	if code := appendError(err); code != kerr.CoordinatorNotAvailable && code != kerr.NotCoordinator {
		return
	}
	_ = s.shard.ViewUnfenced(ctx, func(v *view) { // if it fails, all deadlines restart when a coordinator serves again
		if g := v.consumers[group]; g != nil && g.Member(memberID) != nil {
			g.restartDeadlines(g.Member(memberID), s.c.config.settings(group, g.Share), v.now())
			v.wake(g)
		}
	})
}

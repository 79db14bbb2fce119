package group

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/group/consumer"
)

// This file keeps a deadline from passing while the coordinator refuses the request that would meet it.

// An outage is a time in which the coordinator has refused requests.
type outage struct {
	end      time.Time
	length   time.Duration
	previous time.Time // the end of the outage before it; zero if there was none
}

// timeLeft returns how much of a timeout remains after o, given its deadline before. It begins anew,
// as with a new coordinator, because the members must first find this one again. If it has not been
// renewed since the previous outage, it only pauses, so that repeated outages keep no dead member.
func (o outage) timeLeft(deadline time.Time, timeout time.Duration) time.Duration {
	if deadline.IsZero() || deadline.Add(-timeout).After(o.previous) {
		return timeout
	}
	return min(timeout, deadline.Add(o.length).Sub(o.end))
}

// restartDeadlinesLocked is called when the coordinator serves again after it has refused requests.
func (s *servedPartition) restartDeadlinesLocked(v *view, length time.Duration) {
	o := outage{end: v.now(), length: length, previous: v.resumed}
	v.resumed = o.end
	for _, g := range v.groups {
		transition{group: g, config: &s.c.config, now: o.end}.restartDeadlines(o)
		s.setTimerLocked(v, g, o.end)
	}
	for _, g := range v.consumers {
		settings := s.c.config.settings(g.ID, g.Share)
		for _, m := range g.Members() {
			g.restartDeadlines(m, settings, o)
		}
		v.wake(g)
	}
}

// restartDeadlines restarts the timeouts of the sessions, the pending member ids and the rebalance. The initial rebalance delay
// stays, because it waits for no particular member.
func (t transition) restartDeadlines(o outage) {
	for _, m := range t.members {
		m.doubted = time.Time{} // a refused client may have closed its connection
		timeout := m.sessionTimeout
		if m.isNew {
			timeout = t.config.NewMemberJoinTimeout
		}
		t.setSessionDeadline(m, o.timeLeft(m.deadline, timeout))
	}
	for id, pending := range t.pendingJoin {
		pending.deadline = t.now.Add(o.timeLeft(pending.deadline, pending.timeout))
		t.pendingJoin[id] = pending
		t.wakeBy(pending.deadline)
	}
	if !t.rebalance.deadline.IsZero() && !t.rebalance.initial {
		t.setRebalanceTimer(o.timeLeft(t.rebalance.deadline, t.rebalanceTimeout()))
	}
	if !t.syncDeadline.IsZero() {
		t.syncDeadline = t.now.Add(o.timeLeft(t.syncDeadline, t.rebalanceTimeout()))
		t.wakeBy(t.syncDeadline)
	}
}

// restartDeadlines restarts the session of m, and its rebalance timeout if that is running.
func (g *consumerGroup) restartDeadlines(m *consumer.Member, settings consumer.Config, o outage) {
	restart := func(deadline *time.Time, timeout time.Duration) {
		*deadline = o.end.Add(o.timeLeft(*deadline, timeout))
		g.wakeBy(*deadline)
	}
	d := g.deadlinesOf(m.ID)
	d.doubted = time.Time{}
	restart(&d.session, sessionTimeout(m, settings))
	for _, deadline := range []*time.Time{&d.revoke, &d.join, &d.sync} {
		if !deadline.IsZero() {
			restart(deadline, millis(m.RebalanceTimeout))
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
			g.restartDeadlines(g.Member(memberID), s.c.config.settings(group, g.Share), outage{end: v.now()})
			v.wake(g)
		}
	})
}

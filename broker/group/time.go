package group

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// FollowClock immediately processes everything that is due after the cluster's clock was moved (Config.Ahead). Members
// whose clients have disconnected are removed, and offsets and groups expire. Connected members get time for another
// heartbeat. Rebalances continue, because the missing members need time to rejoin.
func (c *Coordinator) FollowClock(ctx context.Context) error {
	var errs []error
	for _, s := range c.allServed() {
		var late []func()
		err := s.shard.View(ctx, func(v *view) { late = s.followClockLocked(v) })
		for _, handle := range late {
			handle()
		}
		if err == nil {
			err = s.removeExpired(ctx)
		}
		if err != nil && !errors.Is(err, kerr.NotCoordinator) && !errors.Is(err, kerr.CoordinatorLoadInProgress) {
			errs = append(errs, fmt.Errorf("partition %d of __consumer_offsets: %w", s.index, err))
		}
	}
	return errors.Join(errs...)
}

// followClockLocked advances the clock of v, the partition's state, to that of the cluster and adjusts the groups'
// deadlines. It returns functions that handle the expired deadlines, which the caller must run after releasing the
// lock.
func (s *servedPartition) followClockLocked(v *view) (late []func()) {
	d := s.c.config.Ahead() - v.ahead
	if d <= 0 {
		return nil // this node became the coordinator after the move, or a reset has just deleted its groups
	}
	v.ahead += d
	now := v.now()
	for _, g := range v.groups {
		handle := func() { s.handleDeadlines(v, g) }
		for _, m := range g.members {
			s.moveSession(v, &m.liveness, &m.deadline, d, handle)
		}
		g.moveDeadlines(d)
		late = append(late, handle)
	}
	for _, g := range v.consumers {
		handle := func() { s.removeOverdue(v, g) }
		for _, e := range g.deadlines {
			s.moveSession(v, &e.Value.liveness, &e.Value.session, d, handle)
			for _, deadline := range []*time.Time{&e.Value.revoke, &e.Value.join, &e.Value.sync} {
				move(deadline, d)
			}
		}
		if len(g.overdue(now)) > 0 {
			late = append(late, handle)
		}
		g.timerAt = time.Time{}
		g.findNextDeadline(time.Time{})
		s.setConsumerTimerLocked(v, g)
	}
	return late
}

// moveSession updates *end, the end of a member's session, after the clock was moved by d. If the session is extended
// only because the client may be alive, a goroutine watches the connection, and calls remove if it closes before the
// next heartbeat.
func (s *servedPartition) moveSession(v *view, p *liveness, end *time.Time, d time.Duration, remove func()) {
	now := v.now()
	*end = p.endAfterMove(*end, d, now)
	p.extended = *end
	if p.gone == nil || p.due.After(now) || !end.After(now) {
		return
	}
	p.doubted = *end
	if !p.watched {
		p.watched = true
		s.c.runInBackground(func() { s.watchConnection(v, p, end, remove) })
	}
}

// watchConnection watches a member whose session was extended after a clock move. If its connection closes, it sets
// *end, the end of the session, to now and calls remove. It returns once the client has sent a heartbeat or the
// extended session has ended.
func (s *servedPartition) watchConnection(at *view, p *liveness, end *time.Time, remove func()) {
	for {
		var gone <-chan struct{}
		var left time.Duration
		served := s.whileServed(at, func(v *view) {
			gone, left = p.gone, p.doubted.Sub(v.now())
			p.watched = left > 0
		})
		if !served || left <= 0 {
			return
		}
		select {
		case <-gone:
			silent := false
			s.whileServed(at, func(v *view) {
				if silent = !p.doubted.IsZero() && p.isGone(); silent {
					*end, p.doubted = v.now(), time.Time{}
				}
			})
			if silent {
				remove()
			}
		case <-time.After(left):
		case <-at.stopped:
			return
		case <-s.c.ctx.Done():
			return
		}
	}
}

// moveDeadlines postpones the group's join and sync deadlines by d, so that members keep their remaining time in a
// rebalance. The initial rebalance delay is not postponed, because it waits for no particular member.
func (g *group) moveDeadlines(d time.Duration) {
	for id, pending := range g.pendingJoin {
		g.pendingJoin[id] = pendingID{pending.timeout, pending.deadline.Add(d)}
	}
	move(&g.syncDeadline, d)
	if !g.rebalance.initial {
		move(&g.rebalance.deadline, d)
	}
	g.timerAt = time.Time{}
}

// move adds d to *deadline, unless that is zero.
func move(deadline *time.Time, d time.Duration) {
	if !deadline.IsZero() {
		*deadline = deadline.Add(d)
	}
}

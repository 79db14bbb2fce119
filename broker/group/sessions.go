package group

import (
	"cmp"
	"time"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/internal/fetching"
)

// This file reports the deadlines of members, for the diagnosis of a group that waits for one of them.

// describeSession describes a session with the given timeout that expires at end.
func (p *liveness) describeSession(timeout time.Duration, end, now time.Time) fetching.Session {
	s := fetching.Session{Closed: p.isGone(), Timeout: timeout, Left: max(end.Sub(now), 0)}
	s.Silent = min(timeout-s.Left, now.Sub(p.heard)) // other requests renew a session too, and a move of the clock shortens it
	return s
}

func (g *group) sessionOf(m *member, now time.Time) fetching.Session {
	if m.join != nil || m.sync != nil { // its session begins anew with the response
		return m.describeSession(m.sessionTimeout, now.Add(m.sessionTimeout), now)
	}
	s := m.describeSession(m.sessionTimeout, m.deadline, now)
	switch {
	case g.state == PreparingRebalance:
		s.RebalanceLeft = g.rebalance.deadline.Sub(now)
	case g.state == CompletingRebalance && m.id == g.leader:
		s.RebalanceLeft = g.syncDeadline.Sub(now)
	default:
		return s
	}
	s.Awaited = now.Sub(time.UnixMilli(g.stateSince))
	return s
}

func (g *consumerGroup) sessionOf(m *consumer.Member, settings consumer.Config, now time.Time) fetching.Session {
	d := g.deadlines.Get(m.ID)
	if d == nil {
		return fetching.Session{}
	}
	s := d.describeSession(sessionTimeout(m, settings), d.session, now)
	if end := cmp.Or(d.revoke, d.join, d.sync); !end.IsZero() {
		s.RebalanceLeft = end.Sub(now)
		s.Awaited = millis(m.RebalanceTimeout) - s.RebalanceLeft
	}
	return s
}

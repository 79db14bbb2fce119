package group

import (
	"context"
	"time"

	"github.com/oncelog/oncelog/internal/fetching"
)

// defaultHeartbeatInterval is the clients' default for heartbeat.interval.ms.
const defaultHeartbeatInterval = 3 * time.Second

// A liveness tracks whether a member's client is still alive when a test moves the clock. The clock may jump by an
// hour, during which a live client would have sent heartbeats. The view lock guards it.
type liveness struct {
	joined fetching.Stamp // zero if the member joined under an earlier coordinator

	gone  <-chan struct{} // closed when the connection of the member's last request has ended; nil if unknown
	heard time.Time       // time of its last heartbeat; zero before the first
	pause time.Duration   // the longest interval between two heartbeats

	due      time.Time // the end of the session without the extensions of earlier moves
	extended time.Time // its end with them; a session with another end was renewed since

	doubted time.Time // end of a session that was extended only because the client may be alive; zero after a heartbeat
	watched bool      // watchConnection is running
}

// beat records the time and connection of a heartbeat. ctx is the request's context, which ends with the connection.
func (p *liveness) beat(ctx context.Context, now time.Time) {
	if !p.heard.IsZero() {
		p.pause = max(p.pause, now.Sub(p.heard))
	}
	p.gone, p.heard = withoutLimit(ctx).Done(), now
	p.extended, p.doubted = time.Time{}, time.Time{}
}

// isGone reports whether the member's connection has ended.
func (p *liveness) isGone() bool {
	select {
	case <-p.gone:
		return true
	default:
		return false
	}
}

// endAfterMove returns the new end of a session that was to end at end, after the clock has moved forward by d to now.
// If the client's connection is closed, the session loses the extensions of earlier moves. Otherwise it gets time for two
// more heartbeats, but no more than it had left before the move: a live client sends a heartbeat in that time, and a hung
// client does not. It also shifts p.heard by d, and sets p.due.
func (p *liveness) endAfterMove(end time.Time, d time.Duration, now time.Time) time.Time {
	if !p.heard.IsZero() {
		p.heard = p.heard.Add(d)
	}
	if end.IsZero() || !end.Equal(p.extended) {
		p.due = end
	}
	if end.IsZero() || p.isGone() {
		return p.due
	}
	left := end.Add(d).Sub(now)
	if p.pause > 0 {
		left = min(left, 2*max(p.pause, defaultHeartbeatInterval))
	}
	if enough := now.Add(left); enough.After(end) {
		return enough
	}
	return end
}

// setConnection records the connection on which a member sent a request. ctx is the request's context, which ends with
// the connection.
func (g *group) setConnection(ctx context.Context, memberID string) {
	if m := g.members[memberID]; m != nil {
		m.gone = ctx.Done()
	}
}

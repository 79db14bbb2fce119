package group

import (
	"context"
	"time"

	"github.com/oncelog/oncelog/broker/internal/fetching"
)

// usualPause is between two heartbeats of a client that is not told otherwise (heartbeat.interval.ms).
const usualPause = 3 * time.Second

// A pulse tells whether a member's client is still there when a test moves the clock: then an hour has passed, in which a client
// that is alive would have sent heartbeats. The view lock guards it.
type pulse struct {
	joined fetching.Stamp // zero if the member joined under an earlier coordinator

	gone  <-chan struct{} // closed when the connection has ended on which the member was last heard; nil if that is not known
	heard time.Time       // its last heartbeat; zero before the first
	pause time.Duration   // the longest between two heartbeats

	doubted time.Time // when the session ends that only goes on because the client may be alive; zero: it was heard since
	watched bool      // watchConnection runs
}

// beat notes a heartbeat. ctx is that of the request.
func (p *pulse) beat(ctx context.Context, now time.Time) {
	if !p.heard.IsZero() {
		p.pause = max(p.pause, now.Sub(p.heard))
	}
	p.gone, p.heard = ctx.Done(), now
	p.doubted = time.Time{}
}

// isGone says that the client has closed its connection, or died.
func (p *pulse) isGone() bool {
	select {
	case <-p.gone:
		return true
	default:
		return false
	}
}

// endAfterMove is when a session ends once the clock was moved by d, and shows now. That of a member whose client is gone ends when
// it would have. Another one goes on for as long as the client may take for two heartbeats, but not longer than without the
// move: a client that is alive sends one before, a client that hangs does not.
func (p *pulse) endAfterMove(end time.Time, d time.Duration, now time.Time) time.Time {
	if !p.heard.IsZero() {
		p.heard = p.heard.Add(d)
	}
	if end.IsZero() || p.isGone() {
		return end
	}
	left := end.Add(d).Sub(now)
	if p.pause > 0 {
		left = min(left, 2*max(p.pause, usualPause))
	}
	if enough := now.Add(left); enough.After(end) {
		return enough
	}
	return end
}

// setConnection notes on which connection a member was heard. ctx is that of the request.
func (g *group) setConnection(ctx context.Context, memberID string) {
	if m := g.members[memberID]; m != nil {
		m.gone = ctx.Done()
	}
}

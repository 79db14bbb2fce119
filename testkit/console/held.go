package console

import (
	"context"
	"net"
	"sync"
	"time"
)

// This file stops the timeouts of the page's producers while a fault rule holds their request for the user. Longer timeouts
// would not do: a producer must still give up on a paused broker soon, and find the new leader.

// Holds describes the fault rules that hold a request until the user releases it.
type Holds struct {
	// IsHeld reports whether such a rule is holding a request with a client ID.
	IsHeld func(client string) bool
	// Dial connects to a broker as the options in Config.Records do. It is nil for plain TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// afterFunc calls f after d, not counting the seconds at whose end a request of the page's producers is held. stop cancels the call
// unless it is due, and does not wait for it.
func (h Holds) afterFunc(d time.Duration, f func()) (stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		for d > 0 {
			step := min(d, time.Second)
			select {
			case <-ctx.Done():
				return
			case <-time.After(step):
			}
			if h.IsHeld == nil || !h.IsHeld(producerID) {
				d -= step
			}
		}
		f()
	}()
	return stop
}

// dial returns a connection whose reads do not time out while a request is held.
func (h Holds) dial(ctx context.Context, network, address string) (net.Conn, error) {
	dial := h.Dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: 10 * time.Second}).DialContext // franz-go's default
	}
	conn, err := dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &patientConn{Conn: conn, holds: h, stop: func() {}}, nil
}

// A patientConn postpones its read deadline by the time for which a request is held.
type patientConn struct {
	net.Conn
	holds Holds

	mu        sync.Mutex // guards the fields below, and orders the changes of the deadline
	deadlines int        // how many were set
	stop      func()     // ends the wait for the last one
}

// SetReadDeadline implements net.Conn. A deadline in the past, with which the client cancels a read, applies at once.
func (c *patientConn) SetReadDeadline(deadline time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stop()
	c.deadlines++
	left, n := time.Until(deadline), c.deadlines
	if left <= 0 {
		return c.Conn.SetReadDeadline(deadline)
	}
	c.stop = c.holds.afterFunc(left, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if n == c.deadlines {
			_ = c.Conn.SetReadDeadline(time.Now()) // fails only if the connection is closed, which ends the read too
		}
	})
	return c.Conn.SetReadDeadline(time.Time{})
}

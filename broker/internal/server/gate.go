package server

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/protocol"
)

// This file gives one client exclusive access, so that it can store a cluster's initial data. Other clients would
// otherwise see topics without their records, or join a group before its offsets are stored.

// MaxExclusiveTime limits how long other clients wait.
const MaxExclusiveTime = 30 * time.Second

// abandonCheckInterval is the time between two checks of whether another broker has abandoned the exclusive access that
// it granted. The first check also waits that long, because brokers that have just started may not be in contact yet.
const abandonCheckInterval = time.Second

// An exclusiveAccess is a period in which one client's requests are served while those of all others wait.
type exclusiveAccess struct {
	client string
	over   <-chan struct{}
	end    context.CancelFunc

	check     <-chan time.Time           // each tick reaches one waiting client; nil if this broker granted the access
	abandoned func(context.Context) bool // reports whether the granting broker will never end the access
}

// A Gate holds the requests of a broker's clients while one client has exclusive access. It is safe for concurrent use.
type Gate struct {
	exclusive atomic.Pointer[exclusiveAccess] // nil while the gate is open
}

// A GateRequest asks a broker to start or end the exclusive access of a client.
type GateRequest struct {
	Client string `json:"client"`
	Over   bool   `json:"over,omitempty"`
}

// Apply starts the exclusive access of r.Client, during which other clients' requests wait, replacing any earlier one,
// or ends it if r.Over is set. abandoned reports whether the requesting broker has abandoned it, and is nil if the
// request is this broker's own.
func (t *Gate) Apply(r GateRequest, abandoned func(context.Context) bool) {
	if now := t.exclusive.Load(); r.Over {
		if now != nil && now.client == r.Client {
			now.end()
		}
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), MaxExclusiveTime)
	next := &exclusiveAccess{client: r.Client, over: ctx.Done(), end: cancel, abandoned: abandoned}
	if abandoned != nil {
		next.check = time.Tick(abandonCheckInterval)
	}
	if before := t.exclusive.Swap(next); before != nil {
		before.end()
	}
}

// IsExclusive reports whether the most recent exclusive access, during which other clients' requests wait, was granted
// to this client id.
func (t *Gate) IsExclusive(client string) bool {
	now := t.exclusive.Load()
	return now != nil && now.client == client
}

// await blocks while a client other than that of r has exclusive access.
//
// Errors: ErrClose if ctx is done first.
func (t *Gate) await(ctx context.Context, r *protocol.Request) error {
	for {
		now := t.exclusive.Load()
		if now == nil || now.client == r.ClientName() {
			return nil
		}
		since := time.Now()
		select {
		case <-now.over:
			t.exclusive.CompareAndSwap(now, nil)
		case <-now.check:
			if now.abandoned(ctx) {
				now.end()
			}
		case <-ctx.Done():
			return fmt.Errorf("the connection ended while another client went first: %w", protocol.ErrClose)
		}
		if r.Conn != nil {
			r.Conn.Waited.Add(int64(time.Since(since)))
		}
	}
}

package broker

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/protocol"
)

// This file gives one client exclusive access, so that it can store a cluster's initial data. Other clients would
// otherwise see topics without their records, or join a group before its offsets are stored.

// maxExclusiveTime limits how long other clients wait.
const maxExclusiveTime = 30 * time.Second

// abandonCheckInterval is the time between two checks of whether another broker has abandoned the exclusive access that
// it granted. The first check also waits that long, because brokers that have just started may not be in contact yet.
const abandonCheckInterval = contactGrace

// An exclusiveAccess is a period in which one client's requests are served while those of all others wait.
type exclusiveAccess struct {
	client string
	over   <-chan struct{}
	end    context.CancelFunc

	check     <-chan time.Time           // each tick reaches one waiting client; nil if this broker granted the access
	abandoned func(context.Context) bool // reports whether the granting broker will never end the access
}

// A clientGate holds the requests of a broker's clients while one client has exclusive access. It is safe for concurrent use.
type clientGate struct {
	exclusive atomic.Pointer[exclusiveAccess] // nil while the gate is open
}

// A gateRequest asks a broker to start or end the exclusive access of a client.
type gateRequest struct {
	Client string `json:"client"`
	Over   bool   `json:"over,omitempty"`
}

// apply starts the exclusive access of r.Client, during which other clients' requests wait, replacing any earlier one,
// or ends it if r.Over is set. abandoned reports whether the requesting broker has abandoned it, and is nil if the
// request is this broker's own.
func (t *clientGate) apply(r gateRequest, abandoned func(context.Context) bool) {
	if now := t.exclusive.Load(); r.Over {
		if now != nil && now.client == r.Client {
			now.end()
		}
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), maxExclusiveTime)
	next := &exclusiveAccess{client: r.Client, over: ctx.Done(), end: cancel, abandoned: abandoned}
	if abandoned != nil {
		next.check = time.Tick(abandonCheckInterval)
	}
	if before := t.exclusive.Swap(next); before != nil {
		before.end()
	}
}

// isExclusive reports whether the most recent exclusive access, during which other clients' requests wait, was granted
// to this client id.
func (t *clientGate) isExclusive(client string) bool {
	now := t.exclusive.Load()
	return now != nil && now.client == client
}

// isAccessAbandoned reports whether node, which granted exclusive access to client, is gone or no longer knows of the
// grant. It asks that broker, because being in contact is not enough: the broker may have restarted and forgotten the
// grant.
func (b *Broker) isAccessAbandoned(ctx context.Context, node int32, client string) bool {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	first, err := askPeer[string, bool](ctx, b, node, peerIsExclusive, client)
	if err != nil {
		return !b.node.Hears(node)
	}
	return !first
}

// await blocks while a client other than that of r has exclusive access.
//
// Errors: ErrClose if ctx is done first.
func (t *clientGate) await(ctx context.Context, r *protocol.Request) error {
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

// WhileClientsWait calls do with a new client id. Until do returns, but for at most 30 s, all running brokers serve
// only clients with this id, and the requests of other clients wait. A broker that loses contact with this one serves
// all clients again.
//
// Errors: that of do; or that of a broker that cannot hold its clients, such as one of an earlier release, in which
// case do is not called.
func (b *Broker) WhileClientsWait(ctx context.Context, do func(ctx context.Context, clientID string) error) error {
	id := "oncelog-" + rand.Text()
	defer func() {
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), peerWaitTime)
		defer cancel()
		if err := b.broadcastGate(ending, gateRequest{Client: id, Over: true}); err != nil {
			b.logger.Warn("clients of other brokers may have to wait", "at_most", maxExclusiveTime, "error", err)
		}
	}()
	if err := b.broadcastGate(ctx, gateRequest{Client: id}); err != nil {
		return err
	}
	return do(ctx, id)
}

// broadcastGate applies r, which starts or ends a client's exclusive access, on this broker and on all other running brokers.
func (b *Broker) broadcastGate(ctx context.Context, r gateRequest) error {
	b.clientGate.apply(r, nil)
	failed := gather(slices.Values(b.peers()), func(node int32) (error, bool) {
		callCtx, cancel := context.WithTimeout(ctx, peerWaitTime)
		defer cancel()
		if !b.node.Hears(node) {
			return nil, false
		}
		if _, err := askPeer[gateRequest, struct{}](callCtx, b, node, peerClientGate, r); err != nil && b.node.Hears(node) {
			return fmt.Errorf("broker %d cannot let its clients wait; upgrade it if it runs an earlier release: %w", node, err), true
		}
		return nil, false
	})
	return errors.Join(slices.Collect(maps.Values(failed))...)
}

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

// This file lets one client go first, so that it can store what a cluster starts from: others would otherwise see topics without
// their records, or join a group before its offsets are there.

// firstTurnTime is how long others wait at most.
const firstTurnTime = 30 * time.Second

// turnCheckInterval is the time between two checks whether another broker's turn is abandoned. The first check is not earlier,
// because brokers that have just started may not hear each other yet.
const turnCheckInterval = getToKnow

// A firstTurn is that of a client whose requests are served while those of others wait.
type firstTurn struct {
	client string
	over   <-chan struct{}
	end    context.CancelFunc

	check     <-chan time.Time           // each tick reaches one of the clients that wait; nil: the turn is this broker's own
	abandoned func(context.Context) bool // whether the broker that began the turn will never end it
}

// The turns of a broker's clients. Any goroutine may use them.
type turns struct {
	first atomic.Pointer[firstTurn] // nil: nobody waits
}

// A turnRequest has a broker begin or end the first turn of a client.
type turnRequest struct {
	Client string `json:"client"`
	Over   bool   `json:"over,omitempty"`
}

// follow begins or ends a turn. abandoned is nil if the request is this broker's own.
func (t *turns) follow(r turnRequest, abandoned func(context.Context) bool) {
	if now := t.first.Load(); r.Over {
		if now != nil && now.client == r.Client {
			now.end()
		}
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), firstTurnTime)
	next := &firstTurn{client: r.Client, over: ctx.Done(), end: cancel, abandoned: abandoned}
	if abandoned != nil {
		next.check = time.Tick(turnCheckInterval)
	}
	if before := t.first.Swap(next); before != nil {
		before.end()
	}
}

// goesFirst says whether the newest turn is that of a client.
func (t *turns) goesFirst(client string) bool {
	now := t.first.Load()
	return now != nil && now.client == client
}

// turnAbandoned says whether the broker that let a client go first is gone. Contact alone does not tell: the broker may have
// started again, and has forgotten the turn then.
func (b *Broker) turnAbandoned(ctx context.Context, node int32, client string) bool {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	first, err := askPeer[string, bool](ctx, b, node, peerGoesFirst, client)
	if err != nil {
		return !b.node.Hears(node)
	}
	return !first
}

// await waits while another client goes first.
//
// Errors: ErrClose when ctx ends.
func (t *turns) await(ctx context.Context, r *protocol.Request) error {
	for {
		now := t.first.Load()
		if now == nil || now.client == r.ClientName() {
			return nil
		}
		since := time.Now()
		select {
		case <-now.over:
			t.first.CompareAndSwap(now, nil)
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

// WhileClientsWait calls do with a client id. Until do returns, all brokers that run serve only the requests of clients with this id,
// and those of others wait. A broker that loses contact with this one serves all clients again.
//
// Errors: that of do; that of a broker which cannot let its clients wait, such as one of an earlier release. do is not called then.
func (b *Broker) WhileClientsWait(ctx context.Context, do func(ctx context.Context, clientID string) error) error {
	id := "oncelog-" + rand.Text()
	defer func() {
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), peerWaitTime)
		defer cancel()
		if err := b.announceTurn(ending, turnRequest{Client: id, Over: true}); err != nil {
			b.logger.Warn("clients of other brokers may have to wait", "at_most", firstTurnTime, "error", err)
		}
	}()
	if err := b.announceTurn(ctx, turnRequest{Client: id}); err != nil {
		return err
	}
	return do(ctx, id)
}

// announceTurn tells all brokers that run.
func (b *Broker) announceTurn(ctx context.Context, r turnRequest) error {
	b.turns.follow(r, nil)
	failed := gather(slices.Values(b.peers()), func(node int32) (error, bool) {
		asking, cancel := context.WithTimeout(ctx, peerWaitTime)
		defer cancel()
		if !b.node.Hears(node) {
			return nil, false
		}
		if _, err := askPeer[turnRequest, struct{}](asking, b, node, peerTurn, r); err != nil && b.node.Hears(node) {
			return fmt.Errorf("broker %d cannot let its clients wait; upgrade it if it runs an earlier release: %w", node, err), true
		}
		return nil, false
	})
	return errors.Join(slices.Collect(maps.Values(failed))...)
}

package broker

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/broker/internal/server"
)

// WhileClientsWait implements [Broker.WhileClientsWait].
func (b *core) WhileClientsWait(ctx context.Context, do func(ctx context.Context, clientID string) error) error {
	id := "oncelog-fixture-" + rand.Text()
	defer func() {
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), peerWaitTime)
		defer cancel()
		if err := b.broadcastGate(ending, server.GateRequest{Client: id, Over: true}); err != nil {
			b.logger.Warn("clients of other brokers may have to wait", "at_most", server.MaxExclusiveTime, "error", err)
		}
	}()
	if err := b.broadcastGate(ctx, server.GateRequest{Client: id}); err != nil {
		return err
	}
	return do(ctx, id)
}

// broadcastGate applies r, which starts or ends a client's exclusive access, on this broker and on all other running brokers.
func (b *core) broadcastGate(ctx context.Context, r server.GateRequest) error {
	b.clientGate.Apply(r, nil)
	failed := gather(slices.Values(b.peers()), func(node int32) (error, bool) {
		callCtx, cancel := context.WithTimeout(ctx, peerWaitTime)
		defer cancel()
		if !b.node.Hears(node) {
			return nil, false
		}
		if _, err := b.askWhileHeard[struct{}](callCtx, node, peerClientGate, r); err != nil && b.node.Hears(node) {
			return fmt.Errorf("broker %d cannot let its clients wait: %w", node, err), true
		}
		return nil, false
	})
	return errors.Join(slices.Collect(maps.Values(failed))...)
}

// isAccessAbandoned reports whether node, which granted exclusive access to client, is gone or no longer knows of the
// grant. It asks that broker, because being in contact is not enough: the broker may have restarted and forgotten the
// grant.
func (b *core) isAccessAbandoned(ctx context.Context, node int32, client string) bool {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	first, err := b.askPeer[bool](ctx, node, peerIsExclusive, client)
	if err != nil {
		return !b.node.Hears(node)
	}
	return !first
}

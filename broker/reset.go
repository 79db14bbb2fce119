package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// ResetAllowed says whether Reset does anything (oncelog.reset.enable).
func (b *Broker) ResetAllowed() bool { return b.settings().resetEnabled }

// Reset makes the cluster as clean as a new one while clients stay connected: for the
// time between two tests. All topics are deleted, with the internal ones, so that no
// group, transaction or producer state is left. Dynamic configurations of brokers, quotas,
// transaction.version and share.version are as they were at the first start.
//
// Producer ids are not given out again, so no old producer is taken for a new one. Clients
// get the errors that Kafka gives when a topic is gone, and members of groups get UNKNOWN_MEMBER_ID.
//
// It returns once no broker that runs serves what was there. Files are removed afterwards.
//
// Errors: ErrResetDisabled, ErrClosed, NOT_CONTROLLER when no majority of the brokers runs.
func (b *Broker) Reset(ctx context.Context) error {
	if !b.ResetAllowed() {
		return ErrResetDisabled
	}
	select {
	case <-b.closed:
		return ErrClosed
	default:
	}
	if err := b.metadata.Reset(ctx); err != nil {
		return fmt.Errorf("reset: %w", err)
	}
	offset := b.image().Offset
	if err := b.topics.wait(ctx, func(s *topicSet) bool { return s.image.Offset >= offset }); err != nil {
		return fmt.Errorf("reset: %w", err)
	}
	b.logger.Info("reset: all topics, groups and transactions are deleted")
	return b.awaitPeersAt(ctx, offset)
}

// awaitPeersAt waits until the other brokers act on the metadata up to an offset. One that
// is silent may just be coming back, and gets a moment; one that is down follows later.
func (b *Broker) awaitPeersAt(ctx context.Context, offset int64) error {
	behind := gather(slices.Values(b.peers()), func(node int32) (error, bool) {
		heard, patience := b.node.Hears(node), peerWaitTime
		if !heard {
			patience = remoteStateTimeout
		}
		asking, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		at, err := askPeer[servedRequest, int64](asking, b, node, peerServed, servedRequest{offset})
		reached := err == nil && at >= offset || !heard || !b.node.Hears(node)
		return errors.Join(fmt.Errorf("reset: broker %d is behind and may still serve deleted topics: try again", node), err), !reached
	})
	return errors.Join(slices.Collect(maps.Values(behind))...)
}

// A servedRequest asks a node up to which offset it acts on the metadata. It answers once
// that is AtLeast, or after peerWaitTime.
type servedRequest struct {
	AtLeast int64 `json:"atLeast,omitempty"`
}

// awaitOffset waits, bounded, and returns the offset that this node has reached.
func (b *Broker) awaitOffset(ctx context.Context, atLeast int64) int64 {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	_ = b.topics.wait(ctx, func(s *topicSet) bool { return s.image.Offset >= atLeast }) // the answer tells how far it came
	return b.topics.load().image.Offset
}

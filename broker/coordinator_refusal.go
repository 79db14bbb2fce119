package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	sharestore "github.com/oncelog/oncelog/broker/share/store"
)

// The leader of a coordinator's partition can refuse requests for a whole outage, as when it has lost its majority. FindCoordinator
// must not name it then: libraries wait if they find no coordinator, but some skip records or stall if OffsetFetch is refused.

// A coordinatorKey identifies a coordinator, as in FindCoordinator.
type coordinatorKey struct {
	Type int8   `json:"type"`
	Key  string `json:"key"`
}

// checkServes returns COORDINATOR_NOT_AVAILABLE if the coordinator of key on the broker node refuses requests. It returns nil if
// that broker does not respond, because the client may still reach it, or it may run a release without this call.
func (b *core) checkServes(ctx context.Context, node int32, key coordinatorKey) error {
	var refuses bool
	if node == b.nodeID() {
		refuses = b.coordinatorRefuses(ctx, key)
	} else if b.node.Hears(node) {
		var err error
		if refuses, err = b.askPeer[bool](ctx, node, peerCoordinatorRefuses, key); err != nil {
			b.logger.Debug("a broker did not respond", "peer", node, "about", "its coordinator", "error", err)
		}
	}
	if refuses {
		return fmt.Errorf("broker %d was the coordinator, but cannot serve now: %w", node, kerr.CoordinatorNotAvailable)
	}
	return nil
}

// coordinatorRefuses reports whether this broker refuses to read the state of key. A coordinator that is loading does not count,
// because clients wait for it. Neither does one that can only read, as a single broker can with a full disk.
func (b *core) coordinatorRefuses(ctx context.Context, key coordinatorKey) bool {
	err := b.readCoordinator(ctx, key)
	return errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorNotAvailable) && ctx.Err() == nil
}

// readCoordinator makes the smallest read of key from this broker's coordinator, and returns its error.
func (b *core) readCoordinator(ctx context.Context, key coordinatorKey) error {
	switch key.Type {
	case groupCoordinator:
		req, resp := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewPtrOffsetFetchResponse()
		req.Version, req.Group, req.Topics = 7, key.Key, []kmsg.OffsetFetchRequestTopic{} // nil would mean all topics
		err := b.groups.OffsetFetch(ctx, req, resp)
		return errors.Join(err, kerr.ErrorForCode(resp.ErrorCode))
	case txnCoordinator:
		_, err := b.txns.Describe(ctx, key.Key)
		return err
	}
	id, err := parseShareKey(key.Key)
	if err == nil {
		_, err = b.shareStates.Do(ctx, sharestore.Request{Kind: sharestore.Summary, Key: id})
	}
	return err
}

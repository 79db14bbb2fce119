package replication

import (
	"context"
	"fmt"
	"slices"
)

// The first byte of a call between nodes says who answers it.
const (
	callReplicaStatus byte = iota // the status of replicas
	callBroker                    // answered by the broker
	callLogPiece                  // bytes of a compacted log
	callReadLease                 // the read leases of followers
)

// answerCalls answers calls to this package, and passes those to the broker on.
func (n *Node) answerCalls(
	broker func(context.Context, int32, []byte) ([]byte, error),
) func(context.Context, int32, []byte) ([]byte, error) {
	return func(ctx context.Context, from int32, body []byte) ([]byte, error) {
		switch {
		case len(body) > 0 && body[0] == callReplicaStatus:
			return n.answerStatusQuery(from, body[1:])
		case len(body) > 0 && body[0] == callBroker && broker != nil:
			return broker(ctx, from, body[1:])
		case len(body) > 0 && body[0] == callLogPiece:
			return n.answerLogPiece(body[1:])
		case len(body) > 0 && body[0] == callReadLease:
			return n.answerLeaseCall(from, body[1:])
		default:
			return nil, fmt.Errorf("call of %d bytes is none that this node knows", len(body))
		}
	}
}

// Call sends a request of this node's broker to another broker and returns the answer.
func (n *Node) Call(ctx context.Context, to int32, request []byte) ([]byte, error) {
	if n.mesh == nil {
		return nil, errNoLink
	}
	peer := n.mesh.Peer(to)
	if peer == nil {
		return nil, fmt.Errorf("node %d is not a peer: %w", to, errNoLink)
	}
	return peer.Call(ctx, slices.Concat([]byte{callBroker}, request))
}

// CallAddress is Call to whichever node listens at an address.
//
// Errors: transport.ErrRefused.
func (n *Node) CallAddress(ctx context.Context, address string, request []byte) ([]byte, error) {
	if n.mesh == nil {
		return nil, errNoLink
	}
	return n.mesh.CallAddress(ctx, address, slices.Concat([]byte{callBroker}, request))
}

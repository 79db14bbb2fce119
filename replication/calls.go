package replication

import (
	"context"
	"fmt"
	"slices"
)

// The first byte of a call between nodes selects its handler.
const (
	callReplicaStatus byte = iota // the status of replicas
	callBroker                    // handled by the broker
	callLogPiece                  // bytes of a compacted log
	callReadLease                 // the read leases of followers
)

// callHandler returns the handler for calls from other nodes, which takes the sender's node id and the request. It
// dispatches on the first byte, handles the calls for replica status, log files and read leases itself, and passes
// calls for the broker to broker.
func (n *Node) callHandler(
	broker func(context.Context, int32, []byte) ([]byte, error),
) func(context.Context, int32, []byte) ([]byte, error) {
	return func(ctx context.Context, from int32, body []byte) ([]byte, error) {
		switch {
		case len(body) > 0 && body[0] == callReplicaStatus:
			return n.handleStatusQuery(from, body[1:])
		case len(body) > 0 && body[0] == callBroker && broker != nil:
			return broker(ctx, from, body[1:])
		case len(body) > 0 && body[0] == callLogPiece:
			return n.handleLogPiece(body[1:])
		case len(body) > 0 && body[0] == callReadLease:
			return n.handleLeaseCall(from, body[1:])
		default:
			return nil, fmt.Errorf("call of %d bytes is none that this node knows", len(body))
		}
	}
}

// Call sends an opaque request to the broker on the node with the id to, and returns its response.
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

// CallAddress sends an opaque request to the broker on whichever node listens at address, and returns its response.
//
// Errors: transport.ErrRefused.
func (n *Node) CallAddress(ctx context.Context, address string, request []byte) ([]byte, error) {
	if n.mesh == nil {
		return nil, errNoLink
	}
	return n.mesh.CallAddress(ctx, address, slices.Concat([]byte{callBroker}, request))
}

package broker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/membership"
	"github.com/oncelog/oncelog/broker/internal/server"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/replication/transport"
	"github.com/oncelog/oncelog/txn"
)

// The types of calls between brokers, sent as the first byte of a call. Each comment names the recipient and the purpose.
const (
	peerChange             byte = iota // metadata leader: apply a change of the metadata
	peerMarker                         // partition leader: write a transaction marker
	peerEnsure                         // transaction coordinator: add or verify partitions
	peerStates                         // replica: report the leaders of partitions
	peerJoin                           // any node: add the caller to the cluster
	peerMoves                          // partition leader: change the voters
	peerHandover                       // partition leader: transfer leaderships
	peerServed                         // any node: report the applied metadata offset
	peerLogInfo                        // replica: report the state of its log
	peerQuorum                         // metadata leader: report the state of the quorum
	peerOpened                         // any node: respond once a new topic is served
	peerFiles                          // any node: report the free file descriptors
	peerShareState                     // share coordinator: read or write a partition's state
	peerLogEnds                        // any node: report the end offsets of its replicas
	peerClock                          // any node: respond once a clock move is applied
	peerUsedTopics                     // any node: report the topics of which it has files
	peerSchemas                        // partition leader: access the schema registry's log
	peerClientGate                     // any node: start or end a client's exclusive access
	peerTimeout                        // any node: report when its last open transaction times out
	peerIsExclusive                    // granting broker: report whether a client's exclusive access lasts
	peerFetchers                       // any node: report the connections and members of some client ids
	peerReadOffers                     // follower: confirm that it would serve a consumer
	peerDeadLetters                    // partition leader: append a batch of dead letters
	peerResumeLetters                  // partition leader: write the dead letters that stored states require
	_                                  // not in use; the calls below keep their numbers
	peerLateTopics                     // any node: begin or end a late change of topics, in the strict mode
	peerLateMarkers                    // any node: respond once the late markers are written, in the strict mode
	peerBeginReset                     // any node: discard the requests of clients that have disconnected, and report the leader epochs
	peerOpenTransactions               // any node: report its open transactions, once those that have ended have their markers
	peerGroupPositions                 // any node: report how far its groups have consumed their partitions
	peerClearRanges                    // any node: report what a clear deletes in the partitions that it leads
	peerClear                          // any node: delete these ranges
	peerHeldMarkers                    // any node: note which partitions lack late markers, in the strict mode
	peerCoordinatorRefuses             // coordinator: report whether it refuses requests
)

// servePeer handles a call from the broker from and returns the encoded response. The first byte of body selects the
// type of call. It blocks until this broker has started far enough to serve calls.
func (b *core) servePeer(ctx context.Context, from int32, body []byte) ([]byte, error) {
	if len(body) > 0 && body[0] == peerOpened && !b.life.following.Load() {
		return nil, fmt.Errorf("node %d is starting", b.nodeID())
	}
	select {
	case <-b.life.serving:
	case <-ctx.Done():
		return nil, fmt.Errorf("node %d is starting: %w", b.nodeID(), ctx.Err())
	case <-b.life.closed:
		if !b.life.following.Load() { // a broker that has started responds until its node closes
			return nil, fmt.Errorf("node %d is closing", b.nodeID())
		}
	}
	if len(body) == 0 {
		return nil, errors.New("an empty request")
	}
	switch what, body := body[0], body[1:]; what {
	case peerChange:
		return b.metadata.Serve(ctx, body)
	case peerMarker:
		return handlePeerCall(body, func(m txn.Marker) kafkaerr.Remote {
			return kafkaerr.ToRemote(markers{b}.writeLocalMarker(ctx, m))
		})
	case peerEnsure:
		return handlePeerCall(body, func(q addOrVerifyCall) []kafkaerr.Remote {
			var out []kafkaerr.Remote
			for _, err := range b.addOrVerifyLocal(q.withClientRequest(ctx), q.AddOrVerifyRequest) {
				out = append(out, kafkaerr.ToRemote(err))
			}
			return out
		})
	case peerStates:
		return handlePeerCall(body, b.localPeerStates)
	case peerJoin:
		return handlePeerCall(body, func(q membership.JoinRequest) membership.JoinResponse { return b.member.AcceptJoin(ctx, from, q) })
	case peerMoves:
		return handlePeerCall(body, func(all []partitionMove) []kafkaerr.Remote { return b.changeLocalVoters(ctx, all) })
	case peerLogInfo:
		return handlePeerCall(body, b.localLogInfo)
	case peerHandover:
		return handlePeerCall(body, func(all []handoverRequest) []kafkaerr.Remote { return b.handOverLocal(ctx, all) })
	case peerServed:
		return handlePeerCall(body, func(q servedRequest) int64 { return b.awaitOffset(ctx, q.AtLeast) })
	case peerQuorum:
		return handlePeerCall(body, func(struct{}) quorumState { return b.localQuorum() })
	case peerOpened:
		return handlePeerCall(body, func(q awaitServedRequest) kafkaerr.Remote {
			return kafkaerr.ToRemote(b.topics.waitReady(ctx, q))
		})
	case peerFiles:
		return handlePeerCall(body, func(struct{}) fileCapacity { return b.localFileCapacity() })
	case peerShareState:
		return handlePeerCall(body, func(r shareStateRequest) shareStateResponse { return b.serveShareState(ctx, r) })
	case peerLogEnds:
		return handlePeerCall(body, func(struct{}) logEnds { return b.localLogEnds(ctx) })
	case peerUsedTopics:
		return handlePeerCall(body, func(ids []cluster.UUID) usedTopics {
			used, err := b.topicsWithFiles(ids)
			return usedTopics{used, kafkaerr.ToRemote(err)}
		})
	case peerClock:
		return handlePeerCall(body, func(q servedRequest) kafkaerr.Remote {
			b.awaitOffset(ctx, q.AtLeast)
			return kafkaerr.ToRemote(b.followClock(ctx))
		})
	case peerTimeout:
		return handlePeerCall(body, func(limit time.Duration) time.Duration { return b.txns.LastTimeout(ctx, limit) })
	case peerSchemas:
		return handlePeerCall(body, func(r registrystore.Request) schemasResponse { return b.serveSchemas(ctx, r) })
	case peerClientGate:
		return handlePeerCall(body, func(r server.GateRequest) struct{} {
			b.clientGate.Apply(r, func(ctx context.Context) bool { return b.isAccessAbandoned(ctx, from, r.Client) })
			return struct{}{}
		})
	case peerIsExclusive:
		return handlePeerCall(body, b.clientGate.IsExclusive)
	case peerFetchers:
		return handlePeerCall(body, func(r fetchersRequest) fetchersResponse {
			view, err := b.localFetchers(ctx, r)
			return fetchersResponse{view, kafkaerr.ToRemote(err)}
		})
	case peerReadOffers:
		return handlePeerCall(body, func(offers []readOffer) []bool { return b.acceptReads(ctx, offers) })
	case peerDeadLetters:
		return deadLetters{b}.serve(ctx, body)
	case peerResumeLetters:
		return handlePeerCall(body, b.resumeLocal)
	case peerBeginReset:
		return json.Marshal(b.beginReset(ctx))
	case peerOpenTransactions:
		return serveList(ctx, body, b.localOpenTransactions)
	case peerGroupPositions:
		return serveList(ctx, body, b.localGroupPositions)
	case peerClearRanges:
		return serveList(ctx, body, b.localClearRanges)
	case peerClear:
		return serveList(ctx, body, b.deleteLocalRanges)
	case peerLateMarkers:
		if b.strict != nil {
			b.strict.markers.awaitAll(ctx)
		}
		return json.Marshal(struct{}{})
	case peerHeldMarkers:
		return handlePeerCall(body, b.receiveHeldNotice)
	case peerCoordinatorRefuses:
		return handlePeerCall(body, func(key coordinatorKey) bool { return b.coordinatorRefuses(ctx, key) })
	case peerLateTopics:
		return handlePeerCall(body, b.receiveLateNotice)
	default:
		return nil, fmt.Errorf("node %d sent request type %d, which this version does not support: upgrade this broker", from, what)
	}
}

func handlePeerCall[Q, A any](body []byte, handle func(Q) A) ([]byte, error) {
	var q Q
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	return json.Marshal(handle(q))
}

// askPeer sends request as JSON to another broker, in a call of type what, and returns the decoded response.
//
// Errors: NETWORK_EXCEPTION if the call fails.
func (b *core) askPeer[A any](ctx context.Context, node int32, what byte, request any) (response A, err error) {
	body, err := json.Marshal(request)
	if err != nil {
		return response, err
	}
	out, err := b.node.Call(ctx, node, append([]byte{what}, body...))
	if err != nil {
		return response, fmt.Errorf("%w: %w", err, kerr.NetworkException)
	}
	err = json.Unmarshal(out, &response)
	return response, err
}

// askWhileHeard is like askPeer, but repeats a failed call until ctx ends or this node has lost contact with the other.
// A broker that has just ended fails calls before this node notices that it is gone.
func (b *core) askWhileHeard[A any](ctx context.Context, node int32, what byte, request any) (A, error) {
	for {
		response, err := b.askPeer[A](ctx, node, what, request)
		if err == nil || !b.node.Hears(node) || !sleep.For(ctx, coordinatorRetry) {
			return response, err
		}
	}
}

// askNodes calls ask concurrently for each node, which may include this one, with a timeout of remoteStateTimeout. It
// returns the successful results by node. Failures are logged, with about as the subject.
func (b *core) askNodes[A any](
	ctx context.Context, nodes iter.Seq[int32], about string, ask func(context.Context, int32) (A, error),
) map[int32]A {
	ctx, cancel := context.WithTimeout(ctx, remoteStateTimeout)
	defer cancel()
	return gather(nodes, func(node int32) (A, bool) {
		result, err := ask(ctx, node)
		if err != nil {
			b.logger.Debug("a broker did not respond", "peer", node, "about", about, "error", err)
		}
		return result, err == nil
	})
}

// notifyPeers sends a call that has no result to the other running brokers, and waits for them as askNodes does.
func (b *core) notifyPeers(ctx context.Context, what byte, about string, request any) {
	running := slices.DeleteFunc(b.peers(), func(node int32) bool { return !b.node.Hears(node) })
	b.askNodes(ctx, slices.Values(running), about, func(ctx context.Context, node int32) (struct{}, error) {
		return b.askPeer[struct{}](ctx, node, what, request)
	})
}

// gather calls ask concurrently for each node, waits for all calls, and returns by node the results for which ok is true.
func gather[A any](nodes iter.Seq[int32], ask func(node int32) (result A, ok bool)) map[int32]A {
	results := map[int32]A{}
	var mu sync.Mutex // guards results
	var tasks server.Tasks
	for node := range nodes {
		tasks.Start(func() {
			result, ok := ask(node)
			mu.Lock()
			defer mu.Unlock()
			if ok {
				results[node] = result
			}
		})
	}
	tasks.Wait()
	return results
}

// forwardChange sends an encoded metadata change to node, the metadata's leader, and returns its response.
func (b *core) forwardChange(ctx context.Context, node int32, request []byte) ([]byte, error) {
	response, err := b.node.Call(ctx, node, append([]byte{peerChange}, request...))
	if errors.Is(err, transport.ErrNotSent) {
		return nil, fmt.Errorf("%w: %w", err, kerr.NotController)
	}
	return response, err
}

// isHere reports whether the metadata assigns a replica of the partition to the node self.
func (t *topic) isHere(partition int, self int32) bool {
	return slices.Contains(t.Partitions[partition].Replicas, self)
}

// inSync returns the in-sync replicas of a partition as this node knows them. A node that is not the leader
// approximates them by the replicas whose nodes it is in contact with.
func (b *core) inSync(t *topic, partition int) []int32 {
	p := t.partitions[partition]
	if p != nil && p.Leadership().Ready {
		return p.InSync()
	}
	if p != nil && p.Leadership().Stranded {
		return []int32{b.nodeID()}
	}
	return b.member.Heard(t.Partitions[partition].Replicas)
}

// controllerID returns the id of the node that leads the metadata, or this node's id while no leader is known.
func (b *core) controllerID() int32 {
	if leader := b.metadata.Leader(); leader >= 0 {
		return leader
	}
	return b.nodeID()
}

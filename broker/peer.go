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

	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/txn"
)

// The types of calls between brokers, sent as the first byte of a call. Each comment names the recipient and the purpose.
const (
	peerChange        byte = iota // metadata leader: apply a change of the metadata
	peerMarker                    // partition leader: write a transaction marker
	peerEnsure                    // transaction coordinator: add or verify partitions
	peerStates                    // replica: report the leaders of partitions
	peerJoin                      // any node: add the caller to the cluster
	peerMoves                     // partition leader: change the voters
	peerHandover                  // partition leader: transfer leaderships
	peerServed                    // any node: report the applied metadata offset
	peerLogInfo                   // replica: report the state of its log
	peerQuorum                    // metadata leader: report the state of the quorum
	peerOpened                    // any node: respond once a new topic is served
	peerFiles                     // any node: report the free file descriptors
	peerShareState                // share coordinator: read or write a partition's state
	peerLogEnds                   // any node: report the end offsets of its replicas
	peerClock                     // any node: respond once a clock move is applied
	peerUsedTopics                // any node: report the topics of which it has files
	peerSchemas                   // partition leader: access the schema registry's log
	peerClientGate                // any node: start or end a client's exclusive access
	peerTimeout                   // any node: report when its last open transaction times out
	peerIsExclusive               // granting broker: report whether a client's exclusive access lasts
	peerFetchers                  // any node: report the connections and members of some client ids
	peerReadOffers                // follower: confirm that it would serve a consumer
	peerDeadLetters               // partition leader: append a batch of dead letters
	peerResumeLetters             // partition leader: write the dead letters that stored states require
	peerFeatures                  // any node: report the supported feature levels
)

// A peerError is an error in the form in which it is sent between brokers.
type peerError struct {
	Code    int16  `json:"code"`
	Message string `json:"message,omitempty"`
}

func peerErrorOf(err error) peerError {
	if err == nil {
		return peerError{}
	}
	return peerError{protocol.Code(err), err.Error()}
}

func (p peerError) err(node int32) error {
	if p.Code == 0 {
		return nil
	}
	return fmt.Errorf("node %d: %s: %w", node, p.Message, kerr.ErrorForCode(p.Code))
}

// servePeer handles a call from the broker from and returns the encoded response. The first byte of body selects the
// type of call. It blocks until this broker has started far enough to serve calls.
func (b *Broker) servePeer(ctx context.Context, from int32, body []byte) ([]byte, error) {
	if len(body) > 0 && body[0] == peerOpened && !b.following.Load() {
		return nil, fmt.Errorf("node %d is starting", b.nodeID())
	}
	select {
	case <-b.serving:
	case <-ctx.Done():
		return nil, fmt.Errorf("node %d is starting: %w", b.nodeID(), ctx.Err())
	case <-b.closed:
		return nil, fmt.Errorf("node %d is closing", b.nodeID())
	}
	if len(body) == 0 {
		return nil, errors.New("an empty request")
	}
	switch what, body := body[0], body[1:]; what {
	case peerChange:
		return b.metadata.Serve(ctx, body)
	case peerMarker:
		return handlePeerCall(body, func(m txn.Marker) peerError {
			return peerErrorOf(markers{b}.writeLocalMarker(ctx, m))
		})
	case peerEnsure:
		return handlePeerCall(body, func(q addOrVerifyCall) []peerError {
			var out []peerError
			for _, err := range b.txns.AddOrVerify(q.withClientRequest(ctx), q.AddOrVerifyRequest) {
				out = append(out, peerErrorOf(err))
			}
			return out
		})
	case peerStates:
		return handlePeerCall(body, b.localPeerStates)
	case peerJoin:
		return handlePeerCall(body, func(q joinRequest) joinResponse { return b.acceptJoin(ctx, from, q) })
	case peerMoves:
		return handlePeerCall(body, func(all []partitionMove) []peerError { return b.changeLocalVoters(ctx, all) })
	case peerLogInfo:
		return handlePeerCall(body, b.localLogInfo)
	case peerHandover:
		return handlePeerCall(body, func(all []handoverRequest) []peerError { return b.handOverLocal(ctx, all) })
	case peerServed:
		return handlePeerCall(body, func(q servedRequest) int64 { return b.awaitOffset(ctx, q.AtLeast) })
	case peerQuorum:
		return handlePeerCall(body, func(struct{}) quorumState { return b.localQuorum() })
	case peerOpened:
		return handlePeerCall(body, func(q awaitServedRequest) peerError {
			return peerErrorOf(b.topics.waitReady(ctx, q.Topic, q.Partitions))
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
			return usedTopics{used, peerErrorOf(err)}
		})
	case peerClock:
		return handlePeerCall(body, func(q servedRequest) peerError {
			b.awaitOffset(ctx, q.AtLeast)
			return peerErrorOf(b.followClock(ctx))
		})
	case peerTimeout:
		return handlePeerCall(body, func(limit time.Duration) time.Duration { return b.txns.LastTimeout(ctx, limit) })
	case peerSchemas:
		return handlePeerCall(body, func(r registrystore.Request) schemasResponse { return b.serveSchemas(ctx, r) })
	case peerClientGate:
		return handlePeerCall(body, func(r gateRequest) struct{} {
			b.clientGate.apply(r, func(ctx context.Context) bool { return b.isAccessAbandoned(ctx, from, r.Client) })
			return struct{}{}
		})
	case peerIsExclusive:
		return handlePeerCall(body, b.clientGate.isExclusive)
	case peerFetchers:
		return handlePeerCall(body, func(r fetchersRequest) fetchersResponse {
			view, err := b.localFetchers(ctx, r)
			return fetchersResponse{view, peerErrorOf(err)}
		})
	case peerReadOffers:
		return handlePeerCall(body, func(offers []readOffer) []bool { return b.acceptReads(ctx, offers) })
	case peerDeadLetters:
		return deadLetters{b}.serve(ctx, body)
	case peerResumeLetters:
		return handlePeerCall(body, b.resumeLocal)
	case peerFeatures:
		return json.Marshal(cluster.SupportedFeatures())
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
func askPeer[Q, A any](ctx context.Context, b *Broker, node int32, what byte, request Q) (response A, err error) {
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

// askNodes calls ask concurrently for each node, which may include this one, with a timeout of remoteStateTimeout. It
// returns the successful results by node. Failures are logged, with about as the subject.
func askNodes[A any](
	ctx context.Context, b *Broker, nodes iter.Seq[int32], about string, ask func(context.Context, int32) (A, error),
) map[int32]A {
	ctx, cancel := context.WithTimeout(ctx, remoteStateTimeout)
	defer cancel()
	return gather(nodes, func(node int32) (A, bool) {
		result, err := ask(ctx, node)
		if err != nil {
			b.logger.Debug("a broker did not answer", "peer", node, "about", about, "error", err)
		}
		return result, err == nil
	})
}

// gather calls ask concurrently for each node, waits for all calls, and returns by node the results for which ok is true.
func gather[A any](nodes iter.Seq[int32], ask func(node int32) (result A, ok bool)) map[int32]A {
	results := map[int32]A{}
	var mu sync.Mutex // guards results
	var tasks parallelTasks
	for node := range nodes {
		tasks.start(func() {
			result, ok := ask(node)
			mu.Lock()
			defer mu.Unlock()
			if ok {
				results[node] = result
			}
		})
	}
	tasks.wait()
	return results
}

// forwardChange sends an encoded metadata change to node, the metadata's leader, and returns its response.
func (b *Broker) forwardChange(ctx context.Context, node int32, request []byte) ([]byte, error) {
	return b.node.Call(ctx, node, append([]byte{peerChange}, request...))
}

// isHere reports whether the metadata assigns a replica of the partition to the node self.
func (t *topic) isHere(partition int, self int32) bool {
	return slices.Contains(t.Partitions[partition].Replicas, self)
}

// contactGrace is how long a starting node assumes that other nodes are alive before its first contact with them. A
// client whose metadata listed only this node would never try another.
const contactGrace = time.Second

// fenced reports whether the broker node is out of contact, so that clients must not be sent to it. A node that is not
// in contact with a majority fences no broker: a client whose metadata listed only this node would retry it forever,
// while the others continue without it.
func (b *Broker) fenced(node int32) bool {
	if b.node.Hears(node) {
		return false
	}
	all := b.image().Brokers()
	heard := 0
	for _, other := range all {
		if b.node.Hears(other.ID) {
			heard++
		}
	}
	if heard <= len(all)/2 {
		return false
	}
	mesh := b.node.Mesh()
	if mesh == nil {
		return true
	}
	peer := mesh.Peer(node)
	if peer == nil {
		return true
	}
	age, ever := peer.LastContact()
	return ever || age > contactGrace
}

// inSync returns the in-sync replicas of a partition as this node knows them. A node that is not the leader
// approximates them by the replicas whose nodes it is in contact with.
func (b *Broker) inSync(t *topic, partition int) []int32 {
	p := t.partitions[partition]
	if p != nil && p.Leadership().Ready {
		return p.InSync()
	}
	if p != nil && p.Leadership().Stranded {
		return []int32{b.nodeID()}
	}
	return b.heard(t.Partitions[partition].Replicas)
}

// heard returns those of the given nodes that this node is in contact with.
func (b *Broker) heard(nodes []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(nodes), func(node int32) bool { return !b.node.Hears(node) })
}

// controllerID returns the id of the node that leads the metadata, or this node's id while no leader is known.
func (b *Broker) controllerID() int32 {
	if leader := b.metadata.Leader(); leader >= 0 {
		return leader
	}
	return b.nodeID()
}

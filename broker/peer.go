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
	sharestore "github.com/oncelog/oncelog/broker/share/store"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/txn"
)

// Calls between brokers begin with a byte that says what is asked.
const (
	peerChange        byte = iota // a change of the metadata, of its leader
	peerMarker                    // a transaction marker, of the partition's leader
	peerEnsure                    // whether partitions are in a transaction, of its coordinator
	peerStates                    // the leaders of partitions, of a node that holds replicas
	peerJoin                      // to be made known, of anyone
	peerMoves                     // to bring partitions to other voters, of the node that leads them
	peerYields                    // to hand leaderships over, of the node that has them
	peerServed                    // up to where it acts on the metadata, of anyone
	peerStanding                  // how a replica stands, of the node that holds it
	peerQuorum                    // how far the members of the metadata's group are, of its leader
	peerOpened                    // to answer when a new topic is served
	peerFiles                     // how many files it may open, of anyone
	peerShareState                // for the state of a partition in a share group, of its coordinator
	peerLogEnds                   // where the logs of its replicas end, of anyone
	peerClock                     // to answer when it has done what became due because the clock was moved
	peerUsedTopics                // of which topics it has files, of anyone
	peerSchemas                   // for what schema registries have stored, of the partition's leader
	peerTurn                      // to let clients wait while one goes first, of anyone
	peerTimeout                   // when the last of its open transactions times out, of anyone
	peerGoesFirst                 // whether a client still goes first, of the broker that began its turn
	peerFetchers                  // which connections and members have some client ids, of anyone
	peerReadOffers                // whether it would serve a consumer, of a follower
	peerDeadLetters               // to append a batch of dead letters, of the partition's leader
	peerResumeLetters             // to write the dead letters that stored states require, of the partitions' leader
	peerFeatures                  // which levels of features it supports, of anyone
)

// A peerError is an error as it travels between brokers.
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

// servePeer answers another broker.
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
		return answerPeer(body, func(m txn.Marker) peerError {
			return peerErrorOf(markers{b}.writeLocalMarker(ctx, m))
		})
	case peerEnsure:
		return answerPeer(body, func(q addOrVerifyQuestion) []peerError {
			var out []peerError
			for _, err := range b.txns.AddOrVerify(q.withClientRequest(ctx), q.AddOrVerifyRequest) {
				out = append(out, peerErrorOf(err))
			}
			return out
		})
	case peerStates:
		return answerPeer(body, b.localPeerStates)
	case peerJoin:
		return answerPeer(body, func(q joinRequest) joinAnswer { return b.acceptJoin(ctx, from, q) })
	case peerMoves:
		return answerPeer(body, func(all []partitionMove) []peerError { return b.changeLocalVoters(ctx, all) })
	case peerStanding:
		return answerPeer(body, b.localLogInfo)
	case peerYields:
		return answerPeer(body, func(all []handoverRequest) []peerError { return b.handOverLocal(ctx, all) })
	case peerServed:
		return answerPeer(body, func(q servedRequest) int64 { return b.awaitOffset(ctx, q.AtLeast) })
	case peerQuorum:
		return answerPeer(body, func(struct{}) quorumState { return b.localQuorum() })
	case peerOpened:
		return answerPeer(body, func(q awaitServedRequest) peerError {
			return peerErrorOf(b.topics.waitReady(ctx, q.Topic, q.Partitions))
		})
	case peerFiles:
		return answerPeer(body, func(struct{}) fileRoom { return b.localFileRoom() })
	case peerShareState:
		return answerPeer(body, func(r sharestore.Request) shareAnswer { return b.answerShareState(ctx, r) })
	case peerLogEnds:
		return answerPeer(body, func(struct{}) logEnds { return b.localLogEnds(ctx) })
	case peerUsedTopics:
		return answerPeer(body, func(ids []cluster.UUID) usedTopics {
			used, err := b.topicsWithFiles(ids)
			return usedTopics{used, peerErrorOf(err)}
		})
	case peerClock:
		return answerPeer(body, func(q servedRequest) peerError {
			b.awaitOffset(ctx, q.AtLeast)
			return peerErrorOf(b.followClock(ctx))
		})
	case peerTimeout:
		return answerPeer(body, func(limit time.Duration) time.Duration { return b.txns.LastTimeout(ctx, limit) })
	case peerSchemas:
		return answerPeer(body, func(r registrystore.Request) schemasAnswer { return b.answerSchemas(ctx, r) })
	case peerTurn:
		return answerPeer(body, func(r turnRequest) struct{} {
			b.turns.follow(r, func(ctx context.Context) bool { return b.turnAbandoned(ctx, from, r.Client) })
			return struct{}{}
		})
	case peerGoesFirst:
		return answerPeer(body, b.turns.goesFirst)
	case peerFetchers:
		return answerPeer(body, func(r fetchersRequest) fetchersResponse {
			view, err := b.localFetchers(ctx, r)
			return fetchersResponse{view, peerErrorOf(err)}
		})
	case peerReadOffers:
		return answerPeer(body, func(offers []readOffer) []bool { return b.acceptReads(ctx, offers) })
	case peerDeadLetters:
		return deadLetters{b}.serve(ctx, body)
	case peerResumeLetters:
		return answerPeer(body, b.resumeLocal)
	case peerFeatures:
		return json.Marshal(cluster.SupportedFeatures())
	default:
		return nil, fmt.Errorf("node %d sent request type %d, which this version does not support: upgrade this broker", from, what)
	}
}

func answerPeer[Q, A any](body []byte, answer func(Q) A) ([]byte, error) {
	var q Q
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	return json.Marshal(answer(q))
}

// askPeer asks another broker.
//
// Errors: NETWORK_EXCEPTION when it does not answer.
func askPeer[Q, A any](ctx context.Context, b *Broker, node int32, what byte, question Q) (answer A, err error) {
	body, err := json.Marshal(question)
	if err != nil {
		return answer, err
	}
	out, err := b.node.Call(ctx, node, append([]byte{what}, body...))
	if err != nil {
		return answer, fmt.Errorf("%w: %w", err, kerr.NetworkException)
	}
	err = json.Unmarshal(out, &answer)
	return answer, err
}

// askNodes asks several nodes at the same time. This node can be among them. It waits at most remoteStateTimeout, and
// returns the answers that came.
func askNodes[A any](
	ctx context.Context, b *Broker, nodes iter.Seq[int32], about string, ask func(context.Context, int32) (A, error),
) map[int32]A {
	ctx, cancel := context.WithTimeout(ctx, remoteStateTimeout)
	defer cancel()
	return gather(nodes, func(node int32) (A, bool) {
		answer, err := ask(ctx, node)
		if err != nil {
			b.logger.Debug("a broker did not answer", "peer", node, "about", about, "error", err)
		}
		return answer, err == nil
	})
}

// gather asks about several nodes at the same time, and returns the answers that are ok.
func gather[A any](nodes iter.Seq[int32], ask func(node int32) (answer A, ok bool)) map[int32]A {
	answers := map[int32]A{}
	var mu sync.Mutex // guards answers
	var tasks parallelTasks
	for node := range nodes {
		tasks.start(func() {
			answer, ok := ask(node)
			mu.Lock()
			defer mu.Unlock()
			if ok {
				answers[node] = answer
			}
		})
	}
	tasks.wait()
	return answers
}

// forwardChange asks the metadata's leader.
func (b *Broker) forwardChange(ctx context.Context, node int32, request []byte) ([]byte, error) {
	return b.node.Call(ctx, node, append([]byte{peerChange}, request...))
}

// isHere says whether this node holds a replica of a partition.
func (t *topic) isHere(partition int, self int32) bool {
	return slices.Contains(t.Partitions[partition].Replicas, self)
}

// getToKnow is how long a node that starts takes the others for alive before it
// has heard them: a client that it told of itself alone would ask nobody else.
const getToKnow = time.Second

// fenced says that a broker is silent, so that clients are not sent there. A node
// that hears no majority fences nobody: a client that it told of itself alone
// would ask it for ever, while the others go on without it.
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
	return ever || age > getToKnow
}

// inSync is what this node knows of a partition's in-sync replicas: on another
// node than the leader's, those whose nodes answer.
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

// heard are those of some nodes that this one hears.
func (b *Broker) heard(nodes []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(nodes), func(node int32) bool { return !b.node.Hears(node) })
}

// controllerID is the node that leads the metadata; this one while none is known.
func (b *Broker) controllerID() int32 {
	if leader := b.metadata.Leader(); leader >= 0 {
		return leader
	}
	return b.nodeID()
}

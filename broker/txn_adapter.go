package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/txn"
)

// newTxns creates the transaction coordinator and connects it to this broker's partitions, metadata and settings.
func (b *core) newTxns(s *settings.Broker) *txn.Coordinator {
	var hold func(ctx context.Context, id string, at txn.Participant)
	if b.cfg.HoldTransaction != nil {
		hold = func(ctx context.Context, id string, at txn.Participant) {
			b.cfg.HoldTransaction(ctx, id, at.Topic, at.Partition)
		}
	}
	return txn.New(txn.Config{
		Hold: hold, Markers: markers{b}, IDs: b.metadata, Logger: b.logger, Events: b.events,
		Deleted: func(id [16]byte) bool {
			_, dead := b.image().Dead(id)
			return dead
		},
		Partitions:         func() int32 { return b.partitionsOf(txnTopic, s.TxnPartitions) },
		TransactionVersion: func() int16 { return b.image().Feature(cluster.TransactionVersion) },
		Ahead:              b.ClockAhead,
		MaxTimeout:         s.TxnMaxTimeout, IDExpiration: s.TxnIDExpiration, IDExpiryInterval: s.TxnRemoveInterval,
	})
}

// partitionsOf returns the number of partitions of an internal topic over which its coordinators distribute their keys,
// or planned if the topic does not exist yet.
func (b *core) partitionsOf(name string, planned int32) int32 {
	if t, ok := b.image().Topic(name); ok {
		return t.KeyedPartitions()
	}
	return planned
}

// markers writes transaction markers to the participating partitions, whose leaders may be on any broker.
type markers struct{ b *core }

// WriteMarker appends the transaction marker w to its partition, locally or through a call to the partition's leader.
func (m markers) WriteMarker(ctx context.Context, w txn.Marker) error {
	if from, ok := m.b.topics.load().names[txnTopic]; ok {
		w.CoordinatorTopic = from.ID
	}
	t, _, err := m.b.participant(w.Participant)
	if t == nil {
		return err
	}
	var known peerState
	known.Leader, known.Epoch = m.b.leadershipOf(ctx, t, w.Partition)
	return m.writeToLeader(ctx, placedPartition{t.Topic, w.Partition}, known, w)
}

// writeToLeader writes the marker w to the known leadership of p. If that fails during a reassignment, it asks all replicas
// for a newer one, because a replica that has been removed from its Raft group no longer learns of elections.
func (m markers) writeToLeader(ctx context.Context, p placedPartition, known peerState, w txn.Marker) error {
	err := m.writeAt(ctx, known, w)
	if err == nil || !p.record().Moving() {
		return err
	}
	newest, found := m.b.leadersOf(ctx, []placedPartition{p})[p.id()]
	if !found || newest.Epoch <= known.Epoch {
		return err
	}
	return m.writeAt(ctx, newest, w)
}

// writeAt writes the marker w in exactly the given leadership of its partition.
//
// Below TV2, a late marker could end the producer's next transaction. So this node confirms that it is still the
// coordinator, after it has learned that leadership. Its successor's markers then reach either the same leadership, which
// remembers their session, or a later one, which rejects w for its leader epoch.
func (m markers) writeAt(ctx context.Context, at peerState, w txn.Marker) error {
	if at.Leader < 0 {
		return fmt.Errorf("marker for %v: %w", w, kerr.NotLeaderForPartition)
	}
	if !w.TV2 && m.isReplaced(ctx, w) {
		return fmt.Errorf("marker for %v: %w", w, kerr.NotCoordinator)
	}
	w.LeaderEpoch = at.Epoch
	if at.Leader == m.b.nodeID() {
		return m.writeLocalMarker(ctx, w)
	}
	result, err := m.b.askPeer[kafkaerr.Remote](ctx, at.Leader, peerMarker, w)
	if err != nil {
		return fmt.Errorf("marker for %v: %w", w, err)
	}
	return result.Err(at.Leader)
}

// isReplaced reports whether the coordinator that sends w may have a successor.
func (m markers) isReplaced(ctx context.Context, w txn.Marker) bool {
	_, p, err := m.b.topics.load().resolve(txnTopic, w.CoordinatorTopic, true, w.CoordinatorPartition)
	if err != nil {
		return true
	}
	l := p.Leadership()
	return !l.Ready || l.Epoch != w.CoordinatorEpoch || p.ConfirmFenced(ctx)
}

// writeLocalMarker appends the marker w to a partition that this node leads. A duplicate commits an entry without
// offsets instead.
func (m markers) writeLocalMarker(ctx context.Context, w txn.Marker) error {
	_, p, err := m.b.participant(w.Participant)
	if err != nil {
		return err
	}
	if !p.Leadership().Ready {
		return fmt.Errorf("marker for %v: %w", w, kerr.NotLeaderForPartition)
	}
	marker := log.Marker{ProducerID: w.ProducerID, Epoch: w.ProducerEpoch, CoordinatorEpoch: w.CoordinatorEpoch, Commit: w.Commit, TV2: w.TV2}
	return p.AppendMarker(ctx, marker, func(leaderEpoch int32) error { return m.admit(w, leaderEpoch) })
}

// admit rejects the marker w if it may be a late copy of one that has been written since. That was either in this
// leadership, and then in a later session, or in another leadership.
func (m markers) admit(w txn.Marker, leaderEpoch int32) error {
	if w.LeaderEpoch > 0 && w.LeaderEpoch != leaderEpoch {
		return fmt.Errorf("marker for %v was sent for leader epoch %d, not %d: %w", w, w.LeaderEpoch, leaderEpoch, kerr.NotLeaderForPartition)
	}
	return m.b.markerSessions.Accept(w)
}

// coordinatorRetry is the delay before retrying a coordinator that did not respond or is being elected.
const coordinatorRetry = 100 * time.Millisecond

// addOrVerify asks the coordinator of a transactional id, which may be on another broker, to verify that partitions are
// in its transaction, or to add them. It returns one error per participant. While there is no coordinator it retries
// for up to peerWaitTime, because some clients drop a batch after three quick errors.
func (b *core) addOrVerify(ctx context.Context, r txn.AddOrVerifyRequest) []error {
	bounded, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	if err := b.ensureInternal(bounded, txnTopic); err != nil {
		return slices.Repeat([]error{r.Translate(err)}, len(r.Participants))
	}
	for {
		errs, responded := b.addOrVerifyOnce(ctx, bounded, r)
		if responded || !sleep.For(bounded, coordinatorRetry) {
			return errs
		}
	}
}

// addOrVerifyOnce makes one attempt to have the transaction coordinator that this node knows add or verify the
// partitions in r, and returns one error per partition. In a cluster, it waits until bounded is done. responded
// is false if no coordinator could be reached.
func (b *core) addOrVerifyOnce(ctx, bounded context.Context, r txn.AddOrVerifyRequest) (errs []error, responded bool) {
	leader := b.coordinatorNode(ctx, txnTopic, b.txns.Partition(r.TransactionalID))
	if leader >= 0 && leader != b.nodeID() {
		return b.addOrVerifyAt(bounded, leader, r)
	}
	if b.plan.Joins {
		errs = b.addOrVerifyHere(ctx, bounded, r)
	} else {
		errs = b.addOrVerifyLocal(ctx, r) // this waits briefly for a leadership that is starting
	}
	return errs, leader >= 0 || !slices.ContainsFunc(errs, func(err error) bool { return err != nil })
}

// addOrVerifyLocal calls this broker's transaction coordinator.
func (b *core) addOrVerifyLocal(ctx context.Context, r txn.AddOrVerifyRequest) []error {
	if b.strict != nil {
		b.strict.awaitOwnMarkers(ctx, r.TransactionalID)
	}
	return b.txns.AddOrVerify(ctx, r)
}

// addOrVerifyHere passes r to this broker's transaction coordinator. That waits for its commit without a limit, so the
// result is that of an unresponsive coordinator once bounded is done, and the change goes on in the background.
func (b *core) addOrVerifyHere(ctx, bounded context.Context, r txn.AddOrVerifyRequest) []error {
	r.TransactionalID, r.Participants = strings.Clone(r.TransactionalID), slices.Clone(r.Participants) // they may outlive the request
	for i := range r.Participants {
		r.Participants[i].Topic = strings.Clone(r.Participants[i].Topic)
	}
	call, result := newAddOrVerifyCall(ctx, r), make(chan []error, 1)
	b.server.Detach(func(running context.Context) { result <- b.addOrVerifyLocal(call.withClientRequest(running), r) })
	select {
	case errs := <-result:
		return errs
	case <-bounded.Done():
		err := fmt.Errorf("the transaction coordinator has not stored the change in time: %w", kerr.NetworkException)
		return slices.Repeat([]error{r.Translate(err)}, len(r.Participants))
	}
}

// coordinatorNode returns the node that leads a partition of the named internal topic, or -1 if none is known. It
// returns this node while the topic is not served here.
func (b *core) coordinatorNode(ctx context.Context, name string, partition int32) int32 {
	if t, ok := b.topics.load().names[name]; ok && t.has(partition) {
		return b.leaderOf(ctx, t, partition)
	}
	return b.nodeID()
}

// An addOrVerifyCall is an AddOrVerifyRequest that is forwarded to a coordinator on another broker, with the identity
// of the client's request.
type addOrVerifyCall struct {
	txn.AddOrVerifyRequest
	Client      string `json:",omitempty"`
	Connection  int64  `json:",omitempty"`
	Correlation int32  `json:",omitempty"`
}

// newAddOrVerifyCall returns r with the identity of the client's request in ctx.
func newAddOrVerifyCall(ctx context.Context, r txn.AddOrVerifyRequest) addOrVerifyCall {
	call := addOrVerifyCall{AddOrVerifyRequest: r}
	if client := protocol.RequestFrom(ctx); client.Conn != nil {
		call.Client, call.Connection, call.Correlation = strings.Clone(client.ClientName()), client.Conn.ID, client.CorrelationID
	}
	return call
}

// withClientRequest returns a context that describes the client's original request, which another broker received.
func (q *addOrVerifyCall) withClientRequest(ctx context.Context) context.Context {
	return protocol.WithRequest(ctx, protocol.Request{
		Key: q.API.Int16(), Version: q.Version, CorrelationID: q.Correlation, ClientID: &q.Client, Conn: &protocol.Conn{ID: q.Connection},
	})
}

// addOrVerifyAt sends r to the transaction coordinator on another node, and returns one error per participant.
// responded is false if the call failed.
func (b *core) addOrVerifyAt(ctx context.Context, node int32, r txn.AddOrVerifyRequest) (errs []error, responded bool) {
	results, err := b.askPeer[[]kafkaerr.Remote](ctx, node, peerEnsure, newAddOrVerifyCall(ctx, r))
	if err == nil && len(results) != len(r.Participants) {
		err = fmt.Errorf("node %d returned results for %d of %d partitions: %w", node, len(results), len(r.Participants), kerr.UnknownServerError)
	}
	errs = make([]error, len(r.Participants))
	for i := range errs {
		if errs[i] = r.Translate(err); err == nil {
			errs[i] = results[i].Err(node)
		}
	}
	return errs, !errors.Is(err, kerr.NetworkException)
}

// participant returns the topic and the local replica of a transaction's partition. It looks the topic up by id if w
// has one, so that a topic that was created again gets no marker.
func (b *core) participant(w txn.Participant) (*topic, *replication.Partition, error) {
	t, p, err := b.topics.load().resolve(w.Topic, w.TopicID, w.TopicID != [16]byte{}, w.Partition)
	if err != nil {
		err = fmt.Errorf("marker for %v: %w", w, err)
	}
	return t, p, err
}

package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/shard"
)

const (
	// markerWait is how long a request waits for the markers of the previous transaction, or for another change of the
	// same id to be stored, before it fails with CONCURRENT_TRANSACTIONS. Kafka always sleeps 20 ms there
	// (add.partitions.to.txn.retry.backoff.ms).
	markerWait = 100 * time.Millisecond
	// loadWait is added while the coordinator is loading: requests wait in its shard.
	loadWait = 500 * time.Millisecond
)

// Config configures a Coordinator. Zero values select Kafka's defaults.
type Config struct {
	Markers Markers
	IDs     ProducerIDs
	// Deleted reports whether a topic id belongs to a deleted topic. If nil, no topic counts as deleted.
	Deleted func(topicID [16]byte) bool
	// Partitions returns the partition count of __transaction_state. If nil, it is 50 (transaction.state.log.num.partitions).
	Partitions func() int32
	// TransactionVersion returns the finalized transaction.version, which determines how the coordinator aborts
	// transactions on its own initiative. If nil, it is TV2.
	TransactionVersion func() int16
	// Hold, if set, can delay a transaction whose end is decided. It is called before each marker, and with the zero
	// Participant before the transaction is completed. The coordinator waits until Hold returns, which it must do when ctx
	// ends.
	Hold func(ctx context.Context, id string, at Participant)
	// Ahead returns how far the cluster's clock is ahead of this machine's. Tests can change it, and FollowClock must then
	// be called. If nil, the clocks are equal.
	Ahead            func() time.Duration
	MaxTimeout       time.Duration // default 15 min (transaction.max.timeout.ms)
	IDExpiration     time.Duration // default 7 days (transactional.id.expiration.ms)
	IDExpiryInterval time.Duration // default 1 h (transaction.remove.expired.transaction.cleanup.interval.ms)
	Logger           *slog.Logger  // nil discards the log
	Events           event.Sink    // receives each state change, fence and rejection
}

func (c Config) withDefaults() Config {
	if c.Deleted == nil {
		c.Deleted = func([16]byte) bool { return false }
	}
	if c.Partitions == nil {
		c.Partitions = func() int32 { return 50 }
	}
	if c.TransactionVersion == nil {
		c.TransactionVersion = func() int16 { return TV2 }
	}
	if c.Ahead == nil {
		c.Ahead = func() time.Duration { return 0 }
	}
	c.MaxTimeout = cmp.Or(c.MaxTimeout, 15*time.Minute)
	c.IDExpiration = cmp.Or(c.IDExpiration, 7*24*time.Hour)
	c.IDExpiryInterval = cmp.Or(c.IDExpiryInterval, time.Hour)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return c
}

// A Coordinator serves the transactional ids whose __transaction_state partition this node leads. All methods may be
// called concurrently; the requests of one transactional id are serialized.
type Coordinator struct {
	cfg    Config
	ids    *ids
	logger *slog.Logger

	mu         sync.RWMutex // guards the fields below
	partitions map[int32]*partition
	closed     bool
}

// New returns a transaction coordinator that serves no partition of __transaction_state until Lead is called.
func New(cfg Config) *Coordinator {
	cfg = cfg.withDefaults()
	return &Coordinator{cfg: cfg, ids: newIDs(cfg.IDs), logger: cfg.Logger, partitions: map[int32]*partition{}}
}

// Lead serves p, the partition of __transaction_state with the given number, whenever this node leads it. It is called
// once per replica on this node, not at each leader change.
func (c *Coordinator) Lead(number int32, p shard.Partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.partitions[number] != nil {
		return
	}
	c.partitions[number] = openPartition(c, number, p)
}

// Resign stops serving a partition whose replica is leaving this node, and waits for operations in progress.
func (c *Coordinator) Resign(number int32) {
	c.mu.Lock()
	p := c.partitions[number]
	delete(c.partitions, number)
	c.mu.Unlock()
	if p != nil {
		p.close()
	}
}

// Close stops serving and waits for every goroutine. Open and prepared transactions keep their state in the log.
func (c *Coordinator) Close() {
	c.mu.Lock()
	all := c.partitions
	c.partitions, c.closed = map[int32]*partition{}, true
	c.mu.Unlock()
	for _, p := range all {
		p.cancel()
	}
	for _, p := range all {
		p.close()
	}
	c.ids.close()
}

// Partition returns the partition of __transaction_state that stores a transactional id.
func (c *Coordinator) Partition(id string) int32 {
	return shard.PartitionFor(id, c.cfg.Partitions())
}

// now returns the current time on the cluster's clock.
func (c *Coordinator) now() time.Time { return time.Now().Add(c.cfg.Ahead()) }

// find returns the local partition that serves a transactional id. It returns InvalidRequest for an invalid id, and
// NotCoordinator if this node does not serve it.
func (c *Coordinator) find(id string) (*partition, error) {
	if id == "" || len(id) > math.MaxInt16 { // a longer one does not fit into a record's key
		return nil, fmt.Errorf("the transactional id has %d bytes; it must have 1 to 32,767: %w", len(id), kerr.InvalidRequest)
	}
	number := c.Partition(id)
	c.mu.RLock()
	defer c.mu.RUnlock()
	if p := c.partitions[number]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("this broker does not lead partition %d of __transaction_state: %w", number, kerr.NotCoordinator)
}

func (c *Coordinator) deleted(topicID [16]byte) bool {
	return topicID != ([16]byte{}) && c.cfg.Deleted(topicID)
}

// InitProducerIDRequest holds the fields of an InitProducerId request with a transactional id.
type InitProducerIDRequest struct {
	TransactionalID string
	Timeout         time.Duration // of its transactions (transaction.timeout.ms)
	ProducerID      int64         // the client's current id (KIP-360), or NoProducerID
	ProducerEpoch   int16         // or NoProducerEpoch
	Version         int16
}

// ProducerIDAndEpoch identifies a producer instance in its batches.
type ProducerIDAndEpoch struct {
	ID    int64
	Epoch int16
}

var noProducer = ProducerIDAndEpoch{NoProducerID, NoProducerEpoch}

// NewProducerID returns an unused producer id with epoch 0, for InitProducerId without a transactional id. It works on any node.
//
// Errors: CoordinatorLoadInProgress.
func (c *Coordinator) NewProducerID(ctx context.Context) (ProducerIDAndEpoch, error) {
	id, err := c.ids.nextID(ctx)
	if err != nil {
		return noProducer, err
	}
	return ProducerIDAndEpoch{ID: id}, nil
}

// InitProducerID returns the producer id and epoch for a transactional id, and fences earlier producers. An open
// transaction is aborted first; until that is complete, it returns ConcurrentTransactions. It does not wait for
// markers.
//
// Errors: InvalidRequest, InvalidTransactionTimeout, ConcurrentTransactions,
// ProducerFenced (InvalidProducerEpoch below v4), NotCoordinator,
// CoordinatorLoadInProgress, CoordinatorNotAvailable.
func (c *Coordinator) InitProducerID(ctx context.Context, r InitProducerIDRequest) (got ProducerIDAndEpoch, err error) {
	defer func() {
		c.emitRefusal(ctx, r.TransactionalID, ProducerIDAndEpoch{r.ProducerID, r.ProducerEpoch}, "", err)
	}()
	switch {
	case (r.ProducerID == NoProducerID) != (r.ProducerEpoch == NoProducerEpoch):
		return noProducer, fmt.Errorf("producer id is %d and epoch is %d; set both or none: %w",
			r.ProducerID, r.ProducerEpoch, kerr.InvalidRequest)
	case r.TransactionalID != "" && (r.Timeout <= 0 || r.Timeout > c.cfg.MaxTimeout):
		return noProducer, fmt.Errorf("the transaction timeout is %v, but must be above 0 and at most %v (transaction.max.timeout.ms): %w",
			r.Timeout, c.cfg.MaxTimeout, kerr.InvalidTransactionTimeout)
	}
	p, err := c.find(r.TransactionalID)
	if err != nil {
		return noProducer, err
	}
	out, err := p.updateForClient(ctx, r.TransactionalID, func(t *Transaction, newID int64, now time.Time) (outcome, error) {
		return decideInit(t, initRequest{
			timeout: r.Timeout, expectedID: r.ProducerID, expectedEpoch: r.ProducerEpoch,
			newID: newID, serverVersion: c.cfg.TransactionVersion(), now: now,
		})
	})
	if err == nil {
		err = out.err
	}
	if err != nil {
		return noProducer, fencedErrorFor(4, r.Version, err)
	}
	return ProducerIDAndEpoch{out.producerID, out.producerEpoch}, nil
}

// EndTxnRequest holds the fields of an EndTxn request.
type EndTxnRequest struct {
	TransactionalID string
	ProducerID      int64
	ProducerEpoch   int16
	Commit          bool // false to abort
	Version         int16
}

// EndTxn commits or aborts the open transaction. It returns once the decision is committed to the log; the markers are
// written afterward. From v5 on, it returns the producer id and epoch for the next transaction (KIP-890); before v5,
// both are -1.
//
// Errors: InvalidRequest, InvalidProducerIDMapping, ProducerFenced
// (InvalidProducerEpoch below v2), InvalidTxnState, ConcurrentTransactions, and
// those of finding the coordinator.
func (c *Coordinator) EndTxn(ctx context.Context, r EndTxnRequest) (next ProducerIDAndEpoch, err error) {
	end := "abort"
	if r.Commit {
		end = "commit"
	}
	defer func() {
		c.emitRefusal(ctx, r.TransactionalID, ProducerIDAndEpoch{r.ProducerID, r.ProducerEpoch}, end, err)
	}()
	p, err := c.find(r.TransactionalID)
	if err != nil {
		return noProducer, err
	}
	clientVersion := TV0
	if r.Version > 4 {
		clientVersion = TV2
	}
	out, err := p.updateForClient(ctx, r.TransactionalID, func(t *Transaction, newID int64, now time.Time) (outcome, error) {
		return decideEnd(t, endRequest{
			producerID: r.ProducerID, producerEpoch: r.ProducerEpoch, commit: r.Commit,
			newID: newID, clientVersion: clientVersion, now: now,
		})
	})
	if err != nil {
		return noProducer, fencedErrorFor(2, r.Version, err)
	}
	return ProducerIDAndEpoch{out.producerID, out.producerEpoch}, nil
}

// updateForClient applies decide to the state of a transactional id for a client's request, stores the change and
// returns the outcome. It waits only a limited time for another change of the same id or for a loading coordinator, and
// converts errors to those that a transactional client understands.
func (p *partition) updateForClient(ctx context.Context, id string, decide decider) (outcome, error) {
	bound, cancel := p.withMaxWait(ctx)
	defer cancel()
	out, err := p.update(bound, id, decide)
	return out, wireError(ctx, bound, err)
}

func (p *partition) withMaxWait(ctx context.Context) (context.Context, context.CancelFunc) {
	wait := markerWait
	if !p.shard.Ready() {
		wait += loadWait
	}
	return context.WithTimeout(ctx, wait)
}

// wireError converts an error of reading or writing __transaction_state into one that a transactional client
// understands, as Kafka's TransactionStateManager does; other errors and nil are returned unchanged. ctx is the
// request's context, and bound is the derived context with the wait limit, whose expiry becomes ConcurrentTransactions.
func wireError(ctx, bound context.Context, err error) error {
	if err == nil {
		return nil
	}
	var code *kerr.Error
	switch {
	case ctx.Err() != nil && !errors.As(err, &code): // the request may come from another broker, which passes the code on
		return fmt.Errorf("%w: %w", err, kerr.CoordinatorNotAvailable)
	case errors.Is(err, shard.ErrBusy), bound.Err() != nil && !errors.As(err, &code):
		return fmt.Errorf("another request for this transactional id is in progress: %w: %w", err, kerr.ConcurrentTransactions)
	case errors.Is(err, kerr.NotEnoughReplicas), errors.Is(err, kerr.NotEnoughReplicasAfterAppend),
		errors.Is(err, kerr.RequestTimedOut), errors.Is(err, kerr.UnknownTopicOrPartition):
		return fmt.Errorf("the state of the transaction could not be stored (%v): %w", err, kerr.CoordinatorNotAvailable)
	case errors.Is(err, kerr.NotLeaderForPartition), errors.Is(err, kerr.KafkaStorageError):
		return fmt.Errorf("the state of the transaction could not be stored (%v): %w", err, kerr.NotCoordinator)
	case errors.Is(err, kerr.MessageTooLarge):
		return withCode(err, kerr.UnknownServerError)
	}
	return err
}

// fencedErrorFor translates ProducerFenced to InvalidProducerEpoch if the request's version is below since, the first
// version that supports ProducerFenced (KIP-588). It returns other errors unchanged.
func fencedErrorFor(since, version int16, err error) error {
	if version < since && errors.Is(err, kerr.ProducerFenced) {
		return withCode(err, kerr.InvalidProducerEpoch)
	}
	return err
}

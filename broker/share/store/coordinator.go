package store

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

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
)

// Config configures a Coordinator. Zero values select Kafka's defaults.
type Config struct {
	// Partitions returns the number of partitions of __share_group_state. If nil, it is 50
	// (share.coordinator.state.topic.num.partitions).
	Partitions func() int32
	// Deleted reports whether a topic id belongs to a deleted topic. If nil, no topic counts as deleted.
	Deleted func(topicID [16]byte) bool
	// UpdatesPerSnapshot is the number of updates of a partition that are stored before its whole state is stored again.
	// Zero means 500, and a negative value means none (share.coordinator.snapshot.update.records.per.snapshot).
	UpdatesPerSnapshot int
	PruneInterval      time.Duration // 5 min if zero (share.coordinator.state.topic.prune.interval.ms)
	Logger             *slog.Logger  // nil discards the log
	// Resume is called regularly with the partitions whose records wait for their dead letters. It may be nil.
	Resume func(ctx context.Context, keys []delivery.Key)
	// Dropped is called with such records when a request has deleted or replaced their state. It may be nil.
	Dropped func(r Request, dropped []delivery.Batch)
}

func (c Config) withDefaults() Config {
	if c.Partitions == nil {
		c.Partitions = func() int32 { return 50 }
	}
	if c.Deleted == nil {
		c.Deleted = func([16]byte) bool { return false }
	}
	if c.Resume == nil {
		c.Resume = func(context.Context, []delivery.Key) {}
	}
	c.UpdatesPerSnapshot = cmp.Or(c.UpdatesPerSnapshot, 500)
	c.PruneInterval = cmp.Or(c.PruneInterval, 5*time.Minute)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return c
}

// A Kind is the operation of a request. share.Store describes each.
type Kind int8

// The kinds of requests.
const (
	Initialize Kind = iota
	Read
	Write
	Delete
	Summary
	rewrite // stores the whole state again, so that older records can be deleted
	Reset
	Forget
)

// A Request is a call of share.Store as the coordinator receives it, possibly from another node. Initialize and Reset
// use Created, StateEpoch and Start of the update; Delete uses Created; Read uses LeaderEpoch; Write and Forget use all
// fields.
type Request struct {
	Kind Kind
	Key  delivery.Key
	delivery.Update
	// WithBatches makes a Summary include the batches.
	WithBatches bool `json:",omitempty"`
}

// A Coordinator serves the partitions in share groups whose __share_group_state partition this node leads. All methods
// may be called concurrently; the requests for one partition in one group are serialized.
type Coordinator struct {
	cfg    Config
	ctx    context.Context // context of the background goroutines
	cancel context.CancelFunc
	starts sync.Once
	resume chan struct{} // signaled when records may be waiting for dead letters
	tasks  sync.WaitGroup

	mu         sync.RWMutex // guards the fields below
	partitions map[int32]*partition
	closed     bool
}

// A partition is the coordinator of one __share_group_state partition on this node, through all its leaderships.
type partition struct {
	shard         *shard.Shard[*view]
	logger        *slog.Logger
	deleteRecords DeleteRecords
	snapshotAfter int                             // number of updates between snapshots
	dropped       func(Request, []delivery.Batch) // may be nil
}

// DeleteRecords advances the log start offset of a partition to before, and returns the new log start offset.
type DeleteRecords func(ctx context.Context, before int64) (int64, error)

// New returns a share coordinator that leads no partitions. It starts no goroutines until Lead is called.
func New(cfg Config) *Coordinator {
	c := &Coordinator{cfg: cfg.withDefaults(), resume: make(chan struct{}, 1), partitions: map[int32]*partition{}}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Lead serves a partition of __share_group_state whenever this node leads it. It is called once per replica on this node; the
// shard follows its leadership.
func (c *Coordinator) Lead(number int32, p shard.Partition, deleteRecords DeleteRecords) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.partitions[number] != nil {
		return
	}
	logger := c.cfg.Logger.With("share_coordinator_partition", number)
	c.partitions[number] = &partition{
		shard:         shard.Open(c.ctx, p, c.newView, shard.Options[*view]{LimitCommits: true, Logger: logger}),
		logger:        logger,
		deleteRecords: deleteRecords,
		snapshotAfter: c.cfg.UpdatesPerSnapshot,
		dropped:       c.cfg.Dropped,
	}
	c.starts.Do(func() {
		c.tasks.Go(c.pruneRegularly)
		c.tasks.Go(c.resumeArchiving)
	})
}

// Resign stops serving a partition whose replica is leaving this node, and waits for operations in progress.
func (c *Coordinator) Resign(number int32) {
	c.mu.Lock()
	p := c.partitions[number]
	delete(c.partitions, number)
	c.mu.Unlock()
	if p != nil {
		p.shard.Close()
	}
}

// Close stops serving and waits for every goroutine.
func (c *Coordinator) Close() {
	c.mu.Lock()
	all := c.partitions
	c.partitions, c.closed = map[int32]*partition{}, true
	c.mu.Unlock()
	c.cancel()
	for _, p := range all {
		p.shard.Close()
	}
	c.tasks.Wait()
}

// Partition returns the partition of __share_group_state that holds the state for key.
func (c *Coordinator) Partition(key delivery.Key) int32 {
	return shard.PartitionFor(key.String(), c.cfg.Partitions())
}

// Do executes a request to read or change the stored state of a share partition. Only Read and Summary return a state.
//
// Errors: those of share.Store; NotCoordinator, CoordinatorLoadInProgress and other transient errors while a coordinator moves.
func (c *Coordinator) Do(ctx context.Context, r Request) (delivery.Snapshot, error) {
	name := r.Key.String()
	p, err := c.find(name)
	if err != nil {
		return delivery.Snapshot{}, err
	}
	if r.Kind != Delete && r.Kind != Summary && c.cfg.Deleted(r.Key.Topic) {
		return delivery.Snapshot{}, fmt.Errorf("the topic of %s was deleted: %w", name, kerr.UnknownTopicOrPartition)
	}
	if r.Kind != Summary {
		return p.update(ctx, name, r)
	}
	var resp delivery.Snapshot
	err = p.shard.Answer(ctx, func(v *view) {
		resp = v.summary(r.Key)
		if e := v.entries[r.Key]; e != nil && r.WithBatches {
			resp.Batches = e.copied().Batches
		}
	})
	return resp, err
}

// find returns the local __share_group_state partition that serves the key whose string form is name. It returns
// NotCoordinator if there is none, and InvalidRequest if name is too long.
func (c *Coordinator) find(name string) (*partition, error) {
	if len(name) > math.MaxInt16 { // a longer group id does not fit into a record's key
		return nil, fmt.Errorf("the group id is too long for the state of a share group: %w", kerr.InvalidRequest)
	}
	number := shard.PartitionFor(name, c.cfg.Partitions())
	c.mu.RLock()
	defer c.mu.RUnlock()
	if p := c.partitions[number]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("this broker does not lead partition %d of __share_group_state: %w", number, kerr.NotCoordinator)
}

// update validates r against the share partition's state and stores the resulting change, if any. name is
// r.Key.String(). For a Read, it returns the state.
func (p *partition) update(ctx context.Context, name string, r Request) (resp delivery.Snapshot, err error) {
	var dropped []delivery.Batch
	_, err = p.shard.Update(ctx, name, func(v *view, _ int32) (shard.Write, error) {
		if ctx.Err() != nil { // the caller has given up
			return shard.Write{}, context.Cause(ctx)
		}
		e := v.entries[r.Key]
		change, err := decide(e, r, p.snapshotAfter, time.Now().UnixMilli())
		if err != nil {
			return shard.Write{}, err
		}
		if r.Kind == Read {
			resp = e.copied()
			resp.LeaderEpoch = r.LeaderEpoch
		}
		if change == nil {
			return shard.Write{}, nil
		}
		dropped = e.droppedBy(r.Kind)
		limited := r.Kind == Initialize || r.Kind == Reset || r.Kind == Write
		return shard.Write{Records: []record.Record{change.encode(time.Now())}, Limited: limited}, nil
	})
	if errors.Is(err, kerr.MessageTooLarge) { // nothing was stored or dropped
		p.logger.Warn("a change of a share group's state is too large", "key", name, "error", *protocol.Message(err))
		return delivery.Snapshot{}, err
	}
	if len(dropped) > 0 && p.dropped != nil { // also after an error, because the change may be stored
		p.dropped(r, dropped)
	}
	if err != nil {
		return delivery.Snapshot{}, err
	}
	return resp, nil
}

package replication

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/lease"
	"github.com/oncelog/oncelog/protocol/record"
)

// A PartitionID identifies a partition for ever: a topic that is created again under an
// old name has another id.
type PartitionID struct {
	TopicID   [16]byte
	Partition int32
}

// String is the name of the partition's folder: the topic id as hex, a dash,
// the partition.
func (id PartitionID) String() string {
	return hex.EncodeToString(id.TopicID[:]) + "-" + strconv.Itoa(int(id.Partition))
}

// A Spec is what OpenPartition needs to know.
type Spec struct {
	ID     PartitionID
	Topic  string  // for messages
	Voters []int32 // first members of the group
	Log    log.Config
	// Joins says that the group exists already: its leader adds this node (see
	// AddObserver) and sends it the log, which is empty at first.
	Joins bool
	// Existed says that the partition may be older than this start of the node. If the
	// node then has nothing of it, the replica has lost its data (see
	// forgetful.go).
	Existed bool
	// Replicas lists the nodes that hold the partition according to the cluster's metadata, the
	// preferred leader first; SetPreferred updates it. A replica that may have lost entries asks
	// them. Nil: the group founds a cluster, so empty founders wait only 5 s for a missing one.
	Replicas []int32
	// Recovery says which unclean recovery the group last went through.
	Recovery Recovery
	// OnDemand lets the partition do without a log and a group until it is used, if this
	// node is its only replica (see founding.go).
	OnDemand bool
	// Sync has appends synced before they are answered, whatever Config.Fsync says.
	Sync bool
	// Prompt tells followers of a commit at once, or within 50 ms. It costs 20 requests a
	// second, so only a few groups should have it.
	Prompt bool
}

// A Leadership says who leads a partition.
type Leadership struct {
	Leader int32 // node id, -1: unknown
	Epoch  int32 // the leader's term
	Ready  bool  // this replica leads and an entry of its own term is committed
	// Stranded: this replica led in Epoch and lost contact with a majority, but knows of
	// no newer term. It refuses appends, and still serves reads of what is committed.
	Stranded bool
}

// Serving is the leader's node id. It is -1 while the leader is stranded: it can commit
// nothing.
func (l Leadership) Serving() int32 {
	if l.Stranded {
		return -1
	}
	return l.Leader
}

// A Partition is one replica of one topic partition.
//
// Appends go through proposer, which also publishes the view. Readers load the view and
// take no lock. A disk error ends the Raft group; reopenLog then starts another.
type Partition struct {
	node     *Node
	id       PartitionID
	topic    string
	dir      string
	logger   *slog.Logger
	proposer proposer
	voters   []int32             // first members; later Raft's configuration counts
	existed  bool                // Spec.Existed
	recovery Recovery            // Spec.Recovery
	sync     bool                // Spec.Sync
	prompt   bool                // Spec.Prompt
	queue    *semaphore.Weighted // bytes of appends under way

	// Only the goroutine that opens the group uses these.
	joins           bool   // Spec.Joins, or the voters have changed since
	rewriteUnsynced bool   // log.Options.RewriteUnsynced of the next time the log is opened
	logClosed       bool   // the group's log is closed, because the partition is offline
	lastIndexBefore uint64 // last index before the disk failed
	lostEntries     bool   // the log lacks entries that this replica had acknowledged

	unfounded atomic.Bool             // it was never used and has no group; see founding.go
	empty     atomic.Pointer[log.Log] // what readers see meanwhile, once one has asked

	group             atomic.Pointer[group] // nil while unfounded
	config            atomic.Pointer[log.Config]
	piecesReadAt      atomic.Int64 // when a follower last read a piece of a compacted log, ns
	leaderConfirmedAt atomic.Int64 // when the leader last answered that it leads, ns

	handedOverAt    atomic.Int64            // when this replica last handed over the leadership, ns
	changingVoters  atomic.Bool             // SetVoters is running
	changingMembers atomic.Int32            // calls that change the members; appends then go through Raft
	preferred       atomic.Pointer[[]int32] // nil: raft's order

	closing chan struct{} // closed when the partition closes
	tasks   sync.WaitGroup

	mu       sync.Mutex    // guards the fields below
	closed   bool          // startTask starts nothing any more
	founding *founding     // under way
	flushing bool          // a task syncs every flush.ms
	reflush  chan struct{} // one message when flush.ms changed
	failed   time.Time     // when the disk last failed
	backoff  time.Duration
}

// An Append is one record batch and the conditions under which it may be appended.
type Append struct {
	Batch       record.Batch // the caller must not touch it until Append returns; base offset and leader epoch are patched in place
	Lease       *lease.Lease // keeps the memory of Batch, so that followers are sent the batch from there; nil: it is read from the log
	Acks        int16        // 0, 1: stored here; -1: committed
	MinInSync   int16        // min.insync.replicas; more than there are voters counts as all of them
	Guard       *Guard       // from GuardFrom, for a batch that opens a transaction here; see there
	Epoch       int32        // above 0: refused unless this node leads in exactly this leader epoch
	TV2         bool         // transactional, by Produce 12 or newer
	Coordinator bool         // written by a coordinator for a client: no sequence
	Deadline    time.Time    // ends the wait for the commit; the batch is stored also if it has passed already; zero: none
	Event       *event.Event // describes who sent the batch; Append completes and emits it; nil: no event
}

// Appended is where a batch is.
type Appended struct {
	BaseOffset     int64
	LogAppendTime  int64 // ms, -1 for batches that carry their producer's time
	LogStartOffset int64
	Duplicate      bool // the batch was in the log already
}

// syncsAlways says whether appends are synced before they are answered.
func (p *Partition) syncsAlways() bool { return p.sync || p.node.cfg.Fsync == FsyncAlways }

// ID is the partition's identity.
func (p *Partition) ID() PartitionID { return p.id }

// Topic is the topic's name.
func (p *Partition) Topic() string { return p.topic }

// Log is the partition's log. A disk error replaces it: call Log again for each use.
func (p *Partition) Log() *log.Log {
	if g := p.group.Load(); g != nil {
		return g.log
	}
	return p.emptyLog()
}

// Leadership is who leads, as far as this replica knows.
func (p *Partition) Leadership() Leadership { return p.proposer.view.Load().leadership }

// HighWatermark is the end of what is committed. It never falls.
func (p *Partition) HighWatermark() int64 { return p.proposer.view.Load().highWatermark }

// LastStableOffset is the end of what read_committed consumers may read: no transaction
// before it is open, or ended by a marker that is not committed yet.
func (p *Partition) LastStableOffset() int64 { return p.proposer.view.Load().lastStable }

// StartOffset is the log start offset.
func (p *Partition) StartOffset() int64 { return p.Log().StartOffset() }

// EndOffset is the log end offset.
func (p *Partition) EndOffset() int64 { return p.Log().EndOffset() }

// CommittedEnd waits until all that the log holds now is committed, and returns the offset behind that. When ctx
// ends before, it returns the high watermark.
func (p *Partition) CommittedEnd(ctx context.Context) int64 {
	end := p.EndOffset()
	for {
		moved := p.Moved()
		if done := p.HighWatermark(); done >= end || ctx.Err() != nil {
			return min(done, end)
		}
		select {
		case <-moved:
		case <-p.closing:
			return p.HighWatermark()
		case <-ctx.Done():
		}
	}
}

// Moved returns a channel that is closed when the high watermark, the last stable offset
// or the leadership next changes, and when the partition closes. Call it first, then look
// at what you wait for, then wait.
func (p *Partition) Moved() <-chan struct{} { return p.proposer.nextMove() }

// WaitReady returns when this replica leads and may serve.
func (p *Partition) WaitReady(ctx context.Context) error {
	return p.awaitLeadership(ctx, "leadership", func(l Leadership) bool { return l.Ready })
}

// WaitLed returns when a replica leads and may serve, this one or another.
func (p *Partition) WaitLed(ctx context.Context) error {
	return p.awaitLeadership(ctx, "a leader", func(l Leadership) bool {
		return l.Ready || l.Leader >= 0 && l.Leader != p.node.cfg.NodeID
	})
}

// awaitLeadership waits until the leadership is as wanted.
func (p *Partition) awaitLeadership(ctx context.Context, what string, wanted func(Leadership) bool) error {
	for {
		moved := p.Moved()
		if wanted(p.Leadership()) {
			return nil
		}
		select {
		case <-moved:
		case <-p.closing:
			return ErrClosed
		case <-ctx.Done():
			return fmt.Errorf("wait for %s of %s-%d: %w", what, p.topic, p.id.Partition, ctx.Err())
		}
	}
}

// Voters are the nodes that decide.
func (p *Partition) Voters() []int32 {
	g := p.group.Load()
	if g == nil {
		return slices.Clone(p.voters)
	}
	return votersOf(g.raft.GetConfiguration().Configuration())
}

// SetConfig changes the topic's settings.
func (p *Partition) SetConfig(c log.Config) {
	p.applyConfig(c)
	p.Log().SetConfig(c)
}

// Append stores a batch and waits as its acks demand. A duplicate waits like the original
// batch did: until it is committed it could still be truncated.
//
// Errors: NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS before it is stored and
// NOT_ENOUGH_REPLICAS_AFTER_APPEND after, REQUEST_TIMED_OUT when ctx ends or the deadline
// passes, OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE,
// KAFKA_STORAGE_ERROR, ErrGuardGone. With ErrRefused it is certain that the batch is not
// stored.
func (p *Partition) Append(ctx context.Context, a Append) (Appended, error) {
	if err := p.found(ctx); err != nil {
		return Appended{}, refusedError{err}
	}
	q, err := p.newProposal(ctx, a)
	if err != nil {
		return Appended{}, refusedError{err}
	}
	q.deadline = a.Deadline
	if err := p.propose(ctx, q); err != nil {
		return Appended{}, err
	}
	if a.Acks != -1 && p.ConfirmFenced(ctx) { // with acks 0 or 1 another leader may have been elected before it was stored
		return Appended{}, fmt.Errorf("%w: %w", errFenced, kerr.NotLeaderForPartition)
	}
	return p.appendResult(q), nil
}

// newProposal checks an append and makes a proposal of it.
func (p *Partition) newProposal(ctx context.Context, a Append) (*proposal, error) {
	if _, err := record.Peek(a.Batch); err != nil {
		return nil, fmt.Errorf("%w: %w", err, kerr.CorruptMessage)
	}
	if l := p.Leadership(); (l.Ready || l.Stranded) && p.ConfirmFenced(ctx) { // a leader without its majority refuses at once
		return nil, fmt.Errorf("%w: %w", errFenced, kerr.NotEnoughReplicas)
	}
	need, err := p.checkInSync(a)
	if err != nil {
		return nil, err
	}
	q := &proposal{
		kind: log.KindBatch, data: a.Batch, lease: a.Lease, acks: a.Acks, minInSync: need, epoch: a.Epoch, guard: a.Guard, appendTime: -1,
		info: log.ProduceInfo{Coordinator: a.Coordinator, TV2: a.TV2}, event: a.Event,
		wake: make(chan struct{}, 1),
	}
	if a.Batch.LogAppendTime() {
		q.appendTime = a.Batch.MaxTimestamp()
	}
	return q, nil
}

func (p *Partition) appendResult(q *proposal) Appended {
	duplicate := q.outcome == duplicate || q.outcome == duplicateInRound
	return Appended{BaseOffset: q.base, LogAppendTime: q.appendTime, LogStartOffset: p.StartOffset(), Duplicate: duplicate}
}

// propose queues a proposal and waits for its answer. It waits first if too many bytes are
// queued.
func (p *Partition) propose(ctx context.Context, q *proposal) error {
	if err := p.found(ctx); err != nil {
		return refusedError{err}
	}
	size := min(int64(len(q.data)), maxQueuedBytes)
	if err := p.acquireQueueBytes(ctx, size, q.deadline); err != nil {
		return refusedError{fmt.Errorf("%w: %w", err, kerr.RequestTimedOut)}
	}
	defer p.queue.Release(size)
	p.proposer.submit(q)
	p.proposer.await(ctx, q)
	return q.err
}

// acquireQueueBytes waits until there is room for size more queued bytes.
func (p *Partition) acquireQueueBytes(ctx context.Context, size int64, deadline time.Time) error {
	if ctx.Err() == nil && p.queue.TryAcquire(size) {
		return nil
	}
	if !deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	return p.queue.Acquire(ctx, size)
}

// AppendMarker writes a transaction marker and returns once it is committed. If the
// partition's producer state shows that the marker was written before, nothing is
// appended.
//
// Errors: as Append, and TRANSACTION_COORDINATOR_FENCED.
func (p *Partition) AppendMarker(ctx context.Context, m log.Marker) error {
	control := record.Control{Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch}
	batch := record.NewMarker(m.ProducerID, m.Epoch, control, time.Now().UnixMilli())
	return p.propose(ctx, &proposal{kind: log.KindBatch, data: batch, marker: &m, acks: -1, wake: make(chan struct{}, 1)})
}

// DeleteRecords raises the log start offset to offset, or to the high
// watermark for -1, on all replicas, and returns the new one.
//
// Errors: POLICY_VIOLATION when the topic's policy lacks delete,
// OFFSET_OUT_OF_RANGE, those of Append. Source: Kafka's ReplicaManager.deleteRecords.
func (p *Partition) DeleteRecords(ctx context.Context, offset int64) (lowWatermark int64, err error) {
	if !p.Log().Config().CleanupDelete {
		return -1, fmt.Errorf("delete records of %s: cleanup.policy lacks delete: %w", p.topic, kerr.PolicyViolation)
	}
	if !p.Leadership().Ready {
		return -1, errNotLeader
	}
	hw := p.HighWatermark()
	if offset == -1 {
		offset = hw
	}
	if offset < 0 || offset > hw {
		return -1, fmt.Errorf("delete records before offset %d, high watermark is %d: %w", offset, hw, kerr.OffsetOutOfRange)
	}
	if offset > p.StartOffset() {
		if err := p.raiseStart(ctx, offset); err != nil {
			return -1, err
		}
	}
	return p.StartOffset(), nil
}

// raiseStart raises the log start offset on all replicas and waits until it is applied
// here.
func (p *Partition) raiseStart(ctx context.Context, offset int64) error {
	return p.propose(ctx, &proposal{kind: log.KindLogStart, data: log.LogStartPayload(offset), acks: -1, wake: make(chan struct{}, 1)})
}

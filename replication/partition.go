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

	"github.com/oncelog/oncelog/internal/lease"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
)

// A PartitionID identifies a partition permanently. A topic that is created again under an old name has a different id.
type PartitionID struct {
	TopicID   [16]byte
	Partition int32
}

// String returns the name of the partition's directory: the topic id in hex, a dash and the partition number.
func (id PartitionID) String() string {
	return hex.EncodeToString(id.TopicID[:]) + "-" + strconv.Itoa(int(id.Partition))
}

// A Spec holds the parameters of OpenPartition.
type Spec struct {
	ID     PartitionID
	Topic  string  // for messages
	Voters []int32 // initial members of the group
	Log    log.Config
	// Joins means that the group already exists. Its leader adds this node (see AddObserver) and replicates the log to it;
	// the local log starts empty.
	Joins bool
	// Existed means that the partition may be older than the node's disk. If the node then has no data for it, the
	// replica has lost its data (see forgetful.go).
	Existed bool
	// LostTerm is an upper bound of the terms that this node may have stored on an earlier disk, or 0. If too few other
	// replicas remember the group's term, the group continues above LostTerm, so that its leader epoch does not fall.
	LostTerm uint64
	// FirstEpoch is the lowest leader epoch of the partition. Values below FirstLeaderEpoch have no effect.
	FirstEpoch int32
	// Replicas lists the nodes that hold the partition according to the cluster's metadata, the preferred leader first;
	// SetPreferred updates it. A replica that may have lost entries queries them. It is nil for the metadata's own group.
	Replicas []int32
	// Recovery identifies the group's most recent unclean recovery.
	Recovery Recovery
	// OnDemand defers the creation of the log and the group until the partition is used, if this node is its only replica
	// (see founding.go).
	OnDemand bool
	// Sync makes appends durable before they are acknowledged, regardless of Config.Fsync.
	Sync bool
	// Prompt makes the leader notify followers of a commit immediately, or within 50 ms. It costs 20 requests per second,
	// so only a few groups should set it.
	Prompt bool
}

// A Leadership describes the leader of a partition.
type Leadership struct {
	Leader int32 // node id; -1 if unknown
	Epoch  int32 // the leader's term
	Ready  bool  // this replica leads and an entry of its own term is committed
	// Stranded means that this replica led in Epoch and lost contact with a majority, but knows of no newer term. It
	// rejects appends, and still serves reads of committed records.
	Stranded bool
}

// Serving returns the leader's node id, or -1 if the leader is unknown or stranded (cut off from its majority). A
// stranded leader can commit nothing.
func (l Leadership) Serving() int32 {
	if l.Stranded {
		return -1
	}
	return l.Leader
}

// A Partition is one replica of one topic partition.
//
// Appends go through proposer, which also publishes the view. Readers load the view without locking. A disk error ends
// the group; reopenLog then starts another.
type Partition struct {
	node     *Node
	id       PartitionID
	topic    string
	dir      string
	logger   *slog.Logger
	proposer proposer
	voters   []int32 // initial members; Raft's configuration supersedes them
	existed  bool    // Spec.Existed
	lostTerm uint64  // Spec.LostTerm

	firstEpoch int32 // Spec.FirstEpoch

	recovery Recovery            // Spec.Recovery
	sync     bool                // Spec.Sync
	prompt   bool                // Spec.Prompt
	queue    *semaphore.Weighted // limits the bytes of pending appends

	// Only the goroutine that opens the group uses these.
	joins           bool   // Spec.Joins, or the voters have changed since
	rewriteUnsynced bool   // log.Options.RewriteUnsynced for the next open of the log
	logClosed       bool   // the group's log is closed, because the partition is offline
	lastIndexBefore uint64 // last index before the disk failed
	lostEntries     bool   // the log lacks entries that this replica had acknowledged

	unfounded atomic.Bool             // it was never used and has no group; see founding.go
	empty     atomic.Pointer[log.Log] // the log that readers see until then; created on first use

	group             atomic.Pointer[group] // nil while unfounded
	config            atomic.Pointer[log.Config]
	piecesReadAt      instant // when a follower last read a piece of a compacted log
	leaderConfirmedAt instant // when the leader last confirmed that it leads

	changingVoters atomic.Bool             // SetVoters is running
	keepsRaft      atomic.Bool             // even an only member runs Raft, as for a change of members
	preferred      atomic.Pointer[[]int32] // if nil, Raft's order applies

	closing chan struct{} // closed when the partition closes
	tasks   sync.WaitGroup

	mu       sync.Mutex    // guards the fields below
	closed   bool          // startTask starts no more tasks
	founding *founding     // the founding in progress, or nil
	flushing bool          // a task syncs every flush.ms
	reflush  chan struct{} // signaled when flush.ms changes
	failed   time.Time     // when the disk last failed
	backoff  time.Duration
}

// An Append is one record batch and the conditions under which it may be appended.
type Append struct {
	Batch       record.Batch // the caller must not touch it until Append returns; base offset and leader epoch are patched in place
	Lease       *lease.Lease // keeps the memory of Batch valid, so that it is sent to followers from there; if nil, it is read from the log
	Acks        int16        // 0 or 1 waits until it is stored here, -1 until it is committed
	MinInSync   int16        // min.insync.replicas; capped at the number of voters
	Guard       *Guard       // from GuardFrom, for a batch that opens a transaction in this partition
	Epoch       int32        // if positive, the batch is rejected unless this node leads in exactly this leader epoch
	TV2         bool         // transactional, sent with Produce 12 or newer
	Coordinator bool         // written by a coordinator for a client, and so without a sequence
	Deadline    time.Time    // if not zero, ends the wait for the commit; the batch is stored even if it has already passed
	Event       *event.Event // describes the sender; Append completes and emits it, unless it is nil
	// Timeout, if positive, is used instead of Deadline. It begins when the batch is stored here, so it does not count
	// this node's own disk. The batch is rejected if it has waited that long for a leadership transfer.
	Timeout time.Duration
}

// Appended is the result of a successful Append.
type Appended struct {
	BaseOffset     int64
	LogAppendTime  int64 // in ms; -1 for batches with their producer's timestamps
	LogStartOffset int64
	Duplicate      bool // the batch was in the log already
}

// syncsAlways reports whether appends are synced to disk before they are acknowledged.
func (p *Partition) syncsAlways() bool { return p.sync || p.node.cfg.Fsync == FsyncAlways }

// ID returns the partition's id.
func (p *Partition) ID() PartitionID { return p.id }

// Topic returns the name of the partition's topic.
func (p *Partition) Topic() string { return p.topic }

// Log returns the partition's log. A disk error replaces the log, so call Log again for each use.
func (p *Partition) Log() *log.Log {
	if g := p.group.Load(); g != nil {
		return g.log
	}
	return p.emptyLog()
}

// Leadership returns the partition's leader and epoch, as far as this replica knows them.
func (p *Partition) Leadership() Leadership { return p.proposer.view.Load().leadership }

// HighWatermark returns the offset after the last committed record. It decreases only if a disk error has cost this
// replica committed records.
func (p *Partition) HighWatermark() int64 { return p.proposer.view.Load().highWatermark }

// LastStableOffset returns the offset up to which read_committed consumers may read. No transaction before it is open,
// or ended by a marker that is not committed yet.
func (p *Partition) LastStableOffset() int64 { return p.proposer.view.Load().lastStable }

// StartOffset returns the log start offset.
func (p *Partition) StartOffset() int64 { return p.Log().StartOffset() }

// EndOffset returns the log end offset.
func (p *Partition) EndOffset() int64 { return p.Log().EndOffset() }

// CommittedEnd blocks until everything now in the log is committed, and returns the log end offset as of the call. If
// ctx is done or the partition closes first, it returns the high watermark.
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

// Moved returns a channel that is closed when the high watermark, the last stable offset or the leadership next
// changes, or when the partition closes. To miss no change, call Moved first, then check the condition, then wait.
func (p *Partition) Moved() <-chan struct{} { return p.proposer.nextMove() }

// WaitReady blocks until this replica is the leader and may serve. It returns an error if ctx is done or the partition
// closes first.
func (p *Partition) WaitReady(ctx context.Context) error {
	return p.awaitLeadership(ctx, "leadership", func(l Leadership) bool { return l.Ready })
}

// WaitLed blocks until this replica is the ready leader or knows that another replica leads. It returns an error if ctx
// is done or the partition closes first.
func (p *Partition) WaitLed(ctx context.Context) error {
	return p.awaitLeadership(ctx, "a leader", func(l Leadership) bool {
		return l.Ready || l.Leader >= 0 && l.Leader != p.node.cfg.NodeID
	})
}

// WaitChange blocks until the partition's leadership differs from seen. It returns an error if ctx is done or the partition
// closes first.
func (p *Partition) WaitChange(ctx context.Context, seen Leadership) error {
	return p.awaitLeadership(ctx, "another leadership", func(l Leadership) bool { return l != seen })
}

// awaitLeadership blocks until wanted returns true for the partition's leadership, ctx is done or the partition closes.
// what names the condition in the error message.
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

// Voters returns the node ids of the group's voters, according to the newest Raft configuration.
func (p *Partition) Voters() []int32 {
	g := p.group.Load()
	if g == nil {
		return slices.Clone(p.voters)
	}
	return g.voters()
}

// SetConfig applies the topic settings c to this replica and its log.
func (p *Partition) SetConfig(c log.Config) {
	p.applyConfig(c)
	p.Log().SetConfig(c)
}

// Append stores a batch on the leader and waits as long as its acks require. A duplicate waits as the original batch
// did, because that can still be truncated until it is committed.
//
// A batch that the store has accepted cannot be canceled. So after an error, the batch is either in
// the log already, or will never be there.
//
// Errors: NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS, REQUEST_TIMED_OUT when ctx ends or the deadline passes,
// OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, KAFKA_STORAGE_ERROR, ErrGuardGone. With
// ErrRefused it is certain that the batch is not stored.
func (p *Partition) Append(ctx context.Context, a Append) (Appended, error) {
	if err := p.found(ctx); err != nil {
		return Appended{}, refusedError{err}
	}
	q, err := p.newProposal(ctx, a)
	if err != nil {
		return Appended{}, refusedError{err}
	}
	q.deadline, q.timeout = a.Deadline, a.Timeout
	if a.Timeout > 0 {
		q.deadline = time.Now().Add(a.Timeout)
	}
	if err := p.propose(ctx, q); err != nil {
		return Appended{}, err
	}
	if a.Acks != -1 && p.ConfirmFenced(ctx) { // with acks 0 or 1, another leader may have been elected before the batch was stored
		return Appended{}, fmt.Errorf("%w: %w", errFenced, kerr.NotLeaderForPartition)
	}
	return p.appendResult(q), nil
}

// newProposal checks that the batch of a is well-formed, that the leader has its majority and that enough replicas are
// in sync, and returns a proposal for the batch.
func (p *Partition) newProposal(ctx context.Context, a Append) (*proposal, error) {
	if _, err := record.Peek(a.Batch); err != nil {
		return nil, fmt.Errorf("%w: %w", err, kerr.CorruptMessage)
	}
	if l := p.Leadership(); (l.Ready || l.Stranded) && p.ConfirmFenced(ctx) { // a leader without its majority rejects immediately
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

// propose queues q for appending, blocks until it completes, and returns its error. If too many bytes are queued, it
// first waits for capacity.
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

// acquireQueueBytes reserves size bytes in the partition's append queue. It blocks until there is capacity, ctx is done
// or a nonzero deadline passes. The caller must release them.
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
// partition's producer state shows that the marker was written before, only an entry
// without offsets is appended.
//
// If admit is not nil, it is called with the leader epoch when the marker takes its place among the appends, and its error
// rejects the marker. No append can overtake a marker that it has admitted. It must not block.
//
// Errors: those of Append and admit, and TRANSACTION_COORDINATOR_FENCED.
func (p *Partition) AppendMarker(ctx context.Context, m log.Marker, admit func(leaderEpoch int32) error) error {
	control := record.Control{Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch}
	batch := record.NewMarker(m.ProducerID, m.Epoch, control, time.Now().UnixMilli())
	return p.propose(ctx, &proposal{kind: log.KindBatch, data: batch, marker: &m, admit: admit, acks: -1, wake: make(chan struct{}, 1)})
}

// DeleteRecords raises the log start offset on all replicas to offset, or to the high watermark if offset is -1, and
// returns the new log start offset.
//
// Errors: POLICY_VIOLATION when the topic's policy lacks delete,
// OFFSET_OUT_OF_RANGE, those of Append. Source: Kafka's ReplicaManager.deleteRecords.
func (p *Partition) DeleteRecords(ctx context.Context, offset int64) (lowWatermark int64, err error) {
	if !p.Log().Config().CleanupDelete {
		return -1, fmt.Errorf("delete records of %s: cleanup.policy lacks delete: %w", p.topic, kerr.PolicyViolation)
	}
	if err := p.RaiseStartOffset(ctx, offset); err != nil {
		return -1, err
	}
	return p.StartOffset(), nil
}

// RaiseStartOffset is like DeleteRecords, but also deletes records of a topic that is only compacted.
//
// Errors: OFFSET_OUT_OF_RANGE, those of Append.
func (p *Partition) RaiseStartOffset(ctx context.Context, offset int64) error {
	if !p.Leadership().Ready {
		return errNotLeader
	}
	hw := p.HighWatermark()
	if offset == -1 {
		offset = hw
	}
	if offset < 0 || offset > hw {
		return fmt.Errorf("delete records before offset %d, high watermark is %d: %w", offset, hw, kerr.OffsetOutOfRange)
	}
	offset, ok := p.startToPropose(offset)
	if !ok {
		return nil
	}
	return p.raiseStart(ctx, offset)
}

// startToPropose returns the log start offset that deletes all records before offset. ok is false if they and their
// segments are already gone.
func (p *Partition) startToPropose(offset int64) (start int64, ok bool) {
	start = p.StartOffset()
	return max(offset, start), offset > start || p.Log().HasDeletedSegment()
}

// raiseStart raises the log start offset on all replicas and waits until it is applied
// here.
func (p *Partition) raiseStart(ctx context.Context, offset int64) error {
	return p.propose(ctx, &proposal{kind: log.KindLogStart, data: log.LogStartPayload(offset), acks: -1, wake: make(chan struct{}, 1)})
}

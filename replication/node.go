// Package replication keeps each partition's log identical on its replicas. The replicas of a partition are one group,
// and the group's Raft log is the partition's own log. A group with several members runs hashicorp/raft. An only member
// writes the same files without it.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// It guarantees that a batch acknowledged with acks=all is in the log exactly once, at the offset returned to the
// producer, on a majority of the replicas. The package reads only the headers of record batches. It exports no type of
// hashicorp/raft.
//
// An append passes through these files in order:
//
//	partition.go          Append checks the request and waits for the result
//	proposal.go           the request to append one entry, with its progress and result
//	submit.go             the proposer queues it; the caller may have to run the next round
//	rounds.go             the proposer passes a round of checked batches to the group
//	check.go              decides for each batch: accepted, duplicate or rejected
//	only_member.go        without other members, the caller stores and applies the round itself, and nothing is sent
//	store.go              Raft's LogStore writes the batches to the partition's log; sync_due.go decides when to sync
//	transport.go          Raft's Transport sends them to the followers, through pipeline.go; request.go sends one request
//	retry.go              when and from which entry a leader tries again after a failed request
//	send_buffer.go        the record bytes of one request to a follower
//	throttle.go           limits the requests to followers that are catching up
//	quiesce.go            holds back the empty requests of an idle group
//	receive.go            a follower's Raft receives them
//	fsm.go                Raft's FSM: a committed index raises the high watermark
//	events.go             emits the partition's events
//
// Elections:
//
//	detector.go           notices that a leader is gone, and starts an election
//	replica_status.go     queries the other voters for their state of the group; replica_status_wire.go encodes it
//	election_decision.go  decides whether this replica campaigns
//	leaderless.go         the order of the candidates, and the warning if none wins
//	election.go           starts a campaign, but only while Raft is idle
//	campaign.go           whether a campaign can still win; ballot.go collects its votes
//	forgetful*.go         the rule for replicas that may have lost entries
//	leadership.go         the effects of a leader change on appends and readers
//	links.go              Fenced: whether a leader may still respond to its clients
//	transfer.go           hands the leadership to another replica
//
// The rest:
//
//	node.go               all partitions of a broker; lifecycle.go opens and closes one
//	group.go              starts and stops the group of a replica, with Raft or without
//	founding.go           a partition without other replicas has no group before its first use
//	first_voters.go       discards a log that only names founders which were corrected since
//	slots.go              Raft's term and vote on disk; slot_copy.go encodes them, and stable.go is Raft's StableStore
//	run_record.go         detects that the node's previous run ended without a clean shutdown
//	disk_origin.go        since when the node has had its disk
//	configuration.go      the encoding of a group's members in the log
//	reassign.go           decides how voters are replaced; members.go does a step of it
//	removed.go            the state that remains of a replica that has moved away
//	follower_progress.go  the leader's record of its followers' progress; insync.go is the ISR
//	read_lease*.go        when a follower may serve readers, and how it learns of commits promptly
//	snapshot.go           Raft's SnapshotStore: the boundary of what retention or compaction has changed
//	install.go            transfers the files of a compacted log to a follower
//	recovery.go           unclean recovery, when a majority is lost permanently
//	maintain.go           retention, compaction, expiry of producers, flushes
//	calls.go              dispatches the calls between nodes
//	errors.go             the errors that callers can distinguish
//	logger.go             forwards Raft's messages to slog
//	instant.go            the time at which an event last occurred
//	wakeup.go             wakes the goroutines that wait for an event
package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/transport"
)

// maxQueuedBytes bounds the batches that wait or are being appended on one partition. An
// append that would exceed it waits.
const maxQueuedBytes = 16 << 20

// An Fsync is a policy for when appends are synced to disk. Raft's term and vote are always synced.
type Fsync string

// The fsync policies. FsyncNever is Kafka's default: data in the page cache survives a killed process, but not a power failure.
const (
	FsyncNever    Fsync = "never"
	FsyncInterval Fsync = "interval" // at most Config.FsyncInterval after the append
	FsyncAlways   Fsync = "always"   // before the append is acknowledged; concurrent appends share one sync
)

// A Config holds the parameters of Open.
type Config struct {
	NodeID int32
	Dir    string       // holds the slot file and a directory for each partition
	FS     vfs.FS       // if nil, the operating system's file system is used
	Logger *slog.Logger // if nil, nothing is logged

	Fsync         Fsync         // default FsyncNever
	FsyncInterval time.Duration // default 1 s

	RetentionCheckInterval time.Duration // default 5 min (log.retention.check.interval.ms)
	CleanerBackoff         time.Duration // default 15 s (log.cleaner.backoff.ms)
	ProducerExpiryInterval time.Duration // default 10 min (producer.id.expiration.check.interval.ms)
	ReplicaLagTimeMax      time.Duration // default 30 s (replica.lag.time.max.ms)

	Events event.Sink // receives the partitions' events; the zero value drops them

	// Mesh connects this node to the others; if it is nil, the node runs alone. Open fills in the node id, the logger and
	// the handlers. Mesh.Call handles the requests that other brokers send with Node.Call.
	Mesh *transport.Config

	links           links                           // created from Mesh; nil if there are no other nodes
	faultyTracker   func(*proposer) proposalTracker // for tests: wraps the proposer to inject a bug; nil otherwise
	manualElections bool                            // for tests: the detector only serves forgetful replicas

	noteAppliedEvery uint64 // applied entries between two writes of the applied file; default 65,536
	catchUpEntries   uint64 // entries in an append to a follower that lags; default maxCatchUpEntries
}

func (c Config) withDefaults() (Config, error) {
	c.FS = cmp.Or(c.FS, vfs.OS)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	c.Fsync = cmp.Or(c.Fsync, FsyncNever)
	if !slices.Contains([]Fsync{FsyncNever, FsyncInterval, FsyncAlways}, c.Fsync) {
		return c, fmt.Errorf("fsync policy must be never, interval or always, not %q", c.Fsync)
	}
	c.FsyncInterval = cmp.Or(max(c.FsyncInterval, 0), time.Second)
	c.RetentionCheckInterval = cmp.Or(max(c.RetentionCheckInterval, 0), 5*time.Minute)
	c.CleanerBackoff = cmp.Or(max(c.CleanerBackoff, 0), 15*time.Second)
	c.ProducerExpiryInterval = cmp.Or(max(c.ProducerExpiryInterval, 0), 10*time.Minute)
	c.ReplicaLagTimeMax = cmp.Or(max(c.ReplicaLagTimeMax, 0), 30*time.Second)
	c.noteAppliedEvery = cmp.Or(c.noteAppliedEvery, defaultNoteAppliedEvery)
	c.catchUpEntries = cmp.Or(c.catchUpEntries, maxCatchUpEntries)
	return c, nil
}

// A Node manages all replicas of one broker.
type Node struct {
	cfg          Config
	slots        *slots
	mesh         *transport.Mesh // nil if there are no other nodes
	detector     *detector
	running      context.Context // canceled when the node closes
	cancel       context.CancelFunc
	tasks        sync.WaitGroup
	throttle     *throttle
	logPermits   log.Permits
	foundings    chan struct{} // semaphore for partitions that are creating their files
	leaving      atomic.Bool   // Handover has begun, so no replica of this node campaigns
	uncleanVotes atomic.Int64
	// electsOnly is the only group with several voters in which this node campaigns; nil for all. See HoldElections.
	electsOnly atomic.Pointer[PartitionID]
	// cleanerBackoff holds the newest value until maintenance reads it.
	cleanerBackoff chan time.Duration

	mu          sync.Mutex // guards the fields below
	partitions  map[PartitionID]*Partition
	opening     map[PartitionID]chan struct{} // closed once the partition is open, or has failed to open
	leaseQueues map[int32][]*group            // by leader; a leader has an entry while a call to it is in flight
	closed      bool
}

// Open returns a Node that keeps its replicas in cfg.Dir. It opens the slot file, which holds their Raft terms and
// votes, connects to the other nodes and starts the background tasks. It opens no partitions. Two nodes must not share
// a directory; the caller must hold a lock on it.
func Open(cfg Config) (*Node, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	if err := cfg.FS.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create %s: %w", cfg.Dir, err)
	}
	cfg.FS = vfs.ShareDirSync(cfg.FS, cfg.Dir)
	var s *slots
	err = vfs.SyncTogether(
		func() error { return cfg.FS.SyncDir(filepath.Dir(cfg.Dir)) }, // the directory may be new
		func() (err error) {
			s, err = openSlots(cfg.FS, cfg.Dir, cfg.Fsync == FsyncAlways)
			return err
		})
	if err != nil {
		if s != nil {
			err = errors.Join(err, s.close(!s.previousKilled)) // nothing was written
		}
		return nil, fmt.Errorf("open %s: %w", cfg.Dir, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	n := &Node{
		cfg:            cfg,
		slots:          s,
		running:        ctx,
		cancel:         cancel,
		leaseQueues:    make(map[int32][]*group),
		cleanerBackoff: make(chan time.Duration, 1),
		throttle:       newThrottle(),
		logPermits:     log.NewPermits(),
		foundings:      make(chan struct{}, maxConcurrentFoundings),
		partitions:     make(map[PartitionID]*Partition),
		opening:        make(map[PartitionID]chan struct{}),
	}
	n.detector = newDetector(n)
	if err := n.openMesh(cfg.Mesh); err != nil {
		cancel()
		return nil, errors.Join(err, s.close(!s.previousKilled)) // nothing was written
	}
	n.tasks.Go(func() { n.detector.run(ctx) })
	n.startMaintenance(ctx)
	return n, nil
}

// OpenPartition creates or recovers a partition and starts its group. It does not wait for a leader; a group with
// one voter elects one within milliseconds. A partition that is already open is returned unchanged. Calls for different
// partitions may run concurrently, and then share syncs.
func (n *Node) OpenPartition(ctx context.Context, spec Spec) (*Partition, error) {
	if !spec.Joins && !slices.Contains(spec.Voters, n.cfg.NodeID) {
		return nil, fmt.Errorf("node %d is not among the voters %v of %v", n.cfg.NodeID, spec.Voters, spec.ID)
	}
	for {
		n.mu.Lock()
		p, busy := n.partitions[spec.ID], n.opening[spec.ID]
		if n.closed {
			n.mu.Unlock()
			return nil, ErrClosed
		}
		if p != nil {
			n.mu.Unlock()
			return p, nil
		}
		if busy == nil {
			busy = make(chan struct{})
			n.opening[spec.ID] = busy
			n.tasks.Add(1)
			n.mu.Unlock()
			defer n.tasks.Done()
			return n.openAndStart(spec, busy)
		}
		n.mu.Unlock()
		select {
		case <-busy:
		case <-ctx.Done():
			return nil, fmt.Errorf("open %v: %w", spec.ID, ctx.Err())
		}
	}
}

func (n *Node) openAndStart(spec Spec, busy chan struct{}) (*Partition, error) {
	p := &Partition{
		node:     n,
		id:       spec.ID,
		topic:    spec.Topic,
		dir:      n.partitionDir(spec.ID),
		voters:   slices.Clone(spec.Voters),
		joins:    spec.Joins || spec.Recovery.discardsLogOf(n.cfg.NodeID),
		existed:  spec.Existed,
		lostTerm: spec.LostTerm,
		recovery: spec.Recovery,
		sync:     spec.Sync,
		prompt:   spec.Prompt,
		logger:   n.cfg.Logger.With("topic", spec.Topic, "partition", spec.ID.Partition),
		queue:    semaphore.NewWeighted(maxQueuedBytes),
		closing:  make(chan struct{}),
		reflush:  make(chan struct{}, 1),

		firstEpoch: spec.FirstEpoch,
	}
	p.proposer.p, p.proposer.checkRound = p, p.proposer.checkProposals
	p.proposer.view.Store(&view{leadership: Leadership{Leader: -1, Epoch: -1}})
	p.config.Store(&spec.Log)
	if spec.Replicas != nil {
		p.SetPreferred(spec.Replicas)
	}
	p.rewriteUnsynced = n.slots.previousKilled && p.syncsAlways()
	err := p.start(spec)
	if err == nil {
		p.applyConfig(spec.Log)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.opening, spec.ID)
	close(busy)
	if err != nil {
		return nil, err
	}
	n.partitions[spec.ID] = p
	n.detector.wake()
	return p, nil
}

// DeletePartition closes a partition of a deleted topic and removes its files. A topic that is created again
// under the same name has a new topic id, so this id must never be opened again.
func (n *Node) DeletePartition(ctx context.Context, id PartitionID) error {
	p := n.removePartition(id)
	if p == nil {
		return nil
	}
	if err := p.close(ctx, true); err != nil {
		return fmt.Errorf("delete %v: %w", id, err)
	}
	return n.slots.freeSlot(id)
}

// removePartition removes a partition from the node's map and returns it for the caller to close. It returns nil if the
// partition is not open.
func (n *Node) removePartition(id PartitionID) *Partition {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.partitions[id]
	delete(n.partitions, id)
	return p
}

// ClosePartition closes a partition and keeps its files, so that it can be opened with another Spec. It first waits for
// pending appends to complete, until ctx is done.
func (n *Node) ClosePartition(ctx context.Context, id PartitionID) error {
	p := n.removePartition(id)
	if p == nil {
		return nil
	}
	if err := p.close(ctx, false); err != nil {
		return fmt.Errorf("close %v: %w", id, err)
	}
	return nil
}

// receiveRequest queues a Raft request from another node for the local replica of partition id, and returns a function
// that waits for the response. It rejects a request of another recovery generation, because after an unclean recovery
// the old replicas must not elect a leader.
func (n *Node) receiveRequest(id PartitionID, generation uint32, request any) transport.Wait {
	p := n.Partition(id)
	if p == nil {
		return failedWait(fmt.Errorf("%v: %w", id, transport.ErrNotOpen))
	}
	if own := p.recovery.Generation; generation != own {
		return failedWait(fmt.Errorf("%v: request of generation %d, this replica is of generation %d", id, generation, own))
	}
	g := p.group.Load()
	if g == nil { // it has no other members
		return failedWait(fmt.Errorf("%v: %w", id, transport.ErrNotOpen))
	}
	return g.receive(request)
}

// Partition returns the open partition with the given id, or nil if there is none.
func (n *Node) Partition(id PartitionID) *Partition {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.partitions[id]
}

// foundedPartitions returns the open partitions that have a group.
func (n *Node) foundedPartitions() []*Partition {
	return slices.DeleteFunc(n.openPartitions(), func(p *Partition) bool { return p.group.Load() == nil })
}

func (n *Node) openPartitions() []*Partition {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.AppendSeq(make([]*Partition, 0, len(n.partitions)), maps.Values(n.partitions))
}

// Close rejects new work, waits until pending appends complete or ctx is done, and stops all groups concurrently. It
// then closes the connections and the slot file.
func (n *Node) Close(ctx context.Context) error {
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		return nil
	}
	n.closed = true
	n.mu.Unlock()
	n.cancel()
	n.tasks.Wait()
	list := n.openPartitions()
	errs := make([]error, len(list))
	var stopping sync.WaitGroup
	for i, p := range list {
		stopping.Go(func() { errs[i] = p.close(ctx, false) })
	}
	stopping.Wait()
	clean := errors.Join(errs...) == nil && !slices.ContainsFunc(list, hasFailed) && !n.leavesUnsynced()
	if n.mesh != nil {
		errs = append(errs, n.mesh.Close())
	}
	return errors.Join(append(errs, n.slots.close(clean))...)
}

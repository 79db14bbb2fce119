// Package shard runs a coordinator over one internal partition.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// A shard replays the partition into a view. The view is always a function of the log up to the high watermark: a
// record reaches it after its commit, in log order, as the bytes that are in the log, regardless of which node appended
// it. A coordinator decides from the view, the shard appends the resulting records, and the response is sent once the
// view contains them. Everything that a coordinator has acknowledged is therefore in the log, and a new leader that
// replays the log knows it.
//
// The package is independent of groups, transactions and Raft.
package shard

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/protocol/record"
)

const (
	// defaultWakeInterval is used when Options.WakeInterval is 0.
	defaultWakeInterval = 250 * time.Millisecond
	// defaultPark is how long a request waits for a leader that is loading.
	defaultPark = 500 * time.Millisecond
)

// A View is a coordinator's state, computed from the log alone.
//
// Apply applies one committed batch. It is called in log order, never twice for a batch, one call at a time, under the
// view lock. It must not block, and must copy any bytes of the batch that it keeps. Offsets may have gaps where
// compaction removed records. An error means that the log cannot be interpreted, and the shard stops serving.
type View interface {
	Apply(b Batch) error
}

// A Resumer is a view that starts with existing state. Replay begins at the offset that Resume returns instead of the log start.
type Resumer interface {
	Resume() int64
}

// A Batch is one committed batch, decoded. Its records and their bytes are valid only during Apply.
type Batch struct {
	BaseOffset    int64
	NextOffset    int64
	Timestamp     int64 // largest timestamp in the batch, in ms
	ProducerID    int64 // -1 if there is none
	ProducerEpoch int16
	Transactional bool
	Control       *record.Control // set for a transaction marker; Records is then empty
	Records       []record.Record // a nil Value is a tombstone
}

// A Write holds the records that an update appends, as one batch. The zero Write appends nothing.
type Write struct {
	// Records have no offsets yet. The decide function sets their timestamps.
	Records []record.Record
	// Limited means that the write fails with MESSAGE_TOO_LARGE if its batch exceeds max.message.bytes of the partition. Leave
	// it unset for a write that ends or deletes something, so that a low limit cannot keep a group or a transaction alive.
	Limited bool
	// Transactional means that the records belong to the transaction of the producer below.
	Transactional bool
	ProducerID    int64
	ProducerEpoch int16
	TV2           bool
	// Guard is that of the verification that admitted the records, if there was one.
	Guard Guard
	// Committed, if not nil, is called with the offset of the first record once the records are committed. The view may
	// not contain them yet, and the next update of the key has not started. It must not block.
	Committed func(offset int64)
	// CommittedLate, if not nil, is called in place of Committed if the records are committed after Update has timed out
	// (Options.LimitCommits), and this node still leads. It must not block.
	CommittedLate func()
}

// Options configures a shard. Zero values select the defaults.
type Options[V View] struct {
	// OnLoad is called under the view lock when a leadership begins. The view is complete, and no request has used it yet.
	// It must not block.
	OnLoad func(view V, epoch int32)
	// OnUnload is called under the view lock when that leadership ends. Unless Follow is set, the view is dropped: Apply,
	// decide and View no longer see it. It must not block.
	OnUnload func(view V, epoch int32)
	// OnResume is called under the view lock when the shard serves again, in the same leadership, after it has refused a call
	// because it lacked its majority or could not read its log. That happens within WakeInterval, and before View next calls its
	// function. outage is the time since the shard was last seen to serve. It must not block.
	OnResume func(view V, outage time.Duration)
	// Persist is called after batches were applied, without the view lock; Apply does not run concurrently. next is the
	// offset after the last applied batch.
	Persist func(view V, next int64) error
	// Follow keeps one view up to date across all leaderships, also on followers.
	Follow bool
	// LimitCommits makes Update return REQUEST_TIMED_OUT if the deadline of its context passes before the commit. The time
	// that this node's own disk takes does not count. The records may still take effect, and their key stays locked until
	// that is decided.
	LimitCommits bool
	// Park is how long a request waits for a shard that is loading before it fails with COORDINATOR_LOAD_IN_PROGRESS. The
	// default is 500 ms; if it is negative, requests do not wait.
	Park time.Duration
	// WakeInterval is the minimum time between two runs of a shard's own goroutine while others append. Requests do not
	// wait for it. The default is 250 ms.
	WakeInterval time.Duration
	Logger       *slog.Logger // if nil, nothing is logged
}

// A Shard is one coordinator partition on this node.
//
// One goroutine (run) follows the leadership, and loads and drops the view. Requests apply the log themselves,
// serialized by replay.applying. A term represents the right to serve under one leadership; a request loads it once and
// works under it until it finishes.
type Shard[V View] struct {
	p       Partition
	newView func(epoch int32) V
	opts    Options[V]
	logger  *slog.Logger

	ctx    context.Context // for the background work and for appends; canceled by Close
	cancel context.CancelFunc
	done   chan struct{} // closed when run has returned
	wake   chan struct{} // wakes run; capacity 1

	lateCommits sync.WaitGroup // goroutines that wait for a commit after its timeout; started only under a term that has not ended

	term    atomic.Pointer[term[V]]   // nil while this node may not update
	replay  atomic.Pointer[replay[V]] // nil while there is no view
	failure atomic.Pointer[failure]   // why the last replay failed; only run stores it
	changed atomic.Pointer[chan struct{}]
}

// failure records the error of a failed replay, and the leader epoch in which it occurred.
type failure struct {
	epoch int32
	err   error
}

// isTemporary reports whether the failed replay of the log may succeed later, that is, the error does not say that the
// log cannot be interpreted (errUnreadable).
func (f *failure) isTemporary() bool { return !errors.Is(f.err, errUnreadable) }

// Open starts a shard, which runs a coordinator on the partition p. It returns immediately; the view (the state
// replayed from the log) is loaded in the background whenever this node becomes the leader. newView creates an empty
// view for each leadership or, with opts.Follow, a single one with epoch -1.
func Open[V View](ctx context.Context, p Partition, newView func(epoch int32) V, opts Options[V]) *Shard[V] {
	s := &Shard[V]{p: p, newView: newView, opts: opts, done: make(chan struct{}), wake: make(chan struct{}, 1)}
	s.logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	s.opts.Park = cmp.Or(opts.Park, defaultPark)
	s.opts.WakeInterval = cmp.Or(opts.WakeInterval, defaultWakeInterval)
	s.ctx, s.cancel = context.WithCancel(ctx)
	if opts.Follow {
		s.replay.Store(newReplay(newView(-1), p.StartOffset(), opts.Persist))
	}
	s.signalChanged()
	go s.run()
	return s
}

// Close stops the shard and waits for its goroutine. Calls of Update and View that are still waiting return NOT_COORDINATOR.
func (s *Shard[V]) Close() {
	s.cancel()
	<-s.done
	s.lateCommits.Wait()
}

// Epoch returns the leader epoch under which this shard is serving, or -1 if it is not serving.
func (s *Shard[V]) Epoch() int32 {
	if t := s.currentTerm(); t != nil {
		return t.epoch
	}
	return -1
}

// Ready reports whether this node leads the partition, has loaded the coordinator's state and serves updates.
func (s *Shard[V]) Ready() bool { return s.currentTerm() != nil }

// Guard starts a transaction verification of a producer id on the partition (KAFKA-14884), and returns the token to put
// in Write.Guard.
func (s *Shard[V]) Guard(producerID int64) Guard { return s.p.Guard(producerID) }

// signalChanged wakes all goroutines that wait for a change of the shard's state.
func (s *Shard[V]) signalChanged() {
	next := make(chan struct{})
	if old := s.changed.Swap(&next); old != nil {
		close(*old)
	}
}

// wakeRun makes the shard's background goroutine recheck the partition immediately. It never blocks.
func (s *Shard[V]) wakeRun() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

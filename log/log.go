// Package log stores one partition on one disk: Kafka's segment files, the Raft sidecar files beside them, producer
// state, leader epochs and the index of aborted transactions.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// It treats Raft indexes and terms as plain numbers. It contains no networking and no consensus: callers pass in which
// entries are committed.
//
// Writing:
//
//	append.go             checks entries and writes them to the active segment
//	producers.go          decides whether a batch is new, a duplicate, out of order or fenced
//	tentative.go          does the same for batches that are not written yet
//	truncate.go           removes the newest entries when they conflict with a new leader's
//	roll.go               starts a new segment; seal.go keeps checksums of the finished one
//	flush.go              syncs files; rewrite_unsynced.go recovers from a failed sync
//
// Reading:
//
//	view.go               a consistent view of offsets, records and aborted transactions
//	read.go               reads batches by offset; scanner.go reads them from one file
//	missing.go            reports files that another program has deleted
//	times.go              looks up offsets by timestamp
//	aborted.go            the aborted transactions that a consumer must skip
//	segment.go            the parts of a log, its segments, and their invariants; read it first
//
// Deleting:
//
//	start.go              raises the log start offset, as retention and DeleteRecords do
//	start_lower.go        lowers it when the log ends below it
//	compact.go            plans a compaction; clean.go writes it, stale.go finds superseded records
//	reset.go              replaces the log by a snapshot; stage.go fetches a compacted log's files
//
// Opening:
//
//	recover.go            opens the log; recoversegment.go checks a segment after a crash
//	leftovers.go          removes the files that a crash left behind
//	files.go              file names and shared file handles
//
// File formats: index.go, sidecar.go, meta.go, snapshot.go, applied.go, seal.go, flush.go.
// They are described in docs/internals/format.
package log

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/log/vfs"
)

// Options holds the parameters of Open other than the topic's settings.
type Options struct {
	FS     vfs.FS       // if nil, the operating system's file system is used
	Logger *slog.Logger // if nil, nothing is logged
	// RewriteUnsynced makes Open rewrite all data that is not known to be on disk. Set it if the previous process may have
	// been killed after a failed sync but before it recorded the failure.
	RewriteUnsynced bool
	// OnlyMember is the configuration payload that makes this replica the only member of its group, so that its offsets
	// need not match those of another replica. It matters only for a log that ends below its start offset. If it is empty,
	// no configuration qualifies.
	OnlyMember string
	// Permits is shared by the logs of one broker.
	Permits Permits
}

// A Log is one replica of one topic partition.
//
// Changes are serialized by the writer lock. A flush holds the syncer lock, which is acquired after writer. Readers
// load view without locking. Both locks are held during disk I/O, so only callers that change or flush the log wait for
// them.
type Log struct {
	dir     string
	fs      vfs.FS // the first SyncDir also syncs the name of the directory
	logger  *slog.Logger
	handles *handles
	permits Permits

	view       atomic.Pointer[view]
	removals   atomic.Uint64 // incremented after each new view that lacks records or files of the previous one
	applied    atomic.Pointer[Boundary]
	failed     atomic.Pointer[error] // the disk error that stopped all writes
	writer     iomutex.Mutex
	w          writerState // guarded by writer
	meta       meta        // as on disk; guarded by writer
	syncer     iomutex.Mutex
	f          flushed       // guarded by syncer
	cleaner    iomutex.Mutex // serializes compactions; acquired before writer
	tasks      sync.WaitGroup
	closing    atomic.Bool // aborts a compaction in progress
	syncFailed atomic.Bool // a sync failed; see rewrite_unsynced.go
	staged     Boundary    // the boundary whose clean prefix is in the install directory; see Stage

	mu       sync.Mutex // guards the fields below; never held during I/O
	cfg      Config
	skipped  time.Duration // how far the clock was moved since the last call of Compact
	state    state
	unsynced unsynced
}

// state is the in-memory state derived from the rows stored so far.
type state struct {
	producers *producers
	epochs    epochs
	recent    recentRows
	// configured is the highest index that may hold a configuration.
	configured uint64
}

// stopWrites rejects all further writes until the log is reopened, because the contents of the page cache are unknown
// after a disk error. It returns err, and does nothing if err is nil.
func (l *Log) stopWrites(err error) error {
	if err != nil && l.failed.CompareAndSwap(nil, &err) {
		l.logger.Error("the log stops after a disk error", "dir", l.dir, "error", err)
	}
	return err
}

// checkUsable returns nil if the log accepts changes, ErrClosed if it is closed, and an error that wraps ErrFailed
// after a disk error.
func (l *Log) checkUsable() error {
	cause := l.failed.Load()
	switch {
	case cause == nil:
		return nil
	case errors.Is(*cause, ErrClosed):
		return ErrClosed
	}
	return fmt.Errorf("%w: %w", ErrFailed, *cause)
}

// reportError logs err, if it is not nil, as a failure to close or remove a file that is no longer needed.
func (l *Log) reportError(err error) {
	if err != nil {
		l.logger.Warn("could not close or remove a partition file", "dir", l.dir, "error", err)
	}
}

// FirstIndex returns the index of the oldest stored Raft entry, which is Boundary().Index + 1. It is greater than
// LastIndex if there are no entries.
func (l *Log) FirstIndex() uint64 { return l.view.Load().boundary.Index + 1 }

// LastIndex returns the index of the newest Raft entry or, if none is stored, that of the last one that was removed (see Boundary).
func (l *Log) LastIndex() uint64 { return l.view.Load().lastIndex() }

// LastTerm returns the term of the newest Raft entry or, if none is stored, that of the last one that was removed (see Boundary).
func (l *Log) LastTerm() uint64 { return l.view.Load().lastTerm }

// Boundary returns the point at which the stored Raft log begins: the newest entry that retention or compaction has
// removed from it.
func (l *Log) Boundary() Boundary { return *l.view.Load().boundary }

// StartOffset returns the log start offset.
func (l *Log) StartOffset() int64 { return l.view.Load().start }

// EndOffset returns the log end offset, which the next record will get.
func (l *Log) EndOffset() int64 { return l.view.Load().end() }

// Size returns the total size in bytes of the batches in all segments.
func (l *Log) Size() int64 {
	v := l.view.Load()
	return bytesOf(v.clean) + bytesOf(v.sealed) + v.active.size
}

// SizeBefore returns the size in bytes of the batches before offset. The result may be too small by up to the distance
// between two entries of the offset index.
//
// Errors: file system errors.
func (l *Log) SizeBefore(offset int64) (size int64, err error) {
	v := l.view.Load()
	n := v.find(offset)
	for i := range n {
		size += v.at(i).size
	}
	s := v.at(n)
	if s == nil || offset <= s.base {
		return size, nil
	}
	position, _, err := l.floorOffset(s, nil, offset-1)
	return size + position, err
}

// EpochEnd computes the result of OffsetForLeaderEpoch: the largest known epoch that is at most epoch, and the offset
// at which it ends. It returns -1, -1 if epoch is not known yet. Epoch 0 ends with the oldest epoch that has records.
func (l *Log) EpochEnd(epoch int32) (int32, int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.epochs.end(epoch, l.EndOffset())
}

// LatestEpoch returns the newest leader epoch, or -1 if there is none.
func (l *Log) LatestEpoch() int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.epochs.latest()
}

// Epochs returns the leader epochs with their start offsets, oldest first.
func (l *Log) Epochs() []EpochStart {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.state.epochs)
}

// EpochFor returns the leader epoch of the record at offset, or -1 if it is unknown.
func (l *Log) EpochFor(offset int64) int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.epochs.at(offset)
}

// LastStableOffset returns the offset up to which read_committed consumers may read: the first offset of the oldest
// transaction that is open, or whose marker is at or above the high watermark. It is never above the high watermark or
// below the log start.
func (l *Log) LastStableOffset(highWatermark int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastStableLocked(highWatermark)
}

func (l *Log) lastStableLocked(highWatermark int64) int64 {
	return max(l.StartOffset(), l.state.producers.lastStableOffset(highWatermark))
}

// OpenTransaction reports whether a producer has an open transaction in this partition, and returns the transaction's
// first offset and the producer's epoch.
func (l *Log) OpenTransaction(producerID int64) (firstOffset int64, epoch int16, ok bool) {
	return l.TentativeProducers().OpenTransaction(producerID)
}

// Producers returns the state of all known producers, sorted by id.
func (l *Log) Producers() []ProducerState {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.producers.describe()
}

// Window returns the producer's most recent batches, oldest first. A retry of one of them is recognized as a duplicate.
func (l *Log) Window(producerID int64) []BatchMetadata {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.state.producers.get(producerID)
	return p.batchMetadata()
}

// ExpireProducers removes the producers that have no open transaction and have appended nothing for
// Config.ProducerExpiration, by this replica's clock. It returns their number.
func (l *Log) ExpireProducers(now time.Time) (dropped int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.producers.expire(now.Add(-l.cfg.ProducerExpiration))
}

// SetConfig replaces the topic's settings. They apply to subsequent operations.
func (l *Log) SetConfig(cfg Config) {
	l.mu.Lock()
	defer l.mu.Unlock()
	moved := cfg.Clock.Ahead - l.cfg.Clock.Ahead
	l.state.producers.passTime(moved)
	if cfg.CleanupCompact && moved > 0 {
		l.skipped += moved
	}
	l.cfg = cfg.withDefaults()
}

// Config returns the current settings, with defaults filled in.
func (l *Log) Config() Config {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cfg
}

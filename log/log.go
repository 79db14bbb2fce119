// Package log holds one partition on one disk: Kafka's segment files, the Raft sidecar beside
// them, producer state, leader epochs and the index of aborted transactions.
//
// It knows Raft's indexes and terms as plain numbers. It knows neither the network nor
// consensus: its callers say what is committed.
//
// Writing:
//
//	append.go             checks entries and writes them to the active segment
//	producers.go          decides whether a batch is new, a duplicate, out of order or fenced
//	tentative.go          the same for batches that are not written yet
//	truncate.go           removes the newest entries when a new leader has others
//	roll.go               begins a new segment; seal.go keeps checksums of the finished one
//	flush.go              syncs files; rewrite_unsynced.go, what to do after a failed sync
//
// Reading:
//
//	view.go               offsets, records and aborted transactions of one moment
//	read.go               batches from an offset on
//	times.go              the first record of a timestamp
//	aborted.go            the aborted transactions that a consumer must skip
//	segment.go            segments, and the immutable view that readers load
//
// Deleting:
//
//	start.go              raises the log start offset, as retention and DeleteRecords do
//	start_lower.go        lowers it when the log ends below it
//	compact.go            chooses what to compact; clean.go writes it, stale.go knows the keys
//	reset.go              replaces the log by a snapshot; stage.go fetches a compacted log's files
//
// Opening:
//
//	recover.go            opens the log; recoversegment.go checks a segment after a crash
//	leftovers.go          removes the files that a crash left behind
//	files.go              names of files, and the open ones
//
// Formats of files: index.go, sidecar.go, meta.go, snapshot.go, applied.go, seal.go, flush.go.
// They are described in docs/format.
package log

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/iomutex"
)

// Options are what Open needs besides the topic's settings.
type Options struct {
	FS     vfs.FS       // nil: the operating system's
	Logger *slog.Logger // nil: silent
	// RewriteUnsynced has everything written again that is not known to be on the disk, as after
	// a process that may have been killed between a sync that failed and its mark.
	RewriteUnsynced bool
	// OnlyMember is the configuration that makes this replica the only member of its group, so that its
	// offsets need not match another's. It matters only for a log that ends below its start. "": none does.
	OnlyMember string
}

// A Log is one replica of one topic partition.
//
// Changes hold writer, one at a time; a flush holds syncer, which is taken after writer.
// Readers load view. writer and syncer are held during disk I/O, so only callers
// that change or flush the log wait for them.
type Log struct {
	dir     string
	fs      vfs.FS // the first SyncDir also syncs the name of the directory
	logger  *slog.Logger
	handles *handles

	view       atomic.Pointer[view]
	removals   atomic.Uint64 // rises after each new view that lacks records or files of the one before
	applied    atomic.Pointer[Boundary]
	failed     atomic.Pointer[error] // the disk error that stopped all writes
	writer     iomutex.Mutex
	w          writing // guarded by writer
	meta       meta    // as on disk; guarded by writer
	syncer     iomutex.Mutex
	f          flushed       // guarded by syncer
	cleaner    iomutex.Mutex // one compaction at a time; taken before writer
	tasks      sync.WaitGroup
	closing    atomic.Bool // ends a compaction under way
	syncFailed atomic.Bool // a sync failed; see rewrite_unsynced.go
	staged     Boundary    // whose clean prefix is in the install directory; see Stage

	mu       sync.Mutex // guards the fields below; held only for work in memory
	cfg      Config
	skipped  time.Duration // how far the clock was moved since Compact last looked
	state    state
	unsynced unsynced
}

// state is what follows from the rows stored so far.
type state struct {
	producers *producers
	epochs    epochs
	recent    recentRows
	// configured is the last index at which there may be a configuration.
	configured uint64
}

// stopWrites stops all writes until the log is opened again, because nobody knows what the
// page cache holds after a disk error. It returns the error.
func (l *Log) stopWrites(err error) error {
	if err != nil && l.failed.CompareAndSwap(nil, &err) {
		l.logger.Error("the log stops after a disk error", "dir", l.dir, "error", err)
	}
	return err
}

// checkUsable returns why the log takes no more changes, or nil.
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

// reportError logs errors of closing or removing files that are no longer needed.
func (l *Log) reportError(err error) {
	if err != nil {
		l.logger.Warn("could not close or remove a partition file", "dir", l.dir, "error", err)
	}
}

// FirstIndex is the index of the oldest row: Boundary().Index + 1, which is
// above LastIndex when there is no row.
func (l *Log) FirstIndex() uint64 { return l.view.Load().boundary.Index + 1 }

// LastIndex is the newest index, or the boundary's.
func (l *Log) LastIndex() uint64 { return l.view.Load().lastIndex() }

// LastTerm is the term of the newest row, or the boundary's.
func (l *Log) LastTerm() uint64 { return l.view.Load().lastTerm }

// Boundary is where the raft part begins.
func (l *Log) Boundary() Boundary { return *l.view.Load().boundary }

// StartOffset is the log start offset.
func (l *Log) StartOffset() int64 { return l.view.Load().start }

// EndOffset is the log end offset: the next offset to be given.
func (l *Log) EndOffset() int64 { return l.view.Load().end() }

// Size is the bytes of all segments' batches.
func (l *Log) Size() int64 {
	v := l.view.Load()
	return bytesOf(v.clean) + bytesOf(v.sealed) + v.active.size
}

// SizeBefore is how many bytes of batches lie before an offset. It may leave out the last
// of them, as far as two entries of the offset index are apart.
//
// Errors: those of the file system.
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
	position, _, err := l.floorOffset(s, make([]byte, indexEntrySize), offset-1)
	return size + position, err
}

// EpochEnd answers OffsetForLeaderEpoch: the largest known epoch up to the
// asked one and the offset where it ends; -1, -1 if the asked one is not known yet.
func (l *Log) EpochEnd(epoch int32) (int32, int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.epochs.end(epoch, l.EndOffset())
}

// LatestEpoch is the newest leader epoch, -1 for none.
func (l *Log) LatestEpoch() int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.epochs.latest()
}

// Epochs lists where the leader epochs begin.
func (l *Log) Epochs() []EpochStart {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.state.epochs)
}

// EpochFor is the leader epoch of an offset, -1 if unknown.
func (l *Log) EpochFor(offset int64) int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.epochs.at(offset)
}

// LastStableOffset is the end of what read_committed may see below the high watermark: the
// first offset of the oldest transaction that is open, or that ended with a marker at or
// above the high watermark. It is never above the high watermark or below the log start.
func (l *Log) LastStableOffset(highWatermark int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastStableLocked(highWatermark)
}

func (l *Log) lastStableLocked(highWatermark int64) int64 {
	return max(l.StartOffset(), l.state.producers.lastStableOffset(highWatermark))
}

// OpenTransaction says whether a producer has an open transaction here, where
// it began, and the producer's epoch.
func (l *Log) OpenTransaction(producerID int64) (firstOffset int64, epoch int16, ok bool) {
	return l.TentativeProducers().OpenTransaction(producerID)
}

// Producers lists the known producers by id.
func (l *Log) Producers() []ProducerState {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.producers.describe()
}

// Window lists the batches by which a resend of a producer is recognised, oldest first.
func (l *Log) Window(producerID int64) []BatchMetadata {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.state.producers.get(producerID)
	return p.batchMetadata()
}

// ExpireProducers forgets producers that have no open transaction and have appended
// nothing for the configured time, by this replica's clock.
func (l *Log) ExpireProducers(now time.Time) (dropped int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.producers.expire(now.Add(-l.cfg.ProducerExpiration))
}

// SetConfig changes the topic's settings from now on.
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

// Config is the settings in force, defaults filled in.
func (l *Log) Config() Config {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cfg
}

// Package shardtest provides an in-memory shard.Partition for tests of views. It assigns offsets, loses and regains
// leadership, and fails or holds appends on demand. It starts no goroutine and needs no real clock, so it works in a
// synctest bubble.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
package shardtest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
)

// A Fault is a way in which one append fails.
type Fault int

const (
	// Refused fails the append with shard.ErrRefused, and stores nothing.
	Refused Fault = iota + 1
	// Lost fails the append with an error that leaves the outcome unknown, and stores nothing.
	Lost
	// Stored fails the append with the same error as Lost, but stores and commits the batch.
	Stored
)

// ErrInjected is wrapped by every error that a Fault or FailReads causes.
var ErrInjected = errors.New("injected fault")

// A Partition is an in-memory replica, initially the leader of epoch 1.
type Partition struct {
	mu      sync.Mutex // guards the fields below
	role    shard.Leadership
	batches []record.Batch
	start   int64
	end     int64
	hw      int64
	frozen  bool // the high watermark does not advance
	faults  []Fault
	held    chan struct{} // if not nil, appends wait until it is closed
	waiting int           // number of appends being held
	moved   chan struct{}
	reads   int
	broken  int // number of upcoming reads that fail
}

var _ shard.Partition = (*Partition)(nil)

// New returns an empty in-memory partition that this node leads at epoch 1, ready to serve.
func New() *Partition {
	return &Partition{role: shard.Leadership{Leading: true, Ready: true, Epoch: 1}, moved: make(chan struct{})}
}

// change runs fn under the lock and then wakes the waiters of Moved.
func (p *Partition) change(fn func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fn()
	close(p.moved)
	p.moved = make(chan struct{})
}

// Elect makes this node the leader of the given epoch. It is not ready until Barrier is called.
func (p *Partition) Elect(epoch int32) {
	p.change(func() { p.role = shard.Leadership{Leading: true, Epoch: epoch} })
}

// Barrier simulates the commit of a new leader's first entry: the whole log becomes committed, and this node becomes
// ready if it leads.
func (p *Partition) Barrier() {
	p.change(func() { p.role.Ready, p.hw = p.role.Leading, p.end })
}

// Lead makes this node the ready leader of the given epoch, by calling Elect and Barrier.
func (p *Partition) Lead(epoch int32) {
	p.Elect(epoch)
	p.Barrier()
}

// Follow makes this node a follower; another node leads in the given epoch.
func (p *Partition) Follow(epoch int32) {
	p.change(func() { p.role = shard.Leadership{Epoch: epoch} })
}

// Fail queues faults for the next calls of Append, one fault per call.
func (p *Partition) Fail(faults ...Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults = append(p.faults, faults...)
}

// ClearFaults discards the queued faults that no append has consumed yet.
func (p *Partition) ClearFaults() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults = nil
}

// Hold makes appends wait, before they are stored, until release is called.
func (p *Partition) Hold() (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	held := make(chan struct{})
	p.held = held
	return sync.OnceFunc(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.held == held {
			p.held = nil
		}
		close(held)
	})
}

// Held returns the number of appends that Hold is currently blocking.
func (p *Partition) Held() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.waiting
}

// Freeze keeps the high watermark where it is, so that appends wait for their
// commit, until thaw is called.
func (p *Partition) Freeze() (thaw func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.frozen = true
	return func() { p.change(func() { p.frozen, p.hw = false, p.end }) }
}

// Truncate drops the uncommitted batches, as a new leader that lacks them would. Call it between Follow and Elect.
func (p *Partition) Truncate() {
	p.change(func() {
		for len(p.batches) > 0 && p.batches[len(p.batches)-1].BaseOffset() >= p.hw {
			p.batches = p.batches[:len(p.batches)-1]
		}
		p.end = p.hw
	})
}

// Put stores a batch directly, as a writer other than the shard would (a transaction marker, for example), and returns
// its base offset. Faults and Hold do not apply.
func (p *Partition) Put(batch record.Batch) (baseOffset int64) {
	p.change(func() { baseOffset = p.storeLocked(batch) })
	return baseOffset
}

// Skip advances the log end by n offsets without storing records, which leaves a gap as compaction does.
func (p *Partition) Skip(n int64) {
	p.change(func() {
		p.end += n
		if !p.frozen {
			p.hw = p.end
		}
	})
}

// Trim raises the log start offset to start, and drops the batches entirely below it.
func (p *Partition) Trim(start int64) {
	p.change(func() {
		p.start = max(p.start, start)
		for len(p.batches) > 0 && p.batches[0].NextOffset() <= p.start {
			p.batches = p.batches[1:]
		}
	})
}

// FailReads makes the next n reads of the log fail, as after a temporary disk error.
func (p *Partition) FailReads(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.broken = n
}

// Reads returns the number of calls of Read so far.
func (p *Partition) Reads() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.reads
}

// Batches returns the stored batches for inspection. The caller must not modify them.
func (p *Partition) Batches() []record.Batch {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]record.Batch(nil), p.batches...)
}

// storeLocked appends batch at the log end, sets its base offset and leader epoch, and returns the base offset. The
// batch is committed unless the partition is frozen.
func (p *Partition) storeLocked(batch record.Batch) (baseOffset int64) {
	baseOffset = p.end
	batch.SetBaseOffset(baseOffset)
	batch.SetLeaderEpoch(p.role.Epoch)
	p.batches = append(p.batches, batch)
	p.end = batch.NextOffset()
	if !p.frozen {
		p.hw = p.end
	}
	return baseOffset
}

// Fence sets whether this node is fenced, meaning that it still leads but may have been replaced.
func (p *Partition) Fence(fenced bool) {
	p.change(func() { p.role.Fenced = fenced })
}

// Leadership implements shard.Partition. It returns the role set by Elect, Barrier, Follow and Fence.
func (p *Partition) Leadership() shard.Leadership {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.role
}

// ConfirmFenced implements shard.Partition. It reports whether the partition is fenced, after waiting up to 200 ms for
// the fence to be lifted.
func (p *Partition) ConfirmFenced(ctx context.Context) bool {
	if !p.Leadership().Fenced {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	for {
		moved := p.Moved()
		if !p.Leadership().Fenced {
			return false
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return true
		}
	}
}

// StartOffset implements shard.Partition. It returns the log start offset.
func (p *Partition) StartOffset() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.start
}

// HighWatermark implements shard.Partition. It returns the offset after the last committed record.
func (p *Partition) HighWatermark() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hw
}

// EndOffset implements shard.Partition. It returns the log end offset, which includes uncommitted batches.
func (p *Partition) EndOffset() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.end
}

// Moved implements shard.Partition. It returns a channel that is closed at the next change of the offsets or the leadership.
func (p *Partition) Moved() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.moved
}

// Guard implements shard.Partition. It returns producerID itself as the token for the producer's transactional appends,
// which this fake never invalidates.
func (p *Partition) Guard(producerID int64) shard.Guard { return producerID }

// Append implements shard.Partition. It stores the batch, waits for its commit and returns its base offset, subject to
// Hold, Freeze and the faults queued by Fail. It fails if this node does not lead in opts.Epoch.
func (p *Partition) Append(ctx context.Context, batch record.Batch, opts shard.AppendOptions) (int64, error) {
	if err := p.wait(ctx); err != nil {
		return -1, err
	}
	var base int64
	var err error
	p.change(func() { base, err = p.appendLocked(batch, opts) })
	if err != nil {
		return -1, err
	}
	if opts.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, opts.Timeout, kerr.RequestTimedOut)
		defer cancel()
	}
	return base, p.commit(ctx, batch.NextOffset(), opts.Epoch)
}

// wait blocks while Hold is in effect. It returns an error if ctx is done first.
func (p *Partition) wait(ctx context.Context) error {
	p.mu.Lock()
	held := p.held
	if held != nil {
		p.waiting++
	}
	p.mu.Unlock()
	if held == nil {
		return nil
	}
	defer func() {
		p.mu.Lock()
		p.waiting--
		p.mu.Unlock()
	}()
	select {
	case <-held:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// appendLocked stores batch and returns its base offset. It fails if this node does not lead in opts.Epoch, and applies
// the next queued fault, if any.
func (p *Partition) appendLocked(batch record.Batch, opts shard.AppendOptions) (int64, error) {
	if !p.role.Leading || p.role.Epoch != opts.Epoch {
		return -1, fmt.Errorf("epoch %d, want %d: %w: %w", opts.Epoch, p.role.Epoch, shard.ErrRefused, kerr.NotLeaderForPartition)
	}
	var fault Fault
	if len(p.faults) > 0 {
		fault, p.faults = p.faults[0], p.faults[1:]
	}
	switch fault {
	case Refused:
		return -1, fmt.Errorf("%w: %w: %w", ErrInjected, shard.ErrRefused, kerr.NotEnoughReplicas)
	case Lost:
		return -1, fmt.Errorf("%w: %w", ErrInjected, kerr.NotLeaderForPartition)
	case Stored:
		p.storeLocked(batch)
		return -1, fmt.Errorf("%w: %w", ErrInjected, kerr.NotLeaderForPartition)
	default:
		return p.storeLocked(batch), nil
	}
}

// commit blocks until the high watermark reaches the offset next. It fails if this node stops leading in epoch or ctx
// is done first.
func (p *Partition) commit(ctx context.Context, next int64, epoch int32) error {
	for {
		p.mu.Lock()
		hw := p.hw
		role := p.role
		moved := p.moved
		p.mu.Unlock()
		if hw >= next {
			return nil
		}
		if !role.Leading || role.Epoch != epoch {
			return fmt.Errorf("leadership lost: %w", kerr.NotLeaderForPartition)
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Read implements shard.Partition by appending the stored batches in [from, upTo) to dst, up to maxBytes but at least
// one. It first overwrites the spare capacity of dst, which exposes a caller that kept bytes of an earlier batch.
func (p *Partition) Read(dst []byte, from, upTo int64, maxBytes int) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reads++
	if p.broken > 0 {
		p.broken--
		return dst, fmt.Errorf("read [%d, %d): %w: %w", from, upTo, ErrInjected, kerr.KafkaStorageError)
	}
	if from < p.start || upTo > p.end {
		return dst, fmt.Errorf("read [%d, %d) of [%d, %d): %w", from, upTo, p.start, p.end, kerr.OffsetOutOfRange)
	}
	rest := dst[len(dst):cap(dst)]
	for i := range rest {
		rest[i] = 0xdb
	}
	size := 0
	for _, b := range p.batches {
		if b.NextOffset() <= from || b.NextOffset() > upTo || (size > 0 && size+len(b) > maxBytes) {
			if size > 0 {
				break
			}
			continue
		}
		dst = append(dst, b...)
		size += len(b)
	}
	return dst, nil
}

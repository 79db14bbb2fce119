package shard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/protocol/record"
)

const (
	// readBytes is how much of the log is read at a time.
	readBytes = 1 << 20
	// keepBytes is the size of the largest buffer that a shard keeps between reads. Most shards read much only once, while loading.
	keepBytes = 64 << 10
)

// A replay is a view together with the position up to which the log is applied to it.
//
// One goroutine at a time holds applying. It reads the log and applies it to the view.
type replay[V View] struct {
	over chan struct{} // closed when the view is dropped

	applying iomutex.Mutex // guards the fields below, up to persist
	buf      []byte
	buffers  record.Buffers
	records  []record.Record // of the batch being applied
	applied  int64           // offset after the last applied batch
	broken   error           // why the log could not be applied; permanent for this view
	persist  func(view V, next int64) error

	next atomic.Int64 // offset up to which the log is applied and persisted

	mu   sync.Mutex // the view lock; guards view and is never held during disk I/O
	view V
}

func newReplay[V View](view V, start int64, persist func(V, int64) error) *replay[V] {
	r := &replay[V]{over: make(chan struct{}), applying: iomutex.New(), view: view, persist: persist}
	if own, ok := any(view).(Resumer); ok {
		start = own.Resume()
	}
	r.applied = start
	r.next.Store(start)
	return r
}

// advance applies the log of p to the view (the coordinator's state), at least up to the current high watermark. It
// waits if another goroutine is already applying.
func (r *replay[V]) advance(ctx context.Context, p Partition) error {
	target := p.HighWatermark()
	for r.next.Load() < target {
		select {
		case r.applying <- struct{}{}:
		case <-r.over:
			return errViewDropped
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		err := r.read(ctx, p)
		r.applying.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}

// applyAppended applies b, which this node has just appended at offset and which is committed, to the view (the
// coordinator's state) directly from memory. It does nothing if b is not the next batch, another goroutine is applying,
// or the view is persisted; advance then reads it from the log.
//
// Reading the batch back would take a tenth of the CPU time of a transaction.
func (r *replay[V]) applyAppended(b record.Batch, offset int64) {
	if r.persist != nil || r.next.Load() != offset {
		return
	}
	if !r.applying.TryLock() {
		return
	}
	defer r.applying.Unlock()
	if r.broken != nil || r.applied != offset {
		return
	}
	if err := r.install(b, offset); err != nil {
		r.broken = fmt.Errorf("%w: %w", errUnreadable, err)
		return
	}
	r.next.Store(r.applied)
}

// drop ends the replay permanently: it wakes the waiters, then locks r.applying and never unlocks it, so that nothing
// more is applied.
func (r *replay[V]) drop() {
	close(r.over)
	r.applying.Lock()
}

// read applies the log of p to the view (the coordinator's state) up to the high watermark, calls persist if it is set,
// and then publishes the new position in r.next. The caller must hold r.applying.
func (r *replay[V]) read(ctx context.Context, p Partition) error {
	if r.broken != nil {
		return r.broken
	}
	err := r.readUpTo(ctx, p, p.HighWatermark())
	if r.persist != nil && r.applied != r.next.Load() {
		if failed := r.persist(r.view, r.applied); failed != nil {
			r.broken = fmt.Errorf("%w: persist: %w", errUnreadable, failed)
		}
	}
	if r.broken != nil {
		return r.broken
	}
	r.next.Store(r.applied)
	if cap(r.buf) > keepBytes {
		r.buf, r.records = nil, nil
	}
	return err
}

// readUpTo reads the log of p from the applied offset to upTo, and applies it to the view (the coordinator's state). An
// error from decoding or applying is permanent and is stored in r.broken; any other may be temporary.
func (r *replay[V]) readUpTo(ctx context.Context, p Partition, upTo int64) error {
	for r.applied < upTo {
		switch {
		case isClosed(r.over): // the view is being dropped
			return errViewDropped
		case ctx.Err() != nil:
			return context.Cause(ctx)
		}
		from := max(r.applied, p.StartOffset())
		got, err := p.Read(r.buf[:0], from, upTo, readBytes)
		if err != nil {
			if from < p.StartOffset() {
				continue // the log start moved in the meantime
			}
			return fmt.Errorf("read from offset %d: %w", from, err)
		}
		if r.buf = got; len(got) == 0 {
			r.applied = upTo // only gaps remain up to there
			break
		}
		if err := r.install(got, from); err != nil {
			r.broken = fmt.Errorf("%w: %w", errUnreadable, err)
			return r.broken
		}
	}
	return nil
}

// install decodes the batches in b and applies them to the view (the coordinator's state), skipping records below the offset from.
func (r *replay[V]) install(b []byte, from int64) error {
	for len(b) > 0 {
		raw, err := record.Peek(b)
		if err != nil {
			return fmt.Errorf("batch at offset %d: %w", r.applied, err)
		}
		b = b[raw.Size():]
		batch, err := r.decode(raw, from)
		if err != nil {
			return fmt.Errorf("batch at offset %d: %w", raw.BaseOffset(), err)
		}
		if err := r.apply(batch); err != nil {
			return fmt.Errorf("apply batch at offset %d: %w", raw.BaseOffset(), err)
		}
		r.applied = batch.NextOffset
	}
	return nil
}

func (r *replay[V]) apply(b Batch) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.view.Apply(b)
}

func (r *replay[V]) decode(raw record.Batch, from int64) (Batch, error) {
	b := Batch{
		BaseOffset:    raw.BaseOffset(),
		NextOffset:    raw.NextOffset(),
		Timestamp:     raw.MaxTimestamp(),
		ProducerID:    raw.ProducerID(),
		ProducerEpoch: raw.ProducerEpoch(),
		Transactional: raw.IsTransactional(),
	}
	if b.NextOffset <= r.applied {
		return b, errors.New("offsets do not rise")
	}
	if raw.IsControl() {
		marker, ok, err := raw.Control()
		if err != nil {
			return b, err
		}
		if ok {
			b.Control = &marker
		}
		return b, nil
	}
	r.records = r.records[:0]
	for rec, err := range raw.Records(&r.buffers) {
		if err != nil {
			return b, err
		}
		if rec.Offset >= from {
			r.records = append(r.records, rec)
		}
	}
	b.Records = r.records
	return b, nil
}

package shard

import (
	"context"
	"errors"
	"sync"
	"time"
)

// A term is one leadership of this node, from a complete view to its end. A
// same-epoch term can follow when an append of the former ended in doubt.
type term[V View] struct {
	epoch  int32
	replay *replay[V]
	keys   keys
	over   chan struct{} // closed when the term has ended

	mu      sync.Mutex     // held to close over
	updates sync.WaitGroup // from decide to the end of append; mu is held for Add, which over forbids
}

// beginUpdate lets an update decide and append in this term, unless the term has ended.
func (t *term[V]) beginUpdate() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hasEnded() {
		return errNotCoordinator("leadership ended")
	}
	t.updates.Add(1)
	return nil
}

// end lets no more updates in and sends the waiting away.
func (t *term[V]) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.hasEnded() {
		close(t.over)
	}
}

func (t *term[V]) hasEnded() bool { return isClosed(t.over) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// run follows the partition until Close.
func (s *Shard[V]) run() {
	defer close(s.done)
	defer s.endCurrentTerm()
	var last *term[V]
	for s.ctx.Err() == nil {
		moved := s.p.Moved()
		last = s.followLeadership(last)
		var again <-chan time.Time
		if f := s.failure.Load(); f != nil && f.isTemporary() {
			again = time.After(s.opts.WakeInterval)
		}
		select {
		case <-moved:
		case <-again:
			continue
		case <-s.wake:
			continue
		case <-s.ctx.Done():
			return
		}
		if s.replay.Load() != nil {
			s.pause()
		}
	}
}

// pause keeps a busy partition from waking run at each commit.
func (s *Shard[V]) pause() {
	select {
	case <-time.After(s.opts.WakeInterval):
	case <-s.wake:
	case <-s.ctx.Done():
	}
}

// endCurrentTerm ends the current term for good.
func (s *Shard[V]) endCurrentTerm() {
	if t := s.term.Load(); t != nil {
		s.endTerm(t)
	}
	if r := s.replay.Load(); r != nil {
		r.drop()
	}
	s.signalChanged()
}

// followLeadership ends a term that is over, starts one if this node leads, and brings the
// view to the high watermark. It returns the newest term there was.
func (s *Shard[V]) followLeadership(last *term[V]) *term[V] {
	l := s.p.Leadership()
	if t := s.term.Load(); t != nil && (t.hasEnded() || !l.Ready || l.Epoch != t.epoch) {
		s.endTerm(t)
	}
	if r := s.replay.Load(); r != nil {
		if err := r.advance(s.ctx, s.p); err != nil {
			s.recordFailure(l.Epoch, err)
			return last
		}
	}
	f := s.failure.Load()
	if s.term.Load() != nil || !l.Ready {
		if f != nil && f.isTemporary() {
			s.failure.Store(nil)
			s.signalChanged()
		}
		return last
	}
	if f != nil && f.epoch == l.Epoch && !f.isTemporary() {
		return last
	}
	return s.startTerm(last, l.Epoch)
}

// A removalWatcher is a Partition whose records can be deleted or compacted. A load takes many reads. If records are removed
// between two of them, the view may contain a record without the tombstone or the marker that ended it, so the load is repeated.
type removalWatcher interface {
	// watchRemovals returns a function that reports whether records were removed since this call.
	watchRemovals() (removed func() bool)
}

// startTerm starts a term. First everything that the log holds at this moment is committed
// and applied, so no append of an older term can follow.
func (s *Shard[V]) startTerm(last *term[V], epoch int32) *term[V] {
	if last != nil {
		last.updates.Wait()
	}
	if !s.awaitHighWatermark(epoch, s.p.EndOffset()) {
		return last
	}
	began := time.Now()
	r := s.replay.Load()
	removed := func() bool { return false }
	if !s.opts.Follow {
		if watcher, ok := s.p.(removalWatcher); ok {
			removed = watcher.watchRemovals()
		}
		r = newReplay(s.newView(epoch), s.p.StartOffset(), s.opts.Persist)
	}
	if err := r.advance(s.ctx, s.p); err != nil {
		s.recordFailure(epoch, err)
		return last
	}
	if l := s.p.Leadership(); !l.Ready || l.Epoch != epoch || removed() {
		s.wakeRun()
		return last
	}
	t := &term[V]{epoch: epoch, replay: r, keys: keys{held: map[string]*key{}}, over: make(chan struct{})}
	r.mu.Lock()
	if s.opts.OnLoad != nil {
		s.opts.OnLoad(r.view, epoch)
	}
	r.mu.Unlock()
	s.replay.Store(r)
	s.failure.Store(nil)
	s.term.Store(t)
	s.signalChanged()
	s.logger.Info("shard loaded", "leader_epoch", epoch, "next_offset", r.next.Load(), "took", time.Since(began))
	return t
}

// awaitHighWatermark waits until the high watermark reaches end. It returns false if the
// leadership changed before.
func (s *Shard[V]) awaitHighWatermark(epoch int32, end int64) bool {
	for {
		moved := s.p.Moved()
		if l := s.p.Leadership(); !l.Ready || l.Epoch != epoch {
			s.wakeRun()
			return false
		}
		if s.p.HighWatermark() >= end {
			return true
		}
		select {
		case <-moved:
		case <-s.ctx.Done():
			return false
		}
	}
}

// endTerm ends a term and drops its view, unless the view follows all leaders.
func (s *Shard[V]) endTerm(t *term[V]) {
	t.end()
	s.term.Store(nil)
	if !s.opts.Follow {
		s.replay.Store(nil)
		t.replay.drop()
	}
	t.replay.mu.Lock()
	if s.opts.OnUnload != nil {
		s.opts.OnUnload(t.replay.view, t.epoch)
	}
	t.replay.mu.Unlock()
	s.signalChanged()
	s.logger.Info("shard unloaded", "leader_epoch", t.epoch)
}

// recordFailure records why the log could not be replayed. If this program does not
// understand the log, the shard stops serving in this term; a read that failed is tried
// again.
func (s *Shard[V]) recordFailure(epoch int32, err error) {
	if errors.Is(err, context.Canceled) && s.ctx.Err() != nil {
		return
	}
	f := &failure{epoch: epoch, err: err}
	before := s.failure.Swap(f)
	switch {
	case !f.isTemporary():
		if t := s.term.Load(); t != nil {
			s.endTerm(t)
		}
		s.logger.Error("shard cannot replay its partition; it serves again under the next leader epoch", "leader_epoch", epoch, "err", err)
	case before != nil && before.epoch == epoch && before.isTemporary():
		return // as before
	default:
		s.logger.Warn("shard cannot read its partition; it tries again", "leader_epoch", epoch, "err", err)
	}
	s.signalChanged()
}

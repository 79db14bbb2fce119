package shard

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// A term is one period in which this node serves as the leader, from the completion of its view to its end. Another
// term of the same epoch can follow if the outcome of an append was unknown.
type term[V View] struct {
	epoch  int32
	replay *replay[V]
	keys   keys
	over   chan struct{} // closed when the term has ended

	refused atomic.Bool // Options.OnResume is due when the shard serves again
	served  time.Time   // when the shard was last seen to serve; the view lock guards it

	mu      sync.Mutex     // held to close over
	updates sync.WaitGroup // counts updates from decide to the end of the append; Add is called with mu held, and only before over is closed
}

// beginUpdate registers an update in this term (a period of serving as the coordinator), or returns NOT_COORDINATOR if
// the term has ended. After success, the caller must call t.updates.Done.
func (t *term[V]) beginUpdate() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hasEnded() {
		return errNotCoordinator("leadership ended")
	}
	t.updates.Add(1)
	return nil
}

// end marks the term (a period of serving as the coordinator) as ended, which rejects new updates and fails the waiting
// ones. It may be called more than once.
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

// run is the shard's background goroutine. Until Close, it loads and drops the view (the coordinator's state) as the
// partition's leadership changes, and keeps it up to date.
func (s *Shard[V]) run() {
	defer close(s.done)
	defer s.endCurrentTerm()
	var last *term[V]
	for s.ctx.Err() == nil {
		moved := s.p.Moved()
		last = s.followLeadership(last)
		var again <-chan time.Time
		refuses := s.followRefusal()
		if f := s.failure.Load(); refuses || f != nil && f.isTemporary() {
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

// noteRefusal records that the current term has refused a call, so that Options.OnResume follows.
func (s *Shard[V]) noteRefusal() {
	if t := s.term.Load(); t != nil && s.opts.OnResume != nil && !t.refused.Swap(true) {
		s.wakeRun()
	}
}

// followRefusal calls Options.OnResume if that is due. It reports whether the shard still refuses calls; the partition does not
// signal the return of its majority, so the caller must then try again.
func (s *Shard[V]) followRefusal() (refuses bool) {
	t := s.currentTerm()
	if t == nil || !t.refused.Load() {
		return false
	}
	if s.p.Leadership().Fenced || s.failure.Load() != nil {
		return true
	}
	t.replay.mu.Lock()
	defer t.replay.mu.Unlock()
	s.resumeLocked(t)
	return false
}

// resumeLocked calls Options.OnResume if t has refused a call since the last time. The caller must hold the view lock, and have
// seen that the shard serves.
func (s *Shard[V]) resumeLocked(t *term[V]) {
	now := time.Now()
	if t.refused.Swap(false) {
		s.opts.OnResume(t.replay.view, now.Sub(t.served))
	}
	t.served = now
}

// pause sleeps for WakeInterval, or until run is woken or the shard closes. It keeps a busy partition from waking run
// at each commit.
func (s *Shard[V]) pause() {
	select {
	case <-time.After(s.opts.WakeInterval):
	case <-s.wake:
	case <-s.ctx.Done():
	}
}

// endCurrentTerm stops serving as the coordinator, if this node does, and permanently drops the state replayed from the
// log. It runs when the shard closes.
func (s *Shard[V]) endCurrentTerm() {
	if t := s.term.Load(); t != nil {
		s.endTerm(t)
	}
	if r := s.replay.Load(); r != nil {
		r.drop()
	}
	s.signalChanged()
}

// followLeadership ends the current term (a period of serving as the coordinator) if the leadership has changed,
// applies the log up to the high watermark, and starts a new term if this node leads and has none. last is the most
// recent term; the result is the new term if one was started, and otherwise last.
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

// startTerm loads the coordinator's state from the log and starts a term, a period of serving as the leader of epoch.
// It first waits until the updates of the previous term last have ended and everything now in the log is committed and
// applied, so no append of an older term can follow. It returns the new term, or last if the load failed or must be
// repeated.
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
	t := &term[V]{epoch: epoch, replay: r, keys: keys{held: map[string]*key{}}, over: make(chan struct{}), served: time.Now()}
	r.mu.Lock()
	if s.opts.OnLoad != nil {
		s.opts.OnLoad(r.view, epoch)
	}
	r.mu.Unlock()
	s.replay.Store(r)
	s.failure.Store(nil)
	s.term.Store(t)
	s.signalChanged()
	s.logger.Log(s.ctx, t.logLevel(), "shard loaded", "leader_epoch", epoch, "next_offset", r.next.Load(), "took", time.Since(began))
	return t
}

// awaitHighWatermark blocks until the high watermark reaches end. It returns false if this node is no longer the ready
// leader of epoch, or the shard closes first.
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

// endTerm ends t, a period of serving as the coordinator, and calls OnUnload. It also drops the state replayed from the
// log, unless Options.Follow is set.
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
	s.logger.Log(s.ctx, t.logLevel(), "shard unloaded", "leader_epoch", t.epoch)
}

// recordFailure records and logs that replaying the log failed with err. If the log cannot be interpreted, the shard
// stops serving for this epoch; a failed read is retried.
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
		return // already logged
	default:
		s.logger.Warn("shard cannot read its partition; it tries again", "leader_epoch", epoch, "err", err)
	}
	s.signalChanged()
}

// logLevel returns the level at which the start and the end of t are logged. Most shards of a broker in a test stay empty,
// and their lines would hide the test's failure.
func (t *term[V]) logLevel() slog.Level {
	if t.replay.next.Load() == 0 {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

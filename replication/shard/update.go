package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
)

// Update calls decide to compute a change to the state that key names, appends the resulting records, and returns once
// they are committed and applied to the view (the state replayed from the log). offset is that of the first record, or
// -1 if decide returned none.
//
// The key is locked during the call. Other updates of it wait until their ctx is done, and then fail with ErrBusy.
// decide runs under the view lock, on a view of everything committed. It must be pure: it neither blocks nor changes
// the view. If it fails, its error is returned unchanged and nothing is appended. ctx bounds the wait before decide.
// It bounds the wait for the commit only with Options.LimitCommits.
//
// Errors: COORDINATOR_LOAD_IN_PROGRESS while loading; NOT_COORDINATOR if this node does not lead, stopped leading or
// may have been replaced (ErrFenced), or if it is unknown whether an append succeeded (the shard then replays the log
// before it serves again); COORDINATOR_NOT_AVAILABLE if the log cannot be replayed; MESSAGE_TOO_LARGE (see
// Write.Limited); otherwise the error with which the partition rejected the append.
func (s *Shard[V]) Update(ctx context.Context, key string, decide func(view V, epoch int32) (Write, error)) (offset int64, err error) {
	t, err := s.awaitTerm(ctx)
	if err != nil {
		return -1, err
	}
	held, err := t.keys.hold(ctx, key, t.over)
	if err != nil {
		return -1, err
	}
	var late *lateCommit
	defer func() {
		if late == nil {
			t.keys.release(key, held)
		} else {
			s.finishInBackground(t, late, func() { t.keys.release(key, held) })
		}
	}()
	if err := s.catchUp(ctx, t.replay); err != nil {
		return -1, err
	}
	appended, offset, err := s.decideAndAppend(ctx, t, decide)
	late, _ = err.(*lateCommit)
	if err != nil || offset < 0 {
		return -1, err
	}
	t.replay.applyAppended(appended, offset)
	if err := s.catchUp(s.ctx, t.replay); err != nil {
		t.end()
		return -1, err
	}
	if s.currentTerm() != t {
		return -1, errNotCoordinator("leadership ended")
	}
	return offset, nil
}

// View calls fn under the view lock, with the coordinator's state after all committed records. fn must only read and
// must not block. With Options.Follow, View works on every node; otherwise it returns the coordinator errors of Update
// unless this node leads and has loaded the log, and ErrFenced if it may have been replaced. If View fails, fn was not
// called.
func (s *Shard[V]) View(ctx context.Context, fn func(view V)) error {
	if s.opts.Follow {
		return s.viewFollowing(ctx, fn)
	}
	return s.viewLeading(ctx, s.checkFenced, func(t *term[V]) {
		s.resumeLocked(t)
		fn(t.replay.view)
	})
}

// ViewUnfenced is like View on a shard without Options.Follow, but also calls fn if this leader may have been replaced. It is
// for processing the result of an Update. No request may be served from what fn reads.
func (s *Shard[V]) ViewUnfenced(ctx context.Context, fn func(view V)) error {
	return s.viewLeading(ctx, func(context.Context) error { return nil }, func(t *term[V]) { fn(t.replay.view) })
}

// viewLeading calls fn with the current term under the view lock, unless check returns an error.
func (s *Shard[V]) viewLeading(ctx context.Context, check func(context.Context) error, fn func(*term[V])) error {
	t, err := s.awaitTerm(ctx)
	if err != nil {
		return err
	}
	if err := s.catchUp(ctx, t.replay); err != nil {
		return err
	}
	if err := check(ctx); err != nil {
		return err
	}
	t.replay.mu.Lock()
	defer t.replay.mu.Unlock()
	if t.hasEnded() {
		return errNotCoordinator("leadership ended")
	}
	fn(t)
	return nil
}

// Answer calls fn under the view lock with the coordinator's committed state, for a read whose result is sent to a
// client. Unlike View, it checks the leadership again after fn has run, so a process that was paused in between notices
// that another node may lead. If Answer fails, the caller must discard whatever fn read.
func (s *Shard[V]) Answer(ctx context.Context, fn func(view V)) error {
	if err := s.View(ctx, fn); err != nil || s.opts.Follow {
		return err
	}
	return s.checkFenced(ctx)
}

// checkFenced returns ErrFenced, with NOT_COORDINATOR, if this leader has lost contact with its majority, so that
// another may have newer records. It queries the voters first, so a pause of this process alone does not cause the
// error.
func (s *Shard[V]) checkFenced(ctx context.Context) error {
	if s.p.ConfirmFenced(ctx) {
		s.noteRefusal()
		return fmt.Errorf("%w: %w", ErrFenced, kerr.NotCoordinator)
	}
	return nil
}

func (s *Shard[V]) viewFollowing(ctx context.Context, fn func(view V)) error {
	r := s.replay.Load()
	if err := s.catchUp(ctx, r); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	fn(r.view)
	return nil
}

// decideAndAppend calls decide on the coordinator's state in t, the current period of serving, appends the resulting
// batch and waits for its commit. It returns the batch and its offset, or an offset of -1 if there is nothing to
// append. If the outcome of the append is unknown, it ends t, so that the log is replayed. If only the wait has timed
// out, the error is a *lateCommit. The caller must hold the key's lock.
func (s *Shard[V]) decideAndAppend(
	ctx context.Context, t *term[V], decide func(V, int32) (Write, error),
) (appended record.Batch, offset int64, err error) {
	if err := t.beginUpdate(); err != nil {
		return nil, -1, err
	}
	defer t.updates.Done()
	w, err := t.decide(decide)
	if err != nil || len(w.Records) == 0 {
		return nil, -1, cmp.Or(s.checkFenced(s.ctx), err)
	}
	appended = w.batch()
	if w.Limited {
		if err := checkSize(s.p, appended); err != nil {
			return nil, -1, cmp.Or(s.checkFenced(s.ctx), err)
		}
	}
	timeout, err := s.commitTimeout(ctx)
	if err != nil {
		return nil, -1, err
	}
	offset, err = s.p.Append(s.ctx, appended, AppendOptions{Epoch: t.epoch, Guard: w.Guard, TV2: w.TV2, Timeout: timeout})
	if err == nil {
		if w.Committed != nil {
			w.Committed(offset)
		}
		return appended, offset, nil
	}
	if errors.Is(err, ErrRefused) {
		return nil, -1, clientError(err)
	}
	if timeout > 0 && errors.Is(err, kerr.RequestTimedOut) && s.ctx.Err() == nil {
		return nil, -1, &lateCommit{end: s.p.EndOffset(), committed: w.CommittedLate}
	}
	t.end()
	s.wakeRun()
	if s.ctx.Err() != nil {
		return nil, -1, errNotCoordinator("shard is closed")
	}
	s.logger.Warn("append ended in doubt; the shard replays", "leader_epoch", t.epoch, "err", err)
	return nil, -1, errNotCoordinator(fmt.Sprintf("append ended in doubt (%v)", err))
}

// clientError converts the error of a rejected append into the one for a coordinator's client. NOT_LEADER_OR_FOLLOWER
// and KAFKA_STORAGE_ERROR become NOT_COORDINATOR; other errors are unchanged. Source:
// org.apache.kafka.coordinator.group.GroupCoordinatorService.
func clientError(err error) error {
	for _, gone := range []error{kerr.NotLeaderForPartition, kerr.KafkaStorageError} {
		if errors.Is(err, gone) {
			return errNotCoordinator(err.Error())
		}
	}
	return err
}

func (t *term[V]) decide(decide func(V, int32) (Write, error)) (Write, error) {
	t.replay.mu.Lock()
	defer t.replay.mu.Unlock()
	if t.hasEnded() {
		return Write{}, errNotCoordinator("leadership ended")
	}
	return decide(t.replay.view, t.epoch)
}

// batch encodes the records as one batch.
func (w Write) batch() record.Batch {
	opts := record.NoProducer()
	if w.Transactional {
		opts.ProducerID = w.ProducerID
		opts.ProducerEpoch = w.ProducerEpoch
		opts.Transactional = true
	}
	b := record.NewBuilder(opts)
	for _, rec := range w.Records {
		b.Append(rec)
	}
	return b.Build()
}

// catchUp applies the log to the coordinator's state in r, up to the high watermark. It reports a failed replay as
// COORDINATOR_NOT_AVAILABLE.
func (s *Shard[V]) catchUp(ctx context.Context, r *replay[V]) error {
	err := r.advance(ctx, s.p)
	if err == nil || errors.Is(err, errViewDropped) {
		return err
	}
	if ctx.Err() != nil {
		if s.ctx.Err() != nil {
			return errNotCoordinator("shard is closed")
		}
		return err
	}
	s.noteRefusal()
	s.wakeRun() // run determines whether the failure is temporary
	return errFailed(err)
}

// currentTerm returns the current period of serving as the coordinator, or nil if this node is not the ready leader or
// has not loaded the log.
func (s *Shard[V]) currentTerm() *term[V] {
	t, l := s.term.Load(), s.p.Leadership()
	if t == nil || t.hasEnded() || !l.Ready || l.Epoch != t.epoch {
		return nil
	}
	return t
}

// awaitTerm returns the current period of serving as the coordinator. If this node leads and is still loading the log,
// it waits up to Options.Park. Otherwise, or after that, it returns a coordinator error.
func (s *Shard[V]) awaitTerm(ctx context.Context) (*term[V], error) {
	if t := s.currentTerm(); t != nil {
		return t, nil
	}
	if s.opts.Park < 0 {
		s.wakeRun()
		return nil, s.notServingError()
	}
	timer := time.NewTimer(s.opts.Park)
	defer timer.Stop()
	for {
		changed, moved := *s.changed.Load(), s.p.Moved()
		if t := s.currentTerm(); t != nil {
			return t, nil
		}
		if s.ctx.Err() != nil || !s.p.Leadership().Leading || s.currentFailure() != nil {
			s.wakeRun()
			return nil, s.notServingError()
		}
		s.wakeRun()
		select {
		case <-changed:
		case <-moved:
		case <-timer.C:
			return nil, s.notServingError()
		case <-ctx.Done():
			return nil, s.notServingError()
		case <-s.ctx.Done():
		}
	}
}

// WaitReady blocks until this shard serves updates, ctx is done or the shard closes. It keeps waiting while other nodes
// lead, and through failed replays.
func (s *Shard[V]) WaitReady(ctx context.Context) error {
	for {
		changed, moved := *s.changed.Load(), s.p.Moved()
		if s.currentTerm() != nil && s.currentFailure() == nil {
			return nil
		}
		s.wakeRun()
		select {
		case <-changed:
		case <-moved:
		case <-s.ctx.Done():
			return errNotCoordinator("shard is closed")
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", s.notServingError(), context.Cause(ctx))
		}
	}
}

// currentFailure returns the replay failure of the current leader epoch, or nil if there is none.
func (s *Shard[V]) currentFailure() *failure {
	if f := s.failure.Load(); f != nil && f.epoch == s.p.Leadership().Epoch {
		return f
	}
	return nil
}

// notServingError returns the coordinator error that explains why the shard is not serving: it is closed, does not
// lead, failed to replay its log or is still loading.
func (s *Shard[V]) notServingError() error {
	switch f := s.currentFailure(); {
	case s.ctx.Err() != nil:
		return errNotCoordinator("shard is closed")
	case !s.p.Leadership().Leading:
		return errNotCoordinator("not the leader")
	case f != nil:
		return errFailed(f.err)
	default:
		return errLoading()
	}
}

package txn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
)

// A partition is the coordinator of one __transaction_state partition on this
// node, through all its leaderships.
//
// One goroutine handles the timeouts of transactions, and another the expiry of ids, which can be slow. Each ending
// transaction has one goroutine of the current term for its markers.
type partition struct {
	c      *Coordinator
	number int32
	shard  *shard.Shard[*view]
	logger *slog.Logger
	ctx    context.Context // canceled by close
	cancel context.CancelFunc
	wake   chan struct{} // capacity 1
	jobs   sync.WaitGroup
	// previousDone is closed when the newest term and all its jobs have ended. Only
	// startTermLocked uses it.
	previousDone <-chan struct{}
	session      atomic.Int64 // newest marker session
}

func openPartition(c *Coordinator, number int32, p shard.Partition) *partition {
	t := &partition{c: c, number: number, logger: c.logger.With("coordinator_partition", number), wake: make(chan struct{}, 1)}
	none := make(chan struct{})
	close(none)
	t.previousDone = none
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.shard = shard.Open(t.ctx, p, newView, shard.Options[*view]{OnLoad: t.startTermLocked, OnUnload: t.endTermLocked, Logger: t.logger})
	t.jobs.Go(t.watchTimeouts)
	t.jobs.Go(t.watchExpiry)
	return t
}

// close stops the coordinator's work on this __transaction_state partition and waits for its goroutines.
func (p *partition) close() {
	p.cancel()
	p.shard.Close()
	p.jobs.Wait()
}

func (p *partition) startTermLocked(v *view, epoch int32) {
	t := p.openTermLocked(epoch)
	if p.c.cfg.Events.On() {
		t.emitResumedLocked(v.unfinished())
	}
	v.load(t)
	p.wakeTimeouts()
}

func (p *partition) endTermLocked(v *view, _ int32) { v.unload() }

// watchExpiry periodically removes expired transactional ids, until close.
func (p *partition) watchExpiry() {
	ticker := time.NewTicker(p.c.cfg.IDExpiryInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			p.expireIDs()
		case <-p.ctx.Done():
			return
		}
	}
}

// expireIDs removes the transactional ids that were not used for the expiration time.
func (p *partition) expireIDs() {
	var ids []string
	err := p.shard.View(p.ctx, func(v *view) { ids = v.expiredIDs(p.c.now(), p.c.cfg.IDExpiration) })
	for _, id := range ids {
		if err != nil {
			break
		}
		err = p.expireID(id, 0)
	}
	if err != nil && p.ctx.Err() == nil && !errors.Is(err, kerr.NotCoordinator) {
		p.logger.Info("could not expire transactional ids, trying again later", "err", err)
		return
	}
	if len(ids) > 0 {
		p.logger.Info("transactional ids expired", "count", len(ids))
	}
}

// expireID removes a transactional id if it has been unused for the expiration time. earlier is added to the time since
// its last record.
func (p *partition) expireID(id string, earlier time.Duration) error {
	_, err := p.shard.Update(p.ctx, id, func(v *view, _ int32) (shard.Write, error) {
		e, now := v.entries[id], p.c.now()
		if e == nil || !e.txn.isExpired(now.Sub(e.lastMove)+earlier, p.c.cfg.IDExpiration) {
			return shard.Write{}, nil
		}
		return p.encodeMove(p.ctx, v, id, outcome{reason: whyExpired}, now), nil
	})
	return err
}

// A decider is a pure decision function. It receives the current state (nil for an unknown id), an unused producer id
// or NoProducerID, and the time.
type decider func(t *Transaction, newID int64, now time.Time) (outcome, error)

// update runs decide on the state of a transactional id, stores and applies the resulting change, and returns the
// outcome. If the decision needs a new producer id, update gets one and runs it again.
func (p *partition) update(ctx context.Context, id string, decide decider) (outcome, error) {
	for newID := NoProducerID; ; {
		var out outcome
		_, err := p.shard.Update(ctx, id, func(v *view, _ int32) (w shard.Write, err error) {
			now := p.c.now()
			out, err = decide(v.get(id), newID, now)
			if err != nil || out.next == nil {
				return shard.Write{}, err
			}
			return p.encodeMove(ctx, v, id, out, now), nil
		})
		if errors.Is(err, kerr.MessageTooLarge) {
			p.logger.Warn("a change of a transaction is too large, so the client gets UNKNOWN_SERVER_ERROR",
				"transactional_id", id, "err", *protocol.Message(err))
		}
		if !errors.Is(err, errNeedProducerID) || newID != NoProducerID {
			return out, err
		}
		if newID, err = p.c.ids.nextID(ctx); err != nil {
			return outcome{}, err
		}
	}
}

// encodeMove returns the write that stores out.next for id, or a tombstone if it is nil. The write emits its event when
// it is committed.
func (p *partition) encodeMove(ctx context.Context, v *view, id string, out outcome, now time.Time) shard.Write {
	w := shard.Write{Records: []record.Record{encode(id, out.next, now)}}
	// A transaction that has begun must be able to end, whatever max.message.bytes is by then.
	w.Limited = out.next != nil && (out.next.State == Empty || out.next.State == Ongoing)
	if p.c.cfg.Events.On() {
		before, emitter := v.get(id), v.term.events
		w.Committed = func(offset int64) { emitter.emitMove(ctx, id, before, out, offset) }
	}
	return w
}

// awaitMarkers waits until the outstanding markers of a transactional id, if any, are written, or this node's
// leadership or ctx ends.
func (p *partition) awaitMarkers(ctx context.Context, id string) error {
	var settled <-chan struct{}
	if err := p.shard.View(ctx, func(v *view) { settled = v.inFlight(id) }); err != nil || settled == nil {
		return err
	}
	select {
	case <-settled:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("markers are still being written: %w", context.Cause(ctx))
	}
}

package txn

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Expire aborts the open transaction of a transactional id immediately, as if it had timed out, and fences its producer.
//
// Errors: TransactionalIDNotFound, InvalidTxnState when none is open, and those of finding
// the coordinator.
func (c *Coordinator) Expire(ctx context.Context, id string) error {
	p, err := c.find(id)
	if err != nil {
		return err
	}
	var t *Transaction
	if err := p.shard.Answer(ctx, func(v *view) { t = v.get(id) }); err != nil {
		return err
	}
	switch {
	case t == nil:
		return fmt.Errorf("transactional id %q: %w", id, kerr.TransactionalIDNotFound)
	case t.State != Ongoing:
		return fmt.Errorf("transactional id %q has no open transaction (state %v): %w", id, t.State, kerr.InvalidTxnState)
	}
	aborted, err := p.abortTimedOut(ctx, newTimedOut(&entry{id: id, txn: t}))
	if err == nil && !aborted {
		err = fmt.Errorf("the transaction of %q has already ended: %w", id, kerr.InvalidTxnState)
	}
	return err
}

// LastTimeout returns the longest remaining time until timeout among the open transactions that time out within limit,
// or 0 if there are none.
func (c *Coordinator) LastTimeout(ctx context.Context, limit time.Duration) (last time.Duration) {
	for _, p := range c.openPartitions() {
		_ = p.shard.View(ctx, func(v *view) { // it fails if this node is not the coordinator
			now := c.now()
			for _, e := range v.due {
				if left := e.due.Sub(now); left < limit {
					last = max(last, left)
				}
			}
		})
	}
	return last
}

// FollowClock immediately processes everything that is due after the cluster's clock was moved: it aborts transactions
// that have timed out, and removes expired transactional ids. It waits for the abort markers, but only for a limited
// time.
func (c *Coordinator) FollowClock(ctx context.Context) {
	var work sync.WaitGroup
	for _, p := range c.openPartitions() {
		work.Go(func() {
			for _, one := range p.findLate() {
				work.Go(func() { p.abortLate(ctx, one) })
			}
			p.wakeTimeouts() // the next timeout is now closer
			p.expireIDs()
		})
	}
	work.Wait()
}

// lateMarkers limits how long a late abort waits for its markers, which an injected fault may delay.
const lateMarkers = time.Second

// abortLate aborts a transaction that timed out while the cluster's clock was moved forward, and waits briefly for its
// markers. It then removes the transactional id if that would have expired, had the abort happened on time.
func (p *partition) abortLate(ctx context.Context, one timedOut) {
	p.tryAbort(one)
	ctx, cancel := context.WithTimeout(ctx, lateMarkers)
	defer cancel()
	err := p.awaitMarkers(ctx, one.id)
	if err == nil {
		err = p.expireID(one.id, one.late)
	}
	if err != nil && ctx.Err() == nil && !errors.Is(err, kerr.NotCoordinator) {
		p.logger.Info("could not expire a transactional id, trying again later", "transactional_id", one.id, "err", err)
	}
}

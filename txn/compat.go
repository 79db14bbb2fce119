package txn

// This file contains names that only programs written for earlier releases use.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// PassTime makes the deadlines of the transactional ids that this node coordinates earlier by d. Transactions that have
// then timed out are aborted, and ids that have then been unused for too long expire.
//
// Deprecated: Advance [Config.Ahead] and call [Coordinator.FollowClock].
func (c *Coordinator) PassTime(ctx context.Context, d time.Duration) error {
	for _, p := range c.openPartitions() {
		err := p.shard.View(ctx, func(v *view) {
			for _, e := range v.entries {
				e.lastMove = e.lastMove.Add(-d)
				e.due = e.due.Add(-d)
			}
		})
		if err != nil && !errors.Is(err, kerr.NotCoordinator) {
			return fmt.Errorf("partition %d of __transaction_state: %w", p.number, err)
		}
		p.wakeTimeouts()
		p.expireIDs()
	}
	return nil
}

package group

// This file contains names that only programs written for earlier releases use.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// PassTime makes the deadlines of the groups that this node coordinates earlier by d. Members whose session has then
// expired are removed, and rebalances that have timed out end.
//
// Deprecated: Advance [Config.Ahead] and call [Coordinator.FollowClock], which keeps the members that are alive.
func (c *Coordinator) PassTime(ctx context.Context, d time.Duration) error {
	for _, s := range c.allServed() {
		err := s.shard.View(ctx, func(v *view) { s.passTimeLocked(v, d) })
		if err != nil && !errors.Is(err, kerr.NotCoordinator) {
			return fmt.Errorf("partition %d of __consumer_offsets: %w", s.index, err)
		}
	}
	return nil
}

func (s *servedPartition) passTimeLocked(v *view, d time.Duration) {
	for _, g := range v.groups {
		for _, m := range g.members {
			move(&m.deadline, -d)
		}
		g.moveDeadlines(-d)
		if g.rebalance.initial { // moveDeadlines leaves this one out
			move(&g.rebalance.deadline, -d)
		}
		move(&g.nextDeadline, -d)
		s.setTimerLocked(v, g, v.now())
	}
	for _, g := range v.consumers {
		for _, e := range g.deadlines {
			for _, deadline := range []*time.Time{&e.Value.session, &e.Value.revoke, &e.Value.join, &e.Value.sync} {
				move(deadline, -d)
			}
		}
		g.timerAt = time.Time{}
		g.findNextDeadline(time.Time{})
		s.setConsumerTimerLocked(v, g)
	}
}

package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
)

// This file moves the clock of the cluster, for tests. How far it is ahead is in the metadata, with the offsets at which each
// partition was when it was moved. So all brokers agree on it, and on the age of records. A reset sets the clock back.

// How long a move of the clock waits for the coordinators of a broker, and for all that another broker does.
const (
	clockSettleTime = 5 * time.Second
	clockPeerTime   = 20 * time.Second
)

// ClockAhead is how far PassTime has moved the clock of the cluster ahead.
func (b *Broker) ClockAhead() time.Duration { return b.image().Ahead() }

// warnOfMovedClock logs at the start that the data directory has a clock that a test has moved.
func (b *Broker) warnOfMovedClock() {
	if ahead := b.ClockAhead(); ahead > 0 {
		b.logger.Warn("the clock of this cluster was moved ahead, and stays so until a reset; LogAppendTime uses it", "ahead", ahead.String())
	}
}

// PassTime lets so much time go by at once for the whole cluster, and returns when all brokers that run have done what is due
// then: records, offsets, transactions, transactional ids and producer ids expire as if the time had passed. Members of
// groups that are alive stay. Records that clients write afterwards are new. Reset sets the clock back.
//
// Errors: ErrClosed, INVALID_REQUEST for a time that is too long, NOT_CONTROLLER when no majority of the brokers runs.
func (b *Broker) PassTime(ctx context.Context, d time.Duration) error {
	select {
	case <-b.closed:
		return ErrClosed
	default:
	}
	if d <= 0 {
		return fmt.Errorf("move the clock by %v: it can only go forward; a reset sets it back", d)
	}
	if err := b.image().CheckClockMove(d); err != nil {
		return fmt.Errorf("move the clock: %w", err)
	}
	// The clock stops where open transactions have timed out, so that their markers and producers age for the rest of the time.
	if last := b.lastTimeout(ctx, d); last > 0 {
		first := min(last.Truncate(time.Millisecond)+time.Millisecond, d) // the clock counts whole ms
		if err := b.moveClock(ctx, first); err != nil || first == d {
			return err
		}
		d -= first
	}
	return b.moveClock(ctx, d)
}

// lastTimeout is txn.Coordinator.LastTimeout for the whole cluster. A broker that does not answer, such as one of an earlier
// release, aborts its transactions at the end of the move.
func (b *Broker) lastTimeout(ctx context.Context, limit time.Duration) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	last := b.txns.LastTimeout(ctx, limit)
	for _, one := range gather(slices.Values(b.peers()), func(node int32) (time.Duration, bool) {
		answer, err := askPeer[time.Duration, time.Duration](ctx, b, node, peerTimeout, limit)
		return answer, err == nil
	}) {
		last = max(last, one)
	}
	return last
}

// moveClock moves the clock in one step, and waits until the brokers have done what is due.
func (b *Broker) moveClock(ctx context.Context, d time.Duration) error {
	ends, err := b.allLogEnds(ctx)
	if err == nil {
		err = b.metadata.MoveClock(ctx, d, ends)
	}
	if err != nil {
		return fmt.Errorf("move the clock: %w", err)
	}
	offset := b.image().Offset
	e := event.Of(event.Broker)
	e.State, e.Reason = "clock", fmt.Sprintf("the clock of the cluster is %v ahead", b.ClockAhead())
	b.events.Add(&e)
	b.logger.Info("the clock was moved", "by", d, "ahead", b.ClockAhead())
	if err := b.topics.wait(ctx, func(s *topicSet) bool { return s.image.Offset >= offset }); err != nil {
		return fmt.Errorf("move the clock: %w", err)
	}
	failed := gather(slices.Values(append(b.peers(), b.nodeID())), func(node int32) (error, bool) {
		if node == b.nodeID() {
			err := b.followClock(ctx)
			return err, err != nil
		}
		asking, cancel := context.WithTimeout(ctx, clockPeerTime)
		defer cancel()
		answer, err := askPeer[servedRequest, peerError](asking, b, node, peerClock, servedRequest{offset})
		if err == nil {
			err = answer.err(node)
		}
		return err, err != nil && b.node.Hears(node)
	})
	return errors.Join(slices.Collect(maps.Values(failed))...)
}

// followClock does at once what is due since the clock was moved, and returns when that is done.
func (b *Broker) followClock(ctx context.Context) error {
	if err := b.clockMu.LockContext(ctx); err != nil {
		return err
	}
	defer b.clockMu.Unlock()
	ahead := b.topics.load().image.Ahead()
	passed := ahead - b.clock
	b.clock = ahead
	if passed <= 0 {
		return nil
	}
	settling, cancel := context.WithTimeout(ctx, clockSettleTime)
	defer cancel()
	b.shares.PassTime(passed)
	b.txns.FollowClock(settling)
	err := b.groups.FollowClock(settling)
	b.node.Maintain(ctx)
	return err
}

// clockOf is what a partition needs to know of the clock.
func clockOf(t *cluster.Topic, partition int) (c log.Clock) {
	for _, m := range t.Clock {
		c.Ahead = time.Duration(m.Ahead) * time.Millisecond
		c.Moves = append(c.Moves, log.ClockMove{Ahead: c.Ahead, From: m.End(partition), At: m.Time})
	}
	return c
}

// logEnds says of the partitions of each topic up to where a broker holds them: behind what is committed if it leads the partition.
// -1: it has no replica.
type logEnds map[cluster.UUID][]logEnd

type logEnd struct {
	Offset int64 `json:"offset"`
	Leads  bool  `json:"leads,omitempty"`
}

func (b *Broker) localLogEnds(ctx context.Context) logEnds {
	ctx, cancel := context.WithTimeout(ctx, remoteStateTimeout)
	defer cancel()
	all := logEnds{}
	for _, t := range b.topics.load().names {
		ends := make([]logEnd, len(t.partitions))
		for i, p := range t.partitions {
			switch {
			case p == nil:
				ends[i].Offset = -1
			case p.Leadership().Ready:
				ends[i] = logEnd{p.CommittedEnd(ctx), true}
			default:
				ends[i].Offset = p.EndOffset()
			}
		}
		all[t.ID] = ends
	}
	return all
}

// allLogEnds asks all brokers that run where their logs end. What a leader says counts.
//
// Errors: that of a broker that runs and cannot answer, such as one of an earlier release.
func (b *Broker) allLogEnds(ctx context.Context) (map[cluster.UUID][]int64, error) {
	type answer struct {
		ends logEnds
		err  error
	}
	answers := gather(slices.Values(append(b.peers(), b.nodeID())), func(node int32) (answer, bool) {
		if node == b.nodeID() {
			return answer{ends: b.localLogEnds(ctx)}, true
		}
		asking, cancel := context.WithTimeout(ctx, peerWaitTime)
		defer cancel()
		ends, err := askPeer[struct{}, logEnds](asking, b, node, peerLogEnds, struct{}{})
		if err != nil {
			err = fmt.Errorf("broker %d does not follow; upgrade it if it runs an earlier release: %w", node, err)
		}
		return answer{ends, err}, err == nil || b.node.Hears(node)
	})
	var failed error
	best := logEnds{}
	for _, one := range answers {
		failed = errors.Join(failed, one.err)
		for id, ends := range one.ends {
			best[id] = betterEnds(best[id], ends)
		}
	}
	all := map[cluster.UUID][]int64{}
	for id, ends := range best {
		for _, end := range ends {
			all[id] = append(all[id], end.Offset)
		}
	}
	return all, failed
}

// betterEnds takes each end from the leader or, without one, from the broker that has most.
func betterEnds(a, b []logEnd) []logEnd {
	if len(a) < len(b) {
		a, b = b, a
	}
	a = slices.Clone(a)
	for i, end := range b {
		if end.Leads && !a[i].Leads || end.Leads == a[i].Leads && end.Offset > a[i].Offset {
			a[i] = end
		}
	}
	return a
}

package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
)

// This file moves the cluster's clock forward, for tests. The metadata stores how far the clock is ahead, and each
// partition's end offset at the time of each move. So all brokers agree on the time and on the age of records. A reset
// sets the clock back.

// How long a clock move waits for a broker's coordinators, and for another broker to apply the move.
const (
	clockSettleTime = 5 * time.Second
	clockPeerTime   = 20 * time.Second
)

// ClockAhead implements [Broker.ClockAhead].
func (b *core) ClockAhead() time.Duration { return b.image().Ahead() }

// warnOfMovedClock logs a warning at startup if a test has moved the cluster's clock ahead of real time.
func (b *core) warnOfMovedClock() {
	if ahead := b.ClockAhead(); ahead > 0 {
		b.logger.Warn("the clock of this cluster was moved ahead, and stays so until a reset; LogAppendTime uses it", "ahead", ahead.String())
	}
}

// PassTime implements [Broker.PassTime].
func (b *core) PassTime(ctx context.Context, d time.Duration) error {
	select {
	case <-b.life.closed:
		return ErrClosed
	default:
	}
	if d <= 0 {
		return fmt.Errorf("move the clock by %v: it can only go forward; a reset sets it back", d)
	}
	if err := b.image().CheckClockMove(d); err != nil {
		return fmt.Errorf("move the clock: %w", err)
	}
	// First move the clock to where the open transactions time out, so that their markers and producers age for the rest of d.
	// One stop for each transaction would use up the 64 moves that a topic remembers.
	if last := b.lastTimeout(ctx, d); last > 0 {
		first := min(last.Truncate(time.Millisecond)+time.Millisecond, d) // the clock counts whole ms
		if err := b.moveClock(ctx, first); err != nil || first == d {
			return err
		}
		d -= first
	}
	return b.moveClock(ctx, d)
}

// lastTimeout returns the time until the last open transaction in the cluster times out, among those that do so within
// limit (see txn.Coordinator.LastTimeout). A broker that does not respond is
// skipped and aborts its transactions once PassTime has moved the clock.
func (b *core) lastTimeout(ctx context.Context, limit time.Duration) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	last := b.txns.LastTimeout(ctx, limit)
	for _, one := range gather(slices.Values(b.peers()), func(node int32) (time.Duration, bool) {
		result, err := b.askPeer[time.Duration](ctx, node, peerTimeout, limit)
		return result, err == nil
	}) {
		last = max(last, one)
	}
	return last
}

// moveClock moves the cluster's clock forward by d in one step, and waits until all running brokers have done the work
// that is then due.
func (b *core) moveClock(ctx context.Context, d time.Duration) error {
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
		callCtx, cancel := context.WithTimeout(ctx, clockPeerTime)
		defer cancel()
		result, err := b.askPeer[kafkaerr.Remote](callCtx, node, peerClock, servedRequest{offset})
		if err == nil {
			err = result.Err(node)
		}
		return err, err != nil && b.node.Hears(node)
	})
	return errors.Join(slices.Collect(maps.Values(failed))...)
}

// An appliedClock is the state of the cluster's clock that this broker has acted on.
type appliedClock struct {
	mu    iomutex.Mutex // held while the broker applies a change of the clock; guards ahead
	ahead time.Duration
}

// followClock applies a move of the cluster's clock on this broker: it immediately runs the expirations and log
// maintenance that have become due, and returns when they are done.
func (b *core) followClock(ctx context.Context) error {
	if err := b.clock.mu.LockContext(ctx); err != nil {
		return err
	}
	defer b.clock.mu.Unlock()
	ahead := b.topics.load().image.Ahead()
	passed := ahead - b.clock.ahead
	b.clock.ahead = ahead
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

// clockOf returns, for the log of one partition of t, how far tests have moved the cluster's clock ahead, with the time
// and the partition's end offset at each move.
func clockOf(t *cluster.Topic, partition int) (c log.Clock) {
	for _, m := range t.Clock {
		c.Ahead = time.Duration(m.Ahead) * time.Millisecond
		c.Moves = append(c.Moves, log.ClockMove{Ahead: c.Ahead, From: m.End(partition), At: m.Time})
	}
	return c
}

// logEnds holds one broker's end offset for each partition, by topic id. For a partition that the broker leads, it is
// the end of the committed records. It is -1 if the broker has no replica.
type logEnds map[cluster.UUID][]logEnd

type logEnd struct {
	Offset int64 `json:"offset"`
	Leads  bool  `json:"leads,omitempty"`
}

func (b *core) localLogEnds(ctx context.Context) logEnds {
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

// allLogEnds collects the end offsets of all partitions from all running brokers, by topic id. A leader's offset takes precedence.
//
// Errors: that of a running broker that cannot respond.
func (b *core) allLogEnds(ctx context.Context) (map[cluster.UUID][]int64, error) {
	type nodeEnds struct {
		ends logEnds
		err  error
	}
	results := gather(slices.Values(append(b.peers(), b.nodeID())), func(node int32) (nodeEnds, bool) {
		if node == b.nodeID() {
			return nodeEnds{ends: b.localLogEnds(ctx)}, true
		}
		callCtx, cancel := context.WithTimeout(ctx, peerWaitTime)
		defer cancel()
		ends, err := b.askPeer[logEnds](callCtx, node, peerLogEnds, struct{}{})
		if err != nil {
			err = fmt.Errorf("broker %d does not report its end offsets: %w", node, err)
		}
		return nodeEnds{ends, err}, err == nil || b.node.Hears(node)
	})
	var failed error
	best := logEnds{}
	for _, one := range results {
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

// betterEnds merges two brokers' end offsets of one topic. For each partition it takes the leader's offset or, if
// neither leads, the larger one.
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

package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
)

// ResetAllowed implements [Broker.ResetAllowed].
func (b *core) ResetAllowed() bool { return b.settings().ResetEnabled }

// Reset implements [Broker.Reset].
func (b *core) Reset(ctx context.Context) error {
	if !b.ResetAllowed() {
		return ErrResetDisabled
	}
	select {
	case <-b.life.closed:
		return ErrClosed
	default:
	}
	began := time.Now()
	highestEpoch := b.beginResetEverywhere(ctx)
	abandoned := b.abandonedGroups(ctx)
	if err := b.metadata.Reset(ctx, highestEpoch); err != nil {
		return fmt.Errorf("reset: %w", err)
	}
	e := event.Of(event.Broker)
	e.State, e.Took = "reset", time.Since(began)
	e.Abandoned = abandoned
	b.events.Add(&e)
	offset := b.image().Offset
	if err := b.topics.wait(ctx, func(s *topicSet) bool { return s.image.Offset >= offset }); err != nil {
		return fmt.Errorf("reset: %w", err)
	}
	b.logger.Info("reset: all topics, groups and transactions are deleted")
	return b.awaitPeersAt(ctx, offset)
}

// resetAttempts limits how often ResetWithTopics begins again.
const resetAttempts = 5

// ResetWithTopics implements [Broker.ResetWithTopics]. It begins again if a request that was in flight has created one of the
// topics, which then has the wrong partitions.
func (b *core) ResetWithTopics(ctx context.Context, topics []NewTopic) (err error) {
	for range resetAttempts {
		if err := b.Reset(ctx); err != nil {
			return err
		}
		err = b.createAll(ctx, topics)
		if !errors.Is(err, kerr.TopicAlreadyExists) {
			break
		}
	}
	return err
}

// createAll creates topics after a reset. Of several with the same name, the first counts.
func (b *core) createAll(ctx context.Context, topics []NewTopic) error {
	created := map[string]bool{}
	for _, t := range topics {
		if created[t.Name] {
			continue
		}
		if err := b.createNewTopic(ctx, t); err != nil {
			return fmt.Errorf("the old data is deleted, but topic %s was not created again: %w", t.Name, err)
		}
		created[t.Name] = true
	}
	return nil
}

// beginResetEverywhere calls beginReset on all running brokers, and returns the highest leader epoch of their partitions.
// If a broker does not report one, it assumes that a leader has changed.
func (b *core) beginResetEverywhere(ctx context.Context) (highestEpoch int32) {
	peers := b.peers()
	running := slices.DeleteFunc(slices.Clone(peers), func(node int32) bool { return !b.node.Hears(node) })
	reports := b.askNodes(ctx, slices.Values(running), "a reset", func(ctx context.Context, node int32) (resetReport, error) {
		return b.askPeer[resetReport](ctx, node, peerBeginReset, struct{}{})
	})
	highestEpoch = b.beginReset(ctx).HighestEpoch
	for _, report := range reports {
		highestEpoch = max(highestEpoch, report.HighestEpoch)
	}
	if len(reports) < len(peers) {
		highestEpoch = max(highestEpoch, b.image().FirstLeaderEpoch()+1)
	}
	return highestEpoch
}

// A resetReport is a broker's response to the beginning of a reset.
type resetReport struct {
	HighestEpoch int32 `json:"highestEpoch,omitempty"` // of the leaders of its replicas
}

// beginReset makes this broker discard the requests that clients have left behind when they disconnected, and the late
// changes of the strict mode.
func (b *core) beginReset(ctx context.Context) (report resetReport) {
	if s := b.life.server.Load(); s != nil {
		s.DropClosed(ctx)
	}
	if b.strict != nil {
		b.strict.topics.clear()
	}
	for _, t := range b.topics.load().names {
		for _, p := range t.partitions {
			if p != nil {
				report.HighestEpoch = max(report.HighestEpoch, p.HighestEpoch())
			}
		}
	}
	return report
}

// awaitPeersAt waits until the other brokers have applied the metadata up to offset, and returns an error for each
// reachable one that has not. A broker that is out of contact gets a short wait, because it may be returning; one that
// is down catches up later.
func (b *core) awaitPeersAt(ctx context.Context, offset int64) error {
	behind := gather(slices.Values(b.peers()), func(node int32) (error, bool) {
		heard, timeout := b.node.Hears(node), peerWaitTime
		if !heard {
			timeout = remoteStateTimeout
		}
		callCtx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		at, err := b.askWhileHeard[int64](callCtx, node, peerServed, servedRequest{offset})
		reached := err == nil && at >= offset || !heard || !b.node.Hears(node)
		return errors.Join(fmt.Errorf("reset: broker %d is behind and may still serve deleted topics: try again", node), err), !reached
	})
	return errors.Join(slices.Collect(maps.Values(behind))...)
}

// A servedRequest asks a node for the metadata offset that it has applied. The node responds once that is at least
// AtLeast, or after peerWaitTime.
type servedRequest struct {
	AtLeast int64 `json:"atLeast,omitempty"`
}

// awaitOffset waits at most peerWaitTime until this node has applied the metadata up to atLeast, and returns the offset
// that it has reached.
func (b *core) awaitOffset(ctx context.Context, atLeast int64) int64 {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	_ = b.topics.wait(ctx, func(s *topicSet) bool { return s.image.Offset >= atLeast }) // the result shows whether it was reached
	return b.topics.load().image.Offset
}

package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol/event"
)

// clearTime limits a clear whose context has no earlier deadline.
const clearTime = 30 * time.Second

// Clear implements [Broker.Clear].
func (b *core) Clear(ctx context.Context) (notes []string, err error) {
	if !b.ResetAllowed() {
		return nil, ErrResetDisabled
	}
	limit := time.Now().Add(clearTime)
	ctx, cancel := context.WithDeadline(ctx, limit)
	defer cancel()
	defer func() {
		if err != nil && !time.Now().Before(limit) {
			err = fmt.Errorf("%w (the clear has reached its limit of %v)", err, clearTime)
		}
	}()
	var plan *clearPlan
	err = b.retryClearStep(ctx, func() (err error) {
		plan, err = b.planClearAfterDisconnects(ctx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("nothing was cleared: %w", err)
	}
	left := slices.DeleteFunc(slices.Collect(maps.Values(plan.ranges)), clearRange.isEmpty)
	err = b.retryClearStep(ctx, func() (err error) {
		left, err = b.deleteRanges(ctx, left)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("not all records were cleared: %w", err)
	}
	e := event.Of(event.Broker)
	e.State, e.Took = "clear", time.Since(plan.began)
	b.events.Add(&e)
	b.logger.Info("clear: the records of all topics are deleted")
	return plan.notes(), nil
}

// retryClearStep calls step until it succeeds, or the broker closes. When ctx ends, it returns the last error that the
// end of ctx has not caused.
func (b *core) retryClearStep(ctx context.Context, step func() error) (err error) {
	for {
		select {
		case <-b.life.closed:
			return ErrClosed
		default:
		}
		failure := step()
		if failure == nil {
			return nil
		}
		if err == nil || ctx.Err() == nil {
			err = failure
		}
		if !sleep.For(ctx, coordinatorRetry) {
			return err
		}
	}
}

// A clearPlan holds what a clear will delete, and the state of the clients before that.
//
// Planning comes first, so that a missing leader fails the clear before anything is deleted, and a
// consumer cannot reset its offset before the clear has seen that it is behind.
type clearPlan struct {
	began        time.Time // when the leaders were asked for the ranges
	ranges       map[namedPartition]clearRange
	groups       []groupPosition
	transactions map[int64]string // the transactional ids with a transaction that has not ended, by producer id
	keepsState   bool             // it spares records in the changelog of a running application
}

// planClear collects the plan from all running brokers. It changes nothing.
func (b *core) planClear(ctx context.Context) (*clearPlan, error) {
	plan := &clearPlan{ranges: map[namedPartition]clearRange{}, transactions: map[int64]string{}}
	// This comes first, because the markers decide which records and which offsets of groups are committed.
	open, err := askRunning(ctx, b, peerOpenTransactions, struct{}{}, b.localOpenTransactions)
	for _, t := range open {
		plan.transactions[t.ProducerID] = t.TransactionalID
	}
	var groupsErr, rangesErr error
	plan.groups, groupsErr = askRunning(ctx, b, peerGroupPositions, struct{}{}, b.localGroupPositions)
	plan.began = time.Now()
	topics := b.topics.load()
	ranges, rangesErr := askRunning(ctx, b, peerClearRanges, shareGroupsOf(plan.groups), b.localClearRanges)
	for _, r := range ranges {
		if known, ok := plan.ranges[r.namedPartition]; !ok || r.LeaderEpoch > known.LeaderEpoch {
			plan.ranges[r.namedPartition] = r
		}
	}
	if missing := plan.checkCovers(topics); missing != nil {
		return nil, errors.Join(missing, rangesErr)
	}
	plan.keepChangelogs()
	return plan, cmp.Or(err, groupsErr, rangesErr)
}

// checkCovers returns an error that names a partition of set for which no leader has reported. The coordinators'
// partitions count too, because the plan would lack their groups and transactions.
func (p *clearPlan) checkCovers(set *topicSet) error {
	var internal error
	for _, name := range slices.Sorted(maps.Keys(set.names)) {
		t := set.names[name]
		for i := range t.Partitions {
			partition := namedPartition{name, int32(i)}
			if _, ok := p.ranges[partition]; ok {
				continue
			}
			if !t.Internal {
				return noLeaderError(partition)
			}
			internal = cmp.Or(internal, noLeaderError(partition))
		}
	}
	return internal
}

// deleteRanges lets the leaders delete the ranges, and returns those that are left.
func (b *core) deleteRanges(ctx context.Context, ranges []clearRange) (left []clearRange, err error) {
	if len(ranges) == 0 {
		return nil, nil
	}
	deleted, err := askRunning(ctx, b, peerClear, ranges, b.deleteLocalRanges)
	isDone := map[namedPartition]bool{}
	for _, p := range deleted {
		isDone[p] = true
	}
	left = slices.DeleteFunc(ranges, func(r clearRange) bool {
		_, exists := b.image().TopicByID(r.TopicID)
		return isDone[r.namedPartition] || !exists
	})
	if len(left) == 0 {
		return nil, nil
	}
	first := slices.MinFunc(left, func(x, y clearRange) int { return x.compare(y.namedPartition) })
	return left, cmp.Or(err, noLeaderError(first.namedPartition))
}

// A listResponse is the response to a call whose result is a list. It can have both elements and an error.
type listResponse[A any] struct {
	List  []A             `json:"list,omitempty"`
	Error kafkaerr.Remote `json:"error"`
}

// serveList handles a call of askRunning from another broker.
func serveList[Q, A any](ctx context.Context, body []byte, local func(context.Context, Q) ([]A, error)) ([]byte, error) {
	return handlePeerCall(body, func(request Q) listResponse[A] {
		list, err := local(ctx, request)
		return listResponse[A]{list, kafkaerr.ToRemote(err)}
	})
}

// askRunning calls local on this broker, and sends a call of type what to the others that it is in contact with. It returns
// the concatenated results, and the error of the first broker that has failed.
func askRunning[Q, A any](
	ctx context.Context, b *core, what byte, request Q, local func(context.Context, Q) ([]A, error),
) (all []A, err error) {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	type result struct {
		list []A
		err  error
	}
	results := gather(slices.Values(append(b.heardPeers(), b.nodeID())), func(node int32) (result, bool) {
		if node == b.nodeID() {
			list, err := local(ctx, request)
			return result{list, err}, true
		}
		response, err := b.askPeer[listResponse[A]](ctx, node, what, request)
		if err != nil {
			return result{err: fmt.Errorf("broker %d: %w", node, err)}, true
		}
		return result{response.List, response.Error.Err(node)}, true
	})
	for _, node := range slices.Sorted(maps.Keys(results)) {
		all, err = append(all, results[node].list...), cmp.Or(err, results[node].err)
	}
	return all, err
}

package nemesis

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// memberTimeout limits how long adding or removing a broker may take while another is killed. The operation is retried
// meanwhile, as an operator would.
const memberTimeout = 90 * time.Second

// members adds a broker to the cluster and reassigns partitions or, if one was added before, moves its replicas
// elsewhere and removes it. One of the original brokers is killed and restarted meanwhile.
func (n *Nemesis) members(ctx context.Context) error {
	cluster, ok := n.cluster.(Members)
	if !ok {
		return errNotOffered
	}
	if n.added != 0 {
		n.name = removeBroker
		n.recordFault(fmt.Sprintf("broker %d", n.added))
		if err := n.duringKill(ctx, func(ctx context.Context) error { return cluster.Remove(ctx, n.added) }); err != nil {
			return fmt.Errorf("remove broker %d: %w", n.added, err)
		}
		n.added = 0
		return nil
	}
	n.name = addBroker
	n.recordFault("a new one")
	var added int32
	err := n.duringKill(ctx, func(ctx context.Context) (err error) {
		added, err = cluster.Add(ctx)
		return err
	})
	if err != nil {
		return fmt.Errorf("add a broker: %w", err)
	}
	n.added = added
	n.name = reassign
	return n.reassign(ctx)
}

// duringKill retries do until it succeeds or memberTimeout passes, while one of the original brokers is concurrently
// killed and restarted.
func (n *Nemesis) duringKill(ctx context.Context, do func(context.Context) error) error {
	victim, first, then := pick(n.random, n.founders()), n.shortDuration(), n.shortDuration()
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- retry(ctx, do) }()
	err := errors.Join(hold(ctx, first), n.kill(victim), hold(ctx, then), n.revive(ctx, victim))
	if err != nil {
		cancel()
	}
	return errors.Join(err, <-done)
}

// founders returns the cluster's original brokers, without an added one. Only the links between them can be cut.
func (n *Nemesis) founders() []int32 {
	return without(n.cluster.Nodes(), n.added)
}

// linked returns the cluster's original brokers (not one added later), except node.
func (n *Nemesis) linked(node int32) []int32 { return without(n.founders(), node) }

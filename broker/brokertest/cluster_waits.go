package brokertest

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// WaitUntilIdle waits until the service has done all its work, as [Server.WaitUntilIdle] does. At least one broker must run.
func (c *Cluster) WaitUntilIdle(ctx context.Context) error {
	if s := c.anyServer(); s != nil {
		return s.WaitUntilIdle(ctx)
	}
	return errNoneRuns
}

// WaitFor waits until a group has read the topics, as [Server.WaitFor] does. At least one broker must run.
func (c *Cluster) WaitFor(ctx context.Context, group string, topics ...string) error {
	if s := c.anyServer(); s != nil {
		return s.WaitFor(ctx, group, topics...)
	}
	return errNoneRuns
}

// WaitForMembers waits until a group has the given number of members, as [Server.WaitForMembers] does. At least one
// broker must run.
func (c *Cluster) WaitForMembers(ctx context.Context, group string, members int) error {
	if s := c.anyServer(); s != nil {
		return s.WaitForMembers(ctx, group, members)
	}
	return errNoneRuns
}

// WaitForTransaction waits until a transaction has ended, as [Server.WaitForTransaction] does. At least one broker must run.
func (c *Cluster) WaitForTransaction(ctx context.Context, id string) (committed bool, err error) {
	if s := c.anyServer(); s != nil {
		return s.WaitForTransaction(ctx, id)
	}
	return false, errNoneRuns
}

// WaitForHit waits until a rule has hit, as [Server.WaitForHit] does.
func (c *Cluster) WaitForHit(ctx context.Context, rule string) error {
	return c.faults.awaitHit(ctx, rule, c.given.Events)
}

// Records returns the committed records of a topic, as [Server.Records] does. At least one broker must run.
func (c *Cluster) Records(ctx context.Context, topic string, count int) ([]*kgo.Record, error) {
	if s := c.anyServer(); s != nil {
		return s.Records(ctx, topic, count)
	}
	return nil, errNoneRuns
}

package broker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/replication"
)

// appendAcrossTerms appends the batch of p, and sets p.done and p.err. If the partition's only voter is between two of its own
// terms, the batch waits for the next one, for at most the request's timeout.
func (b *core) appendAcrossTerms(ctx context.Context, req *kmsg.ProduceRequest, deadline time.Time, p *producePartition) {
	began, timeout := time.Now(), time.Duration(req.TimeoutMillis)*time.Millisecond
	awaitLeader(ctx, p.partition, timeout)
	for {
		before := p.partition.Leadership()
		var a replication.Append
		if a, p.err = p.newAppend(ctx, req, deadline); p.err != nil {
			return
		}
		p.done, p.err = p.partition.Append(ctx, a)
		if !p.isBetweenOwnTerms(b.nodeID()) || !awaitNextTerm(ctx, p.partition, before, timeout-time.Since(began)) {
			return
		}
	}
}

// isBetweenOwnTerms reports whether the append was refused for lack of a leader, although this broker is the partition's only voter.
// That voter elects itself again when it gets its first follower or loses its last one. Kafka rejects nothing if the leader stays,
// and after an error, a producer without idempotence would lose the batch or store it behind later ones.
func (p *producePartition) isBetweenOwnTerms(self int32) bool {
	isRefused := errors.Is(p.err, replication.ErrRefused) && errors.Is(p.err, kerr.NotLeaderForPartition)
	return isRefused && slices.Equal(p.partition.Voters(), []int32{self})
}

// awaitNextTerm waits for a leader, and reports whether an append that was refused under the leadership before should be tried again.
// It returns after at most awaitLeaderTime even if more time is left, because only an append shows that the disk has failed.
func awaitNextTerm(ctx context.Context, p *replication.Partition, before replication.Leadership, left time.Duration) bool {
	wait, cancel := context.WithTimeout(ctx, min(left, awaitLeaderTime))
	defer cancel()
	if err := p.WaitLed(wait); err != nil {
		return errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil && left > 0
	}
	now := p.Leadership()
	return now.Ready && now != before
}

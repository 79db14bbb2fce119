package replication

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// Limits of a leadership transfer.
const (
	transferLag   = 64                     // entries that the target may lack when appends are paused
	transferCatch = 500 * time.Millisecond // time for the target to get them
	transferMove  = time.Second            // time for the leadership to move after that
)

// Transfer moves the leadership to the voter to, which must be nearly caught up. Appends wait in the meantime. If the
// leadership moves, they are rejected with NOT_LEADER_OR_FOLLOWER; otherwise they continue here, and Transfer returns
// an error.
//
// Transfer holds the append token, so that nothing is proposed while it runs. It waits until the target has the whole
// log, and sends it TimeoutNow. Raft's own transfer is not used, because it rejects some proposals and accepts later
// ones of the same term, which would leave a gap in a producer's sequence.
func (p *Partition) Transfer(ctx context.Context, to int32) error {
	g := p.group.Load()
	lead, err := p.proposer.acquireToken(ctx)
	if err != nil {
		return err
	}
	defer p.proposer.runRounds()
	if lead.group != g || g.transport.progressOf(to).match+transferLag < g.log.LastIndex() {
		return fmt.Errorf("transfer of %v to node %d: it is not caught up", p.id, to)
	}
	last := g.log.LastIndex()
	caughtUp := func() bool { return g.transport.progressOf(to).match >= last }
	if err := p.waitUntil(ctx, transferCatch, lead, caughtUp); err != nil {
		return fmt.Errorf("transfer of %v to node %d: %w", p.id, to, err)
	}
	if _, err := request[raft.TimeoutNowResponse](g.transport, serverID(to), newTimeoutNow()); err != nil {
		return fmt.Errorf("transfer of %v to node %d: %w", p.id, to, err)
	}
	never := func() bool { return false }
	if err := p.waitUntil(ctx, transferMove, lead, never); !errors.Is(err, errLeadershipMoved) {
		return fmt.Errorf("transfer of %v to node %d: %w", p.id, to, err)
	}
	return nil
}

var errLeadershipMoved = errors.New("the leadership moved")

// waitUntil blocks until holds returns true, checking it whenever a follower makes progress. It returns
// errLeadershipMoved if the term lead ends, and a context error if limit passes or ctx is done.
func (p *Partition) waitUntil(ctx context.Context, limit time.Duration, lead *leaderTerm, holds func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		progress := p.proposer.nextProgress()
		if p.proposer.hasEnded(lead) {
			return errLeadershipMoved
		}
		if holds() {
			return nil
		}
		select {
		case <-progress:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

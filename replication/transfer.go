package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/replication/transport"
)

// Limits of a leadership transfer.
const (
	transferLag   = 64                     // entries that the target may lack when appends are paused
	transferCatch = 500 * time.Millisecond // time for the target to get them, unless the caller has more; see catchUpTime
	transferMove  = time.Second            // after this time, and then every transferCheck, the target must show that its election goes on
	transferCheck = 250 * time.Millisecond
	transferPause = 10 * time.Second // the longest pause of appends, because the target's disk may hang
)

// Transfer moves the leadership to the voter to, which must be nearly caught up. Appends wait in the meantime. It returns
// nil once this replica no longer leads, and the appends are then rejected with NOT_LEADER_OR_FOLLOWER. Otherwise they
// continue here. Transfer then returns REQUEST_TIMED_OUT if the target may still win its election, and another error if not.
//
// Transfer holds the append token, so that nothing is proposed while it runs. It waits until the target has the whole
// log, and sends it TimeoutNow. Raft's own transfer is not used, because it rejects some proposals and accepts later
// ones of the same term, which would leave a gap in a producer's sequence.
func (p *Partition) Transfer(ctx context.Context, to int32) error {
	lead, err := p.proposer.acquireToken(ctx)
	if err != nil {
		return err
	}
	defer p.proposer.runRounds()
	p.proposer.transferring.Store(true)
	defer p.proposer.transferring.Store(false)
	g := lead.group
	if g.transport.progressOf(to).match+transferLag < g.log.LastIndex() {
		return fmt.Errorf("transfer of %v to node %d: it is not caught up", p.id, to)
	}
	catchUp := catchUpTime(ctx)
	ctx, cancel := context.WithTimeout(ctx, transferPause)
	defer cancel()
	last := g.log.LastIndex()
	caughtUp := func() bool { return g.transport.progressOf(to).match >= last }
	if err := p.waitUntil(ctx, catchUp, lead, caughtUp); err != nil {
		return fmt.Errorf("transfer of %v to node %d: it has not caught up (%v): %w", p.id, to, err, kerr.PreferredLeaderNotAvailable)
	}
	_, err = request[raft.TimeoutNowResponse](g.transport, serverID(to), newTimeoutNow())
	switch {
	case err == nil:
		err = p.awaitElection(ctx, lead, to)
	case errors.Is(err, transport.ErrUnreachable): // the request may have arrived
		err = timedOut(err)
	}
	if err != nil {
		return fmt.Errorf("transfer of %v to node %d: %w", p.id, to, err)
	}
	return nil
}

// catchUpTime returns how long the target of a transfer may take to catch up: a tenth of the time until the deadline of ctx,
// but at least transferCatch. An operator who allows 30 s can thus elect a slow broker, and a broker that is about to stop
// tries the next one soon.
func catchUpTime(ctx context.Context) time.Duration {
	deadline, limited := ctx.Deadline()
	if !limited {
		return transferCatch
	}
	return min(max(time.Until(deadline)/10, transferCatch), transferPause/2)
}

// awaitElection blocks until the term lead has ended, after the node to has accepted a TimeoutNow. A slow disk can delay
// that for any time, so it waits as long as that node reports that it is storing its vote or collecting others.
//
// Errors: REQUEST_TIMED_OUT if ctx is done first or the node does not respond; another error if its election has failed.
func (p *Partition) awaitElection(ctx context.Context, lead *leaderTerm, to int32) error {
	never := func() bool { return false }
	for wait := transferMove; ; wait = transferCheck {
		if errors.Is(p.waitUntil(ctx, wait, lead, never), errLeadershipMoved) {
			return nil
		}
		query, cancel := context.WithTimeout(ctx, statusTimeout)
		statuses, err := p.node.queryReplicaStatus(query, to, []*groupStatus{{partition: p}})
		cancel()
		if p.proposer.hasEnded(lead) {
			return nil
		}
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return timedOut(err)
		}
		switch w := statuses[0]; {
		case w.short: // an earlier release does not report its campaign
			return timedOut(context.DeadlineExceeded)
		case w.offline || !w.busy && !w.campaigning && w.leader != to:
			return errors.New("its election has failed")
		}
	}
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

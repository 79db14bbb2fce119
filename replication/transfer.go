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
// If they could not be committed without the target, they are rejected until its election has ended; see yieldTo.
//
// Transfer holds the append token, so that nothing is proposed while it runs. It waits until the target has the whole
// log, and sends it TimeoutNow. Raft's own transfer is not used, because it rejects some proposals and accepts later
// ones of the same term, although those were checked against the rejected ones.
func (p *Partition) Transfer(ctx context.Context, to int32) error {
	if p.node.IsStopping(to) { // its own handover may be over
		return fmt.Errorf("transfer of %v to node %d: it is stopping: %w", p.id, to, kerr.PreferredLeaderNotAvailable)
	}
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
	if errors.Is(err, kerr.RequestTimedOut) && p.needsForMajority(g, to) {
		p.yieldTo(lead, to)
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
		err := p.checkElection(ctx, to)
		if p.proposer.hasEnded(lead) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// checkElection returns nil if the node to reports that it is storing its vote, is collecting others or has won. Its errors are
// those of awaitElection.
func (p *Partition) checkElection(ctx context.Context, to int32) error {
	query, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	statuses, err := p.node.queryReplicaStatus(query, to, []*groupStatus{{partition: p}})
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return timedOut(err)
	}
	if w := statuses[0]; w.offline || !w.busy && !w.campaigning && w.leader != to {
		return errors.New("its election has failed")
	}
	return nil
}

// needsForMajority reports whether the voters that are connected and hold this leader's whole log are no majority without the
// node to. The ISR is not suitable: after an election, it lists a replica whose disk has failed for replica.lag.time.max.ms.
func (p *Partition) needsForMajority(g *group, to int32) bool {
	last := g.log.LastIndex()
	return !isMajority(g.voters(), func(node int32) bool {
		return node == p.node.cfg.NodeID || node != to && p.node.canReplicateTo(node) && g.transport.progressOf(node).match >= last
	})
}

// yieldTo rejects the appends of the term lead for as long as the election of the node to goes on, and no majority remains
// without that node. It does not block. The caller must hold the append token.
//
// Such an append could not be committed, because the candidate accepts no more entries of this term. It would only make the
// candidate lose, after its higher term has deposed this leader, and the next transfer would do the same again.
func (p *Partition) yieldTo(lead *leaderTerm, to int32) {
	resume := p.proposer.rejectAppends(lead)
	p.startTask(func() {
		defer resume()
		for {
			select {
			case <-time.After(transferCheck):
			case <-p.closing:
				return
			}
			if p.proposer.hasEnded(lead) || !p.needsForMajority(lead.group, to) || p.checkElection(context.Background(), to) != nil {
				return
			}
		}
	})
}

// rejectAppends fails the queued and the future proposals of the term lead with NOT_LEADER_OR_FOLLOWER, until resume is called.
func (o *proposer) rejectAppends(lead *leaderTerm) (resume func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	lead.yields++
	if o.lead == lead {
		for _, q := range o.queue {
			o.completeLocked(q, errNotLeader)
		}
		o.queue = nil
	}
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		lead.yields--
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

package replication

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// brokenInvariants returns an error if p breaks an invariant that rounds.go or follower_progress.go states. It may be
// called at any time, by a goroutine that holds none of the partition's mutexes.
func brokenInvariants(p *Partition) error {
	o := &p.proposer
	o.mu.Lock()
	defer o.mu.Unlock()
	err := checkProposer(o)
	if o.round != nil {
		err = errors.Join(err, checkRoundInProgress(o.round, o.lastTicket))
	}
	if o.lead != nil { // a leader steps down under o.mu before it truncates its log
		err = errors.Join(err, checkFollowers(o.lead.group))
	}
	return err
}

func checkProposer(o *proposer) error {
	v := o.view.Load()
	isNotQueued := func(q *proposal) bool { return q.phase != queued }
	needNotWait := func(q *proposal) bool { return q.phase != stored || q.acks != -1 }
	switch {
	case o.round != nil && !o.tokenHeld:
		return errors.New("a round is in progress, but the append token is free")
	case len(o.queue) > 0 && !o.tokenHeld && o.tokenWaiters == 0:
		return fmt.Errorf("no caller will check the %d queued proposals", len(o.queue))
	case o.lead == nil && len(o.queue)+len(o.uncommitted)+len(o.guards) > 0:
		return fmt.Errorf("a follower has %d queued and %d uncommitted proposals, and %d guards", len(o.queue), len(o.uncommitted), len(o.guards))
	case len(o.queue) > 0 && !o.lead.ready:
		return errors.New("proposals are queued, but the leader is not ready")
	case slices.ContainsFunc(o.queue, isNotQueued), slices.ContainsFunc(o.uncommitted, needNotWait):
		return errors.New("a proposal is in a list that does not fit its phase")
	case v.lastStable > v.highWatermark:
		return fmt.Errorf("the last stable offset %d is above the high watermark %d", v.lastStable, v.highWatermark)
	}
	return nil
}

func checkRoundInProgress(r *round, lastTicket uint64) error {
	if r.firstTicket+uint64(len(r.entries)) != lastTicket+1 {
		return fmt.Errorf("the round has %d tickets from %d, but the newest is %d", len(r.entries), r.firstTicket, lastTicket)
	}
	unclaimed := proposed
	if r.broken {
		unclaimed = completed
	}
	pending := 0
	for i, q := range r.entries {
		isClaimed := q.ticket < r.nextTicket
		if q.ticket != r.firstTicket+uint64(i) || isClaimed && q.phase < storing || !isClaimed && q.phase != unclaimed {
			return fmt.Errorf("entry %d has ticket %d and phase %d in the round %+v", i, q.ticket, q.phase, *r)
		}
		if q.phase == proposed || q.phase == storing {
			pending++
		}
	}
	if r.pending != pending || pending == 0 {
		return fmt.Errorf("%d entries are pending in the round %+v", pending, *r)
	}
	return nil
}

func checkFollowers(g *group) error {
	t := g.transport
	t.mu.Lock()
	followers := maps.Clone(t.followers)
	leaderSince := t.leaderSince
	t.mu.Unlock()
	lastIndex := g.log.LastIndex()
	for node, p := range followers {
		switch {
		case !p.confirmed.IsZero() && (p.confirmed.Before(leaderSince) || p.confirmed.Before(p.joined)):
			return fmt.Errorf("follower %d has a response from before the last reset: %+v", node, p)
		case p.match > lastIndex || p.commitSent > p.match:
			return fmt.Errorf("follower %d has commit index %d and match %d, and the log ends at %d", node, p.commitSent, p.match, lastIndex)
		case p.confirmed.After(p.contact) || p.caughtUp.After(p.contact):
			return fmt.Errorf("follower %d has a time after its last response: %+v", node, p)
		case p.waiting && (p.match != 0 || !p.contact.IsZero()):
			return fmt.Errorf("follower %d rejects appends, but has responded: %+v", node, p)
		}
	}
	return nil
}

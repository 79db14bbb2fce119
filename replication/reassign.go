package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A memberStep is the next step of a reassignment.
type memberStep uint8

const (
	membersDone    memberStep = iota
	membersWait               // for a new replica to catch up
	membersObserve            // add the node without a vote
	membersPromote            // give the node a vote
	membersRemove             // remove the node
	membersYield              // transfer the leadership to the node, because this one is to be removed
)

// caughtUpLately is how recently a replica must have held its leader's whole log to be made a voter. A voter that lags
// would delay every commit that needs it.
const caughtUpLately = 2 * time.Second

// nextMemberStep returns the next step, and the node to which it applies, for changing the current members into the
// voters in want. self is the leader.
//
//   - New replicas follow without a vote until they are caught up.
//   - Voters change one at a time, as Raft's safety requires. While promotions are outstanding, a voter is removed only
//     if their number is even, because a group of four tolerates no more unresponsive voters than a group of three.
//   - A voter is removed only if a majority of the others is caught up. Otherwise the
//     group could commit nothing afterwards.
//   - The leader is removed last, after it has transferred the leadership.
func nextMemberStep(members []Member, want []int32, self int32, now time.Time) (memberStep, int32) {
	byNode := map[int32]Member{}
	isCaughtUp := func(node int32) bool {
		return !byNode[node].CaughtUp.IsZero() && now.Sub(byNode[node].CaughtUp) < caughtUpLately
	}
	var voters []int32
	for _, m := range members {
		byNode[m.Node] = m
		if m.Voter {
			voters = append(voters, m.Node)
		} else if !slices.Contains(want, m.Node) {
			return membersRemove, m.Node
		}
	}
	ready, yieldTo := int32(-1), int32(-1)
	missing := false
	for _, node := range want {
		switch m, member := byNode[node]; {
		case !member:
			return membersObserve, node
		case !m.Voter:
			missing = true
			if isCaughtUp(node) && ready < 0 {
				ready = node
			}
		case isCaughtUp(node) && node != self && yieldTo < 0:
			yieldTo = node
		}
	}
	surplus, removable := nextSurplusVoter(voters, want, self, isCaughtUp)
	leaves := !slices.Contains(want, self)
	switch shrinks := len(voters) > len(want) && len(voters)%2 == 0 || !missing; {
	case shrinks && removable:
		return membersRemove, surplus
	case ready >= 0:
		return membersPromote, ready
	case missing || surplus >= 0:
		return membersWait, -1
	case leaves && yieldTo >= 0:
		return membersYield, yieldTo
	case leaves:
		return membersWait, -1
	default:
		return membersDone, -1
	}
}

// nextSurplusVoter returns the voter to remove next, which is neither in want nor self, or -1. It prefers one that
// lags, according to isCaughtUp. removable reports whether a majority of the remaining voters is caught up.
func nextSurplusVoter(voters, want []int32, self int32, isCaughtUp func(int32) bool) (surplus int32, removable bool) {
	surplus = -1
	for _, node := range voters {
		if node != self && !slices.Contains(want, node) && (surplus < 0 || isCaughtUp(surplus) && !isCaughtUp(node)) {
			surplus = node
		}
	}
	return surplus, surplus >= 0 && isMajority(without(voters, surplus), isCaughtUp)
}

// isMajority reports whether holds is true for a majority of the voters.
func isMajority(voters []int32, holds func(int32) bool) bool {
	n := 0
	for _, node := range voters {
		if holds(node) {
			n++
		}
	}
	return n > len(voters)/2
}

// without returns a copy of nodes with node removed.
func without(nodes []int32, node int32) []int32 {
	return slices.DeleteFunc(slices.Clone(nodes), func(other int32) bool { return other == node })
}

// errChangingVoters is returned while another call is changing the voters of the group.
var errChangingVoters = fmt.Errorf("another change of the voters is under way: %w", ErrMembers)

// SetVoters changes the voters of the group to want, step by step, until it is finished or ctx is done. To finish the
// rest, call it again on whichever replica leads then. If this leader is to be removed, it transfers the leadership and
// returns NOT_LEADER_OR_FOLLOWER. New nodes must open the partition with Spec.Joins.
//
// It returns nil only if a majority of the wanted voters has confirmed, during this call, that
// it follows this leader and holds its log. The other replicas may then be deleted.
//
// Errors: NOT_LEADER_OR_FOLLOWER, ErrMembers, the context's error.
func (p *Partition) SetVoters(ctx context.Context, want []int32) error {
	if len(want) == 0 {
		return fmt.Errorf("members of %v: no voters are wanted: %w", p.id, ErrMembers)
	}
	if !p.changingVoters.CompareAndSwap(false, true) {
		return errChangingVoters
	}
	defer p.changingVoters.Store(false)
	if err := p.found(ctx); err != nil {
		return err
	}
	began := time.Now()
	for {
		progress, term := p.proposer.nextProgress(), p.electedTerm()
		members := p.Members()
		if len(members) == 0 {
			return errNotLeader
		}
		step, node := nextMemberStep(members, want, p.node.cfg.NodeID, time.Now())
		switch step {
		case membersDone:
			if err := p.awaitConfirmation(ctx, want, term, began); err != nil {
				return err
			}
			return p.keepRaft(ctx, false) // an earlier call may have given up before that
		case membersRemove:
			if voters := p.Voters(); slices.Contains(voters, node) {
				if err := p.awaitConfirmation(ctx, without(voters, node), term, began); err != nil {
					return err
				}
			}
		case membersWait:
			if err := p.awaitProgress(ctx, progress); err != nil {
				return err
			}
			continue
		}
		if err := p.takeMemberStep(ctx, step, node); err != nil {
			return err
		}
		p.logger.Info("members changed", "voters", p.Voters(), "observers", p.Observers(), "wanted", want)
	}
}

// awaitConfirmation blocks until a majority of the given voters holds everything now in the log, and has responded to
// an append that this replica sent after since, as the leader of term. That never happens for a leader that has been
// replaced. It returns an error if the leadership ends or ctx is done.
func (p *Partition) awaitConfirmation(ctx context.Context, voters []int32, term uint64, since time.Time) error {
	g := p.group.Load()
	last := g.log.LastIndex()
	hasConfirmed := func(node int32) bool {
		seen := g.transport.reportedProgress(node)
		return node == p.node.cfg.NodeID || seen.match >= last && !seen.confirmed.Before(since)
	}
	for {
		response := g.transport.nextConfirmation()
		confirmed := isMajority(voters, hasConfirmed)
		if term == 0 || p.electedTerm() != term {
			return errNotLeader
		}
		if confirmed {
			return nil
		}
		g.verifyLeadership()
		if err := p.awaitProgress(ctx, response); err != nil {
			return err
		}
	}
}

// awaitProgress blocks until progress is closed or a short poll interval has passed. It returns an error that wraps
// ErrMembers if ctx is done first.
func (p *Partition) awaitProgress(ctx context.Context, progress <-chan struct{}) error {
	select {
	case <-progress:
	case <-time.After(leaderlessInterval):
	case <-ctx.Done():
		return fmt.Errorf("members of %v: too few replicas are caught up: %w: %w", p.id, ctx.Err(), ErrMembers)
	}
	return nil
}

func (p *Partition) takeMemberStep(ctx context.Context, step memberStep, node int32) error {
	switch step {
	case membersObserve:
		return p.AddObserver(ctx, node)
	case membersPromote:
		return p.AddVoter(ctx, node)
	case membersRemove:
		return p.RemoveMember(ctx, node)
	default: // membersYield
		if err := p.Transfer(ctx, node); err != nil {
			return err
		}
		return errNotLeader
	}
}

// SetPreferred sets the order of preference in which the replicas should lead. The default is Raft's order, in which
// they were added.
func (p *Partition) SetPreferred(replicas []int32) {
	order := slices.Clone(replicas)
	p.preferred.Store(&order)
}

// replicas returns the partition's replicas in order of preference, as set by SetPreferred, or nil if they were not set.
func (p *Partition) replicas() []int32 {
	if order := p.preferred.Load(); order != nil {
		return *order
	}
	return nil
}

// inPreference returns the voters in order of preference, the preferred leader first.
func (p *Partition) inPreference() []int32 {
	voters := p.Voters()
	order := p.replicas()
	rank := func(node int32) int {
		if i := slices.Index(order, node); i >= 0 {
			return i
		}
		return len(order)
	}
	slices.SortStableFunc(voters, func(a, b int32) int { return rank(a) - rank(b) })
	return voters
}

// handoverConcurrency is the maximum number of concurrent leadership transfers in Handover.
const handoverConcurrency = 32

// Handover transfers this node's leaderships to other replicas, to the preferred ones where possible, so that clients
// need not wait until the others notice that the node is gone. It keeps those that no other replica can take.
// Afterwards this node no longer campaigns, because it is about to close.
func (n *Node) Handover(ctx context.Context) {
	if n.mesh == nil {
		return
	}
	n.leaving.Store(true)
	var all sync.WaitGroup
	all.Go(func() { n.mesh.AnnounceStop(ctx) })
	var given, kept atomic.Int32
	sem := make(chan struct{}, handoverConcurrency)
	for _, p := range n.foundedPartitions() {
		if !p.Leadership().Ready || len(p.Voters()) == 1 {
			continue
		}
		sem <- struct{}{}
		all.Go(func() {
			defer func() { <-sem }()
			if p.handOver(ctx) {
				given.Add(1)
				p.awaitSuccessor(ctx)
			} else {
				kept.Add(1)
			}
		})
	}
	all.Wait()
	if given.Load()+kept.Load() > 0 {
		n.cfg.Logger.Info("leaderships handed over", "given", given.Load(), "kept", kept.Load())
	}
}

// successorPoll is the interval at which a leaving replica asks whether its successor is ready.
const successorPoll = 5 * time.Millisecond

// awaitSuccessor waits, for at most transferMove, until another replica is the ready leader, unless the others are a
// majority without this one. The successor needs this replica's vote and its acknowledgement of the term's first entry.
// After that it serves reads even if it is left alone.
func (p *Partition) awaitSuccessor(ctx context.Context) {
	n := p.node
	remains := func(node int32) bool { return node != n.cfg.NodeID && n.Hears(node) }
	if isMajority(p.Voters(), remains) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, transferMove)
	defer cancel()
	isReady := func(node int32) bool {
		if !remains(node) {
			return false
		}
		statuses, err := n.queryReplicaStatus(ctx, node, []*groupStatus{{partition: p}})
		return err == nil && statuses[0].ready
	}
	for !slices.ContainsFunc(p.Voters(), isReady) {
		select {
		case <-time.After(successorPoll):
		case <-ctx.Done():
			return
		}
	}
}

// handOver transfers the leadership to the first voter, in order of preference, that can take it. It reports whether
// this replica no longer leads.
func (p *Partition) handOver(ctx context.Context) bool {
	members := p.Members()
	canLead := func(node int32) bool {
		at := slices.IndexFunc(members, func(m Member) bool { return m.Node == node })
		return node != p.node.cfg.NodeID && at >= 0 && !members[at].CaughtUp.IsZero() && p.node.Hears(node)
	}
	preferred := p.inPreference()
	for i, node := range preferred {
		if !canLead(node) || ctx.Err() != nil {
			continue
		}
		attempt, cancel := ctx, func() {}
		if slices.ContainsFunc(preferred[i+1:], canLead) { // a slow voter must leave time for the others
			attempt, cancel = context.WithTimeout(ctx, transferCatch+transferMove)
		}
		err := p.Transfer(attempt, node)
		cancel()
		if err == nil || errors.Is(err, errNotLeader) {
			return true
		}
		p.logger.Debug("leadership was not handed over", "to", node, "error", err)
	}
	return len(members) == 0
}

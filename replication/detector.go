package replication

import (
	"context"
	"maps"
	"time"
)

// The detector notices that a group's leader is gone, and starts an election. Raft's own timers are long (see
// group.go), so nothing else does. It also informs replicas of the current leader, which they would otherwise learn
// from Raft within a second or two.
//
// It queries the other voters of each group whose leader it suspects (queryVoters), evaluates their responses
// (decideElection) and acts on the result.
type detector struct {
	node       *Node
	changed    chan struct{}                    // buffers one wake-up signal
	leaderless map[PartitionID]*leaderlessGroup // only run uses it
}

// Intervals and timeouts of the detector.
const (
	leaderlessInterval = 50 * time.Millisecond // between two checks while a group has no leader
	minCheckPause      = 5 * time.Millisecond  // minimum time between two checks
	checkInterval      = time.Second           // between checks otherwise; finds silent leaders on responsive nodes
	startupGrace       = time.Second           // time for a starting node and its peers to connect
	// silentLeader is how long a leader may be silent before the other voters are queried about it. Raft's own heartbeats
	// are 12 to 24 s apart.
	silentLeader = 3 * time.Second
)

func newDetector(n *Node) *detector {
	return &detector{node: n, changed: make(chan struct{}, 1), leaderless: map[PartitionID]*leaderlessGroup{}}
}

// wake makes the detector check immediately for Raft groups that have lost their leader. It never blocks.
func (d *detector) wake() {
	select {
	case d.changed <- struct{}{}:
	default: // a check is already pending
	}
}

// run detects lost leaders in a loop until ctx is done. It checks the leaders of all Raft groups after each wake, every
// second, and more often while a group has no leader. On a node without peers it returns immediately.
func (d *detector) run(ctx context.Context) {
	if d.node.cfg.links == nil {
		return
	}
	timer := time.NewTimer(checkInterval)
	defer timer.Stop()
	for {
		select {
		case <-d.changed:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		next := checkInterval
		if d.checkLeaders(ctx) {
			next = leaderlessInterval
		}
		timer.Reset(next)
		select {
		case <-time.After(minCheckPause): // rate limit, because nodes that query each other also wake each other
		case <-ctx.Done():
			return
		}
	}
}

// checkLeaders queries the other voters of each Raft group whose leader may be gone or whose local replica may have
// lost entries, and acts on the responses: it updates the known leader, lets that replica follow or vote again, or
// starts an election. It reports whether another check is needed soon.
func (d *detector) checkLeaders(ctx context.Context) bool {
	elects := !d.node.cfg.manualElections
	var suspected []*Partition
	for _, p := range d.node.foundedPartitions() {
		g := p.group.Load()
		if elects && g.isDeposedOnlyVoter() {
			g.campaign()
		}
		announces := g.wait.announce && !p.isElected() // a query makes the others drop its sender as their leader
		if g.transport.awaitsLeader() || announces || elects && d.suspectsLeader(p) {
			suspected = append(suspected, p)
		}
	}
	found, again := make(map[PartitionID]bool, len(suspected)), false
	statuses := d.node.queryVoters(ctx, suspected)
	for _, q := range statuses {
		d.readmit(q)
		again = again || q.group.transport.awaitsLeader()
		if elects {
			v := q.decideElection(d.node.cfg.NodeID, d.expected)
			again = again || v.leader < 0 || q.isOutdated()
			found[q.partition.id] = q.isOutdated() || d.applyDecision(q, v) // an outdated query keeps the group's delays
		}
	}
	maps.DeleteFunc(d.leaderless, func(id PartitionID, _ *leaderlessGroup) bool { return !found[id] })
	d.warnOfLeaderless(statuses)
	return again
}

// applyDecision updates the partition's known leader according to v. If there is none, it campaigns if that is due, and returns true.
func (d *detector) applyDecision(q *groupStatus, v electionDecision) (leaderless bool) {
	p := q.partition
	if v.leader >= 0 {
		p.proposer.acceptLeader(v.leader, v.epoch)
		p.leaderConfirmedAt.mark()
		return false
	}
	if v.leaderDenies {
		p.proposer.dropLeader(q.leader)
	}
	q.group.transport.campaign.setUnavailable(q.unavailableVoters())
	now := time.Now()
	if d.leaderless[p.id] == nil {
		d.leaderless[p.id] = &leaderlessGroup{since: now}
	}
	v.campaign = v.campaign && !q.group.isHeld() // its delay begins afterwards, so brokers that start together keep their order
	if d.leaderless[p.id].isDue(v, q.own, now) && !p.pausesElections(now) && q.group.campaignIfIdle(q.own.term) {
		p.logger.Info("standing for election", "leader_before", q.leader, "rank", v.rank)
	}
	return true
}

// suspectsLeader reports whether the leader of p may be gone: no leader is known, a majority of the voters has lost
// contact with its node, or the node responds but the leader has been silent for silentLeader.
func (d *detector) suspectsLeader(p *Partition) bool {
	g := p.group.Load()
	if g.store.isOnlyVoter.Load() || p.isElected() {
		return false
	}
	switch leader := p.Leadership().Serving(); {
	case leader < 0:
		return true
	case !d.alive(leader):
		return !p.isVoter() || d.isLostByMajority(p, leader)
	}
	return time.Since(g.raft.LastContact()) > silentLeader && !p.leaderConfirmedAt.within(silentLeader)
}

// diskFailurePause is how long a replica whose disk failed does not campaign. It often has
// the longest log, and would win each election only to fail again.
const diskFailurePause = 5 * time.Second

// pausesElections reports whether this replica must not campaign for now, because its disk has just failed, or its node is
// about to stop.
func (p *Partition) pausesElections(now time.Time) bool {
	p.mu.Lock()
	failed := now.Sub(p.failed) < diskFailurePause
	p.mu.Unlock()
	return failed || p.node.leaving.Load()
}

// isLostByMajority reports whether a majority of p's voters has lost contact with the leader's node. This node is
// always counted among them.
func (d *detector) isLostByMajority(p *Partition, leader int32) bool {
	voters, dead := p.Voters(), 0
	for _, v := range voters {
		if v == d.node.cfg.NodeID {
			dead++
		} else if peer := d.peer(v); peer != nil && v != leader {
			if hears, known := peer.Reaches(leader); known && !hears {
				dead++
			}
		}
	}
	return dead > len(voters)/2
}

// peer returns the link to another node, or nil if the node is unknown.
func (d *detector) peer(node int32) peer {
	if d.node.cfg.links == nil {
		return nil
	}
	return d.node.cfg.links.peer(node)
}

func (d *detector) alive(node int32) bool {
	p := d.peer(node)
	return p != nil && p.Alive()
}

// expected reports whether a node is alive or may still be starting, that is, has never been in contact and is within startupGrace.
func (d *detector) expected(node int32) bool {
	p := d.peer(node)
	if p == nil {
		return false
	}
	age, ever := p.LastContact()
	return p.Alive() || !ever && age < startupGrace
}

// isElected reports whether this replica won its last election and has not stepped down, even if it is not ready yet.
func (p *Partition) isElected() bool { return p.electedTerm() > 0 }

// electedTerm returns the term in which this replica leads, or 0.
func (p *Partition) electedTerm() uint64 {
	p.proposer.mu.Lock()
	defer p.proposer.mu.Unlock()
	if p.proposer.lead == nil {
		return 0
	}
	return p.proposer.lead.term
}

package replication

import (
	"context"
	"maps"
	"math/rand/v2"
	"time"
)

// The detector notices that a group's leader is gone, and starts an election. Raft's own timers are long (see
// group.go), so nothing else does. It also informs replicas of the current leader, which they would otherwise learn
// from Raft within a second or two.
//
// It queries the other voters of each group whose leader it suspects (queryVoters), evaluates their responses
// (decideElection) and acts on the result.
type detector struct {
	node    *Node
	changed chan struct{} // buffers one wake-up signal
}

// Intervals and timeouts of the detector.
const (
	leaderlessInterval = 50 * time.Millisecond // between two checks while a group has no leader
	minCheckPause      = 5 * time.Millisecond  // minimum time between two checks
	checkInterval      = time.Second           // between checks otherwise; finds silent leaders on responsive nodes
	startupGrace       = time.Second           // time for a starting node and its peers to connect
	// silentLeader is how long a leader may be silent before the other voters are queried about it. Raft's own heartbeats
	// are 12 to 24 s apart.
	silentLeader      = 3 * time.Second
	rankDelay         = 300 * time.Millisecond // between the campaigns of a group's voters, by rank
	newGroupRankDelay = 5 * time.Second        // the same before the first leader, which should be the preferred one
	electionTimeout   = 2 * time.Second        // for an election to be decided
	minElectionPause  = 100 * time.Millisecond // after a lost election; doubles each time
	maxElectionPause  = time.Second
)

// A leaderlessGroup holds the election timing for a group that, as this replica sees it, has no leader but a majority
// that can elect one.
type leaderlessGroup struct {
	since        time.Time
	nextCampaign time.Time // earliest time of the next campaign
	pause        time.Duration
}

func newDetector(n *Node) *detector { return &detector{node: n, changed: make(chan struct{}, 1)} }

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
	leaderless := map[PartitionID]*leaderlessGroup{}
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
		if d.checkLeaders(ctx, leaderless) {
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
// starts an election. leaderless carries the election timing between calls. It reports whether another check is needed
// soon.
func (d *detector) checkLeaders(ctx context.Context, leaderless map[PartitionID]*leaderlessGroup) bool {
	elects := !d.node.cfg.manualElections
	var suspected []*Partition
	for _, p := range d.node.foundedPartitions() {
		g := p.group.Load()
		if elects && g.isDeposedOnlyVoter() {
			g.campaign()
		}
		if g.transport.awaitsLeader() || g.wait.announce || elects && d.suspectsLeader(p) {
			suspected = append(suspected, p)
		}
	}
	found, again := make(map[PartitionID]bool, len(suspected)), false
	for _, q := range d.node.queryVoters(ctx, suspected) {
		d.readmit(q)
		again = again || q.group.transport.awaitsLeader()
		if elects {
			v := q.decideElection(d.node.cfg.NodeID, d.expected)
			again = again || v.leader < 0 || q.isOutdated()
			found[q.partition.id] = q.isOutdated() || d.applyDecision(q, v, leaderless) // an outdated query keeps the group's delays
		}
	}
	maps.DeleteFunc(leaderless, func(id PartitionID, _ *leaderlessGroup) bool { return !found[id] })
	return again
}

// applyDecision updates the partition's known leader according to v. If v calls for an election, it records the group
// in leaderless, campaigns if that is due, and returns true.
func (d *detector) applyDecision(q *groupStatus, v electionDecision, leaderless map[PartitionID]*leaderlessGroup) bool {
	p := q.partition
	switch {
	case v.leader >= 0:
		p.proposer.acceptLeader(v.leader, v.epoch)
		p.leaderConfirmedAt.mark()
	case v.leaderDenies:
		p.proposer.dropLeader(q.leader)
	}
	if !v.campaign {
		return false
	}
	if leaderless[p.id] == nil {
		leaderless[p.id] = &leaderlessGroup{since: time.Now(), pause: minElectionPause}
	}
	d.campaignWhenDue(p, v.rank, leaderless[p.id])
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

// campaignWhenDue starts an election for p once this replica's delay has passed. The delay grows with rank, the number
// of voters that should campaign first, and backs off after a lost election. t holds that timing between calls.
func (d *detector) campaignWhenDue(p *Partition, rank int, t *leaderlessGroup) {
	now := time.Now()
	step, g := rankDelay, p.group.Load()
	if g.log.LastIndex() <= 1 {
		step = newGroupRankDelay
	}
	// the last campaign was lost; retry sooner than electionTimeout
	if g.transport.campaign.hasEnded(now) && t.nextCampaign.Sub(now) > t.pause {
		t.nextCampaign, t.pause = now.Add(t.pause/2+rand.N(t.pause)), min(2*t.pause, maxElectionPause)
	}
	if now.Before(t.nextCampaign) || now.Before(t.since.Add(time.Duration(rank)*step)) || p.pausesElections(now) || p.isElected() {
		return
	}
	if !g.campaign() {
		return // Raft is busy, or a more complete log must win; the next check tries again
	}
	t.nextCampaign = now.Add(electionTimeout)
	p.logger.Info("standing for election", "leader_before", p.Leadership().Leader, "rank", rank)
}

// handoverPause is how long a replica does not campaign after it transferred the leadership. There is no leader during
// the others' election, so it would otherwise be the first to campaign.
const handoverPause = 2 * time.Second

// diskFailurePause is how long a replica whose disk failed does not campaign. It often has
// the longest log, and would win each election only to fail again.
const diskFailurePause = 5 * time.Second

// pausesElections reports whether this replica must not campaign for now, because it has just voted for another
// or transferred the leadership, its disk has just failed, or its node is about to stop.
func (p *Partition) pausesElections(now time.Time) bool {
	p.mu.Lock()
	failed := now.Sub(p.failed) < diskFailurePause
	p.mu.Unlock()
	return failed || p.node.leaving.Load() || p.handedOverAt.within(handoverPause) || p.group.Load().transport.awaitsCandidate()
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

package replication

import (
	"context"
	"math/rand/v2"
	"time"
)

// The detector notices that a group's leader is gone, and starts an election. Raft's own
// timers are long (see group.go), so nothing else does. It also tells replicas who leads;
// from Raft they would learn it within a second or two.
//
// It asks the other voters of each group whose leader it suspects (queryVoters), decides
// what their answers mean (decideElection) and acts.
type detector struct {
	node    *Node
	changed chan struct{} // one message: something changed
}

// The detector's times.
const (
	leaderlessInterval = 50 * time.Millisecond // between two checks while a group has no leader
	minCheckPause      = 5 * time.Millisecond  // between two checks, at least
	checkInterval      = time.Second           // otherwise; finds leaders that are silent though their nodes answer
	startupGrace       = time.Second           // for a node that starts and the others to get in contact
	// silentLeader is how long a leader may be silent before the other voters are asked about it.
	// Raft's own heartbeats are 12 to 24 s apart.
	silentLeader      = 3 * time.Second
	rankDelay         = 300 * time.Millisecond // between the campaigns of a group's voters, by rank
	newGroupRankDelay = 5 * time.Second        // likewise before the first leader, which should be the preferred one
	electionTimeout   = 2 * time.Second        // for an election to be decided
	minElectionPause  = 100 * time.Millisecond // after a lost election, doubling
	maxElectionPause  = time.Second
)

// A leaderlessGroup is a group that has no leader, as one replica sees it, but a majority
// that can elect one.
type leaderlessGroup struct {
	since        time.Time
	nextCampaign time.Time // no campaign before
	pause        time.Duration
}

func newDetector(n *Node) *detector { return &detector{node: n, changed: make(chan struct{}, 1)} }

// wake has the detector check now. It never blocks.
func (d *detector) wake() {
	select {
	case d.changed <- struct{}{}:
	default: // it will
	}
}

// run checks whenever something changed, every second, and more often while a group has no
// leader. A node that is alone has nothing to detect.
func (d *detector) run(ctx context.Context) {
	if d.node.mesh == nil {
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
		case <-time.After(minCheckPause): // nodes that ask each other wake each other
		case <-ctx.Done():
			return
		}
	}
}

// checkLeaders asks about the groups whose leaders it suspects, and acts on the answers.
// It returns true while there are groups of which no replica says that it leads.
func (d *detector) checkLeaders(ctx context.Context, leaderless map[PartitionID]*leaderlessGroup) bool {
	var suspected []*Partition
	for _, p := range d.node.foundedPartitions() {
		if g := p.group.Load(); g.transport.uncleanShutdown.Load() && p.Leadership().Ready {
			p.startTask(g.transport.restoreVote) // it was allowed to vote, and its log is the group's now
		}
		if g := p.group.Load(); g.isDeposedOnlyVoter() {
			g.campaign()
		}
		if d.suspectsLeader(p) {
			suspected = append(suspected, p)
		}
	}
	if len(suspected) == 0 {
		clear(leaderless)
		return false
	}
	found, again := make(map[PartitionID]bool, len(suspected)), false
	for _, q := range d.node.queryVoters(ctx, suspected) {
		p, v := q.partition, q.decideElection(d.node.cfg.NodeID, d.expected)
		again = again || v.leader < 0 || q.isOutdated()
		switch {
		case q.isOutdated():
			found[p.id] = true // keep its delays
			continue
		case v.leader >= 0:
			p.proposer.acceptLeader(v.leader, v.epoch)
			p.leaderConfirmedAt.Store(time.Now().UnixNano())
		case v.leaderDenies:
			p.proposer.dropLeader(q.leader)
		}
		if !v.campaign && !v.uncleanVote {
			continue
		}
		t := leaderless[p.id]
		if t == nil {
			t = &leaderlessGroup{since: time.Now(), pause: minElectionPause}
			leaderless[p.id] = t
		}
		if v.campaign {
			d.campaignWhenDue(p, v.rank, t)
		} else if d.allowUncleanVoteWhenDue(p, v.newGroup, t.since) {
			continue // its delays start again with its vote
		}
		found[p.id] = true
	}
	for id := range leaderless {
		if !found[id] {
			delete(leaderless, id)
		}
	}
	return again
}

// suspectsLeader says whether the leader of a group may be gone: none is known, a majority
// of the voters have lost contact with its node, or the node answers but nothing came from
// the leader for some time.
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
	return time.Since(g.raft.LastContact()) > silentLeader && time.Since(time.Unix(0, p.leaderConfirmedAt.Load())) > silentLeader
}

// campaignWhenDue starts an election if it is this replica's turn.
func (d *detector) campaignWhenDue(p *Partition, rank int, t *leaderlessGroup) {
	now := time.Now()
	step, g := rankDelay, p.group.Load()
	if g.log.LastIndex() <= 1 {
		step = newGroupRankDelay
	}
	if g.transport.campaign.hasEnded(now) && t.nextCampaign.Sub(now) > t.pause { // it stood, and not for long any more
		t.nextCampaign, t.pause = now.Add(t.pause/2+rand.N(t.pause)), min(2*t.pause, maxElectionPause)
	}
	if now.Before(t.nextCampaign) || now.Before(t.since.Add(time.Duration(rank)*step)) || p.pausesElections(now) || p.isElected() {
		return
	}
	if !g.campaign() {
		return // raft is busy; the next look tries again
	}
	t.nextCampaign = now.Add(electionTimeout)
	p.logger.Info("standing for election", "leader_before", p.Leadership().Leader, "rank", rank)
}

// allowUncleanVoteWhenDue lets a replica vote after an unclean shutdown, once it has
// waited long enough for others.
func (d *detector) allowUncleanVoteWhenDue(p *Partition, newGroup bool, since time.Time) (allowed bool) {
	if !newGroup && time.Since(since) < uncleanVoteDelay {
		return false
	}
	p.allowUncleanVote(newGroup)
	d.wake()
	return true
}

// handoverPause is how long a replica that handed over the leadership does not campaign.
// Nobody leads while the others hold their election, so it would otherwise be the first to
// campaign.
const handoverPause = 2 * time.Second

// diskFailurePause is how long a replica whose disk failed does not campaign. It often has
// the longest log, and would win each election only to fail again.
const diskFailurePause = 5 * time.Second

// pausesElections says whether a replica does not campaign for now: it has just handed
// over, its disk has just failed, or its node is about to stop.
func (p *Partition) pausesElections(now time.Time) bool {
	p.mu.Lock()
	failed := now.Sub(p.failed) < diskFailurePause
	p.mu.Unlock()
	return failed || p.node.leaving.Load() || now.Sub(time.Unix(0, p.handedOverAt.Load())) < handoverPause
}

// isLostByMajority says whether a majority of the voters, this node among them, have lost
// contact with the leader's node.
func (d *detector) isLostByMajority(p *Partition, leader int32) bool {
	voters, dead := p.Voters(), 0
	for _, v := range voters {
		if v == d.node.cfg.NodeID {
			dead++
		} else if peer := d.node.mesh.Peer(v); peer != nil && v != leader {
			if hears, known := peer.Reaches(leader); known && !hears {
				dead++
			}
		}
	}
	return dead > len(voters)/2
}

func (d *detector) alive(node int32) bool {
	p := d.node.mesh.Peer(node)
	return p != nil && p.Alive()
}

// expected says whether a node is alive or may be starting: a node that starts has no
// contact yet.
func (d *detector) expected(node int32) bool {
	p := d.node.mesh.Peer(node)
	if p == nil {
		return false
	}
	age, ever := p.LastContact()
	return p.Alive() || !ever && age < startupGrace
}

// isElected says whether this replica won its last election and has not stepped down,
// ready or not.
func (p *Partition) isElected() bool {
	p.proposer.mu.Lock()
	defer p.proposer.mu.Unlock()
	return p.proposer.lead != nil
}

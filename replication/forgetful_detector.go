package replication

import (
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/manual"
)

// This file contains the detector's part of the rule in forgetful.go: it queries the other replicas on behalf of a
// forgetful one, and applies their responses.

// waitWarningDelay is how long a replica waits for other voters or for a leader before it logs why.
const waitWarningDelay = 10 * time.Second

// A readmissionWait tracks how long a forgetful replica has been waiting. Only the detector uses it.
type readmissionWait struct {
	since  time.Time // time of the first responses that did not suffice
	warned bool
	// wasUnclean is true if the previous responses would have allowed an unclean vote.
	wasUnclean bool
	// announce requests another query after the replica has begun to accept appends. The leader waits for a query before
	// it retries a rejected append.
	announce bool
}

// awaitsLeader reports whether this replica is forgetful (may have lost entries) and still rejects the appends of the
// newest leader that it has heard of.
func (t *groupTransport) awaitsLeader() bool {
	r := t.forgetful.Load()
	return r != nil && !r.accepts(max(r.term, t.newestLeaderTerm.Load()))
}

// informantsOf returns the nodes that a replica that may have lost entries must query for their status: all that may be
// voters of the Raft group g. For the metadata, that is each peer, because no other source lists its replicas.
func (p *Partition) informantsOf(g *group) []int32 {
	g.transport.mu.Lock()
	informants := slices.Clone(g.transport.informants)
	g.transport.mu.Unlock()
	if p.replicas() == nil && p.node.mesh != nil {
		for _, peer := range p.node.mesh.Peers() {
			informants = append(informants, peer.Node())
		}
	}
	return union(informants, p.Voters(), p.replicas())
}

// readmit updates the state of a local replica that may have lost entries from the other replicas' responses in q, so
// that it can accept appends or vote again once they suffice. It does nothing for any other replica.
func (d *detector) readmit(q *groupStatus) {
	p, g := q.partition, q.group
	t := g.transport
	before := t.forgetful.Load()
	if before == nil || !q.own.forgetful {
		return
	}
	for _, w := range q.replies {
		if t.addInformants(append([]int32{w.leader}, w.voters...)...) {
			d.wake()
		}
	}
	decision := q.decideReadmission(d.node.cfg.NodeID, p.replicas())
	if before.term == 0 && q.own.beganEmpty {
		decision = decision.above(p.lostTerm)
	}
	after := *before
	if g.wait.isOver(decision, time.Now()) {
		after = after.apply(decision)
	} else if decision.best.compare(after.voteFloor) > 0 {
		after.voteFloor = decision.best // a founder that was late has entries
	}
	if after.term == 0 && !g.wait.warned && time.Since(g.wait.since) >= waitWarningDelay {
		g.wait.warned = true
		p.warnOfWait(decision.missing)
	}
	if after == *before || !t.forgetful.CompareAndSwap(before, &after) {
		return
	}
	raise(&t.newestTerm, after.term)
	if before.voteAbove == 0 && after.voteAbove > 0 {
		p.reportUncleanVote(decision)
	}
	g.wait.announce = true
	p.startTask(func() {
		t.readmitIfCaughtUp()
		d.wake()
	})
}

// isOver reports whether a replica that may have lost entries can stop waiting for the others and apply the decision d.
// That requires a quorum of responses. It updates w.
//
// An unclean vote requires two such decisions in a row. The responses to one query are from different moments, so a follower
// can show the result of an election that its leader's response does not show yet. The next query finds that leader.
func (w *readmissionWait) isOver(d readmissionDecision, now time.Time) bool {
	if w.since.IsZero() {
		w.since = now
	}
	isUnconfirmed := d.isUnclean() && !w.wasUnclean
	w.wasUnclean = d.isUnclean()
	return d.quorum != noQuorum && !isUnconfirmed
}

// warnOfWait logs a warning that a replica that may have lost entries is waiting for the nodes in missing to respond,
// and what the operator can do.
func (p *Partition) warnOfWait(missing []int32) {
	if p.replicas() == nil {
		p.logger.Warn("this broker has no complete copy of the metadata, and waits for the voters that have one: start all brokers. "+
			"Only if their disks are lost, see "+manual.URL+"guides/operating.md#if-the-metadata-is-lost", "not_responding", missing)
		return
	}
	p.logger.Warn("this replica waits for replicas that have the partition's data; "+
		"if none will return, request an unclean election", "not_responding", missing)
}

// reportUncleanVote logs and counts that a replica that may have lost entries is allowed to vote before it has caught
// up. It does nothing for a new Raft group.
func (p *Partition) reportUncleanVote(d readmissionDecision) {
	if d.isNewGroup {
		return
	}
	p.node.uncleanVotes.Add(1)
	if !d.mayBeLost {
		p.logger.Info("too few replicas are intact to elect a leader; all have responded, and the most complete log wins")
		return
	}
	if d.best.term <= 1 {
		p.logger.Warn("the partition begins empty: no replica has its log, and any records that it had are lost")
		return
	}
	p.logger.Warn("a majority of the replicas may have lost entries; all have responded, and the most complete log wins: "+
		"acknowledged records may be lost", "log_end", p.EndOffset(), "leader_epoch", p.Log().LastTerm())
}

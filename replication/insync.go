package replication

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// checkInSync rejects an append with acks=all if fewer voters are in sync than min.insync.replicas. It returns the
// number of voters that must hold the batch, or 0 if the majority that commits it is enough. If a partition has fewer
// voters than min.insync.replicas, all of them must hold it. After an unclean recovery, the replicas that have not
// returned yet count as voters that are not in sync.
//
// Errors: NOT_ENOUGH_REPLICAS.
func (p *Partition) checkInSync(a Append) (need int, err error) {
	g := p.group.Load()
	recovered := p.recovery.Generation > 0
	if a.Acks != -1 || g.store.isOnlyVoter.Load() && !recovered {
		return 0, nil
	}
	voters := p.Voters()
	need = min(int(a.MinInSync), len(voters))
	if recovered {
		need = max(need, min(int(a.MinInSync), len(p.replicas())))
	}
	if have := len(p.InSync()); p.Leadership().Ready && have < need {
		return 0, fmt.Errorf("only %d of the %d required replicas are in sync: %w", have, need, kerr.NotEnoughReplicas)
	}
	if need <= len(voters)/2+1 {
		return 0, nil
	}
	return need, nil
}

// InSync returns the voters that are in sync, including this leader. A follower is in sync if its node is connected and
// responds, it holds what was committed while it was away, and it has been caught up within replica.lag.time.max.ms.
// InSync returns nil unless this replica is the ready leader.
func (p *Partition) InSync() []int32 {
	if !p.Leadership().Ready {
		return nil
	}
	g := p.group.Load()
	var in []int32
	for _, v := range p.Voters() {
		if v == p.node.cfg.NodeID || p.isFollowerInSync(g, v) {
			in = append(in, v)
		}
	}
	return in
}

func (p *Partition) isFollowerInSync(g *group, node int32) bool {
	if !p.node.canReplicateTo(node) {
		return false
	}
	seen := g.transport.progressOf(node)
	return seen.match >= seen.rejoinAt && time.Since(seen.caughtUp) <= p.node.cfg.ReplicaLagTimeMax
}

// canReplicateTo reports whether another node responds and the connection for appends to it is open. That connection
// ends as soon as the node's process does, before the node counts as dead.
func (n *Node) canReplicateTo(node int32) bool {
	if !n.Hears(node) {
		return false
	}
	select {
	case <-n.cfg.links.up(node):
		return true
	default:
		return false
	}
}

// requireCatchUp keeps the follower on a node that has just connected out of sync until it holds all entries that are
// committed now. A follower that has missed nothing is in sync without an append.
func (p *Partition) requireCatchUp(node int32) {
	if !p.isElected() || !slices.Contains(p.Voters(), node) {
		return
	}
	t := p.group.Load().transport
	t.mu.Lock()
	defer t.mu.Unlock()
	seen := t.followers[node]
	seen.rejoinAt = t.committed.Load()
	t.followers[node] = seen
}

// countHolding returns the number of voters known to have the entry at index, including this leader.
func (p *Partition) countHolding(index uint64) int {
	g := p.group.Load()
	n := 0
	for _, v := range p.Voters() {
		if v == p.node.cfg.NodeID || g.transport.reportedProgress(v).match >= index {
			n++
		}
	}
	return n
}

// lowestMatch returns the highest Raft index that all recently contacted voters hold, which is the minimum of their
// match indexes and this log's last index.
func (p *Partition) lowestMatch() uint64 {
	g := p.group.Load()
	lowest := g.log.LastIndex()
	for _, v := range p.Voters() {
		seen := g.transport.progressOf(v)
		if v != p.node.cfg.NodeID && time.Since(seen.contact) <= p.node.cfg.ReplicaLagTimeMax {
			lowest = min(lowest, seen.match)
		}
	}
	return lowest
}

package replication

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log"
)

// A Member describes a replica of a group from the leader's point of view.
type Member struct {
	Node  int32
	Voter bool
	// EndOffset is the log end offset that the member is known to have reached, at most the leader's own. It does not
	// reflect entries without offsets, such as a change of members.
	EndOffset int64
	// Contact is when the member last responded, and CaughtUp when it last held the leader's whole log. Both are zero for
	// a member that has never responded.
	Contact, CaughtUp time.Time
}

// isVoter reports whether this node is a voter of the partition's group.
func (p *Partition) isVoter() bool { return slices.Contains(p.Voters(), p.node.cfg.NodeID) }

// Observers returns the nodes that replicate the log without a vote (Raft's non-voters).
func (p *Partition) Observers() []int32 {
	var observers []int32
	g := p.group.Load()
	if g == nil {
		return nil
	}
	for _, s := range g.members().Servers {
		if node, ok := nodeOf(s.ID); ok && s.Suffrage != raft.Voter {
			observers = append(observers, node)
		}
	}
	return observers
}

// Members returns the replication progress of the voters, followed by that of the observers. It returns nil unless this
// replica is the ready leader, because only that tracks the others.
func (p *Partition) Members() []Member {
	if !p.Leadership().Ready || p.group.Load() == nil {
		return nil
	}
	g, now := p.group.Load(), time.Now()
	var all []Member
	for i, nodes := range [][]int32{p.Voters(), p.Observers()} {
		for _, node := range nodes {
			m := Member{Node: node, Voter: i == 0, EndOffset: g.log.EndOffset(), Contact: now, CaughtUp: now}
			if node != p.node.cfg.NodeID {
				seen := g.transport.progressOf(node)
				m.EndOffset = g.endAt(seen.match)
				m.Contact = seen.contact
				m.CaughtUp = seen.caughtUp
				if seen.contact.IsZero() {
					m.CaughtUp = time.Time{} // the value was only the initial grace period
				}
			}
			all = append(all, m)
		}
	}
	return all
}

// endAt returns the log end offset of a replica that holds all entries up to the Raft index. For an index before the
// log's last deleted entry (its boundary), it returns the log start offset.
func (g *group) endAt(index uint64) int64 {
	if row, err := g.log.Row(index); err == nil {
		return row.NextOffset()
	}
	if b := g.log.Boundary(); index >= b.Index && b.Index > 0 {
		return b.NextOffset
	}
	return g.log.StartOffset()
}

// AddObserver adds a node to the group as a non-voter, and returns once the change is committed. The node must open the
// partition with Spec.Joins. A node that is already a member keeps its role.
//
// Errors: NOT_LEADER_OR_FOLLOWER, ErrMembers if the change did not take effect.
func (p *Partition) AddObserver(ctx context.Context, node int32) error {
	return p.changeMembers(ctx, node, func(has bool, s raft.ServerSuffrage) bool { return has }, func(g *group, limit time.Duration) {
		g.transport.addFollower(node)
		g.raft.AddNonvoter(serverID(node), serverAddress(node), 0, limit)
	})
}

// AddVoter makes a node a voter, and returns once the change is committed. The node should be an observer that has
// caught up, because a voter that lacks the log delays every commit that needs it for a majority.
//
// Errors: NOT_LEADER_OR_FOLLOWER, ErrMembers if the change did not take effect.
func (p *Partition) AddVoter(ctx context.Context, node int32) error {
	isVoter := func(has bool, s raft.ServerSuffrage) bool { return has && s == raft.Voter }
	return p.changeMembers(ctx, node, isVoter, func(g *group, limit time.Duration) {
		g.raft.AddVoter(serverID(node), serverAddress(node), 0, limit)
	})
}

// RemoveMember removes a node from the group, and returns once the change is committed. The leader cannot remove
// itself; call Transfer first.
//
// Errors: NOT_LEADER_OR_FOLLOWER, ErrMembers if node is the leader or the change did not take effect.
func (p *Partition) RemoveMember(ctx context.Context, node int32) error {
	if node == p.node.cfg.NodeID {
		return fmt.Errorf("node %d leads %v and cannot remove itself: transfer the leadership first: %w", node, p.id, ErrMembers)
	}
	return p.changeMembers(ctx, node, func(has bool, _ raft.ServerSuffrage) bool { return !has }, func(g *group, limit time.Duration) {
		g.raft.RemoveServer(serverID(node), 0, limit)
	})
}

// changeTimeout bounds the wait for the previous change of members, which Raft must commit before it accepts another.
const changeTimeout = 2 * time.Second

// changeMembers calls propose to change the membership of node, unless done reports that it already has the wanted
// state. It returns once the change is committed, or ErrMembers if it did not take effect.
//
// Raft may never complete the future of a change if it shuts down concurrently. So a void entry is proposed after the
// change: once that is committed, the change is either committed or was rejected.
func (p *Partition) changeMembers(
	ctx context.Context, node int32, done func(member bool, s raft.ServerSuffrage) bool,
	propose func(*group, time.Duration),
) error {
	if err := p.found(ctx); err != nil {
		return err
	}
	if !p.Leadership().Ready {
		return errNotLeader
	}
	if err := p.keepRaft(ctx, !p.group.Load().memberIs(node, done)); err != nil {
		return fmt.Errorf("members of %v: %w", p.id, err)
	}
	g := p.group.Load()
	if !g.memberIs(node, done) {
		if g.raft == nil { // a disk error or another change has intervened
			return errNotLeader
		}
		propose(g, changeTimeout)
	}
	if err := p.propose(ctx, &proposal{kind: log.KindVoid, acks: -1, wake: make(chan struct{}, 1)}); err != nil {
		return fmt.Errorf("members of %v: %w", p.id, err)
	}
	if !g.memberIs(node, done) {
		return fmt.Errorf("members of %v: the change for node %d was not taken; another one was under way: %w", p.id, node, ErrMembers)
	}
	return p.keepRaft(ctx, false)
}

// memberIs calls is with whether node is a member of the newest configuration, committed or not, and with its suffrage,
// and returns the result.
func (g *group) memberIs(node int32, is func(member bool, s raft.ServerSuffrage) bool) bool {
	servers := g.members().Servers
	at := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == serverID(node) })
	if at < 0 {
		return is(false, raft.Nonvoter)
	}
	return is(true, servers[at].Suffrage)
}

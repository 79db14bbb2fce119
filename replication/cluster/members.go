package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/oncelog/oncelog/replication"
)

// wantedVoters is the number of voters in the metadata group if there are enough nodes, so that one may fail. A cluster
// may be founded with more.
const wantedVoters = 3

// Intervals and timeouts of KeepMembers.
const (
	keepRetryInterval = 250 * time.Millisecond // between attempts while a change is pending
	keepTimeout       = 5 * time.Second        // of one change
	readyWithin       = 5 * time.Second        // an observer that held the whole log this recently may become a voter
)

// A memberChange is one change of the metadata group's members.
type memberChange struct {
	kind memberChangeKind
	node int32
}

type memberChangeKind uint8

const (
	nothing memberChangeKind = iota
	await                    // for an observer to be ready
	addObserver
	addVoter
	remove
	handOver // transfer the leadership to a voter that stays
)

// members is the state of the metadata group from which KeepMembers decides its next change.
type members struct {
	self              int32
	voters, observers []int32
	ready             []int32 // the voters and observers that respond and hold the whole log
}

// next returns the next change that brings the metadata group's members in line with the brokers in img. Registered
// brokers become observers. Observers become voters until there are enough, and replace voters that were unregistered.
// Unregistered brokers are removed.
func (m members) next(img *Image) memberChange {
	for _, b := range img.Nodes() {
		if b.Address != "" && !slices.Contains(m.voters, b.ID) && !slices.Contains(m.observers, b.ID) {
			return memberChange{addObserver, b.ID}
		}
	}
	if gone := slices.IndexFunc(m.observers, img.Left); gone >= 0 {
		return memberChange{remove, m.observers[gone]}
	}
	staying := slices.DeleteFunc(slices.Clone(m.voters), img.Left)
	successors := slices.DeleteFunc(slices.Clone(m.observers), func(id int32) bool { return !slices.Contains(m.ready, id) })
	if len(staying) < len(m.voters) {
		return m.replace(img, staying, successors)
	}
	switch missing := wantedVoters - len(staying); {
	case missing <= 0 || len(m.observers) < missing: // two voters tolerate no more failures than one
		return memberChange{nothing, -1}
	case len(successors) < missing:
		return memberChange{await, -1}
	default:
		return memberChange{addVoter, slices.Min(successors)}
	}
}

// replace returns the next change that removes the unregistered brokers from the metadata group's voters. staying lists
// the other voters, and successors the observers that are ready; one of these is promoted first if needed. If this node
// is to be removed, the change is a leadership transfer.
func (m members) replace(img *Image, staying, successors []int32) memberChange {
	if len(successors) > 0 && len(staying) < min(wantedVoters, len(m.voters)) {
		return memberChange{addVoter, slices.Min(successors)}
	}
	if len(staying) == 0 {
		return memberChange{await, -1}
	}
	for _, v := range m.voters {
		if v != m.self && img.Left(v) {
			return memberChange{remove, v}
		}
	}
	for _, v := range staying {
		if slices.Contains(m.ready, v) {
			return memberChange{handOver, v}
		}
	}
	return memberChange{await, -1}
}

// KeepMembers keeps the members of the metadata's Raft group in line with the registered brokers whenever this node is
// its leader. It runs until ctx is done. hears reports whether a node is responsive.
func (m *Metadata) KeepMembers(ctx context.Context, hears func(int32) bool) {
	for ctx.Err() == nil {
		changed, moved := m.Changed(), m.group.Moved()
		var again <-chan time.Time
		if m.group.Leadership().Ready && m.keepMembers(ctx, hears) {
			again = time.After(keepRetryInterval)
		}
		select {
		case <-changed:
		case <-moved:
		case <-again:
		case <-ctx.Done():
		}
	}
}

// keepMembers changes the members of the metadata group until they match the registered brokers. It returns true if a
// change failed or must wait, so that the caller should retry later.
func (m *Metadata) keepMembers(ctx context.Context, hears func(int32) bool) (again bool) {
	for {
		now := members{self: m.cfg.NodeID, voters: m.group.Voters(), observers: m.group.Observers()}
		for _, one := range m.group.Members() {
			if hears(one.Node) && time.Since(one.CaughtUp) < readyWithin {
				now.ready = append(now.ready, one.Node)
			}
		}
		s := now.next(m.Image())
		if s.kind == nothing || s.kind == await {
			return s.kind == await
		}
		if err := m.applyMemberStep(ctx, s); err != nil {
			m.logger.Info("the nodes that follow the metadata could not be changed yet", "peer", s.node, "error", err)
			return true
		}
		m.logger.Info("the nodes that follow the metadata changed", "peer", s.node, "voters", m.group.Voters(), "observers", m.group.Observers())
	}
}

func (m *Metadata) applyMemberStep(ctx context.Context, s memberChange) error {
	ctx, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	switch s.kind {
	case addObserver:
		return m.group.AddObserver(ctx, s.node)
	case addVoter:
		return m.group.AddVoter(ctx, s.node)
	case remove:
		return m.group.RemoveMember(ctx, s.node)
	case handOver:
		return m.group.Transfer(ctx, s.node)
	default:
		return errors.New("a step that is none")
	}
}

// Group returns this node's replica of the metadata partition.
func (m *Metadata) Group() *replication.Partition { return m.group }

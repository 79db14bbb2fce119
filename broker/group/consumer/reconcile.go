package consumer

import (
	"slices"
)

// reconcile moves a member one step toward its target assignment, and returns the updated member. The member first
// revokes the partitions that move to other members, and then gets those that other members have revoked. owned lists
// the partitions that it reports, or is nil if it reports none; changed is true if its subscription has changed.
//
// Source: CurrentAssignmentBuilder.
func (c *change) reconcile(m *Member, changed bool, owned []Partition) *Member {
	next := *m.Current
	switch {
	case !changed && m.isReconciledTo(c.AssignmentEpoch):
		return m
	case c.Share:
		next = c.takeTarget(m)
	case m.State == MemberStable && m.Epoch == c.AssignmentEpoch, m.State == UnrevokedPartitions && ownsAny(owned, m.Revoking):
		if changed {
			next = c.dropUnsubscribed(m, owned)
		}
	default:
		next = c.nextAssignment(m, owned)
	}
	if next.equal(*m.Current) {
		return m
	}
	c.put(KindCurrent, m.ID, new(next))
	return c.members.Get(m.ID)
}

// ownsAny reports whether a member may still be using one of the partitions in of: owned contains one of them, or is
// nil because the member did not report its partitions.
func ownsAny(owned []Partition, of Holdings) bool {
	return owned == nil || slices.ContainsFunc(owned, of.has)
}

// dropUnsubscribed returns the member's assignment without the topics that it no longer subscribes to. Their partitions
// are marked for revocation if the member may still own them.
func (c *change) dropUnsubscribed(m *Member, owned []Partition) Current {
	next := *m.Current
	subscribed := c.subscribedTopics(m)
	kept, gone := m.Assigned.split(func(p Partition) bool { return containsTopic(subscribed, p.Topic) })
	if len(gone) == 0 {
		return next
	}
	gone = gone.and(m.Revoking)
	next.PreviousEpoch, next.Assigned = m.Epoch, kept
	if ownsAny(owned, gone) {
		next.State, next.Revoking = UnrevokedPartitions, gone
	}
	return next
}

// nextAssignment returns the member's next assignment on the way to its target. The member stays in its epoch until it
// has revoked all partitions that it must; it then gets the new epoch and the target partitions that no other member
// owns.
func (c *change) nextAssignment(m *Member, owned []Partition) Current {
	subscribed := c.subscribedTopics(m)
	target := c.targets.Get(m.ID)
	next := Current{Epoch: m.Epoch, PreviousEpoch: m.Epoch}
	next.Assigned, next.Revoking = m.Assigned.split(func(p Partition) bool {
		_, ok := slices.BinarySearchFunc(target, p, comparePartitions)
		return ok && containsTopic(subscribed, p.Topic)
	})
	if len(next.Revoking) > 0 && ownsAny(owned, next.Revoking) {
		next.State = UnrevokedPartitions
		return next
	}
	next.Epoch, next.Revoking = c.AssignmentEpoch, nil
	owners := c.ownersOfPartitions()
	gets := make(Holdings, 0, len(target)-len(next.Assigned))
	for _, p := range target {
		switch owner := owners[p]; {
		case next.Assigned.has(p) || !containsTopic(subscribed, p.Topic):
		case owner != "" && owner != m.ID:
			next.State = UnreleasedPartitions
		default:
			gets = append(gets, Holding{p, c.AssignmentEpoch})
		}
	}
	next.Assigned = next.Assigned.and(gets)
	return next
}

// waitsForOthers reports whether other members still own partitions of m's target assignment.
func (g *Group) waitsForOthers(m *Member) bool {
	owners := g.ownersOfPartitions()
	return slices.ContainsFunc(g.targets.Get(m.ID), func(p Partition) bool { return owners[p] != "" && owners[p] != m.ID })
}

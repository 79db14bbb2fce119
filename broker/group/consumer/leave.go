package consumer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// leave handles the heartbeat of a leaving member. It removes the member, except that a static member that intends to
// return keeps its assignment.
//
// Errors: UnknownMemberID, FencedInstanceID. Source: GroupMetadataManager.consumerGroupLeave.
func (c *change) leave(req *kmsg.ConsumerGroupHeartbeatRequest) error {
	m := c.members.Get(req.MemberID)
	if req.InstanceID != nil {
		var err error
		if m, err = c.checkInstance(req.MemberID, *req.InstanceID); err != nil {
			return err
		}
	}
	switch {
	case m == nil:
		return c.unknownMember(req.MemberID)
	case req.InstanceID == nil || req.MemberEpoch != leaveStaticEpoch:
		c.removeMembers(map[string]string{m.ID: "it left"})
		return nil
	}
	away := *m.Current
	away.Epoch, away.Revoking = leaveStaticEpoch, nil
	away.Assigned = slices.Clone(m.Assigned)
	for i := range away.Assigned {
		away.Assigned[i].Since = 0 // the returning instance may commit offsets for them immediately
	}
	c.put(KindCurrent, m.ID, new(away))
	return nil
}

// checkInstance returns the static member with the given instance id, and verifies that its member id is id.
//
// Errors: UnknownMemberID, FencedInstanceID.
func (g *Group) checkInstance(id, instance string) (*Member, error) {
	m := g.staticMember(&instance)
	switch {
	case m == nil:
		return nil, fmt.Errorf("no member has the group.instance.id %q: %w", instance, kerr.UnknownMemberID)
	case m.ID != id:
		return nil, fencedInstance(m, id)
	}
	return m, nil
}

// Remove returns the outcome with the records that remove members from the group; it does not modify g. why maps their
// ids to the reasons, such as an expired session. Ids that are no longer in the group are ignored.
func (g *Group) Remove(why map[string]string, env Env) Outcome {
	c := &change{Group: g, env: env}
	c.removeMembers(why)
	return c.out
}

// removeMembers removes the members whose ids are the keys of why, and bumps the group epoch. If only classic members
// are left, it downgrades the group instead, if that is allowed. Source:
// GroupMetadataManager.consumerGroupFenceMembers.
func (c *change) removeMembers(why map[string]string) {
	var gone []*Member
	reason := ""
	c.out.Removed = map[string]string{}
	for _, id := range slices.Sorted(maps.Keys(why)) {
		if m := c.members.Get(id); m != nil {
			gone, c.out.Removed[id] = append(gone, m), why[id]
			reason = cmp.Or(reason, fmt.Sprintf("member %s is removed: %s", id, why[id]))
		}
	}
	if len(gone) == 0 {
		return
	}
	if c.becomesClassic(gone) {
		c.downgrade(gone, reason)
		return
	}
	for _, m := range gone {
		c.dropMember(m.ID)
	}
	for _, m := range gone {
		if _, ok := c.patterns[m.Pattern]; ok && c.subscribers[m.Pattern] == 0 {
			c.put(KindPattern, m.Pattern, nil)
		}
	}
	c.bumpEpoch(c.metadataHash(), reason)
}

// dropMember adds tombstones for all records of a member.
func (c *change) dropMember(id string) {
	c.put(KindCurrent, id, nil)
	c.put(KindTarget, id, nil)
	c.put(KindMember, id, nil)
}

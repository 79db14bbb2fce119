package group

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
)

// classicType is the type of classic groups, on the wire.
const classicType = "classic"

// DescribeGroups describes classic groups and their members. It includes the protocol and the members' metadata only
// for a stable group. An unknown group, or a group of the new protocol, is reported as Dead, and from version 6 on also
// as GroupIDNotFound (KIP-1043).
//
// Errors, per group: GroupIDNotFound and those of the shard.
func (c *Coordinator) DescribeGroups(ctx context.Context, req *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) error {
	resp.Groups = budget.Map(ctx, req.Groups, func(id string) kmsg.DescribeGroupsResponseGroup {
		return c.describe(ctx, id, req.Version)
	}, func(id string, err error) kmsg.DescribeGroupsResponseGroup {
		refused := kmsg.NewDescribeGroupsResponseGroup()
		refused.Group = id
		refused.ErrorCode, refused.ErrorMessage = protocol.Code(err), protocol.Message(err)
		return refused
	})
	return nil
}

func (c *Coordinator) describe(ctx context.Context, id string, version int16) kmsg.DescribeGroupsResponseGroup {
	result := kmsg.NewDescribeGroupsResponseGroup()
	result.Group = id
	s, err := c.partitionOf(id)
	if err == nil {
		err = s.shard.Answer(ctx, func(v *view) {
			if g := v.groups[id]; g != nil {
				g.describe(&result)
				return
			}
			result.State = Dead.String()
			if version >= 6 {
				result.ErrorCode = kerr.GroupIDNotFound.Code
				why := "Group %s not found."
				if v.consumers[id] != nil {
					why = "Group %s is not a classic group."
				}
				result.ErrorMessage = new(phrase.Shorten(fmt.Sprintf(why, id), math.MaxInt16-64))
			}
		})
	}
	if err != nil {
		known := c.clientError(err)
		result.ErrorCode, result.ErrorMessage = known.Code, &known.Description
	}
	return result
}

func (g *group) describe(result *kmsg.DescribeGroupsResponseGroup) {
	result.State = g.state.String()
	result.ProtocolType = g.protocolType
	if g.state == Stable {
		result.Protocol = *g.protocol
	}
	g.each(func(m *member) {
		e := kmsg.NewDescribeGroupsResponseGroupMember()
		e.MemberID, e.InstanceID = m.id, m.instanceID
		e.ClientID, e.ClientHost = m.clientID, m.clientHost
		e.MemberAssignment = m.assignment
		if g.state == Stable {
			e.ProtocolMetadata = m.metadata(*g.protocol)
		}
		result.Members = append(result.Members, e)
	})
}

// nameFilter returns a function that reports whether a name is in names, ignoring case. An empty list matches every name.
func nameFilter(names []string) func(string) bool {
	set := map[string]bool{}
	for _, name := range names {
		set[strings.ToLower(strings.TrimSpace(name))] = true
	}
	return func(name string) bool { return len(set) == 0 || set[strings.ToLower(name)] }
}

// ListGroups lists the groups that this node coordinates, filtered by the requested states (v4+) and types (v5+),
// ignoring case. An empty filter matches all groups.
//
// Errors: those of the shard while one of its partitions loads.
func (c *Coordinator) ListGroups(ctx context.Context, req *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) error {
	wantsType, wantsState := nameFilter(req.TypesFilter), nameFilter(req.StatesFilter)
	var groups []kmsg.ListGroupsResponseGroup
	add := func(id, protocolType, state, of string) {
		if wantsType(of) && wantsState(state) {
			e := kmsg.NewListGroupsResponseGroup()
			e.Group = id
			e.ProtocolType = protocolType
			e.GroupState = state
			e.GroupType = of
			groups = append(groups, e)
		}
	}
	for _, s := range c.allServed() {
		err := s.shard.Answer(ctx, func(v *view) {
			for id, g := range v.groups {
				add(id, g.protocolType, g.state.String(), classicType)
			}
			for id, g := range v.consumers {
				add(id, g.kind(), g.State().String(), g.kind())
			}
		})
		if err != nil && !errors.Is(err, kerr.NotCoordinator) {
			resp.ErrorCode = c.clientError(err).Code
			return ctx.Err()
		}
	}
	slices.SortFunc(groups, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
	resp.Groups = groups
	return nil
}

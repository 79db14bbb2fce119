package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
)

// queryGroups lists the groups that the broker n coordinates, up to the configured number, and stores them with their
// members and offsets in n.groups.
func (n *node) queryGroups(ctx context.Context) error {
	listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, n)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(listed.ErrorCode); err != nil {
		return err
	}
	byID := func(a, b kmsg.ListGroupsResponseGroup) int { return cmp.Compare(a.Group, b.Group) }
	slices.SortFunc(listed.Groups, byID)
	n.allGroups = len(listed.Groups) <= n.limits.groups
	if left := len(listed.Groups) - n.limits.groups; left > 0 {
		n.failed = append(n.failed, fmt.Errorf("%d groups are not shown (limit: %d)", left, n.limits.groups))
		ranked := byRank(listed.Groups, func(g kmsg.ListGroupsResponseGroup) rank { return groupRank(g.Group, g.GroupState) })
		listed.Groups = ranked[:n.limits.groups]
		slices.SortFunc(listed.Groups, byID)
	}
	if len(listed.Groups) == 0 {
		return nil
	}
	var classic, consumer, share []string // group IDs by protocol (KIP-848, KIP-932)
	for _, g := range listed.Groups {
		n.groups = append(n.groups, Group{ID: g.Group, Type: cmp.Or(g.GroupType, "classic"), State: g.GroupState, Generation: -1, Members: []Member{}, Offsets: []Offset{}})
		switch g.GroupType {
		case "consumer":
			consumer = append(consumer, g.Group)
		case shareType:
			share = append(share, g.Group)
		default:
			classic = append(classic, g.Group)
		}
	}
	if err := n.queryClassic(ctx, classic); err != nil {
		return err
	}
	if err := n.queryConsumer(ctx, consumer); err != nil {
		return err
	}
	if err := n.queryShare(ctx, share); err != nil {
		return err
	}
	return n.queryCommitted(ctx, slices.Concat(classic, consumer))
}

// group returns the entry of n.groups with this ID, or a new, detached Group if there is none.
func (n *node) group(id string) *Group {
	if i, found := slices.BinarySearchFunc(n.groups, id, func(g Group, id string) int { return cmp.Compare(g.ID, id) }); found {
		return &n.groups[i]
	}
	return new(Group) // it was not requested
}

func (n *node) queryClassic(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	request := kmsg.NewPtrDescribeGroupsRequest()
	request.Groups = ids
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	for _, described := range response.Groups {
		g := n.group(described.Group)
		if described.ErrorCode != 0 {
			continue // of another protocol, or gone since it was listed
		}
		g.State, g.Members = described.State, ClassicMembers(&described)
		g.Described = true
	}
	return nil
}

func (n *node) queryConsumer(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	request := kmsg.NewPtrConsumerGroupDescribeRequest()
	request.Groups = ids
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	for _, described := range response.Groups {
		g := n.group(described.Group)
		if described.ErrorCode != 0 {
			continue
		}
		g.State, g.Generation, g.Members = described.State, described.Epoch, ConsumerMembers(&described)
		g.Described = true
	}
	return nil
}

// queryCommitted sends OffsetFetch for the groups ids, and stores their committed offsets in n.groups.
func (n *node) queryCommitted(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	request := kmsg.NewPtrOffsetFetchRequest()
	for _, id := range ids {
		one := protocol.Append(&request.Groups)
		one.Group = id
	}
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	if response.Version < 8 {
		return fmt.Errorf("the offsets of groups cannot be shown: this broker supports OffsetFetch only up to version %d, and version 8 is needed", response.Version)
	}
	for _, of := range response.Groups {
		g := n.group(of.Group)
		g.Fetched, g.ErrorCode = true, of.ErrorCode
		for _, t := range of.Topics {
			t.Topic = cmp.Or(t.Topic, n.names[t.TopicID])
			for _, p := range t.Partitions {
				g.ErrorCode = cmp.Or(g.ErrorCode, p.ErrorCode)
				if p.ErrorCode == 0 && p.Offset >= 0 {
					g.Offsets = append(g.Offsets, Offset{TopicAndPart: TopicAndPart{Topic: t.Topic, Partition: p.Partition}, Committed: p.Offset, Lag: -1})
				}
			}
		}
		sortOffsets(g)
	}
	return nil
}

func sortOffsets(g *Group) {
	slices.SortFunc(g.Offsets, func(a, b Offset) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

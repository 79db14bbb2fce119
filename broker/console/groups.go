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

// askGroups asks for the groups that the node coordinates.
func (n *node) askGroups(ctx context.Context) error {
	listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, n)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(listed.ErrorCode); err != nil {
		return err
	}
	slices.SortFunc(listed.Groups, func(a, b kmsg.ListGroupsResponseGroup) int { return cmp.Compare(a.Group, b.Group) })
	n.allGroups = len(listed.Groups) <= n.limits.groups
	if left := len(listed.Groups) - n.limits.groups; left > 0 {
		n.failed = append(n.failed, fmt.Errorf("%d groups are not shown (limit: %d)", left, n.limits.groups))
		listed.Groups = listed.Groups[:n.limits.groups]
	}
	if len(listed.Groups) == 0 {
		return nil
	}
	var classic, consumer, share []string // the protocols by which members agree (KIP-848, KIP-932)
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
	if err := n.askClassic(ctx, classic); err != nil {
		return err
	}
	if err := n.askConsumer(ctx, consumer); err != nil {
		return err
	}
	if err := n.askShare(ctx, share); err != nil {
		return err
	}
	return n.askCommitted(ctx, slices.Concat(classic, consumer))
}

// group is one of those that were listed.
func (n *node) group(id string) *Group {
	if i, found := slices.BinarySearchFunc(n.groups, id, func(g Group, id string) int { return cmp.Compare(g.ID, id) }); found {
		return &n.groups[i]
	}
	return new(Group) // nobody asked for it
}

func (n *node) askClassic(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	request := kmsg.NewPtrDescribeGroupsRequest()
	request.Groups = ids
	answer, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	for _, described := range answer.Groups {
		g := n.group(described.Group)
		if described.ErrorCode != 0 {
			continue // of another protocol, or gone since it was listed
		}
		g.State, g.Members = described.State, ClassicMembers(&described)
		g.described = true
	}
	return nil
}

func (n *node) askConsumer(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	request := kmsg.NewPtrConsumerGroupDescribeRequest()
	request.Groups = ids
	answer, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	for _, described := range answer.Groups {
		g := n.group(described.Group)
		if described.ErrorCode != 0 {
			continue
		}
		g.State, g.Generation, g.Members = described.State, described.Epoch, ConsumerMembers(&described)
		g.described = true
	}
	return nil
}

// askCommitted asks how far groups have come that commit offsets.
func (n *node) askCommitted(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	request := kmsg.NewPtrOffsetFetchRequest()
	for _, id := range ids {
		one := protocol.Append(&request.Groups)
		one.Group = id
	}
	answer, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	if answer.Version < 8 {
		return fmt.Errorf("the offsets of groups cannot be shown: this broker supports OffsetFetch only up to version %d, and version 8 is needed", answer.Version)
	}
	for _, of := range answer.Groups {
		g := n.group(of.Group)
		g.fetched, g.code = true, of.ErrorCode
		for _, t := range of.Topics {
			t.Topic = cmp.Or(t.Topic, n.names[t.TopicID])
			for _, p := range t.Partitions {
				g.code = cmp.Or(g.code, p.ErrorCode)
				if p.ErrorCode == 0 && p.Offset >= 0 {
					g.Offsets = append(g.Offsets, Offset{TopicAndPart: TopicAndPart{t.Topic, p.Partition}, Committed: p.Offset, Lag: -1})
				}
			}
		}
		g.sortOffsets()
	}
	return nil
}

func (g *Group) sortOffsets() {
	slices.SortFunc(g.Offsets, func(a, b Offset) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

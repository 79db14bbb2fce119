package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// ConsumerGroupDescribe: v0-1
//
// consumerGroupDescribe returns the state, members and assignments of the requested consumer groups.
//
//   - It covers only groups of the KIP-848 protocol; DescribeGroups describes classic ones.
//   - While that protocol is off, each group gets UNSUPPORTED_VERSION. Clients then use DescribeGroups.
//
// Versions: v1 the protocol of each member (KIP-1099).
func (b *core) consumerGroupDescribe(ctx context.Context, req *kmsg.ConsumerGroupDescribeRequest, resp *kmsg.ConsumerGroupDescribeResponse) error {
	if err := b.requireConsumerProtocol(); err != nil {
		for _, name := range req.Groups {
			resp.Groups = append(resp.Groups, refusedDescription(name, err))
		}
		return nil
	}
	p := b.permissionsOf(ctx)
	var refused []kmsg.ConsumerGroupDescribeResponseGroup
	req.Groups = access.Permitted(p, req.Groups, func(name *string) error { return p.Require(acl.Describe, acl.Group, *name) },
		func(name *string, err error) {
			refused = append(refused, refusedDescription(*name, err))
		})
	err := b.groups.ConsumerGroupDescribe(ctx, req, resp)
	for i := range resp.Groups {
		g := &resp.Groups[i]
		if g.ErrorCode != 0 {
			continue
		}
		if missing := requireAssignedTopics(p, g); missing != nil {
			*g = refusedDescription(g.Group, errHiddenTopics)
		} else if req.IncludeAuthorizedOperations {
			g.AuthorizedOperations = p.Operations(acl.Group, g.Group)
		}
	}
	resp.Groups = append(resp.Groups, refused...)
	return err
}

func refusedDescription(group string, err error) kmsg.ConsumerGroupDescribeResponseGroup {
	one := kmsg.NewConsumerGroupDescribeResponseGroup()
	one.Group, one.ErrorCode, one.ErrorMessage = group, protocol.Code(err), protocol.Message(err)
	return one
}

// requireAssignedTopics returns an error unless the client may describe every topic in the current and target assignments of
// g's members.
func requireAssignedTopics(p *access.Permissions, g *kmsg.ConsumerGroupDescribeResponseGroup) error {
	if p == nil {
		return nil
	}
	for _, member := range g.Members {
		for _, topics := range [][]kmsg.AssignmentTopicPartition{member.Assignment.TopicPartitions, member.TargetAssignment.TopicPartitions} {
			for _, t := range topics {
				if err := p.Require(acl.Describe, acl.Topic, t.Topic); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

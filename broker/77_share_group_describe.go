package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// ShareGroupDescribe: v1
//
// shareGroupDescribe returns the state, members and assignments of the requested share groups. It rejects a group if
// the client may not describe the group or one of its assigned topics.
//
// Versions: v1 is the first stable one (KIP-932).
func (b *core) shareGroupDescribe(ctx context.Context, req *kmsg.ShareGroupDescribeRequest, resp *kmsg.ShareGroupDescribeResponse) error {
	if err := b.requireShareGroups(); err != nil {
		for _, name := range req.GroupIDs {
			resp.Groups = append(resp.Groups, refusedShareDescription(name, err))
		}
		return nil
	}
	p := b.permissionsOf(ctx)
	var refused []kmsg.ShareGroupDescribeResponseGroup
	mayDescribe := func(name *string) error { return p.Require(acl.Describe, acl.Group, *name) }
	req.GroupIDs = access.Permitted(p, req.GroupIDs, mayDescribe, func(name *string, err error) {
		refused = append(refused, refusedShareDescription(*name, err))
	})
	err := b.groups.ShareGroupDescribe(ctx, req, resp)
	for i := range resp.Groups {
		g := &resp.Groups[i]
		if g.ErrorCode != 0 {
			continue
		}
		if requireSharedTopics(p, g) != nil {
			*g = refusedShareDescription(g.GroupID, errHiddenTopics)
		} else if req.IncludeAuthorizedOperations {
			g.AuthorizedOperations = p.Operations(acl.Group, g.GroupID)
		}
	}
	resp.Groups = append(resp.Groups, refused...)
	return err
}

// errHiddenTopics is Kafka's error for describing a group whose topics the client may not describe.
var errHiddenTopics = kafkaerr.New(kerr.TopicAuthorizationFailed,
	"The group has described topic(s) that the client is not authorized to describe.")

func refusedShareDescription(group string, err error) kmsg.ShareGroupDescribeResponseGroup {
	one := kmsg.NewShareGroupDescribeResponseGroup()
	one.GroupID = group
	one.ErrorCode, one.ErrorMessage = protocol.Code(err), protocol.Message(err)
	return one
}

// requireSharedTopics returns an error unless the client may describe every topic that is assigned to g's members.
func requireSharedTopics(p *access.Permissions, g *kmsg.ShareGroupDescribeResponseGroup) error {
	if p == nil {
		return nil
	}
	for _, member := range g.Members {
		for _, t := range member.Assignment.TopicPartitions {
			if err := p.Require(acl.Describe, acl.Topic, t.Topic); err != nil {
				return err
			}
		}
	}
	return nil
}

package group

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/budget"
)

// ShareGroupHeartbeat lets a client join a share group, stay in it, or leave it (KIP-932).
//
// Errors: InvalidRequest, GroupIDNotFound for a group of another type, those of
// consumer.Group.ShareHeartbeat and those of the shard. All of them are in resp; the returned error is ctx's.
func (c *Coordinator) ShareGroupHeartbeat(
	ctx context.Context, client ClientInfo, req *kmsg.ShareGroupHeartbeatRequest, resp *kmsg.ShareGroupHeartbeatResponse,
) error {
	answer, err := c.shareHeartbeat(ctx, client, req)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		c.emitRefusal(ctx, req.GroupID, req.MemberID, req.MemberEpoch, nil, err)
		answer = kmsg.NewShareGroupHeartbeatResponse()
		answer.ErrorCode, answer.ErrorMessage = c.clientError(err).Code, protocol.Message(err)
	}
	answer.Version = resp.Version
	*resp = answer
	return nil
}

func (c *Coordinator) shareHeartbeat(
	ctx context.Context, client ClientInfo, req *kmsg.ShareGroupHeartbeatRequest,
) (answer kmsg.ShareGroupHeartbeatResponse, err error) {
	if c.config.Share.States == nil {
		return answer, kerr.UnsupportedVersion
	}
	if err := consumer.CheckShareHeartbeat(req); err != nil {
		return answer, err
	}
	s, err := c.partitionOf(req.GroupID)
	if err != nil {
		return answer, err
	}
	if err := s.initializeFor(ctx, req); err != nil {
		return answer, err
	}
	err = s.serveHeartbeat(ctx, memberHeartbeat{
		group: req.GroupID, member: req.MemberID, epoch: req.MemberEpoch, share: true,
		decide: func(g *consumer.Group, env consumer.Env) (out consumer.Outcome, err error) {
			out, answer, err = g.ShareHeartbeat(req, consumer.Client(client), env)
			return out, err
		},
	})
	return answer, err
}

// shareGroup finds a share group. If there is none and create is true, it returns a new one.
//
// Errors: GroupIDNotFound, also for a group of another type. Source: GroupMetadataManager.getOrMaybeCreateShareGroup.
func (v *view) shareGroup(id string, create bool) (*consumer.Group, error) {
	switch g := v.consumers[id]; {
	case g != nil && g.Share:
		return g.Group, nil
	case create && v.find(id) == nil:
		return consumer.NewShare(id), nil
	}
	return nil, v.notFound(id, shareType)
}

// ShareGroupDescribe describes share groups.
//
// Errors, per group: InvalidGroupID, GroupIDNotFound, also for a group of another type, and those of the shard.
func (c *Coordinator) ShareGroupDescribe(
	ctx context.Context, req *kmsg.ShareGroupDescribeRequest, resp *kmsg.ShareGroupDescribeResponse,
) error {
	resp.Groups = budget.Map(ctx, req.GroupIDs, func(id string) (answer kmsg.ShareGroupDescribeResponseGroup) {
		err := c.viewGroup(ctx, id, shareType, func(g *consumer.Group) { answer = g.DescribeShare(c.config.Consumer.Topics()) })
		if err != nil {
			answer = refusedShareGroup(id, err)
			answer.ErrorCode = c.clientError(err).Code
		}
		return answer
	}, refusedShareGroup)
	return ctx.Err()
}

func refusedShareGroup(id string, err error) kmsg.ShareGroupDescribeResponseGroup {
	answer := kmsg.NewShareGroupDescribeResponseGroup()
	answer.GroupID = id
	answer.ErrorCode, answer.ErrorMessage = protocol.Code(err), protocol.Message(err)
	return answer
}

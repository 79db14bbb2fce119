package group

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/protocol"
)

// ShareGroupHeartbeat lets a client join a share group, stay in it, or leave it (KIP-932).
//
// Errors: InvalidRequest, GroupIDNotFound for a group of another type, those of
// consumer.Group.ShareHeartbeat and those of the shard. All of them are in resp; the returned error is ctx's.
func (c *Coordinator) ShareGroupHeartbeat(
	ctx context.Context, client ClientInfo, req *kmsg.ShareGroupHeartbeatRequest, resp *kmsg.ShareGroupHeartbeatResponse,
) error {
	result, err := c.shareHeartbeat(ctx, client, req)
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		c.emitRefusal(ctx, req.GroupID, req.MemberID, req.MemberEpoch, nil, err)
		result = kmsg.NewShareGroupHeartbeatResponse()
		result.ErrorCode, result.ErrorMessage = c.clientError(err).Code, protocol.Message(err)
	}
	result.Version = resp.Version
	*resp = result
	return nil
}

func (c *Coordinator) shareHeartbeat(
	ctx context.Context, client ClientInfo, req *kmsg.ShareGroupHeartbeatRequest,
) (result kmsg.ShareGroupHeartbeatResponse, err error) {
	if c.config.Share.States == nil {
		return result, kerr.UnsupportedVersion
	}
	if err := consumer.CheckShareHeartbeat(req); err != nil {
		return result, err
	}
	s, err := c.partitionOf(req.GroupID)
	if err != nil {
		return result, err
	}
	ctx, cancel := limitWait(ctx, c.config.OffsetCommitTimeout)
	defer cancel()
	heartbeat := memberHeartbeat{
		group: req.GroupID, member: req.MemberID, epoch: req.MemberEpoch, share: true,
		decide: func(g *consumer.Group, env consumer.Env) (out consumer.Outcome, err error) {
			out, result, err = g.ShareHeartbeat(req, consumer.Client(client), env)
			return out, err
		},
	}
	if isLate := c.config.Share.InitializesLate; isLate != nil && isLate(ctx) {
		if err = s.serveHeartbeat(ctx, heartbeat); err == nil {
			err = s.initializeFor(ctx, req, func() { c.config.Share.OnLateAssignment(ctx, req.GroupID) })
		}
	} else if err = s.initializeFor(ctx, req, func() {}); err == nil {
		err = s.serveHeartbeat(ctx, heartbeat)
	}
	return result, err
}

// shareGroup returns the share group with the given id. If no group has the id and create is true, it returns a new one.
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
	resp.Groups = budget.Map(ctx, req.GroupIDs, func(id string) (result kmsg.ShareGroupDescribeResponseGroup) {
		err := c.viewGroup(ctx, id, shareType, func(g *consumer.Group) { result = g.DescribeShare(c.config.Consumer.Topics()) })
		if err != nil {
			result = refusedShareGroup(id, err)
			result.ErrorCode = c.clientError(err).Code
		}
		return result
	}, refusedShareGroup)
	return nil
}

func refusedShareGroup(id string, err error) kmsg.ShareGroupDescribeResponseGroup {
	result := kmsg.NewShareGroupDescribeResponseGroup()
	result.GroupID = id
	result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	return result
}

package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/protocol/record"
)

// This file serves the requests of classic members in groups of the new protocol. The group may become a classic group
// at any moment; the member must then rejoin.

// joinConsumer handles the JoinGroup of a classic member in a KIP-848 consumer group. If the group is empty, it becomes
// a classic group, which the member then joins.
func (s *servedPartition) joinConsumer(
	ctx context.Context, client ClientInfo, req *kmsg.JoinGroupRequest,
) (result kmsg.JoinGroupResponse, err error) {
	if s.c.config.Consumer.Topics == nil {
		return result, kerr.InconsistentGroupProtocol
	}
	unknown, classic := req.MemberID == "", false
	requested := *req
	if unknown {
		requested.MemberID = newUUID()
	}
	decide := func(_ *view, g *consumerGroup, env consumer.Env) (none []record.Record, out consumer.Outcome, err error) {
		switch classic = g == nil || g.Size() == 0; {
		case g == nil:
			return nil, out, nil
		case classic:
			return nil, consumer.Outcome{Records: g.Tombstones()}, nil
		}
		if err := g.CheckJoin(&requested, env); err != nil {
			return nil, out, err
		}
		if unknown && req.InstanceID == nil && req.Version >= 4 {
			result = joinRefused(requested.MemberID, kerr.MemberIDRequired) // KIP-394
			return nil, out, nil
		}
		out, result, err = g.Join(&requested, unknown, consumer.Client(client), env)
		return nil, out, err
	}
	err = s.changeConsumer(ctx, req.Group, ordinaryChange, decide)
	switch {
	case err != nil:
		s.excuseMember(ctx, req.Group, req.MemberID, err)
		return result, err
	case classic:
		return s.c.join(ctx, client, req)
	case result.ErrorCode != 0:
		return result, nil
	}
	err = s.viewConsumer(ctx, req.Group, func(g *consumerGroup, now time.Time) error {
		if m := g.Member(requested.MemberID); m != nil {
			d := g.deadlinesOf(m.ID)
			d.join, d.sync = time.Time{}, now.Add(millis(m.RebalanceTimeout))
			g.wakeBy(d.sync)
			g.renewSession(m, s.c.config.Consumer.Settings(req.Group), now)
		}
		return nil
	})
	if errors.Is(err, errNoConsumerGroup) {
		err = nil // this join has downgraded the group to a classic group
	}
	return result, err
}

// errNoConsumerGroup means that the group has meanwhile become a classic group or was deleted.
var errNoConsumerGroup = fmt.Errorf("the group has changed its protocol: %w", kerr.RebalanceInProgress)

// viewConsumer calls fn with a KIP-848 consumer group and the current time, while the partition's state is locked. It
// returns the error of reading that state or of fn, or errNoConsumerGroup if there is no such group.
func (s *servedPartition) viewConsumer(ctx context.Context, group string, fn func(*consumerGroup, time.Time) error) error {
	result := errNoConsumerGroup
	err := s.shard.Answer(ctx, func(v *view) {
		if g := v.consumers[group]; g != nil {
			result = fn(g, v.now())
			v.wake(g)
		}
	})
	return cmp.Or(err, result)
}

// heartbeatConsumer handles the Heartbeat of a classic member in a KIP-848 consumer group, and renews its session.
func (s *servedPartition) heartbeatConsumer(ctx context.Context, req *kmsg.HeartbeatRequest) error {
	return s.viewConsumer(ctx, req.Group, func(g *consumerGroup, now time.Time) error {
		err := g.ClassicHeartbeat(req)
		if err == nil || errors.Is(err, kerr.RebalanceInProgress) {
			g.deadlinesOf(req.MemberID).beat(ctx, now)
			g.renewSession(g.Member(req.MemberID), s.c.config.Consumer.Settings(req.Group), now)
		}
		return g.awaitJoin(req.MemberID, err, now)
	})
}

// syncConsumer handles the SyncGroup of a classic member in a KIP-848 consumer group, and returns its assignment.
func (s *servedPartition) syncConsumer(ctx context.Context, req *kmsg.SyncGroupRequest) (result kmsg.SyncGroupResponse, err error) {
	err = s.viewConsumer(ctx, req.Group, func(g *consumerGroup, now time.Time) (err error) {
		if result, err = g.Sync(req, s.c.config.Consumer.Topics()); err == nil {
			g.deadlinesOf(req.MemberID).sync = time.Time{}
			g.renewSession(g.Member(req.MemberID), s.c.config.Consumer.Settings(req.Group), now)
		}
		return g.awaitJoin(req.MemberID, err, now)
	})
	return result, err
}

// awaitJoin starts a classic member's deadline to rejoin, its rebalance timeout, if err is RebalanceInProgress and no
// such deadline is set. It returns err.
func (g *consumerGroup) awaitJoin(memberID string, err error, now time.Time) error {
	if errors.Is(err, kerr.RebalanceInProgress) {
		if d := g.deadlinesOf(memberID); d.join.IsZero() {
			d.join = now.Add(millis(g.Member(memberID).RebalanceTimeout))
			g.wakeBy(d.join)
		}
	}
	return err
}

// leaveConsumer handles a LeaveGroup for a KIP-848 consumer group. It removes members of either protocol and returns a
// result for each.
func (s *servedPartition) leaveConsumer(
	ctx context.Context, group string, members []kmsg.LeaveGroupRequestMember,
) (results []kmsg.LeaveGroupResponseMember, err error) {
	err = s.changeConsumer(ctx, group, removal, func(_ *view, g *consumerGroup, env consumer.Env) ([]record.Record, consumer.Outcome, error) {
		if g == nil {
			return nil, consumer.Outcome{}, errNoConsumerGroup
		}
		var out consumer.Outcome
		out, results = g.Leave(members, env)
		return nil, out, nil
	})
	if errors.Is(err, errNoConsumerGroup) {
		return s.c.leave(ctx, group, members)
	}
	return results, err
}

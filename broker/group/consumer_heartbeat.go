package group

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// ConsumerGroupHeartbeat lets a client join a group of the new protocol, stay in it, or leave it (KIP-848). A heartbeat
// that changes nothing is served from memory; any other returns once its records are committed.
//
// Errors: InvalidRequest, UnsupportedAssignor, GroupIDNotFound, those of consumer.Group.Heartbeat
// and those of the shard. All of them are in resp; the returned error is ctx's.
func (c *Coordinator) ConsumerGroupHeartbeat(
	ctx context.Context, client ClientInfo, req *kmsg.ConsumerGroupHeartbeatRequest,
	resp *kmsg.ConsumerGroupHeartbeatResponse,
) error {
	result, err := c.consumerHeartbeat(ctx, client, req)
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		c.emitRefusal(ctx, req.Group, req.MemberID, req.MemberEpoch, nil, err)
		result = kmsg.NewConsumerGroupHeartbeatResponse()
		result.ErrorCode, result.ErrorMessage = c.clientError(err).Code, protocol.Message(err)
	}
	result.Version = resp.Version
	*resp = result
	return nil
}

func (c *Coordinator) consumerHeartbeat(
	ctx context.Context, client ClientInfo, req *kmsg.ConsumerGroupHeartbeatRequest,
) (result kmsg.ConsumerGroupHeartbeatResponse, err error) {
	if c.config.Consumer.Topics == nil {
		return result, kerr.UnsupportedVersion
	}
	if err := consumer.CheckHeartbeat(req, c.config.Consumer.Settings(req.Group).Assignors); err != nil {
		return result, err
	}
	s, err := c.partitionOf(req.Group)
	if err != nil {
		return result, err
	}
	if req.MemberID == "" {
		req.MemberID = newUUID()
	}
	err = s.serveHeartbeat(ctx, memberHeartbeat{
		group: req.Group, member: req.MemberID, epoch: req.MemberEpoch,
		decide: func(g *consumer.Group, env consumer.Env) (out consumer.Outcome, err error) {
			out, result, err = g.Heartbeat(req, consumer.Client(client), env)
			return out, err
		},
	})
	return result, err
}

// A memberHeartbeat is a heartbeat of a member of a group of the new protocol, or of a share group.
type memberHeartbeat struct {
	group, member string
	epoch         int32
	share         bool
	// decide processes the heartbeat and saves the response for the caller.
	decide func(*consumer.Group, consumer.Env) (consumer.Outcome, error)
}

// serveHeartbeat processes the heartbeat of a member of a KIP-848 consumer group or a share group, from memory if
// possible and otherwise by storing its records, and renews the member's session. It returns when the response may be
// sent.
func (s *servedPartition) serveHeartbeat(ctx context.Context, h memberHeartbeat) error {
	if h.epoch > 0 {
		if done, err := s.tryHeartbeat(ctx, h); done || err != nil {
			return err
		}
	}
	kind := ordinaryChange
	if h.epoch < 0 { // the member leaves
		kind = removal
	}
	err := s.changeConsumer(ctx, h.group, kind, func(v *view, g *consumerGroup, env consumer.Env) ([]record.Record, consumer.Outcome, error) {
		env.Config = s.c.config.settings(h.group, h.share)
		base, before, err := v.groupFor(h, g, env)
		if h.epoch != 0 {
			err = s.c.afterReset(err)
		}
		if err != nil {
			return nil, consumer.Outcome{}, err
		}
		out, err := h.decide(base.group, env)
		if len(base.records) > 0 {
			out.Records = append(base.records, out.Records...)
		}
		return before, out, err
	})
	if err == nil && h.epoch >= 0 {
		s.renewConsumerSession(ctx, h.group, h.member)
	}
	s.excuseMember(ctx, h.group, h.member, err)
	return err
}

// afterReset replaces GroupIDNotFound with UnknownMemberID if a reset has deleted the cluster's data, and returns other
// errors unchanged. Kafka never deletes a group that has members, so clients treat the first error as fatal. After the
// second, they rejoin.
func (c *Coordinator) afterReset(err error) error {
	if errors.Is(err, kerr.GroupIDNotFound) && c.config.WasReset() {
		return fmt.Errorf("a reset has deleted the group; the member must join again: %w", kerr.UnknownMemberID)
	}
	return err
}

// newUUID returns a random id in Kafka's form: 16 bytes in unpadded URL-safe base64.
func newUUID() string {
	var u [16]byte
	rand.Read(u[:]) // never fails, by its contract
	return base64.RawURLEncoding.EncodeToString(u[:])
}

// tryHeartbeat serves a heartbeat from memory and renews the session if the heartbeat needs no records, which is the
// common case. done reports whether it did so.
func (s *servedPartition) tryHeartbeat(ctx context.Context, h memberHeartbeat) (done bool, err error) {
	failed := s.shard.Answer(ctx, func(v *view) {
		g := v.consumers[h.group]
		if g == nil || g.Share != h.share {
			return // it may be a classic one
		}
		now := v.now()
		env := s.c.env(h.group, g, now)
		var out consumer.Outcome
		if out, err = h.decide(g.Group, env); err != nil || len(out.Records) > 0 {
			return
		}
		done = true
		g.noteTopics(out, env)
		g.deadlinesOf(h.member).beat(ctx, now)
		g.renewSession(g.Member(h.member), env.Config, now)
		s.findPatternsLocked(ctx, v, h.group, out.Resolve)
	})
	return done, errors.Join(failed, err)
}

// renewConsumerSession records a heartbeat and restarts the session timeout of a member of a share group or a KIP-848
// consumer group.
func (s *servedPartition) renewConsumerSession(ctx context.Context, group, memberID string) {
	_ = s.shard.View(ctx, func(v *view) { // if it fails, the next coordinator starts new sessions
		if g := v.consumers[group]; g != nil && g.Member(memberID) != nil {
			now := v.now()
			g.deadlinesOf(memberID).beat(ctx, now)
			g.renewSession(g.Member(memberID), s.c.config.settings(group, g.Share), now)
			v.wake(g)
		}
	})
}

// A consumerBase is the group that a member joins, with the records that create it if it is new.
type consumerBase struct {
	group   *consumer.Group
	records []consumer.Record
}

// groupFor returns the group that a heartbeat addresses. For a joining member, it creates the group or upgrades a
// classic group, whose tombstone is then returned in before.
//
// Errors: GroupIDNotFound. Source: GroupMetadataManager.getOrMaybeCreateConsumerGroup.
func (v *view) groupFor(h memberHeartbeat, g *consumerGroup, env consumer.Env) (base consumerBase, before []record.Record, err error) {
	if h.share {
		base.group, err = v.shareGroup(h.group, h.epoch == 0)
		return base, nil, err
	}
	classic := v.groups[h.group]
	switch {
	case g != nil && !g.Share:
		return consumerBase{group: g.Group}, nil, nil
	case g != nil || h.epoch != 0:
		return base, nil, v.notFound(h.group, consumerType)
	case classic == nil:
		return consumerBase{group: consumer.New(h.group)}, nil, nil
	}
	before = []record.Record{metadataTombstone(h.group, env.Now)}
	if classic.state == Empty {
		return consumerBase{group: consumer.New(h.group)}, before, nil
	}
	base.group, base.records, err = consumer.Upgrade(classic.forUpgrade(), env)
	return base, before, err
}

// notFound returns the GroupIDNotFound error for an id that is unknown or is not a group of type kind. It uses Kafka's
// wording, which Kafka's tools print.
func (v *view) notFound(id, kind string) error {
	why := "Group %s not found."
	if v.find(id) != nil {
		why = "Group %s is not a " + kind + " group."
	}
	return fmt.Errorf(why+": %w", phrase.Shorten(id, math.MaxInt8), kerr.GroupIDNotFound)
}

// viewGroup calls fn with the group of the given id and kind (consumerType or shareType), while the state of its
// partition of __consumer_offsets is locked.
//
// Errors: InvalidGroupID, GroupIDNotFound, also for a group of another type, and those of the shard.
func (c *Coordinator) viewGroup(ctx context.Context, id, kind string, fn func(*consumer.Group)) error {
	s, err := c.partitionOf(id)
	switch {
	case id == "":
		return kerr.InvalidGroupID
	case err != nil:
		return err
	}
	var absent error
	err = s.shard.Answer(ctx, func(v *view) {
		if g := v.consumers[id]; g != nil && g.kind() == kind {
			fn(g.Group)
		} else {
			absent = v.notFound(id, kind)
		}
	})
	return cmp.Or(err, absent)
}

// ConsumerGroupDescribe describes KIP-848 consumer groups.
//
// Errors, per group: InvalidGroupID, GroupIDNotFound, also for a classic group, and those of the shard.
func (c *Coordinator) ConsumerGroupDescribe(
	ctx context.Context, req *kmsg.ConsumerGroupDescribeRequest, resp *kmsg.ConsumerGroupDescribeResponse,
) error {
	describe := func(id string) kmsg.ConsumerGroupDescribeResponseGroup { return c.describeConsumer(ctx, id) }
	resp.Groups = budget.Map(ctx, req.Groups, describe, refusedConsumerGroup)
	return nil
}

func refusedConsumerGroup(id string, err error) kmsg.ConsumerGroupDescribeResponseGroup {
	result := kmsg.NewConsumerGroupDescribeResponseGroup()
	result.Group = id
	result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	return result
}

func (c *Coordinator) describeConsumer(ctx context.Context, id string) kmsg.ConsumerGroupDescribeResponseGroup {
	result := kmsg.NewConsumerGroupDescribeResponseGroup()
	err := error(kerr.UnsupportedVersion)
	if c.config.Consumer.Topics != nil {
		err = c.viewGroup(ctx, id, consumerType, func(g *consumer.Group) {
			result = g.Describe(c.config.Consumer.Topics(), c.config.Consumer.Settings(id).Assignors[0])
		})
	}
	if err != nil {
		result = refusedConsumerGroup(id, err)
		result.ErrorCode = c.clientError(err).Code
	}
	return result
}

package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
)

// Kafka sends UNKNOWN_MEMBER_ID only to a client that is not in the group, and most clients then
// give up their member id without leaving. So the proxy leaves the group in the member's name before
// it sends that error. Otherwise the group would wait for the member until its session expires.

const (
	// removalTime limits how long the client waits for its error.
	removalTime = 5 * time.Second
	// leaveEpoch is the member epoch with which a heartbeat leaves its group for good (KIP-848).
	leaveEpoch = -1
)

func removesMember(hit *fault.Hit) bool { return hit.Rule.Code == kerr.UnknownMemberID.Code }

// removeMember removes the sender of the request of hit from its group, if the rule gives it
// UNKNOWN_MEMBER_ID. response is that of the broker, or nil. It returns the end of the hit's outcome.
func (s *session) removeMember(ctx context.Context, hit *fault.Hit, response kmsg.Response) string {
	if !removesMember(hit) || len(hit.Event.Groups) == 0 {
		return ""
	}
	if hit.Event.Member = cmp.Or(newMember(response), hit.Event.Member); hit.Event.Member == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, removalTime)
	defer cancel()
	for {
		switch err := s.p.leave(ctx, &hit.Event); {
		case err == nil:
			s.removedFrom.Store(new(hit.Event.Groups[0]))
			return ", and the member was removed from its group"
		case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.GroupIDNotFound): // it was no member
			return ""
		case !kerr.IsRetriable(err) || !sleep.For(ctx, bumpPause):
			s.p.logger.Warn("could not remove a member from its group", "rule", hit.RuleID, "group", hit.Event.Groups[0], "error", err)
			return fmt.Sprint(", but the member could not be removed from its group: ", err)
		}
	}
}

// seeJoin forgets the removal of the session's member when the client joins again.
func (s *session) seeJoin(r protocol.Request) {
	if api := kmsg.Key(r.Key); api == kmsg.JoinGroup || api == kmsg.ConsumerGroupHeartbeat {
		s.removedFrom.Store(nil)
	}
}

// commitsAfterRemoval reports whether a request is a commit without a member id, by a member that a rule has removed and
// that has not joined again. An empty group would accept it, so the rule would cause no redelivery. Kafka rejects it
// if the group has another member.
func (s *session) commitsAfterRemoval(request kmsg.Request) bool {
	commit, isCommit := request.(*kmsg.OffsetCommitRequest)
	group := s.removedFrom.Load()
	return isCommit && group != nil && commit.Group == *group && commit.MemberID == ""
}

// newMember returns the member id that a response gives to a joining client, or "".
func newMember(response kmsg.Response) string {
	switch response := response.(type) {
	case *kmsg.JoinGroupResponse:
		return response.MemberID
	case *kmsg.ConsumerGroupHeartbeatResponse:
		return protocol.ValueOr(response.MemberID, "")
	}
	return ""
}

// The types of groups, as ListGroups names them.
const classicGroup, consumerGroup, shareGroup, streamsGroup = "classic", "consumer", "share", "streams"

// groupTypes has the requests that only the members of one type of group send.
var groupTypes = map[kmsg.Key]string{
	kmsg.JoinGroup: classicGroup, kmsg.SyncGroup: classicGroup, kmsg.Heartbeat: classicGroup, kmsg.LeaveGroup: classicGroup,
	kmsg.ShareGroupHeartbeat: shareGroup, kmsg.ShareFetch: shareGroup, kmsg.ShareAcknowledge: shareGroup,
	kmsg.ConsumerGroupHeartbeat: consumerGroup, kmsg.StreamsGroupHeartbeat: streamsGroup,
}

// leave leaves the group of the request e in the name of its member.
func (p *Proxy) leave(ctx context.Context, e *fault.Event) error {
	group, groupType := e.Groups[0], groupTypes[kmsg.Key(e.Key)]
	coordinator, err := p.findCoordinator(ctx, groupCoordinator, group)
	if err == nil && groupType == "" {
		groupType, err = p.typeOf(ctx, coordinator, group)
	}
	if err != nil {
		return err
	}
	response, err := send[kmsg.Response](ctx, p, coordinator, leaveRequest(groupType, group, e.Member))
	if err != nil {
		return err
	}
	return leaveError(response)
}

// typeOf asks the coordinator for the type of a group. A broker that cannot name types has only
// classic groups.
func (p *Proxy) typeOf(ctx context.Context, coordinator, group string) (string, error) {
	list := &kmsg.ListGroupsRequest{Version: 5}
	versions, err := send[*kmsg.ApiVersionsResponse](ctx, p, coordinator, new(kmsg.ApiVersionsRequest))
	namesTypes := func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == list.Key() && k.MaxVersion >= list.Version
	}
	if err != nil || !slices.ContainsFunc(versions.ApiKeys, namesTypes) {
		return classicGroup, err
	}
	listed, err := send[*kmsg.ListGroupsResponse](ctx, p, coordinator, list)
	if err != nil {
		return "", err
	}
	for _, one := range listed.Groups {
		if one.Group == group {
			return strings.ToLower(one.GroupType), nil
		}
	}
	return classicGroup, kerr.ErrorForCode(listed.ErrorCode)
}

// leaveRequest returns the request with which a member leaves a group of this type. The member id
// is enough for a static member, too.
func leaveRequest(groupType, group, member string) kmsg.Request {
	switch groupType {
	case consumerGroup:
		request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		request.Group, request.MemberID, request.MemberEpoch = group, member, leaveEpoch
		return request
	case streamsGroup:
		request := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		request.Group, request.MemberID, request.MemberEpoch = group, member, leaveEpoch
		return request
	case shareGroup:
		return &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: member, MemberEpoch: leaveEpoch}
	}
	return &kmsg.LeaveGroupRequest{Version: 3, Group: group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}}
}

// leaveError returns the error in the response to a leaveRequest.
func leaveError(response kmsg.Response) error {
	var code int16
	switch response := response.(type) {
	case *kmsg.LeaveGroupResponse:
		code = response.ErrorCode
		for _, member := range response.Members {
			code = cmp.Or(code, member.ErrorCode)
		}
	case *kmsg.ConsumerGroupHeartbeatResponse:
		code = response.ErrorCode
	case *kmsg.StreamsGroupHeartbeatResponse:
		code = response.ErrorCode
	case *kmsg.ShareGroupHeartbeatResponse:
		code = response.ErrorCode
	}
	return kerr.ErrorForCode(code)
}

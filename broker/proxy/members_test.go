package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const ownID = "AAAAAAAAAAAAAAAAAAAAAQ" // the member id that a client of the newer protocols chooses

func joining(instance *string) *kmsg.JoinGroupRequest {
	metadata := kmsg.ConsumerMemberMetadata{Topics: []string{orders.topic}}
	return &kmsg.JoinGroupRequest{
		Version: 5, Group: "billing", InstanceID: instance, SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 60_000,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata.AppendTo(nil)}},
	}
}

// join adds a member to billing, and returns the requests in which it names itself.
func (s *shop) join(groupType string, instance *string) []kmsg.Request {
	s.direct.must(committing("any", 0, audit)) // the coordinator loads
	commit := committing("billing", 1, orders)
	commit.Version, commit.MemberID, commit.InstanceID = 9, ownID, instance
	switch groupType {
	case shareGroup:
		beat := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "billing", MemberID: ownID, SubscribedTopicNames: []string{orders.topic}}
		beat.MemberEpoch = s.direct.must(beat).(*kmsg.ShareGroupHeartbeatResponse).MemberEpoch
		acknowledge := &kmsg.ShareAcknowledgeRequest{Version: 1, GroupID: new("billing"), MemberID: new(ownID), ShareSessionEpoch: 1}
		return []kmsg.Request{beat, acknowledge}
	case consumerGroup:
		beat := &kmsg.ConsumerGroupHeartbeatRequest{
			Version: 1, Group: "billing", MemberID: ownID, InstanceID: instance, RebalanceTimeoutMillis: 60_000,
			SubscribedTopicNames: []string{orders.topic}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}
		beat.MemberEpoch = s.direct.must(beat).(*kmsg.ConsumerGroupHeartbeatResponse).MemberEpoch
		commit.Generation = beat.MemberEpoch
		return []kmsg.Request{beat, commit}
	}
	join := joining(instance)
	joined := s.direct.call(join).(*kmsg.JoinGroupResponse)
	if join.MemberID = joined.MemberID; joined.ErrorCode == kerr.MemberIDRequired.Code {
		joined = s.direct.must(join).(*kmsg.JoinGroupResponse)
	}
	id, generation := joined.MemberID, joined.Generation
	commit.MemberID, commit.Generation = id, generation
	sync := &kmsg.SyncGroupRequest{Version: 3, Group: "billing", MemberID: id, InstanceID: instance, Generation: generation}
	s.direct.must(sync)
	beat := &kmsg.HeartbeatRequest{Version: 3, Group: "billing", MemberID: id, InstanceID: instance, Generation: generation}
	return []kmsg.Request{beat, commit, sync, join}
}

// hasMembers reports whether billing has a member.
func (s *shop) hasMembers() bool {
	for _, group := range s.direct.must(&kmsg.ListGroupsRequest{Version: 4}).(*kmsg.ListGroupsResponse).Groups {
		if group.Group == "billing" {
			return group.GroupState != "Empty"
		}
	}
	return false
}

func TestAnInjectedUnknownMemberIDRemovesTheMember(t *testing.T) {
	const removed = "UNKNOWN_MEMBER_ID, and the member was removed from its group"
	for _, c := range []struct {
		groupType string
		instance  *string
		requests  int
	}{{classicGroup, nil, 4}, {classicGroup, new("till"), 4}, {consumerGroup, nil, 2}, {consumerGroup, new("till"), 2}, {shareGroup, nil, 2}} {
		for i := range c.requests {
			for _, at := range []string{"request", "response"} {
				inShop(t, fmt.Sprintln(c.groupType, c.instance != nil, i, at), func(s *shop, conn *rawConn) {
					request := s.join(c.groupType, c.instance)[i]
					rule := fmt.Sprintf("error api=%s at=%s idle=any code=", kmsg.NameForKey(request.Key()), at)
					s.rule(rule + "REBALANCE_IN_PROGRESS")
					id := s.rule(rule + "UNKNOWN_MEMBER_ID times=2")
					for _, want := range []string{"REBALANCE_IN_PROGRESS true", "UNKNOWN_MEMBER_ID false"} {
						s.want("the error, and whether the member stays", fmt.Sprint(outcomeOf(conn.call(request)), " ", s.hasMembers()), want)
					}
					conn.call(request)
					if hits := s.hits(id); !strings.HasSuffix(hits[0].Outcome, removed) || !strings.HasSuffix(hits[1].Outcome, "UNKNOWN_MEMBER_ID") {
						s.Errorf("the outcomes are %q and %q, want a removal in only the first", hits[0].Outcome, hits[1].Outcome)
					}
				})
			}
		}
	}
}

// aiokafka's auto-commit repeats the commit without a member id.
func TestARemovedMemberCannotCommitUntilItJoinsAgain(t *testing.T) {
	for _, at := range []string{"request", "response"} {
		inShop(t, at, func(s *shop, conn *rawConn) {
			commit := s.join(classicGroup, nil)[1]
			s.rule("error api=OffsetCommit code=UNKNOWN_MEMBER_ID at=" + at)
			s.want("the member's commit", outcomeOf(conn.call(commit)), "UNKNOWN_MEMBER_ID")
			s.want("its commit without an id", outcomeOf(conn.call(committing("billing", 2, orders))), "UNKNOWN_MEMBER_ID")
			s.want("its commit for another group", outcomeOf(conn.call(committing("audit", 2, orders))), "ok")
			s.want("its join", outcomeOf(conn.call(joining(nil))), "MEMBER_ID_REQUIRED")
			s.want("its next commit", outcomeOf(conn.call(committing("billing", 2, orders))), "ok")
		})
	}
}

func TestAMemberWhoseJoinGetsUnknownMemberIDIsRemoved(t *testing.T) {
	inShop(t, "static", func(s *shop, conn *rawConn) {
		s.direct.must(committing("any", 0, audit))
		s.rule("error api=JoinGroup at=response code=UNKNOWN_MEMBER_ID")
		s.want("the error", outcomeOf(conn.call(joining(new("till")))), "UNKNOWN_MEMBER_ID")
		s.want("whether the member stays", fmt.Sprint(s.hasMembers()), "false")
	})
}

func TestTheOutcomeSaysIfAMemberCouldNotBeRemoved(t *testing.T) {
	inShop(t, "no connection", func(s *shop, conn *rawConn) {
		beat := s.join(classicGroup, nil)[0]
		conn.must(beat)
		s.proxy.config.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no login") }
		id := s.rule("error api=Heartbeat code=UNKNOWN_MEMBER_ID")
		s.want("the error", outcomeOf(conn.call(beat)), "UNKNOWN_MEMBER_ID")
		if outcome := s.outcome(id); !strings.Contains(outcome, "could not be removed") || !strings.Contains(outcome, "no login") {
			s.Errorf("the outcome is %q", outcome)
		}
	})
}

package main

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// These are the defaults of the settings, so that the edges "next" and "previous" meet the limits.
const (
	minSessionMillis = 6_000     // group.min.session.timeout.ms
	maxSessionMillis = 1_800_000 // group.max.session.timeout.ms
	maxMetadataBytes = 4096      // offset.metadata.max.bytes
)

type member struct {
	id    string
	epoch int32 // or the generation
}

func (s *session) joinGroup() *kmsg.JoinGroupRequest {
	subscription := (&kmsg.ConsumerMemberMetadata{Topics: []string{s.markers.name}}).AppendTo(nil)
	return &kmsg.JoinGroupRequest{
		Version: 3, Group: s.name, SessionTimeoutMillis: maxSessionMillis, RebalanceTimeoutMillis: timeoutMillis,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription}},
	}
}

// firstJoin returns the JoinGroup with which a new member enters an empty group.
func (s *session) firstJoin() *kmsg.JoinGroupRequest {
	r := s.joinGroup()
	r.InstanceID = new("instance") // a static member needs no second request
	return r
}

// joinedGroup returns the only member of a classic group that waits for its assignment.
func (s *session) joinedGroup() member {
	r := must[*kmsg.JoinGroupResponse](s, s.joinGroup())
	return member{r.MemberID, r.Generation}
}

func (s *session) syncGroup(m member) *kmsg.SyncGroupRequest {
	return &kmsg.SyncGroupRequest{
		Group: s.name, Generation: m.epoch, MemberID: m.id, ProtocolType: new("consumer"), Protocol: new("range"),
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: m.id, MemberAssignment: []byte("assignment")}},
	}
}

// stableGroup returns the only member of a stable classic group.
func (s *session) stableGroup() member {
	m := s.joinedGroup()
	s.do(s.syncGroup(m))
	return m
}

func (s *session) offsetCommit(m member, metadata string) *kmsg.OffsetCommitRequest {
	partitions := []kmsg.OffsetCommitRequestTopicPartition{{Offset: 2, LeaderEpoch: -1, Metadata: &metadata}}
	return &kmsg.OffsetCommitRequest{
		Version: 8, Group: s.name, Generation: m.epoch, MemberID: m.id, RetentionTimeMillis: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: s.records.name, TopicID: s.records.id, Partitions: partitions}},
	}
}

// commitOffset creates a group that has an offset and no members.
func (s *session) commitOffset() { s.do(s.offsetCommit(member{epoch: -1}, "metadata")) }

func (s *session) consumerJoin() *kmsg.ConsumerGroupHeartbeatRequest {
	return &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: s.name, MemberID: "member", RebalanceTimeoutMillis: timeoutMillis, SubscribedTopicNames: []string{s.records.name},
		ServerAssignor: new("uniform"), Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
}

// consumerGroup returns the only member of a group of the new protocol, once it has been assigned partitions.
func (s *session) consumerGroup() member {
	r := s.consumerJoin()
	s.until(r, func(response kmsg.Response, o observation) bool {
		heartbeat := response.(*kmsg.ConsumerGroupHeartbeatResponse)
		r.MemberEpoch = heartbeat.MemberEpoch
		return o.codes == accepted && heartbeat.Assignment != nil && len(heartbeat.Assignment.Topics) > 0
	})
	return member{r.MemberID, r.MemberEpoch}
}

var groupTemplates = []template{
	{key: kmsg.FindCoordinator, build: func(s *session) kmsg.Request {
		return &kmsg.FindCoordinatorRequest{CoordinatorKey: s.name, CoordinatorKeys: []string{s.name}}
	}},
	// A short rebalance timeout removes the member while the group is read back, so only the next template varies it.
	{key: kmsg.JoinGroup, except: []string{"RebalanceTimeoutMillis"}, read: readClassicGroup, build: func(s *session) kmsg.Request {
		return s.firstJoin()
	}},
	{key: kmsg.JoinGroup, variant: "short-session", only: "Timeout", build: func(s *session) kmsg.Request {
		r := s.firstJoin()
		r.SessionTimeoutMillis = minSessionMillis
		return r
	}},
	{key: kmsg.JoinGroup, variant: "again", only: "^Instance|Protocol(Type|s.Name)", build: func(s *session) kmsg.Request {
		r := s.joinGroup()
		r.MemberID = s.stableGroup().id
		return r
	}},
	{key: kmsg.SyncGroup, read: readClassicGroup, build: func(s *session) kmsg.Request { return s.syncGroup(s.joinedGroup()) }},
	{key: kmsg.Heartbeat, build: func(s *session) kmsg.Request {
		m := s.stableGroup()
		return &kmsg.HeartbeatRequest{Group: s.name, Generation: m.epoch, MemberID: m.id}
	}},
	{key: kmsg.Heartbeat, variant: "static", oldest: 3, only: "ID", build: func(s *session) kmsg.Request {
		join := s.firstJoin()
		join.Version = 5
		r := must[*kmsg.JoinGroupResponse](s, join)
		s.do(s.syncGroup(member{r.MemberID, r.Generation}))
		return &kmsg.HeartbeatRequest{Group: s.name, Generation: r.Generation, MemberID: r.MemberID, InstanceID: join.InstanceID}
	}},
	{key: kmsg.LeaveGroup, read: readClassicGroup, build: func(s *session) kmsg.Request {
		m := s.stableGroup()
		return &kmsg.LeaveGroupRequest{Group: s.name, MemberID: m.id, Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.id}}}
	}},
	{key: kmsg.OffsetCommit, repeat: "Topics.Partitions", read: readOffsets, build: func(s *session) kmsg.Request {
		return s.offsetCommit(s.stableGroup(), "metadata")
	}},
	{key: kmsg.OffsetCommit, variant: "no-member", only: "^[^T]", read: readOffsets, build: func(s *session) kmsg.Request {
		return s.offsetCommit(member{epoch: -1}, strings.Repeat("m", maxMetadataBytes))
	}},
	{key: kmsg.OffsetCommit, variant: "long", refused: true, only: "Metadata", read: readOffsets, build: func(s *session) kmsg.Request {
		return s.offsetCommit(member{epoch: -1}, strings.Repeat("m", maxMetadataBytes+1))
	}},
	{key: kmsg.OffsetCommit, variant: "consumer", oldest: 9, only: "^(Generation|MemberID|InstanceID)", build: func(s *session) kmsg.Request {
		return s.offsetCommit(s.consumerGroup(), "metadata")
	}},
	{key: kmsg.OffsetCommit, variant: "rebalancing", refused: true, only: "^Gen", read: readOffsets, build: func(s *session) kmsg.Request {
		return s.offsetCommit(s.joinedGroup(), "metadata")
	}},
	{key: kmsg.OffsetFetch, variant: "consumer", oldest: 9, only: "Member", build: func(s *session) kmsg.Request {
		m := s.consumerGroup()
		return &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: s.name, MemberID: &m.id, MemberEpoch: m.epoch}}}
	}},
	{key: kmsg.OffsetFetch, build: func(s *session) kmsg.Request {
		s.commitOffset()
		topics := []kmsg.OffsetFetchRequestGroupTopic{{Topic: s.records.name, TopicID: s.records.id, Partitions: []int32{0}}}
		return &kmsg.OffsetFetchRequest{
			Group: s.name, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: s.records.name, Partitions: []int32{0}}},
			Groups: []kmsg.OffsetFetchRequestGroup{{Group: s.name, MemberEpoch: -1, Topics: topics}},
		}
	}},
	{key: kmsg.OffsetDelete, read: readOffsets, build: func(s *session) kmsg.Request {
		s.do(s.offsetCommit(s.stableGroup(), "metadata")) // the member subscribes to another topic
		return s.offsetDelete(s.records)
	}},
	{key: kmsg.OffsetDelete, variant: "subscribed", refused: true, only: "^Group", build: func(s *session) kmsg.Request {
		s.stableGroup()
		return s.offsetDelete(s.markers)
	}},
	{key: kmsg.DescribeGroups, build: func(s *session) kmsg.Request {
		s.stableGroup()
		return &kmsg.DescribeGroupsRequest{Groups: []string{s.name}}
	}},
	{key: kmsg.ListGroups, lists: true, build: func(*session) kmsg.Request {
		return &kmsg.ListGroupsRequest{StatesFilter: []string{"Stable"}, TypesFilter: []string{"consumer"}}
	}},
	{key: kmsg.DeleteGroups, read: readClassicGroup, build: func(s *session) kmsg.Request {
		s.commitOffset()
		return &kmsg.DeleteGroupsRequest{Groups: []string{s.name}}
	}},
	{key: kmsg.DeleteGroups, variant: "member", refused: true, only: "^$", read: readClassicGroup, build: func(s *session) kmsg.Request {
		s.stableGroup()
		return &kmsg.DeleteGroupsRequest{Groups: []string{s.name}}
	}},
	{key: kmsg.ConsumerGroupHeartbeat, variant: "join", read: readConsumerGroup, build: func(s *session) kmsg.Request {
		return s.consumerJoin()
	}},
	// After a refused write, Kafka describes the member twice. So only the template above grows the subscription.
	{key: kmsg.ConsumerGroupHeartbeat, small: []string{"SubscribedTopicNames"}, read: readConsumerGroup, build: func(s *session) kmsg.Request {
		m := s.consumerGroup()
		return &kmsg.ConsumerGroupHeartbeatRequest{
			Group: s.name, MemberID: m.id, MemberEpoch: m.epoch, RebalanceTimeoutMillis: -1, SubscribedTopicNames: []string{s.records.name},
			Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{{TopicID: s.records.id, Partitions: []int32{0, 1}}},
		}
	}},
	{key: kmsg.ConsumerGroupDescribe, build: func(s *session) kmsg.Request {
		s.consumerGroup()
		return &kmsg.ConsumerGroupDescribeRequest{Groups: []string{s.name}}
	}},
}

func (s *session) offsetDelete(t topic) *kmsg.OffsetDeleteRequest {
	topics := []kmsg.OffsetDeleteRequestTopic{{Topic: t.name, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}
	return &kmsg.OffsetDeleteRequest{Group: s.name, Topics: topics}
}

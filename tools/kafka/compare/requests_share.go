package main

import "github.com/twmb/franz-go/pkg/kmsg"

// shareMember is a member id in the form that Java's client gives it.
const shareMember = "bWVtYmVyLW9mLWEtZ3JvdQ"

func (s *session) shareJoin() *kmsg.ShareGroupHeartbeatRequest {
	topics := []string{s.records.name}
	return &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: s.name, MemberID: shareMember, SubscribedTopicNames: topics}
}

// alterShareOffsets returns a request that also creates the share group.
func (s *session) alterShareOffsets(offset int64) *kmsg.AlterShareGroupOffsetsRequest {
	partitions := []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}}
	return &kmsg.AlterShareGroupOffsetsRequest{
		GroupID: s.name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: s.records.name, Partitions: partitions}},
	}
}

func (s *session) shareFetch(epoch int32) *kmsg.ShareFetchRequest {
	return &kmsg.ShareFetchRequest{
		Version: 1, GroupID: &s.name, MemberID: new(shareMember), ShareSessionEpoch: epoch, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: s.records.id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}},
	}
}

// acquireRecords opens a share session that holds the offsets 0 to 2, and returns its next epoch.
func (s *session) acquireRecords() int32 {
	s.do(s.alterShareOffsets(0))
	r := s.shareFetch(0)
	r.MaxWaitMillis = 500
	s.until(r, func(_ kmsg.Response, o observation) bool {
		r.ShareSessionEpoch++
		return o.facts["FirstOffset"] != ""
	})
	r.MaxWaitMillis = 0
	s.do(r) // now the epoch 1 is old on both brokers, however many fetches each has needed
	return r.ShareSessionEpoch + 1
}

var shareTemplates = []template{
	{key: kmsg.ShareGroupHeartbeat, variant: "join", build: func(s *session) kmsg.Request { return s.shareJoin() }},
	{key: kmsg.ShareGroupDescribe, lists: true, build: func(s *session) kmsg.Request {
		s.do(s.shareJoin())
		return &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{s.name}}
	}},
	// All records are acquired, so a longer MaxWaitMillis would only make the probe wait.
	// Kafka refuses a negative MaxBytes only if it gets to read the log, which varies from run to run.
	{key: kmsg.ShareFetch, lists: true, except: []string{"MaxWaitMillis", "MaxBytes"}, build: func(s *session) kmsg.Request {
		r := s.shareFetch(s.acquireRecords())
		r.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
			{FirstOffset: 1, LastOffset: 1, AcknowledgeTypes: []int8{1}},
		}
		r.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: s.markers.id, Partitions: []int32{0}}}
		return r
	}},
	{key: kmsg.ShareAcknowledge, build: func(s *session) kmsg.Request {
		batch := kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: 1, LastOffset: 2, AcknowledgeTypes: []int8{1}}
		partitions := make([]kmsg.ShareAcknowledgeRequestTopicPartition, 1)
		partitions[0].AcknowledgementBatches = append(partitions[0].AcknowledgementBatches, batch)
		return &kmsg.ShareAcknowledgeRequest{
			GroupID: &s.name, MemberID: new(shareMember), ShareSessionEpoch: s.acquireRecords(),
			Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: s.records.id, Partitions: partitions}},
		}
	}},
	// With 1 MB of groups or partitions, Kafka's share coordinator is busy for minutes. For a high partition, it needs 30 s.
	{key: kmsg.DescribeShareGroupOffsets, small: []string{"Groups", "Groups.Topics.Partitions"},
		except: []string{"Groups.Topics.Partitions[0]"}, build: func(s *session) kmsg.Request {
			s.do(s.alterShareOffsets(1))
			topics := []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: s.records.name, Partitions: []int32{0}}}
			return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: s.name, Topics: topics}}}
		}},
	{key: kmsg.AlterShareGroupOffsets, read: readShareOffsets, build: func(s *session) kmsg.Request {
		s.do(s.alterShareOffsets(1))
		return s.alterShareOffsets(3)
	}},
	{key: kmsg.DeleteShareGroupOffsets, read: readShareOffsets, build: func(s *session) kmsg.Request {
		s.do(s.alterShareOffsets(1))
		topics := []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: s.records.name}}
		return &kmsg.DeleteShareGroupOffsetsRequest{GroupID: s.name, Topics: topics}
	}},
}

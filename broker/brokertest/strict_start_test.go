package brokertest_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These tests cover how automatically created topics and share groups start in the strict mode.

const automaticTopic = "1 partitions, retention -1"

// creatingRequest returns a Metadata request that creates a topic.
func creatingRequest(name string) *kmsg.MetadataRequest {
	return &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}, AllowAutoTopicCreation: true}
}

func TestStrictAutomaticTopicIsLate(t *testing.T) {
	inStrictScenes(t, func(s *scene, _ *kadm.Client) {
		for node := range int32(len(s.Servers)) {
			name := fmt.Sprint("automatic", node)
			_, err := s.ask(node+1, creatingRequest(name))
			s.must(err)
			<-time.After(295 * time.Millisecond)
			s.allShow(name, "unknown") // these requests may create the topic too, and must not prolong the delay
			<-time.After(5 * time.Millisecond)
			s.allShow(name, automaticTopic)
		}
	})
}

func TestStrictModeDoesNotDelayOwnOrInternalAutomaticTopics(t *testing.T) {
	inStrictScenes(t, func(s *scene, _ *kadm.Client) {
		_, err := creatingRequest("own").RequestWith(s.Context(), clusterClient(s.T, s.Cluster, kgo.ClientID("oncelog")))
		s.must(err)
		s.allShow("own", automaticTopic)
		for _, name := range []string{"__consumer_offsets", "__transaction_state", "__share_group_state", "_schemas"} {
			_, err := s.ask(1, creatingRequest(name))
			s.must(err)
			if s.shownTopic(1, name) == "unknown" {
				s.Errorf("%s is late", name)
			}
		}
	})
}

// shareHeartbeat sends a heartbeat to the group jobs, updates the member's epoch, and returns the number of its partitions.
func (s *scene) shareHeartbeat(client *kgo.Client, member *kmsg.ShareGroupHeartbeatRequest, topics ...string) (partitions int) {
	s.Helper()
	member.GroupID, member.SubscribedTopicNames = "jobs", topics
	resp, err := member.RequestWith(s.Context(), client)
	s.must(err)
	s.must(kerr.ErrorForCode(resp.ErrorCode))
	member.MemberEpoch = resp.MemberEpoch
	for _, t := range resp.Assignment.TopicPartitions {
		partitions += len(t.Partitions)
	}
	return partitions
}

func TestStrictShareGroupAssignsNewTopicsWithALaterHeartbeat(t *testing.T) {
	inStrictScenes(t, func(s *scene, _ *kadm.Client) {
		s.must(s.Servers[0].EnsureTopic(s.Context(), "a", 4))
		s.must(s.Servers[0].EnsureTopic(s.Context(), "b", 1))
		for node := range int32(len(s.Servers)) { // each broker refuses the first request, and franz-go repeats no heartbeat
			_, err := s.ask(node+1, &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"jobs"}})
			s.must(err)
		}
		client := clusterClient(s.T, s.Cluster)
		one, two := &kmsg.ShareGroupHeartbeatRequest{MemberID: "one"}, &kmsg.ShareGroupHeartbeatRequest{MemberID: "two"}
		want := func(step string, got []int, want ...int) {
			if !slices.Equal(got, want) {
				s.Errorf("%s: the members have %v partitions, want %v", step, got, want)
			}
			<-time.After(5 * time.Second)
		}
		want("both join", []int{s.shareHeartbeat(client, one, "a"), s.shareHeartbeat(client, two, "a")}, 0, 0)
		want("their next heartbeats", []int{s.shareHeartbeat(client, one, "a"), s.shareHeartbeat(client, two, "a")}, 2, 2)
		want("a new topic", []int{s.shareHeartbeat(client, one, "b")}, 0)
		want("its next heartbeat", []int{s.shareHeartbeat(client, one, "b")}, 1)
		want("a later member", []int{s.shareHeartbeat(client, &kmsg.ShareGroupHeartbeatRequest{MemberID: "three"}, "b")}, 1)
		own := clusterClient(s.T, s.Cluster, kgo.ClientID("oncelog"))
		want("oncelog's own member", []int{s.shareHeartbeat(own, &kmsg.ShareGroupHeartbeatRequest{MemberID: "own"}, "t")}, 1)
	})
}

func TestStrictDeadLetterTopicIsLateButNotForWaits(t *testing.T) {
	t.Parallel()
	settings := maps.Clone(strictSettings)
	settings["errors.deadletterqueue.auto.create.topics.enable"] = "true"
	for _, brokers := range []int{1, 3} {
		inSceneWith(t, settings, brokers, []int32{1}, func(s *scene) {
			configs := []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "errors.deadletterqueue.topic.name", Value: new("dlq.jobs")}}
			_, err := s.ask(1, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
				{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "jobs", Configs: configs},
			}})
			s.must(err)
			worker := clusterClient(s.T, s.Cluster, kgo.ShareGroup("jobs"), kgo.ConsumeTopics("t"))
			s.must(s.WaitForMembers(s.Context(), "jobs", 1))
			s.write("poison", 1)
			worker.PollFetches(s.Context()).Records()[0].Ack(kgo.AckReject)
			s.must(worker.FlushAcks(s.Context()))
			_, err = s.Records(s.Context(), "dlq.jobs", 1)
			s.must(err)
			s.allShow("dlq.jobs", "unknown")
			<-time.After(300 * time.Millisecond)
			s.allShow("dlq.jobs", automaticTopic)
			s.must(s.WaitFor(s.Context(), "jobs", "t"))
		})
	}
}

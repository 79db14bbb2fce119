package brokertest_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
)

// internalTopics maps each topic that a broker creates for itself to the setting with its replication factor.
var internalTopics = map[string]string{
	"__consumer_offsets":  "offsets.topic.replication.factor",
	"__transaction_state": "transaction.state.log.replication.factor",
	"__share_group_state": "share.coordinator.state.topic.replication.factor",
	"_schemas":            "offsets.topic.replication.factor",
}

// replicasAfterUse lets broker 1 create a topic on demand, and returns the number of its replicas, or 0 if it does not exist then.
func (s *scene) replicasAfterUse(topic string) int {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics, req.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &topic}}, true
	_, err := s.ask(1, req)
	s.must(err)
	resp, err := s.ask(1, req)
	s.must(err)
	for _, p := range resp.(*kmsg.MetadataResponse).Topics[0].Partitions {
		return len(p.Replicas)
	}
	return 0
}

func TestAnInternalTopicWaitsForTheReplicasOfItsSetting(t *testing.T) {
	for topic, setting := range internalTopics {
		t.Run(topic, func(t *testing.T) {
			log := new(journal)
			options := brokertest.Options{Logger: log.logger(), Properties: map[string]string{setting: "3",
				"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1"}}
			inSceneOf(t, options, 1, []int32{1}, func(s *scene) {
				for _, size := range []string{"1 broker:", "2 brokers:"} {
					if n := s.replicasAfterUse(topic); n != 0 {
						s.Fatalf("with %s the topic was created with %d replicas", size, n)
					}
					if lines := log.take(); !strings.Contains(lines, setting+" is 3, but the cluster has "+size) {
						s.Errorf("the log does not name the setting:\n%s", lines)
					}
					s.Add(s.T)
					time.Sleep(time.Minute) // the log has at most one such line a minute
				}
				if n := s.replicasAfterUse(topic); n != 3 {
					s.Errorf("with 3 brokers, the topic has %d replicas", n)
				}
			})
		})
	}
}

func TestACoordinatorIsNotAvailableWithTooFewBrokers(t *testing.T) {
	for kind, topic := range []string{"__consumer_offsets", "__transaction_state"} {
		log := new(journal)
		options := brokertest.Options{Logger: log.logger(), Properties: map[string]string{internalTopics[topic]: "3"}}
		inSceneOf(t, options, 1, []int32{1}, func(s *scene) {
			test := &explainedTest{TB: s.T, name: s.Name() + "/failing"}
			s.Explain(test)
			req := kmsg.NewPtrFindCoordinatorRequest()
			req.CoordinatorType, req.CoordinatorKeys = int8(kind), []string{"billing"}
			for range 3 {
				resp, err := s.ask(1, req)
				s.must(err)
				if code := resp.(*kmsg.FindCoordinatorResponse).Coordinators[0].ErrorCode; code != kerr.CoordinatorNotAvailable.Code {
					s.Errorf("%s: error %d, want COORDINATOR_NOT_AVAILABLE", topic, code)
				}
			}
			if lines := log.take(); strings.Count(lines, internalTopics[topic]+" is 3") != 1 {
				s.Errorf("the log must name the setting once:\n%s", lines)
			}
			if report := test.end(true); !strings.Contains(report, internalTopics[topic]+" is 3") || !strings.Contains(report, "needs more brokers") {
				s.Errorf("the report of a failed test lacks the cause:\n%s", report)
			}
		})
	}
}

func TestAResetChecksTheReplicasOfInternalTopics(t *testing.T) {
	for topic, setting := range internalTopics {
		for _, properties := range []map[string]string{{}, {setting: "1"}, {setting: "3"}} {
			synctest.Test(t, func(t *testing.T) {
				s := brokertest.Start(t, brokertest.Options{Properties: merge(properties, map[string]string{"oncelog.reset.enable": "true"})})
				rules, err := broker.TopicRulesOf(properties)
				if err != nil {
					t.Fatal(err)
				}
				_, err = s.CheckAfterReset(t.Context(), rules, []broker.NewTopic{{Name: topic}})
				if tooMany := properties[setting] == "3"; tooMany != (err != nil) || tooMany && !strings.Contains(err.Error(), setting) {
					t.Errorf("%s with %v: %v", topic, properties, err)
				}
			})
		}
	}
}

func TestTheSchemasOfAFixtureGetTheReplicasOfTheOffsets(t *testing.T) {
	inSceneWith(t, map[string]string{"default.replication.factor": "1"}, 3, []int32{1}, func(s *scene) {
		s.must(s.Servers[0].EnsureTopic(s.Context(), "_schemas", 1))
		if n := s.replicasAfterUse("_schemas"); n != 3 {
			s.Errorf("_schemas has %d replicas", n)
		}
	})
}

package broker

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAllTopicsOfARequestShareTheLimitOfPartitions(t *testing.T) {
	b, _ := open(t, map[string]string{"node.id": "1", "num.partitions": "2"})
	// A topic without replicas is never created, but its partitions count.
	filler := kmsg.CreateTopicsRequestTopic{Topic: "filler", NumPartitions: 9_998}
	assigned := kmsg.CreateTopicsRequestTopic{NumPartitions: -1, ReplicationFactor: -1}
	for partition := range int32(2) {
		assigned.ReplicaAssignment = append(assigned.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: partition, Replicas: []int32{1}})
	}
	for i, topic := range []kmsg.CreateTopicsRequestTopic{
		{NumPartitions: 2, ReplicationFactor: 1}, {NumPartitions: -1, ReplicationFactor: 1}, assigned,
	} {
		for excess, want := range []int16{0, kerr.PolicyViolation.Code} {
			topic.Topic = fmt.Sprintf("t%d-%d", i, excess)
			r := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{topic, filler}}
			r.Topics[1].NumPartitions += int32(excess)
			got := ask(t, b, r, new(kmsg.CreateTopicsResponse)).Topics[0].ErrorCode
			if _, exists := b.image().Topic(topic.Topic); got != want || exists != (want == 0) {
				t.Errorf("%+v in a request for %d partitions: got code %d and exists=%t, want %d", topic, 10_000+excess, got, exists, want)
			}
		}
	}
}

func TestTopicsAndConfigsCountTowardTheLimitOfARequest(t *testing.T) {
	b, _ := open(t, nil)
	configs := []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: new("1000")}}
	r := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, ValidateOnly: true}
	for i := range 1000 {
		topic := kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("t", i), NumPartitions: 8, ReplicationFactor: 1, Configs: configs}
		r.Topics = append(r.Topics, topic)
	}
	for excess, want := range []int16{0, kerr.PolicyViolation.Code} {
		r.Topics[999].NumPartitions += int32(excess)
		if got := ask(t, b, r, new(kmsg.CreateTopicsResponse)).Topics[0].ErrorCode; got != want {
			t.Errorf("%d topics, partitions and configs: got code %d, want %d", 10_000+excess, got, want)
		}
	}
}

func TestAnExistingTopicIsRefusedInKafkasWords(t *testing.T) {
	b, _ := open(t, nil)
	topics := []kmsg.CreateTopicsRequestTopic{{Topic: "a", NumPartitions: 1, ReplicationFactor: 1}}
	r := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: topics}
	ask(t, b, r, new(kmsg.CreateTopicsResponse))
	got := ask(t, b, r, new(kmsg.CreateTopicsResponse)).Topics[0]
	if got.ErrorCode != kerr.TopicAlreadyExists.Code {
		t.Fatalf("got code %d, want TOPIC_ALREADY_EXISTS", got.ErrorCode)
	}
	if want := "Topic 'a' already exists."; *got.ErrorMessage != want {
		t.Errorf("got %q, want %q", *got.ErrorMessage, want)
	}
}

func TestAllTopicsOfARequestShareTheLimitOfAddedPartitions(t *testing.T) {
	b, _ := open(t, nil)
	create := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "a", NumPartitions: 1, ReplicationFactor: 1}, {Topic: "filler", NumPartitions: 1, ReplicationFactor: 1},
	}}
	ask(t, b, create, new(kmsg.CreateTopicsResponse))
	for excess, want := range []int16{0, kerr.PolicyViolation.Code} {
		// The filler's empty assignment is invalid, but its partitions count.
		r := &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: 60_000, ValidateOnly: true, Topics: []kmsg.CreatePartitionsRequestTopic{
			{Topic: "a", Count: 2},
			{Topic: "filler", Count: int32(10_000 + excess), Assignment: []kmsg.CreatePartitionsRequestTopicAssignment{}},
		}}
		if got := ask(t, b, r, new(kmsg.CreatePartitionsResponse)).Topics[0].ErrorCode; got != want {
			t.Errorf("%d added partitions: got code %d, want %d", 10_000+excess, got, want)
		}
	}
}

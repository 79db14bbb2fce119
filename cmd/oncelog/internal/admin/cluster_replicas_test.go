package admin

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestShortTopics(t *testing.T) {
	topics := kadm.TopicDetails{}
	for _, name := range []string{"orders", "__consumer_offsets", "__transaction_state", "__share_group_state", "_schemas"} {
		topics[name] = kadm.TopicDetail{Topic: name, Partitions: kadm.PartitionDetails{0: {Replicas: []int32{2}}}}
	}
	factors := func() (map[string]int, error) {
		return map[string]int{
			"offsets.topic.replication.factor": 2, "transaction.state.log.replication.factor": 1,
			"share.coordinator.state.topic.replication.factor": 5,
		}, nil
	}
	s := ClusterStatus{Brokers: []clusterBroker{{ID: 1, Fenced: true}, {ID: 2, Replicas: 5}, {ID: 3, Replicas: 9}}}
	err := s.addShortTopics(topics, factors)
	const want = "[{__consumer_offsets 1 2} {__share_group_state 1 3} {_schemas 1 2}] " +
		"&{1 [{__consumer_offsets 0 [2 3]} {__share_group_state 0 [2 3 1]} {_schemas 0 [2 3]}]}"
	if got := fmt.Sprintf("%v %v", s.TooFewReplicas, s.Reassignment); err != nil || got != want {
		t.Errorf("got  %s, %v\nwant %s", got, err, want)
	}

	denied := func() (map[string]int, error) { return nil, kerr.ClusterAuthorizationFailed }
	if err := s.addShortTopics(topics, denied); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("without the settings: %v", err)
	}
	if s.noteShortTopics(topics, denied); s.verdict() != nil || s.unchecked == nil {
		t.Errorf("without the permission, the verdict is %v, and the note %v", s.verdict(), s.unchecked)
	}
	single := ClusterStatus{Brokers: []clusterBroker{{ID: 2}}}
	if err := single.addShortTopics(topics, denied); err != nil || single.TooFewReplicas != nil {
		t.Errorf("one broker: %v, %v", single.TooFewReplicas, err)
	}
}

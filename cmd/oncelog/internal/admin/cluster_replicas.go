package admin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/shell"
)

// factorSettings maps each internal topic to the setting with its replication factor.
var factorSettings = map[string]string{
	leaders.Groups:       "offsets.topic.replication.factor",
	leaders.Transactions: "transaction.state.log.replication.factor",
	shareStateTopic:      "share.coordinator.state.topic.replication.factor",
	"_schemas":           "offsets.topic.replication.factor",
}

// A shortTopic is an internal topic that has fewer replicas than it would get now, as after a cluster has grown.
type shortTopic struct {
	Topic    string `json:"topic"`
	Replicas int    `json:"replicas"` // of the partition that has the fewest
	Wanted   int    `json:"wanted"`
}

// A reassignment is the input of kafka-reassign-partitions.
type reassignment struct {
	Version    int          `json:"version"`
	Partitions []assignment `json:"partitions"`
}

type assignment struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
}

// noteShortTopics calls addShortTopics. Its result is only a note, so a user who may not read the settings still gets a verdict.
func (s *ClusterStatus) noteShortTopics(topics kadm.TopicDetails, factors func() (map[string]int, error)) {
	if err := s.addShortTopics(topics, factors); errors.Is(err, kerr.ClusterAuthorizationFailed) {
		s.unchecked = err
	} else {
		s.refused = err
	}
}

// addShortTopics adds the internal topics with too few replicas, and the reassignment that repairs them. s must list all
// brokers, including the fenced ones. It calls factors only if a topic could have more replicas.
func (s *ClusterStatus) addShortTopics(topics kadm.TopicDetails, factors func() (map[string]int, error)) error {
	var short []shortTopic
	for _, t := range topics.Sorted() {
		fewest := len(s.Brokers)
		for _, p := range t.Partitions {
			fewest = min(fewest, len(p.Replicas))
		}
		if factorSettings[t.Topic] != "" && fewest < len(s.Brokers) {
			short = append(short, shortTopic{Topic: t.Topic, Replicas: fewest})
		}
	}
	if len(short) == 0 {
		return nil
	}
	bySetting, err := factors()
	if err != nil {
		return fmt.Errorf("read the replication factors of the internal topics: %w", err)
	}
	for _, t := range short {
		if t.Wanted = min(bySetting[factorSettings[t.Topic]], len(s.Brokers)); t.Replicas < t.Wanted {
			s.TooFewReplicas = append(s.TooFewReplicas, t)
		}
	}
	if len(s.TooFewReplicas) > 0 {
		s.Reassignment = s.planReplicas(topics)
	}
	return nil
}

// planReplicas returns the reassignment that keeps all replicas of s.TooFewReplicas, and adds the missing ones on the brokers
// with the fewest. A fenced broker gets one only if no other can.
func (s *ClusterStatus) planReplicas(topics kadm.TopicDetails) *reassignment {
	load := map[int32]int{}
	for _, b := range s.Brokers {
		if load[b.ID] = b.Replicas; b.Fenced {
			load[b.ID] += math.MaxInt / 2
		}
	}
	plan := &reassignment{Version: 1}
	for _, t := range s.TooFewReplicas {
		for _, p := range topics[t.Topic].Partitions.Sorted() {
			replicas := slices.Clone(p.Replicas)
			for len(replicas) < t.Wanted {
				next := leastLoaded(load, replicas)
				replicas = append(replicas, next)
				load[next]++
			}
			if len(replicas) > len(p.Replicas) {
				plan.Partitions = append(plan.Partitions, assignment{t.Topic, p.Partition, replicas})
			}
		}
	}
	return plan
}

// readFactors returns the values of factorSettings on the broker with the given id. Those that it does not report are missing.
func readFactors(ctx context.Context, client kmsg.Requestor, id int32) (map[string]int, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(id)}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	factors := map[string]int{}
	for _, resource := range response.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return nil, err
		}
		for _, c := range resource.Configs {
			if c.Value == nil {
				continue
			}
			if n, err := strconv.Atoi(*c.Value); err == nil { // most other settings are no numbers
				factors[c.Name] = n
			}
		}
	}
	return factors, nil
}

// shortTopicLines formats s.TooFewReplicas with the commands that add the replicas. args is the command line of cluster status,
// and access has the connection flags of Kafka's tool.
func (s *ClusterStatus) shortTopicLines(args, access []string) string {
	if len(s.TooFewReplicas) == 0 {
		return ""
	}
	var topics []string
	for _, t := range s.TooFewReplicas {
		topics = append(topics, fmt.Sprintf("%s (%d of %d)", t.Topic, t.Replicas, t.Wanted))
	}
	return fmt.Sprintf(`internal topics with too few replicas: %s
  The loss of a disk can lose their data. Add the replicas with Apache Kafka's tool:
    oncelog %s -o json | jq .reassignment > replicas.json
    kafka-reassign-partitions %s --reassignment-json-file replicas.json --execute
`, strings.Join(topics, ", "), shell.Quote(args...), shell.Quote(access...))
}

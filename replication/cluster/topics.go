package cluster

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// MetadataTopic is the name of the topic that holds the metadata itself.
	MetadataTopic = "__cluster_metadata"

	// maxNameLength is the maximum length of a topic name. Source: org.apache.kafka.common.internals.Topic.
	maxNameLength = 249
	// maxPartitions is the maximum number of partitions that one request may create. Source:
	// ReplicationControlManager.MAX_PARTITIONS_PER_BATCH.
	maxPartitions = 10_000
)

// A TopicSpec is a request to create a topic.
type TopicSpec struct {
	Name string
	// Partitions and ReplicationFactor are -1 for the defaults. Both must be -1 if Assignments is given.
	Partitions        int32
	ReplicationFactor int16
	// Assignments are the replicas of each partition, the preferred leader first.
	Assignments [][]int32
	Configs     map[string]string
	// ValidateOnly checks the request without creating the topic.
	ValidateOnly bool
	// Beside lists the topics that the same request has created. As in Kafka, which creates them all together, the name
	// may collide with theirs.
	Beside []string `json:",omitempty"`
}

// decisionInput holds the nondeterministic inputs of a decision, which must be a pure function. The leader supplies
// them, and they end up in the command.
type decisionInput struct {
	id     UUID
	time   int64 // in ms since the Unix epoch
	random int   // not negative; selects where placement starts
	// fenced marks the unresponsive and the stopping brokers. New replicas are placed on them only if there is no alternative.
	fenced map[int32]bool
}

// internalTopics lists Kafka's internal topics. Source: org.apache.kafka.common.internals.Topic.
var internalTopics = []string{"__consumer_offsets", "__transaction_state", "__share_group_state"}

// IsInternal reports whether name is one of the internal topics in which coordinators store their state, such as
// __consumer_offsets.
func IsInternal(name string) bool { return slices.Contains(internalTopics, name) }

// CheckTopicName returns an error if name is not a valid Kafka topic name.
//
// Errors: INVALID_TOPIC_EXCEPTION. Source: Topic.validate.
func CheckTopicName(name string) error {
	switch {
	case name == "":
		return fmt.Errorf("topic name is empty: %w", kerr.InvalidTopicException)
	case name == "." || name == "..":
		return fmt.Errorf("topic name cannot be \".\" or \"..\": %w", kerr.InvalidTopicException)
	case len(name) > maxNameLength:
		return fmt.Errorf("topic name has %d characters, at most %d are allowed: %w", len(name), maxNameLength, kerr.InvalidTopicException)
	}
	for _, r := range name {
		if !nameRune(r) {
			return fmt.Errorf("topic name %q holds %q; allowed are ASCII letters, digits, '.', '_' and '-': %w", name, r, kerr.InvalidTopicException)
		}
	}
	return nil
}

func nameRune(r rune) bool {
	return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '.' || r == '_' || r == '-'
}

// collision returns an existing topic, other than those in except, whose name equals name if '.' and '_' are treated
// alike. Their metric names would collide. Source: Topic.hasCollision.
func collision(img *Image, name string, except []string) (other string, found bool) {
	if !strings.ContainsAny(name, "._") {
		return "", false
	}
	same := strings.ReplaceAll(name, ".", "_")
	for have := range img.topics {
		if len(have) == len(name) && strings.ReplaceAll(have, ".", "_") == same && !slices.Contains(except, have) {
			return have, true
		}
	}
	return "", false
}

// decideTopic validates a request to create a topic, and returns the new topic's metadata with its replicas assigned.
//
// Errors: INVALID_TOPIC_EXCEPTION, TOPIC_ALREADY_EXISTS, INVALID_PARTITIONS,
// INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT, INVALID_REQUEST,
// POLICY_VIOLATION, and those of the rules. Source: ReplicationControlManager.
func decideTopic(img *Image, spec TopicSpec, rules ConfigRules, in decisionInput) (Topic, error) {
	if spec.Name == MetadataTopic {
		return Topic{}, fmt.Errorf("creation of internal topic %s is prohibited: %w", MetadataTopic, kerr.InvalidRequest)
	}
	if err := CheckTopicName(spec.Name); err != nil {
		return Topic{}, err
	}
	if _, ok := img.Topic(spec.Name); ok {
		// These are Kafka's words, for which scripts search the output of kafka-topics.
		return Topic{}, fmt.Errorf("Topic '%s' already exists.: %w", spec.Name, kerr.TopicAlreadyExists)
	}
	if other, ok := collision(img, spec.Name, spec.Beside); ok {
		return Topic{}, fmt.Errorf("topic %q collides with existing topic %q: %w", spec.Name, other, kerr.InvalidTopicException)
	}
	if _, dead := img.Dead(in.id); dead || img.ids[in.id] != nil {
		return Topic{}, fmt.Errorf("topic id %s was used before: %w", in.id, kerr.UnknownServerError)
	}
	if err := rules.Validate(Resource{TopicResource, spec.Name}, spec.Configs); err != nil {
		return Topic{}, err
	}
	partitions, err := decidePartitions(img, spec, in)
	if err != nil {
		return Topic{}, err
	}
	return Topic{
		Name: spec.Name, ID: in.id, Internal: IsInternal(spec.Name), Created: in.time,
		Configs: spec.Configs, Partitions: partitions,
	}, nil
}

// decidePartitions returns the partitions of a new topic, with replicas from the manual assignment in spec or, without
// one, placed automatically. It validates the number of partitions and the replication factor.
func decidePartitions(img *Image, spec TopicSpec, in decisionInput) ([]Partition, error) {
	if len(spec.Assignments) > 0 {
		switch {
		case spec.ReplicationFactor != -1:
			return nil, fmt.Errorf("replication factor %d beside a manual assignment: %w", spec.ReplicationFactor, kerr.InvalidRequest)
		case spec.Partitions != -1:
			return nil, fmt.Errorf("%d partitions beside a manual assignment: %w", spec.Partitions, kerr.InvalidRequest)
		}
		return assigned(img, 0, spec.Assignments, len(spec.Assignments[0]), in)
	}
	switch {
	case spec.ReplicationFactor <= 0:
		return nil, fmt.Errorf("replication factor must be more than 0, or -1 for the default; it is %d: %w",
			spec.ReplicationFactor, kerr.InvalidReplicationFactor)
	case spec.Partitions <= 0:
		return nil, fmt.Errorf("the number of partitions must be more than 0, or -1 for the default; it is %d: %w",
			spec.Partitions, kerr.InvalidPartitions)
	}
	return place(img, 0, int(spec.Partitions), int(spec.ReplicationFactor), in)
}

// decideDelete returns the command that deletes the topic id at the given time, in ms since the Unix epoch. The id is never reused.
//
// Errors: UNKNOWN_TOPIC_ID.
func decideDelete(img *Image, id UUID, time int64) ([]command, error) {
	if _, ok := img.TopicByID(id); !ok {
		return nil, fmt.Errorf("topic id %s: %w", id, kerr.UnknownTopicID)
	}
	return []command{{DeleteTopic: &deleteTopic{ID: id, Time: time}}}, nil
}

// decideGrow validates a request to grow a topic to count partitions, and returns the added partitions. They get the
// replicas in assignments or, if that is nil, are placed automatically.
//
// Errors: UNKNOWN_TOPIC_ID, INVALID_PARTITIONS, INVALID_REPLICA_ASSIGNMENT,
// POLICY_VIOLATION. Source: ReplicationControlManager.createPartitions.
func decideGrow(img *Image, id UUID, count int32, assignments [][]int32, in decisionInput) ([]Partition, error) {
	topic, ok := img.TopicByID(id)
	if !ok {
		return nil, fmt.Errorf("topic id %s: %w", id, kerr.UnknownTopicID)
	}
	have := len(topic.Partitions)
	switch {
	case int(count) == have:
		return nil, fmt.Errorf("topic already has %d partition(s): %w", have, kerr.InvalidPartitions)
	case int(count) < have:
		return nil, fmt.Errorf("topic %s has %d partition(s), %d would not be an increase: %w", topic.Name, have, count, kerr.InvalidPartitions)
	}
	added, replicas := int(count)-have, len(topic.Partitions[0].Replicas)
	if assignments == nil {
		return place(img, have, added, min(replicas, math.MaxInt16), in)
	}
	if len(assignments) != added {
		return nil, fmt.Errorf("%d assignments for %d added partition(s): %w", len(assignments), added, kerr.InvalidReplicaAssignment)
	}
	return assigned(img, have, assignments, replicas, in)
}

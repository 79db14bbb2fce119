package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// CreateTopics: v2-7
//
// createTopics creates or only validates the requested topics, with one result for each name.
//
//   - The broker responds once the topic is committed and its partitions have leaders, or when the timeout expires. In
//     that case the topic exists, and its leaders are elected later.
//   - After the timeout, or 5 s if that is longer, no further topic is created (REQUEST_TIMED_OUT).
//   - With a timeout of 0 nothing is created (REQUEST_TIMED_OUT).
//   - A partition count or replication factor of -1 selects the broker's default (KIP-464).
//   - Configs are never null, because clients read them whenever there is no error.
//
// Versions: v4 defaults; v5 partitions and configs in the answer (KIP-525); v7
// topic id (KIP-516). Source: ReplicationControlManager.createTopics.
func (b *Broker) createTopics(ctx context.Context, req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) error {
	changing, waiting, cancel := withTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	named := countNames(req.Topics, func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	permissions := b.permissionsOf(ctx)
	var created []string
	for _, t := range req.Topics {
		if named[t.Topic] == 0 {
			continue // a duplicate name is rejected only once
		}
		result := protocol.Append(&resp.Topics)
		result.Topic, result.Configs = t.Topic, []kmsg.CreateTopicsResponseTopicConfig{}
		var made cluster.Topic
		err := cmp.Or(permissions.RequireCreate(t.Topic), checkTimeout(req.TimeoutMillis), checkChanges(changing, len(req.Topics)))
		switch {
		case err != nil:
		case named[t.Topic] > 1:
			err = kafkaerr.New(kerr.InvalidRequest, "Duplicate topic name.")
		default:
			if b.server.Quotas().LimitsMutations() { // only valid topics count against the quota, also with ValidateOnly
				if made, err = b.createTopic(changing, t, created, true); err == nil {
					err = b.server.Quotas().Mutate(ctx, len(made.Partitions), req.Version >= 6)
				}
			}
			if err == nil {
				made, err = b.createTopic(changing, t, created, req.ValidateOnly)
			}
		}
		if err == nil && !req.ValidateOnly {
			created = append(created, t.Topic)
			err = ignoreTimeout(b.awaitServed(waiting, made.ID, len(made.Partitions)))
		}
		named[t.Topic] = 0
		switch {
		case err != nil:
		case permissions.May(acl.DescribeConfigs, acl.Topic, t.Topic):
			b.describeCreated(result, made)
		default:
			result.TopicID, result.ConfigErrorCode = made.ID, kerr.TopicAuthorizationFailed.Code
		}
		b.emitRefusedTopic(ctx, t.Topic, err)
		result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	}
	return nil
}

// createTopic creates the topic that t describes, or only validates it if validateOnly is set. beside lists the topics
// that the same request has already created.
func (b *Broker) createTopic(ctx context.Context, t kmsg.CreateTopicsRequestTopic, beside []string, validateOnly bool) (cluster.Topic, error) {
	spec := cluster.TopicSpec{
		Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor,
		Configs: make(map[string]string, len(t.Configs)), ValidateOnly: validateOnly, Beside: beside,
	}
	for _, c := range t.Configs {
		if c.Value == nil {
			return cluster.Topic{}, kafkaerr.New(kerr.InvalidConfig, "Null value not supported for topic configs: %s", c.Name)
		}
		spec.Configs[c.Name] = *c.Value
	}
	if _, exists := b.image().Topic(t.Topic); !exists { // TOPIC_ALREADY_EXISTS takes precedence
		if err := b.checkRequested(cluster.Resource{Type: cluster.TopicResource, Name: t.Topic}, spec.Configs); err != nil {
			return cluster.Topic{}, err
		}
	}
	assignments, err := assignmentsOf(t.ReplicaAssignment)
	if err != nil {
		return cluster.Topic{}, err
	}
	spec.Assignments = assignments
	return b.addTopic(ctx, spec)
}

// assignmentsOf converts a manual replica assignment to a slice indexed by partition. The partitions must be numbered
// consecutively from 0. It returns nil if there is no assignment.
func assignmentsOf(given []kmsg.CreateTopicsRequestTopicReplicaAssignment) ([][]int32, error) {
	if len(given) == 0 {
		return nil, nil
	}
	assignments := make([][]int32, len(given))
	for _, a := range given {
		if a.Partition < 0 || int(a.Partition) >= len(given) || assignments[a.Partition] != nil {
			return nil, kafkaerr.New(kerr.InvalidReplicaAssignment,
				"partitions should be a consecutive 0-based integer sequence, got %d of %d", a.Partition, len(given))
		}
		assignments[a.Partition] = a.Replicas
		if a.Replicas == nil {
			assignments[a.Partition] = []int32{}
		}
	}
	return assignments, nil
}

// addTopic applies the default partition count and replication factor to spec and creates the topic in the cluster
// metadata, if the brokers have enough free file descriptors for it. An error in spec itself takes precedence over that
// limit.
func (b *Broker) addTopic(ctx context.Context, spec cluster.TopicSpec) (cluster.Topic, error) {
	if len(spec.Assignments) == 0 {
		if spec.Partitions == -1 {
			spec.Partitions = b.settings().NumPartitions
		}
		if spec.ReplicationFactor == -1 {
			spec.ReplicationFactor = b.settings().ReplicationFactor
		}
	}
	partitions, replicas := int(spec.Partitions), int(spec.Partitions)*int(spec.ReplicationFactor)
	if len(spec.Assignments) > 0 {
		partitions, replicas = len(spec.Assignments), 0
		for _, one := range spec.Assignments {
			replicas += len(one)
		}
	}
	release, tooMany := b.reserveFiles(ctx, &growth{topic: spec.Name, partitions: partitions, replicas: replicas})
	defer release()
	if tooMany != nil {
		spec.ValidateOnly = true
		if _, err := b.metadata.CreateTopic(ctx, spec); err != nil {
			return cluster.Topic{}, err
		}
		return cluster.Topic{}, tooMany
	}
	return b.metadata.CreateTopic(ctx, spec)
}

// createTopicAndWait creates a topic and waits until its partitions can be used or ctx is done.
//
// Errors: REQUEST_TIMED_OUT if the wait times out, although the topic exists.
func (b *Broker) createTopicAndWait(ctx context.Context, spec cluster.TopicSpec) error {
	made, err := b.addTopic(ctx, spec)
	if err != nil {
		return err
	}
	err = b.awaitServed(ctx, made.ID, len(made.Partitions))
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("topic %s was created, but its partitions have no leader yet: %w", spec.Name, kerr.RequestTimedOut)
	}
	return err
}

// describeCreated stores the id, partition count, replication factor and configs of a new topic in result.
func (b *Broker) describeCreated(result *kmsg.CreateTopicsResponseTopic, made cluster.Topic) {
	result.TopicID = made.ID
	result.NumPartitions = int32(len(made.Partitions))
	result.ReplicationFactor = int16(len(made.Partitions[0].Replicas))
	s := b.settings()
	for _, c := range settings.DescribeTopic(made.Configs, s, nil) {
		one := protocol.Append(&result.Configs)
		one.Name, one.Value, one.ReadOnly, one.Source, one.IsSensitive = c.Name, c.Value, c.ReadOnly, int8(c.Source), c.IsSensitive
		// As in Kafka, where the controller builds this response: the topic's own values are returned as they were given, and
		// defaults have the source of the broker setting behind them, such as log.retention.hours. Source: KafkaConfigSchema.
		if value, ok := made.Configs[c.Name]; ok {
			one.Value = &value
		} else if from, ok := s.InheritedSource(c.Name); ok {
			one.Source = int8(from)
		}
	}
}

package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/settings"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// CreateTopics: v2-7
//
// createTopics creates or only validates the requested topics, with one result for each name.
//
//   - The broker commits the topics one by one. It responds once all their partitions have leaders, or when the timeout expires.
//     In that case the topics exist, and their leaders are elected later.
//   - After the timeout, or 5 s if that is longer, no further topic is created (REQUEST_TIMED_OUT).
//   - With a timeout of 0 nothing is created (REQUEST_TIMED_OUT).
//   - If the request has more than 10,000 topics, partitions and configs together, nothing is created (POLICY_VIOLATION).
//   - A partition count or replication factor of -1 selects the broker's default (KIP-464).
//   - Configs are never null, because clients read them whenever there is no error.
//
// Versions: v4 defaults; v5 partitions and configs in the answer (KIP-525); v7
// topic id (KIP-516). Source: ReplicationControlManager.createTopics.
func (b *core) createTopics(ctx context.Context, req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) error {
	changing, waiting, cancel := withTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	named := countNames(req.Topics, func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	permissions := b.permissionsOf(ctx)
	tooMany := checkChanges(changing, len(req.Topics))
	if tooMany == nil {
		tooMany = b.checkTotals(changing, req.Topics, func(topic string) bool {
			mayCreate := permissions.May(acl.Create, acl.Cluster, acl.ClusterName) || permissions.May(acl.Create, acl.Topic, topic)
			return mayCreate && named[topic] == 1
		})
	}
	var earlier createdTopics
	var all []grownTopic
	for _, t := range req.Topics {
		if named[t.Topic] == 0 {
			continue // a duplicate name is rejected only once
		}
		one := grownTopic{name: t.Topic}
		one.err = cmp.Or(permissions.RequireCreate(t.Topic), checkTimeout(req.TimeoutMillis), tooMany, changing.Err())
		switch {
		case one.err != nil:
		case named[t.Topic] > 1:
			one.err = kafkaerr.New(kerr.InvalidRequest, "Duplicate topic name.")
		default:
			made, err := b.createWithinQuota(changing, req, t, &earlier)
			one.topic, one.partitions, one.err = &made, len(made.Partitions), err
		}
		named[t.Topic], all = 0, append(all, one)
	}
	if !req.ValidateOnly {
		b.awaitAllServed(waiting, all)
	}
	for _, one := range all {
		result := protocol.Append(&resp.Topics)
		result.Topic, result.Configs = one.name, []kmsg.CreateTopicsResponseTopicConfig{}
		switch {
		case one.err != nil:
		case permissions.May(acl.DescribeConfigs, acl.Topic, one.name):
			b.describeCreated(result, *one.topic)
		default:
			result.TopicID, result.ConfigErrorCode = one.topic.ID, kerr.TopicAuthorizationFailed.Code
		}
		b.emitRefusedTopic(ctx, one.name, one.err)
		result.ErrorCode, result.ErrorMessage = protocol.Code(one.err), protocol.Message(one.err)
	}
	return nil
}

// createdTopics holds what the topics of one CreateTopics request share.
type createdTopics struct {
	names []string // of the topics that it has created so far
	files fileSurvey
}

// createWithinQuota creates or validates the topic t of req, if the client's quota of mutations allows it.
func (b *core) createWithinQuota(
	ctx context.Context, req *kmsg.CreateTopicsRequest, t kmsg.CreateTopicsRequestTopic, earlier *createdTopics,
) (cluster.Topic, error) {
	if b.server.Quotas().LimitsMutations() { // only valid topics count against the quota, also with ValidateOnly
		valid, err := b.createTopic(ctx, t, earlier, true)
		if err == nil {
			err = b.server.Quotas().Mutate(ctx, len(valid.Partitions), req.Version >= 6)
		}
		if err != nil {
			return cluster.Topic{}, err
		}
	}
	made, err := b.createTopic(ctx, t, earlier, req.ValidateOnly)
	if err == nil && !req.ValidateOnly {
		earlier.names = append(earlier.names, t.Topic)
	}
	return made, err
}

// checkTotals limits what the topics of one request create together. It leaves out those for which counts returns false.
// As in Kafka, the first limit also counts the partitions of invalid and existing topics, and the second does not.
//
// Errors: POLICY_VIOLATION. Source: ReplicationControlManager.validateTotalNumberOfPartitions, and MAX_RECORDS_PER_USER_OP.
func (b *core) checkTotals(ctx context.Context, topics []kmsg.CreateTopicsRequestTopic, counts func(topic string) bool) error {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t kmsg.CreateTopicsRequestTopic) bool { return !counts(t.Topic) })
	recordsOf := func(t kmsg.CreateTopicsRequestTopic) int64 {
		return 1 + int64(len(t.Configs)) + b.requestedPartitions(t)
	}
	var partitions, records int64
	for _, t := range topics {
		partitions += b.requestedPartitions(t)
		records += recordsOf(t)
	}
	if partitions > maxChanges {
		return kafkaerr.New(kerr.PolicyViolation,
			"Excessively large number of partitions per request. It has %d, and the limit is %d.", partitions, maxChanges)
	}
	for _, t := range topics {
		if records <= maxChanges {
			return nil
		}
		// POLICY_VIOLATION means a valid topic for which the brokers lack open files.
		if _, err := b.createTopic(ctx, t, new(createdTopics), true); err != nil && !errors.Is(err, kerr.PolicyViolation) {
			records -= recordsOf(t)
		}
	}
	if records > maxChanges {
		return kafkaerr.New(kerr.PolicyViolation,
			"The request has %d topics, partitions and configs together, and the limit is %d. Send them in several requests.", records, maxChanges)
	}
	return nil
}

// requestedPartitions returns the number of partitions that t requests, or 0 if the number is invalid.
func (b *core) requestedPartitions(t kmsg.CreateTopicsRequestTopic) int64 {
	switch {
	case len(t.ReplicaAssignment) > 0:
		return int64(len(t.ReplicaAssignment))
	case t.NumPartitions == -1:
		return int64(b.settings().NumPartitions)
	}
	return int64(max(t.NumPartitions, 0))
}

// createTopic creates the topic that t describes, or only validates it if validateOnly is set.
func (b *core) createTopic(
	ctx context.Context, t kmsg.CreateTopicsRequestTopic, earlier *createdTopics, validateOnly bool,
) (cluster.Topic, error) {
	spec := cluster.TopicSpec{
		Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor,
		Configs: make(map[string]string, len(t.Configs)), ValidateOnly: validateOnly, Beside: earlier.names,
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
	return b.addTopic(ctx, spec, &earlier.files)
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
// limit. files is nil unless the request has several topics.
func (b *core) addTopic(ctx context.Context, spec cluster.TopicSpec, files *fileSurvey) (cluster.Topic, error) {
	if len(spec.Assignments) == 0 {
		if spec.Partitions == -1 {
			spec.Partitions = b.settings().NumPartitions
		}
		if spec.ReplicationFactor == -1 {
			spec.ReplicationFactor = b.defaultReplicas(spec.Name, b.settings())
		}
	}
	partitions, replicas := int(spec.Partitions), int(spec.Partitions)*int(spec.ReplicationFactor)
	if len(spec.Assignments) > 0 {
		partitions, replicas = len(spec.Assignments), 0
		for _, one := range spec.Assignments {
			replicas += len(one)
		}
	}
	release, tooMany := b.reserveFiles(ctx, &growth{topic: spec.Name, partitions: partitions, replicas: replicas, survey: files})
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

// defaultReplicas returns the replication factor of a topic whose creation names none. A fixture creates that of the schemas so.
func (b *core) defaultReplicas(name string, s *settings.Broker) int16 {
	if name != registrystore.Topic {
		return s.ReplicationFactor
	}
	factor, _ := b.internalReplicas(name, s)
	return factor
}

// createTopicAndWait creates a topic and waits until its partitions can be used or ctx is done.
//
// Errors: REQUEST_TIMED_OUT if the wait times out, although the topic exists.
func (b *core) createTopicAndWait(ctx context.Context, spec cluster.TopicSpec) error {
	made, err := b.addTopic(ctx, spec, nil)
	if err != nil {
		return err
	}
	return b.awaitCreated(ctx, made)
}

// awaitCreated is the wait of createTopicAndWait.
func (b *core) awaitCreated(ctx context.Context, made cluster.Topic) error {
	err := b.awaitServed(ctx, made.ID, len(made.Partitions))
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("topic %s was created, but its partitions have no leader yet: %w", made.Name, kerr.RequestTimedOut)
	}
	return err
}

// describeCreated stores the id, partition count, replication factor and configs of a new topic in result.
func (b *core) describeCreated(result *kmsg.CreateTopicsResponseTopic, made cluster.Topic) {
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

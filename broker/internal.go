package broker

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/settings"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

// coordinatorTopics lists the topics whose leaders are coordinators: the internal topics, and that of the schema registry.
var coordinatorTopics = []string{offsetsTopic, txnTopic, shareTopic, registrystore.Topic}

// ensureInternal creates an internal topic unless it exists, and waits a limited time until this node serves its partitions.
//
// Errors: COORDINATOR_NOT_AVAILABLE.
func (b *Broker) ensureInternal(ctx context.Context, name string) error {
	if t, ok := b.topics.load().names[name]; ok && t.isFullyOpen(b.nodeID()) {
		return nil
	}
	made, err := b.makeInternal(ctx, name)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
		defer cancel()
		err = b.awaitServed(ctx, made.ID, len(made.Partitions))
	}
	if errors.Is(err, kerr.KafkaStorageError) {
		return nil // the partitions that could be opened are served
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %w", name, kerr.CoordinatorNotAvailable, err)
	}
	return nil
}

// makeInternal creates the named internal topic in the metadata and returns it. If it already exists, or is created
// concurrently, it returns the existing topic.
func (b *Broker) makeInternal(ctx context.Context, name string) (cluster.Topic, error) {
	if t, ok := b.image().Topic(name); ok {
		return *t, nil
	}
	spec, err := internalSpec(name, b.settings())
	if err != nil {
		return cluster.Topic{}, err
	}
	// Voters that have not registered yet count too: it is better that the topic waits for them than that it lacks a replica forever.
	spec.ReplicationFactor = min(spec.ReplicationFactor, int16(max(len(b.image().Brokers()), len(b.plan.Voters))))
	made, err := b.addTopic(ctx, spec, nil)
	if protocol.Code(err) == kerr.TopicAlreadyExists.Code {
		if _, isKnown := b.image().Topic(name); !isKnown { // the controller's refusal can arrive before the topic
			ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
			defer cancel()
			if err := b.metadata.CatchUp(ctx); err != nil {
				return made, err
			}
		}
		if t, ok := b.image().Topic(name); ok {
			return *t, nil
		}
	}
	if errors.Is(err, kerr.PolicyViolation) && b.fileReservations.mayLogRefusal() {
		b.logger.Error("could not create an internal topic, so clients get COORDINATOR_NOT_AVAILABLE", "topic", name, "error", err)
	}
	return made, err
}

// checkInternal logs a warning for each internal topic that cannot be created with the settings s. Kafka starts with
// such settings too, and they do no harm if the topic exists.
func (b *Broker) checkInternal(s *settings.Broker) {
	for _, name := range coordinatorTopics {
		spec, err := internalSpec(name, s)
		if err == nil {
			err = settings.CheckTopic(spec.Configs, s)
		}
		if err != nil {
			b.logger.Warn("the settings do not allow to create a topic that coordinators need", "topic", name, "error", err)
		}
	}
}

// internalSpec returns the partition count, replication factor and configs with which the named internal topic is created.
func internalSpec(name string, s *settings.Broker) (cluster.TopicSpec, error) {
	spec := cluster.TopicSpec{Name: name, Configs: map[string]string{"cleanup.policy": "compact"}}
	switch name {
	case offsetsTopic:
		spec.Partitions, spec.ReplicationFactor = s.OffsetsPartitions, s.OffsetsReplication
		spec.Configs["compression.type"] = "producer"
		spec.Configs["segment.bytes"] = strconv.Itoa(int(s.OffsetsSegmentBytes))
	case txnTopic:
		spec.Partitions, spec.ReplicationFactor = s.TxnPartitions, s.TxnReplication
		spec.Configs["compression.type"] = "uncompressed"
		spec.Configs["unclean.leader.election.enable"] = "false"
		spec.Configs["min.insync.replicas"] = strconv.Itoa(int(s.TxnMinISR))
		spec.Configs["segment.bytes"] = strconv.Itoa(int(s.TxnSegmentBytes))
	case shareTopic:
		spec.Partitions, spec.ReplicationFactor = s.SharePartitions, s.ShareReplication
		spec.Configs["cleanup.policy"] = "delete" // only the coordinator may delete records, once they are no longer needed
		spec.Configs["retention.ms"] = "-1"
		spec.Configs["retention.bytes"] = "-1"
		spec.Configs["compression.type"] = "producer"
		spec.Configs["min.insync.replicas"] = strconv.Itoa(int(s.ShareMinISR))
		spec.Configs["segment.bytes"] = strconv.Itoa(int(s.ShareSegmentBytes))
	case registrystore.Topic:
		spec.Partitions = 1
		spec.ReplicationFactor = 3
	default:
		return spec, fmt.Errorf("%s is not an internal topic: %w", name, kerr.InvalidRequest)
	}
	return spec, nil
}

// ignoreExists returns nil if err is TOPIC_ALREADY_EXISTS, and err otherwise.
func ignoreExists(err error) error {
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}

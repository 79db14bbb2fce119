package broker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/settings"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

// coordinatorTopics lists the topics whose leaders are coordinators: the internal topics, and that of the schema registry.
var coordinatorTopics = []string{offsetsTopic, txnTopic, shareTopic, registrystore.Topic}

// internalReplicas returns the replication factor with which one of coordinatorTopics is created under the settings s. If
// the topic's own setting is not set, its default is lowered to the size that the cluster has or is expected to get: it
// is better that the topic waits for a broker than that it lacks a replica forever.
//
// If a setting asks for the factor, cause names it with its value, as in "default.replication.factor is 3".
func (b *core) internalReplicas(name string, s *settings.Broker) (factor int16, cause string) {
	factor, setting := s.OffsetsReplication, "offsets.topic.replication.factor" // the schemas too
	switch name {
	case txnTopic:
		factor, setting = s.TxnReplication, "transaction.state.log.replication.factor"
	case shareTopic:
		factor, setting = s.ShareReplication, "share.coordinator.state.topic.replication.factor"
	}
	if _, isSet := s.Values[setting]; isSet {
		return factor, fmt.Sprintf("%s is %d", setting, factor)
	}
	known := int16(max(len(b.image().Brokers()), len(b.plan.Voters))) // including the voters that have not registered yet
	if b.plan.Joins && s.ReplicationFactor > known {
		return min(factor, s.ReplicationFactor), fmt.Sprintf("default.replication.factor is %d", s.ReplicationFactor)
	}
	return min(factor, known), ""
}

// checkInternalReplicas returns an error if a setting asks for more replicas of one of coordinatorTopics than there are brokers.
func (b *core) checkInternalReplicas(name string, s *settings.Broker) error {
	factor, cause := b.internalReplicas(name, s)
	if brokers := len(b.image().Brokers()); cause != "" && int(factor) > brokers {
		return fmt.Errorf("%s, but the cluster has %s: start more brokers, or lower the setting", cause, phrase.Count(brokers, "broker"))
	}
	return nil
}

// ensureInternal creates an internal topic unless it exists, and waits a limited time until this node serves its partitions.
//
// Errors: COORDINATOR_NOT_AVAILABLE.
func (b *core) ensureInternal(ctx context.Context, name string) error {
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
func (b *core) makeInternal(ctx context.Context, name string) (cluster.Topic, error) {
	if t, ok := b.image().Topic(name); ok {
		return *t, nil
	}
	spec, err := internalSpec(name, b.settings())
	if err != nil {
		return cluster.Topic{}, err
	}
	spec.ReplicationFactor, _ = b.internalReplicas(name, b.settings())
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
	lasts := errors.Is(err, kerr.PolicyViolation)
	if errors.Is(err, kerr.InvalidReplicationFactor) {
		if tooFew := b.checkInternalReplicas(name, b.settings()); tooFew != nil {
			err, lasts = tooFew, true
			b.emitRefusedTopic(ctx, name, fmt.Errorf("%w: %w", tooFew, kerr.CoordinatorNotAvailable))
		}
	}
	if lasts && b.internalRefusals.mayLog(name) {
		b.logger.Error("could not create an internal topic, so clients get COORDINATOR_NOT_AVAILABLE", "topic", name, "error", err)
	}
	return made, err
}

// A refusalLog limits the log lines about internal topics that cannot be created, because clients retry.
type refusalLog struct {
	mu     sync.Mutex // guards logged
	logged map[string]time.Time
}

// mayLog reports whether the refusal of a topic should be logged. It returns true at most once a minute for each topic.
func (l *refusalLog) mayLog(topic string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.logged[topic]) < time.Minute {
		return false
	}
	if l.logged == nil {
		l.logged = map[string]time.Time{}
	}
	l.logged[topic] = time.Now()
	return true
}

// checkInternal logs a warning for each internal topic that cannot be created with the settings s. Kafka starts with
// such settings too, and they do no harm if the topic exists.
func (b *core) checkInternal(s *settings.Broker) {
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

// internalSpec returns the partition count and the configs with which the named internal topic is created.
func internalSpec(name string, s *settings.Broker) (cluster.TopicSpec, error) {
	spec := cluster.TopicSpec{Name: name, Configs: map[string]string{"cleanup.policy": "compact"}}
	switch name {
	case offsetsTopic:
		spec.Partitions = s.OffsetsPartitions
		spec.Configs["compression.type"] = "producer"
		spec.Configs["segment.bytes"] = strconv.Itoa(int(s.OffsetsSegmentBytes))
	case txnTopic:
		spec.Partitions = s.TxnPartitions
		spec.Configs["compression.type"] = "uncompressed"
		spec.Configs["unclean.leader.election.enable"] = "false"
		spec.Configs["min.insync.replicas"] = strconv.Itoa(int(s.TxnMinISR))
		spec.Configs["segment.bytes"] = strconv.Itoa(int(s.TxnSegmentBytes))
	case shareTopic:
		spec.Partitions = s.SharePartitions
		spec.Configs["cleanup.policy"] = "delete" // only the coordinator may delete records, once they are no longer needed
		spec.Configs["retention.ms"] = "-1"
		spec.Configs["retention.bytes"] = "-1"
		spec.Configs["compression.type"] = "producer"
		spec.Configs["min.insync.replicas"] = strconv.Itoa(int(s.ShareMinISR))
		spec.Configs["segment.bytes"] = strconv.Itoa(int(s.ShareSegmentBytes))
	case registrystore.Topic:
		spec.Partitions = 1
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

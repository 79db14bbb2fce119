package broker

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// autoCreateTime limits how long one request spends creating topics and waiting for them.
const autoCreateTime = 10 * time.Second

// Metadata: v0-13
//
// handleMetadata returns the live brokers, the controller, and the leaders and replicas of the requested topics' partitions.
//
//   - A null topic list selects all topics and an empty list selects none, except in v0, where it selects all. A
//     listing of all topics includes a new topic once its partitions have leaders. It is not sorted.
//   - A name that appears twice gets one result.
//   - A topic that the request creates automatically is reported as UNKNOWN_TOPIC_OR_PARTITION. Clients retry, and then
//     its partitions have leaders. The response is the same if the creation fails; the cause is logged.
//   - A request creates topics for at most ten seconds. The client then retries for the remaining ones.
//   - A leader is reported once it serves requests. It reports itself as the leader until it learns of another.
//   - If any topic id is given, names are ignored: Kafka's AdminClient sends an empty name with the id.
//   - v10 and v11 can encode ids and null names but do not support them: either makes the whole request INVALID_REQUEST.
//
// Versions: v1 controller id; v2 cluster id; v4 auto creation may be refused; v7 leader epochs; v8 authorized operations; v10 topic ids (KIP-516); v12 names may be null; v13 top-level error (KIP-1102).
func (b *core) handleMetadata(ctx context.Context, req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) error {
	if req.Version < 12 && slices.ContainsFunc(req.Topics, func(requested kmsg.MetadataRequestTopic) bool { return requested.Topic == nil || byID(requested) }) {
		for _, requested := range req.Topics {
			resp.Topics = append(resp.Topics, topicMetadataError(req, requested, kerr.InvalidRequest))
		}
		return nil
	}
	image, permissions := b.image(), b.permissionsOf(ctx)
	resp.ClusterID = &image.ClusterID
	controller := b.controllerID()
	resp.ControllerID = -1 // makes clients retry, rather than look for a broker that is not listed
	for _, node := range image.Brokers() {
		if b.member.Fenced(node.ID) {
			continue
		}
		if node.ID == controller {
			resp.ControllerID = controller
		}
		one := protocol.Append(&resp.Brokers)
		one.NodeID = node.ID
		one.Host, one.Port = b.addressFor(ctx, node)
		if node.Rack != "" {
			one.Rack = &node.Rack
		}
	}
	if req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = permissions.ClusterOperations()
	}
	if req.Topics == nil || req.Version == 0 && len(req.Topics) == 0 {
		b.noteRetry(ctx, nil)
		set := b.topics.load()
		var all []*topic
		for _, one := range set.image.Topics() {
			if t, ok := set.ids[one.ID]; ok && permissions.May(acl.Describe, acl.Topic, one.Name) {
				all = append(all, t)
			}
		}
		elsewhere := b.remotePartitionStates(ctx, all...)
		for _, t := range all {
			result := b.describeMetadata(req, permissions, t, elsewhere)
			if t.begin.listed(!slices.ContainsFunc(result.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 })) {
				resp.Topics = append(resp.Topics, result)
			}
		}
		if b.strict == nil { // the strict mode has its own order for every list
			unsort(resp.Topics)
		}
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, autoCreateTime)
	defer cancel()
	topics := req.Topics
	if slices.ContainsFunc(topics, byID) {
		topics = slices.DeleteFunc(slices.Clone(topics), func(requested kmsg.MetadataRequestTopic) bool { return !byID(requested) })
	}
	if len(topics) > 0 {
		b.noteRetry(ctx, topics)
	}
	seen := make(map[topicKey]bool, len(topics))
	creation := &autoCreation{allowed: b.mayCreate(req)}
	for _, requested := range topics {
		key := topicKeyOf(requested.Topic, requested.TopicID)
		if !seen[key] {
			seen[key] = true
			resp.Topics = append(resp.Topics, b.metadataOf(ctx, req, permissions, creation, requested))
		}
	}
	return nil
}

// unsort reorders the sorted list of all topics, because Kafka lists them in the order of a hash table. The internal
// topics go last, so that the others are not sorted without them either.
func unsort(topics []kmsg.MetadataResponseTopic) {
	var internal []kmsg.MetadataResponseTopic
	others := topics[:0]
	for _, t := range topics {
		if t.IsInternal {
			internal = append(internal, t)
		} else {
			others = append(others, t)
		}
	}
	copy(topics[len(others):], internal)
	reorder(others, func(t kmsg.MetadataResponseTopic) string { return *t.Topic })
}

// byID reports whether a topic is requested by its id.
func byID(requested kmsg.MetadataRequestTopic) bool { return requested.TopicID != [16]byte{} }

// metadataOf returns the Metadata response entry for one topic that was requested by name or id. It may create the
// topic automatically.
func (b *core) metadataOf(
	ctx context.Context, req *kmsg.MetadataRequest, permissions *access.Permissions, creation *autoCreation,
	requested kmsg.MetadataRequestTopic,
) kmsg.MetadataResponseTopic {
	var t *topic
	var err error
	if requested.Topic != nil && !byID(requested) {
		if err = permissions.Require(acl.Describe, acl.Topic, *requested.Topic); err == nil {
			t, err = b.topicToDescribe(ctx, *requested.Topic, permissions, creation)
		}
	} else {
		var ok bool
		if t, ok = b.topics.load().ids[requested.TopicID]; !ok {
			err, requested.Topic = kerr.UnknownTopicID, nil
		} else if err = permissions.Require(acl.Describe, acl.Topic, t.Name); err != nil {
			requested.Topic = nil
		}
	}
	if err == nil {
		return b.describeMetadata(req, permissions, t, b.remotePartitionStates(ctx, t))
	}
	b.logUnexpected("metadata failed", err)
	result := topicMetadataError(req, requested, err)
	result.IsInternal = requested.Topic != nil && cluster.IsInternal(*requested.Topic)
	if req.IncludeTopicAuthorizedOperations && requested.Topic != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		result.AuthorizedOperations = permissions.Operations(acl.Topic, *requested.Topic) // even if the topic does not exist
	}
	return result
}

// topicMetadataError returns a Metadata response entry that holds only the topic's name, its id and the code of err.
func topicMetadataError(req *kmsg.MetadataRequest, requested kmsg.MetadataRequestTopic, err error) kmsg.MetadataResponseTopic {
	result := kmsg.NewMetadataResponseTopic()
	result.ErrorCode, result.Topic, result.TopicID = protocol.Code(err), requested.Topic, requested.TopicID
	if result.Topic == nil && req.Version < 12 {
		result.Topic = new(string)
	}
	return result
}

// autoCreation records whether a request may create topics, and which topics it has tried to create.
type autoCreation struct {
	allowed bool
	tried   []string
}

func (b *core) mayCreate(req *kmsg.MetadataRequest) bool {
	return (req.AllowAutoTopicCreation || req.Version < 4) && b.settings().AutoCreateTopics
}

// topicToDescribe returns the topic with the given name. If it does not exist, topicToDescribe may create it for the
// next request; as in Kafka, the current request gets UNKNOWN_TOPIC_OR_PARTITION.
func (b *core) topicToDescribe(
	ctx context.Context, name string, permissions *access.Permissions, creation *autoCreation,
) (*topic, error) {
	if t, ok := b.topics.load().names[name]; ok {
		return t, nil
	}
	if creation.allowed {
		if err := permissions.RequireCreate(name); err != nil {
			return nil, err
		}
	}
	if err := cluster.CheckTopicName(name); err != nil {
		return nil, err
	}
	if creation.allowed && ctx.Err() == nil {
		b.awaitRetry(ctx, name)
		if err := b.autoCreate(ctx, name, creation.tried); err != nil {
			b.server.LogLimited(slog.LevelWarn, "automatic topic creation failed", "topic", name, "error", err)
		}
		creation.tried = append(creation.tried, name)
	}
	return nil, kerr.UnknownTopicOrPartition
}

// autoCreate creates a topic with the default settings. beside lists the topics that the same request has already tried
// to create. It is no error if the topic exists.
func (b *core) autoCreate(ctx context.Context, name string, beside []string) error {
	if slices.Contains(coordinatorTopics, name) { // with default settings, the schema registry's topic would lose schemas to retention
		return b.ensureInternal(ctx, name)
	}
	err := b.createOnDemand(ctx, cluster.TopicSpec{Name: name, Partitions: -1, ReplicationFactor: -1, Beside: beside})
	if ignoreExists(err) == nil {
		return b.topics.awaitNewestMetadata(ctx)
	}
	return err
}

// createOnDemand is like createTopicAndWait for a topic that is created automatically, and waits for at most peerWaitTime.
// In the strict mode, clients see the topic late.
func (b *core) createOnDemand(ctx context.Context, spec cluster.TopicSpec) error {
	create := func() error {
		ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
		defer cancel()
		return b.createTopicAndWait(ctx, spec)
	}
	if b.strict == nil {
		return create()
	}
	return b.strict.changeTopics(ctx, []string{spec.Name}, create)
}

// describeMetadata returns the Metadata response entry for an existing topic. elsewhere holds the states of partitions
// without a local replica.
func (b *core) describeMetadata(
	req *kmsg.MetadataRequest, permissions *access.Permissions, t *topic, elsewhere map[replication.PartitionID]partitionState,
) kmsg.MetadataResponseTopic {
	result := kmsg.NewMetadataResponseTopic()
	result.Topic, result.TopicID, result.IsInternal = &t.Name, t.ID, t.Internal
	if req.IncludeTopicAuthorizedOperations {
		result.AuthorizedOperations = permissions.Operations(acl.Topic, t.Name)
	}
	result.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, len(t.partitions))
	for i := range t.partitions {
		state := b.stateOf(t, i, elsewhere)
		one := protocol.Append(&result.Partitions)
		one.Partition, one.Leader, one.LeaderEpoch = int32(i), state.leader, state.epoch
		one.Replicas, one.ISR, one.OfflineReplicas = state.replicas, state.inSync, state.offline
		if state.leader < 0 {
			one.ErrorCode = kerr.LeaderNotAvailable.Code
		}
	}
	return result
}

// A partitionState is the state of a partition as reported to clients. No slice is nil. leader is -1 while no leader
// serves requests.
type partitionState struct {
	leader, epoch             int32
	replicas, inSync, offline []int32
}

// stateOf returns the state of a partition as this node knows it. elsewhere holds the states of partitions without a
// local replica. An unresponsive leader is reported as no leader.
func (b *core) stateOf(t *topic, partition int, elsewhere map[replication.PartitionID]partitionState) partitionState {
	if known, ok := elsewhere[t.partitionID(partition)]; ok {
		return known
	}
	state := partitionState{leader: -1, epoch: -1, replicas: t.Partitions[partition].Replicas, inSync: []int32{}, offline: []int32{}}
	if t.partitions[partition] == nil && t.isHere(partition, b.nodeID()) {
		state.offline = []int32{b.nodeID()}
		return state
	}
	if p := t.partitions[partition]; p != nil && (b.member.Served(p.Leadership()) || p.Leadership().Stranded) {
		l := p.Leadership()
		state.leader, state.epoch, state.inSync = l.Leader, l.Epoch, b.inSync(t, partition)
	}
	return state
}

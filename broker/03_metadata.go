package broker

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// autoCreateTime bounds how long one request creates topics and waits for them.
const autoCreateTime = 10 * time.Second

// Metadata: v0-13
//
//   - Null topics are all, an empty list is none; in v0 the empty list is all.
//     Among all, a new topic is listed once it has leaders.
//   - A name that stands twice is answered once.
//   - A topic that is created by asking is UNKNOWN_TOPIC_OR_PARTITION, for which
//     clients ask again, and then its partitions have leaders. The answer is the
//     same if it cannot be created; why is in the log.
//   - Topics are created for ten seconds. The client then asks again for the others.
//   - A leader is named once it serves, and by itself for as long as it
//     knows of no other.
//   - When an id is given, names are not looked at: Kafka's AdminClient gives an
//     empty one beside the id.
//   - v10 and v11 have ids and null names, but not their meaning: one of them makes
//     the whole request INVALID_REQUEST.
//
// Versions: v1 controller id; v2 cluster id; v4 auto creation may be refused; v7 leader epochs; v8 authorized operations; v10 topic ids (KIP-516); v12 names may be null; v13 top-level error (KIP-1102).
func (b *Broker) handleMetadata(ctx context.Context, req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) error {
	if req.Version < 12 && slices.ContainsFunc(req.Topics, func(asked kmsg.MetadataRequestTopic) bool { return asked.Topic == nil || byID(asked) }) {
		for _, asked := range req.Topics {
			resp.Topics = append(resp.Topics, undescribed(req, asked, kerr.InvalidRequest))
		}
		return nil
	}
	image, permissions := b.image(), b.permissionsOf(ctx)
	resp.ClusterID = &image.ClusterID
	controller := b.controllerID()
	resp.ControllerID = -1 // clients ask again, and not for a broker that they are not told of
	for _, node := range image.Brokers() {
		if b.fenced(node.ID) {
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
		resp.AuthorizedOperations = permissions.clusterOperations()
	}
	if req.Topics == nil || req.Version == 0 && len(req.Topics) == 0 {
		set := b.topics.load()
		var all []*topic
		for _, one := range set.image.Topics() {
			if t, ok := set.ids[one.ID]; ok && permissions.may(acl.Describe, acl.Topic, one.Name) {
				all = append(all, t)
			}
		}
		elsewhere := b.remotePartitionStates(ctx, all...)
		for _, t := range all {
			answer := b.describeMetadata(req, permissions, t, elsewhere)
			if t.begin.listed(!slices.ContainsFunc(answer.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 })) {
				resp.Topics = append(resp.Topics, answer)
			}
		}
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, autoCreateTime)
	defer cancel()
	topics := req.Topics
	if slices.ContainsFunc(topics, byID) {
		topics = slices.DeleteFunc(slices.Clone(topics), func(asked kmsg.MetadataRequestTopic) bool { return !byID(asked) })
	}
	answered := make(map[topicKey]bool, len(topics))
	creation := &autoCreation{allowed: b.mayCreate(req)}
	for _, asked := range topics {
		key := topicKeyOf(asked.Topic, asked.TopicID)
		if !answered[key] {
			answered[key] = true
			resp.Topics = append(resp.Topics, b.metadataOf(ctx, req, permissions, creation, asked))
		}
	}
	return nil
}

// byID reports whether a topic is asked by its id.
func byID(asked kmsg.MetadataRequestTopic) bool { return asked.TopicID != [16]byte{} }

// metadataOf answers for one topic that was asked by name or id.
func (b *Broker) metadataOf(ctx context.Context, req *kmsg.MetadataRequest, permissions *clientPermissions, creation *autoCreation, asked kmsg.MetadataRequestTopic) kmsg.MetadataResponseTopic {
	var t *topic
	var err error
	if asked.Topic != nil && !byID(asked) {
		if err = permissions.require(acl.Describe, acl.Topic, *asked.Topic); err == nil {
			t, err = b.topicToDescribe(ctx, *asked.Topic, permissions, creation)
		}
	} else {
		var ok bool
		if t, ok = b.topics.load().ids[asked.TopicID]; !ok {
			err, asked.Topic = kerr.UnknownTopicID, nil
		} else if err = permissions.require(acl.Describe, acl.Topic, t.Name); err != nil {
			asked.Topic = nil
		}
	}
	if err == nil {
		return b.describeMetadata(req, permissions, t, b.remotePartitionStates(ctx, t))
	}
	b.logUnexpected("metadata failed", err)
	answer := undescribed(req, asked, err)
	answer.IsInternal = asked.Topic != nil && cluster.IsInternal(*asked.Topic)
	if req.IncludeTopicAuthorizedOperations && asked.Topic != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		answer.AuthorizedOperations = permissions.operations(acl.Topic, *asked.Topic) // also of a topic that does not exist
	}
	return answer
}

// undescribed is the answer for a topic of which only an error is told.
func undescribed(req *kmsg.MetadataRequest, asked kmsg.MetadataRequestTopic, err error) kmsg.MetadataResponseTopic {
	answer := kmsg.NewMetadataResponseTopic()
	answer.ErrorCode, answer.Topic, answer.TopicID = protocol.Code(err), asked.Topic, asked.TopicID
	if answer.Topic == nil && req.Version < 12 {
		answer.Topic = new(string)
	}
	return answer
}

// autoCreation says whether a request may create topics, and which it has tried to.
type autoCreation struct {
	allowed bool
	tried   []string
}

func (b *Broker) mayCreate(req *kmsg.MetadataRequest) bool {
	return (req.AllowAutoTopicCreation || req.Version < 4) && b.settings().autoCreateTopics
}

// topicToDescribe finds a topic by name. If there is none, it may create it for the next
// request; as in Kafka, this one gets UNKNOWN_TOPIC_OR_PARTITION.
func (b *Broker) topicToDescribe(ctx context.Context, name string, permissions *clientPermissions, creation *autoCreation) (*topic, error) {
	if t, ok := b.topics.load().names[name]; ok {
		return t, nil
	}
	if creation.allowed {
		if err := permissions.create(name); err != nil {
			return nil, err
		}
	}
	if err := cluster.CheckTopicName(name); err != nil {
		return nil, err
	}
	if creation.allowed && ctx.Err() == nil {
		if err := b.autoCreate(ctx, name, creation.tried); err != nil {
			b.server.logLimited(slog.LevelWarn, "automatic topic creation failed", "topic", name, "error", err)
		}
		creation.tried = append(creation.tried, name)
	}
	return nil, kerr.UnknownTopicOrPartition
}

// autoCreate creates a topic beside others of the same request.
func (b *Broker) autoCreate(ctx context.Context, name string, beside []string) error {
	if slices.Contains(coordinatorTopics, name) { // as an ordinary topic, that of schema registries would lose schemas with time
		return b.ensureInternal(ctx, name)
	}
	making, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	err := b.makeTopic(making, cluster.TopicSpec{Name: name, Partitions: -1, ReplicationFactor: -1, Beside: beside})
	if ignoreExists(err) == nil {
		return b.topics.awaitNewestMetadata(ctx)
	}
	return err
}

// describeMetadata answers for a topic that exists.
func (b *Broker) describeMetadata(req *kmsg.MetadataRequest, permissions *clientPermissions, t *topic, elsewhere map[replication.PartitionID]partitionState) kmsg.MetadataResponseTopic {
	answer := kmsg.NewMetadataResponseTopic()
	answer.Topic, answer.TopicID, answer.IsInternal = &t.Name, t.ID, t.Internal
	if req.IncludeTopicAuthorizedOperations {
		answer.AuthorizedOperations = permissions.operations(acl.Topic, t.Name)
	}
	answer.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, len(t.partitions))
	for i := range t.partitions {
		state := b.stateOf(t, i, elsewhere)
		one := protocol.Append(&answer.Partitions)
		one.Partition, one.Leader, one.LeaderEpoch = int32(i), state.leader, state.epoch
		one.Replicas, one.ISR, one.OfflineReplicas = state.replicas, state.inSync, state.offline
		if state.leader < 0 {
			one.ErrorCode = kerr.LeaderNotAvailable.Code
		}
	}
	return answer
}

// A partitionState is what clients are told of a partition. No list is nil;
// the leader is -1 while none serves.
type partitionState struct {
	leader, epoch             int32
	replicas, inSync, offline []int32
}

// stateOf tells the state of a partition as this node knows it; elsewhere has
// those of which it holds no replica. A leader that is silent is none.
func (b *Broker) stateOf(t *topic, partition int, elsewhere map[replication.PartitionID]partitionState) partitionState {
	if known, ok := elsewhere[t.partitionID(partition)]; ok {
		return known
	}
	state := partitionState{leader: -1, epoch: -1, replicas: t.Partitions[partition].Replicas, inSync: []int32{}, offline: []int32{}}
	if t.partitions[partition] == nil && t.isHere(partition, b.nodeID()) {
		state.offline = []int32{b.nodeID()}
		return state
	}
	if p := t.partitions[partition]; p != nil && (b.served(p.Leadership()) || p.Leadership().Stranded) {
		l := p.Leadership()
		state.leader, state.epoch, state.inSync = l.Leader, l.Epoch, b.inSync(t, partition)
	}
	return state
}

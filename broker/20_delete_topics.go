package broker

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// DeleteTopics: v1-6
//
//   - By name, or from v6 by topic id; an id is never used again.
//   - With a timeout of 0 nothing is deleted (REQUEST_TIMED_OUT).
//   - delete.topic.enable=false refuses all with TOPIC_DELETION_DISABLED, or
//     INVALID_REQUEST below v3.
//
// Versions: v5 error message (KIP-599); v6 topic ids (KIP-516). Source:
// ControllerApis.deleteTopics.
func (b *Broker) deleteTopics(ctx context.Context, req *kmsg.DeleteTopicsRequest, resp *kmsg.DeleteTopicsResponse) error {
	changing, waiting, cancel := withTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	asked := req.Topics
	for i := range req.TopicNames { // before v6
		protocol.Append(&asked).Topic = &req.TopicNames[i]
	}
	permissions := b.permissionsOf(ctx)
	if permissions.may(acl.Delete, acl.Cluster, acl.ClusterName) {
		permissions = nil // this is for all topics
	}
	named := countNames(asked, func(t *kmsg.DeleteTopicsRequestTopic) topicKey { return topicKeyOf(t.Topic, t.TopicID) })
	answered := make(map[topicKey]bool, len(asked))
	for _, t := range asked {
		key := topicKeyOf(t.Topic, t.TopicID)
		other, exists := b.otherKey(permissions, t)
		both := exists && named[other] > 0
		if answered[key] || both && t.Topic == nil {
			continue // what stands twice is refused once, by its name if that is there
		}
		answered[key] = true
		answer := protocol.Append(&resp.Topics)
		answer.Topic, answer.TopicID = t.Topic, t.TopicID
		err := cmp.Or(b.deletionAllowed(req.Version), checkTimeout(req.TimeoutMillis), ctx.Err())
		switch {
		case err != nil:
		case (t.Topic != nil) == (t.TopicID != [16]byte{}):
			err = refuse(kerr.InvalidRequest, "Each topic must have either a name or an id.")
		case named[key] > 1:
			err = refuse(kerr.InvalidRequest, "Duplicate topic name.")
		case both:
			answer.TopicID = other.id
			err = refuse(kerr.InvalidRequest, "The provided topic name maps to an ID that was already supplied.")
		default:
			if err = b.deleteTopic(changing, permissions, t, req.Version, answer); err == nil {
				err = ignoreTimeout(b.topics.awaitNewestMetadata(waiting))
			}
		}
		answer.ErrorCode, answer.ErrorMessage = protocol.Code(err), protocol.Message(err)
	}
	return nil
}

// A topicKey is how a request names a topic.
type topicKey struct {
	name string
	id   [16]byte
}

func topicKeyOf(name *string, id [16]byte) topicKey {
	return topicKey{protocol.ValueOr(name, ""), id}
}

// otherKey is the other way to name an existing topic: the id of one that is asked
// for by name, the name of one that is asked for by id. Who may not delete the topic is not told.
func (b *Broker) otherKey(permissions *clientPermissions, t kmsg.DeleteTopicsRequestTopic) (key topicKey, exists bool) {
	found, err := b.topicToDelete(t)
	switch {
	case err != nil || !permissions.may(acl.Delete, acl.Topic, found.Name):
		return key, false
	case t.Topic != nil:
		return topicKey{id: found.ID}, true
	}
	return topicKey{name: found.Name}, true
}

func (b *Broker) deletionAllowed(version int16) error {
	switch {
	case b.settings().deleteTopics:
		return nil
	case version < 3:
		return refuse(kerr.InvalidRequest, "This version does not support topic deletion being disabled.")
	}
	return kerr.TopicDeletionDisabled
}

// deleteTopic deletes one topic and completes its answer with name and id.
func (b *Broker) deleteTopic(ctx context.Context, permissions *clientPermissions, t kmsg.DeleteTopicsRequestTopic, version int16, answer *kmsg.DeleteTopicsResponseTopic) error {
	if t.Topic != nil {
		if err := permissions.require(acl.Describe, acl.Topic, *t.Topic); err != nil {
			return err
		}
	}
	found, err := b.topicToDelete(t)
	if err == nil {
		err = permissions.require(acl.Describe, acl.Topic, found.Name)
	}
	if err != nil {
		return err
	}
	answer.Topic = &found.Name
	if err := permissions.require(acl.Delete, acl.Topic, found.Name); err != nil {
		return err
	}
	answer.TopicID = found.ID
	if err := b.quotas.mutate(ctx, len(found.Partitions), version >= 5); err != nil {
		return err
	}
	return b.metadata.DeleteTopic(ctx, found.ID)
}

// topicToDelete finds the topic that a deletion names.
func (b *Broker) topicToDelete(t kmsg.DeleteTopicsRequestTopic) (*cluster.Topic, error) {
	if t.Topic != nil {
		if found, ok := b.image().Topic(*t.Topic); ok {
			return found, nil
		}
		return nil, errUnknownTopic
	}
	if found, ok := b.image().TopicByID(t.TopicID); ok {
		return found, nil
	}
	return nil, kerr.UnknownTopicID
}

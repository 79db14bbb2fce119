package broker

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
)

// DeleteTopics: v1-6
//
// deleteTopics deletes the requested topics, with one result for each.
//
//   - Topics are selected by name, or from v6 by topic id; an id is never reused.
//   - With a timeout of 0 nothing is deleted (REQUEST_TIMED_OUT).
//   - With delete.topic.enable=false, all deletions fail with TOPIC_DELETION_DISABLED, or INVALID_REQUEST below v3.
//
// Versions: v5 error message (KIP-599); v6 topic ids (KIP-516). Source:
// ControllerApis.deleteTopics.
func (b *core) deleteTopics(ctx context.Context, req *kmsg.DeleteTopicsRequest, resp *kmsg.DeleteTopicsResponse) error {
	changing, waiting, cancel := withTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	requested := req.Topics
	for i := range req.TopicNames { // before v6
		protocol.Append(&requested).Topic = &req.TopicNames[i]
	}
	permissions := b.permissionsOf(ctx)
	if permissions.May(acl.Delete, acl.Cluster, acl.ClusterName) {
		permissions = nil // the cluster permission covers all topics
	}
	named := countNames(requested, func(t *kmsg.DeleteTopicsRequestTopic) topicKey { return topicKeyOf(t.Topic, t.TopicID) })
	seen := make(map[topicKey]bool, len(requested))
	for _, t := range requested {
		key := topicKeyOf(t.Topic, t.TopicID)
		other, exists := b.otherKey(permissions, t)
		both := exists && named[other] > 0
		if seen[key] || both && t.Topic == nil {
			continue // a duplicate is rejected only once, under its name if the request has that
		}
		seen[key] = true
		result := protocol.Append(&resp.Topics)
		result.Topic, result.TopicID = t.Topic, t.TopicID
		err := cmp.Or(b.deletionAllowed(req.Version), checkTimeout(req.TimeoutMillis), ctx.Err())
		switch {
		case err != nil:
		case (t.Topic != nil) == (t.TopicID != [16]byte{}):
			err = kafkaerr.New(kerr.InvalidRequest, "Each topic must have either a name or an id.")
		case named[key] > 1:
			err = kafkaerr.New(kerr.InvalidRequest, "Duplicate topic name.")
		case both:
			result.TopicID = other.id
			err = kafkaerr.New(kerr.InvalidRequest, "The provided topic name maps to an ID that was already supplied.")
		default:
			if err = b.deleteTopic(changing, permissions, t, req.Version, result); err == nil {
				err = ignoreTimeout(b.topics.awaitNewestMetadata(waiting))
			}
		}
		result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	}
	return nil
}

// A topicKey identifies a topic in a request, by name or by id.
type topicKey struct {
	name string
	id   [16]byte
}

func topicKeyOf(name *string, id [16]byte) topicKey {
	return topicKey{protocol.ValueOr(name, ""), id}
}

// otherKey returns the alternative key of an existing topic: its id if t gives its name, and its name if t gives its
// id. exists is false if the topic is unknown or the client may not delete it.
func (b *core) otherKey(permissions *access.Permissions, t kmsg.DeleteTopicsRequestTopic) (key topicKey, exists bool) {
	found, err := b.topicToDelete(t)
	switch {
	case err != nil || !permissions.May(acl.Delete, acl.Topic, found.Name):
		return key, false
	case t.Topic != nil:
		return topicKey{id: found.ID}, true
	}
	return topicKey{name: found.Name}, true
}

func (b *core) deletionAllowed(version int16) error {
	switch {
	case b.settings().DeleteTopics:
		return nil
	case version < 3:
		return kafkaerr.New(kerr.InvalidRequest, "This version does not support topic deletion being disabled.")
	}
	return kerr.TopicDeletionDisabled
}

// deleteTopic checks permissions and the mutation quota, deletes one topic, and stores its name and id in result.
func (b *core) deleteTopic(
	ctx context.Context, permissions *access.Permissions, t kmsg.DeleteTopicsRequestTopic, version int16,
	result *kmsg.DeleteTopicsResponseTopic,
) error {
	if t.Topic != nil {
		if err := permissions.Require(acl.Describe, acl.Topic, *t.Topic); err != nil {
			return err
		}
	}
	found, err := b.topicToDelete(t)
	if err == nil {
		err = permissions.Require(acl.Describe, acl.Topic, found.Name)
	}
	if err != nil {
		return err
	}
	result.Topic = &found.Name
	if err := permissions.Require(acl.Delete, acl.Topic, found.Name); err != nil {
		return err
	}
	result.TopicID = found.ID
	if err := b.server.Quotas().Mutate(ctx, len(found.Partitions), version >= 5); err != nil {
		return err
	}
	if err := b.metadata.DeleteTopic(ctx, found.ID); err != nil {
		return err
	}
	e := event.Of(event.Broker)
	e.State, e.Topic = "deleted", found.Name
	b.events.Add(&e)
	return nil
}

// topicToDelete returns the topic that t identifies by name or id, or an error if it is unknown.
func (b *core) topicToDelete(t kmsg.DeleteTopicsRequestTopic) (*cluster.Topic, error) {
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

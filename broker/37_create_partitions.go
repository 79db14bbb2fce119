package broker

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// CreatePartitions: v0-3
//
//   - The number of a topic's partitions is raised to Count; it cannot be lowered.
//   - The broker responds once the new partitions have leaders, or when the timeout expires.
//   - If the request adds more than 10,000 partitions in total, nothing is changed (POLICY_VIOLATION).
//   - With a timeout of 0 nothing is changed (REQUEST_TIMED_OUT).
//
// Versions: v2 flexible; v3 quota error (KIP-599). Source:
// ReplicationControlManager.createPartitions.
func (b *core) createPartitions(ctx context.Context, req *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse) error {
	changing, waiting, cancel := withTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	named := countNames(req.Topics, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic })
	permissions := b.permissionsOf(ctx)
	tooMany := b.checkAddedTotal(req.Topics, func(topic string) bool {
		return named[topic] == 1 && permissions.May(acl.Alter, acl.Topic, topic)
	})
	var files fileSurvey
	var all []grownTopic
	for _, t := range req.Topics {
		if named[t.Topic] == 0 {
			continue // a duplicate name is rejected only once
		}
		topic, exists := b.image().Topic(t.Topic)
		err := cmp.Or(permissions.Require(acl.Alter, acl.Topic, t.Topic), checkTimeout(req.TimeoutMillis), checkChanges(ctx, len(req.Topics)))
		switch {
		case err != nil:
		case named[t.Topic] > 1:
			err = kafkaerr.New(kerr.InvalidRequest, "Duplicate topic name.")
		case tooMany != nil:
			err = tooMany
		case !exists:
			err = errUnknownTopic
		default:
			err = b.growTopic(changing, req, t, topic, &files)
		}
		named[t.Topic], all = 0, append(all, grownTopic{name: t.Topic, topic: topic, partitions: int(t.Count), err: err})
	}
	if !req.ValidateOnly {
		b.awaitAllServed(waiting, all)
	}
	for _, one := range all {
		result := protocol.Append(&resp.Topics)
		result.Topic, result.ErrorCode, result.ErrorMessage = one.name, protocol.Code(one.err), protocol.Message(one.err)
	}
	return nil
}

// checkAddedTotal limits the partitions that one request adds to existing topics. It leaves out those for which counts returns false.
//
// Errors: POLICY_VIOLATION.
func (b *core) checkAddedTotal(topics []kmsg.CreatePartitionsRequestTopic, counts func(topic string) bool) error {
	var added int64
	for _, t := range topics {
		if topic, exists := b.image().Topic(t.Topic); exists && counts(t.Topic) {
			added += max(int64(t.Count)-int64(len(topic.Partitions)), 0)
		}
	}
	if added > maxChanges {
		return kafkaerr.New(kerr.PolicyViolation,
			"Excessively large number of additional partitions per request. It has %d, and the limit is %d.", added, maxChanges)
	}
	return nil
}

// growTopic adds the partitions that the element t of req requests to the metadata of topic, or only validates them.
func (b *core) growTopic(
	ctx context.Context, req *kmsg.CreatePartitionsRequest, t kmsg.CreatePartitionsRequestTopic, topic *cluster.Topic, files *fileSurvey,
) error {
	var assignments [][]int32 // nil lets the broker place the replicas; an empty list assigns too few
	if t.Assignment != nil {
		assignments = make([][]int32, len(t.Assignment))
		for i, a := range t.Assignment {
			assignments[i] = a.Replicas
		}
	}
	added := int(t.Count) - len(topic.Partitions)
	release, tooMany := b.reserveFiles(ctx, &growth{
		topic: topic.Name, from: len(topic.Partitions), partitions: added, replicas: added * len(topic.Partitions[0].Replicas), survey: files,
	})
	defer release()
	if added > 0 {
		if err := b.server.Quotas().Mutate(ctx, added, req.Version >= 3); err != nil {
			return err
		}
	}
	return cmp.Or(b.metadata.AddPartitions(ctx, topic.ID, t.Count, assignments, req.ValidateOnly || tooMany != nil), tooMany)
}

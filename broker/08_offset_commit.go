package broker

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// OffsetCommit: v2-10
//
// offsetCommit stores a group's offsets for the topics that the client may read, and rejects the others.
//
//   - The broker responds once the offsets are committed to __consumer_offsets.
//   - After offsets.commit.timeout.ms, it responds with COORDINATOR_NOT_AVAILABLE, and the offsets may still take effect.
//     The commits that wait behind it on the connection get the same error, and are not stored. A client reconnects after
//     that error, so they could overwrite the newer offsets that it commits then.
//   - Generation -1 is accepted only while the group has no members.
//
// Versions: v2-4 retention time; v6 leader epoch; v7 static members (KIP-345); v8 flexible; v9 GROUP_ID_NOT_FOUND (KIP-848); v10 topic ids (KIP-848).
func (b *core) offsetCommit(ctx context.Context, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) error {
	p := b.permissionsOf(ctx)
	group := p.Require(acl.Read, acl.Group, req.Group)
	var refused []kmsg.OffsetCommitResponseTopic
	refuse := func(t *kmsg.OffsetCommitRequestTopic, err error) {
		topic := protocol.Append(&refused)
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		for _, requested := range t.Partitions {
			one := protocol.Append(&topic.Partitions)
			one.Partition, one.ErrorCode = requested.Partition, protocol.Code(err)
		}
	}
	req.Topics = access.Permitted(p, req.Topics, func(t *kmsg.OffsetCommitRequestTopic) error {
		if group != nil {
			return group
		}
		return p.RequireTopic(acl.Read, t.Topic, t.TopicID, req.Version >= 10)
	}, refuse)
	if group == nil {
		if group = cmp.Or(b.checkCommitter(ctx, req), checkBacklog(ctx)); group != nil {
			for i := range req.Topics {
				refuse(&req.Topics[i], group)
			}
		}
	}
	var err error
	if group == nil && (len(req.Topics) > 0 || len(refused) == 0) {
		began := time.Now()
		err = b.groups.OffsetCommit(ctx, req, resp)
		if time.Since(began) >= b.settings().OffsetsTimeout && hasCommitError(resp, kerr.CoordinatorNotAvailable) {
			server.MarkBacklog(ctx)
		}
		if g, ok := b.groupRecorder(ctx, req.Group, req.MemberID); ok && err == nil {
			g.commits(req, resp)
		}
	}
	resp.Topics = append(resp.Topics, refused...)
	return err
}

// checkBacklog returns COORDINATOR_NOT_AVAILABLE if the request of ctx has waited behind a commit that timed out.
func checkBacklog(ctx context.Context) error {
	if server.InBacklog(ctx) {
		return kerr.CoordinatorNotAvailable
	}
	return nil
}

// hasCommitError reports whether a partition in resp has the error want.
func hasCommitError(resp *kmsg.OffsetCommitResponse, want *kerr.Error) bool {
	return slices.ContainsFunc(resp.Topics, func(t kmsg.OffsetCommitResponseTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(p kmsg.OffsetCommitResponseTopicPartition) bool { return p.ErrorCode == want.Code })
	})
}

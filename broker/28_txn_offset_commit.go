package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// TxnOffsetCommit: v0-6
//
// txnOffsetCommit stores a group's offsets as part of a producer's transaction.
//
//   - The offsets are pending until the marker of the producer's transaction.
//   - Below v5 the group's partition must have been added by AddOffsetsToTxn; v5 adds it (KIP-890).
//   - From v3 the member and its generation fence a zombie (KIP-447).
//
// Versions: v2 leader epoch; v3 flexible; v4 TRANSACTION_ABORTABLE (KIP-890); v6 topic ids, GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH (KIP-1319).
func (b *core) txnOffsetCommit(ctx context.Context, req *kmsg.TxnOffsetCommitRequest, resp *kmsg.TxnOffsetCommitResponse) error {
	p := b.permissionsOf(ctx).Within(req.TransactionalID)
	whole := p.Require(acl.Write, acl.TransactionalID, req.TransactionalID)
	if whole == nil {
		whole = p.Require(acl.Read, acl.Group, req.Group)
	}
	var refused []kmsg.TxnOffsetCommitResponseTopic
	req.Topics = access.Permitted(p, req.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) error {
		if whole != nil {
			return whole
		}
		return p.RequireTopic(acl.Read, t.Topic, t.TopicID, req.Version >= 6)
	}, func(t *kmsg.TxnOffsetCommitRequestTopic, err error) {
		topic := protocol.Append(&refused)
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		for _, requested := range t.Partitions {
			one := protocol.Append(&topic.Partitions)
			one.Partition, one.ErrorCode = requested.Partition, protocol.Code(err)
		}
	})
	var err error
	if whole == nil && (len(req.Topics) > 0 || len(refused) == 0) {
		err = b.groups.TxnOffsetCommit(ctx, req, resp)
	}
	resp.Topics = append(resp.Topics, refused...)
	return err
}

package broker

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/txn"
)

// AddPartitionsToTxn: v0-3
//
// addPartitionsToTxn registers partitions with the coordinator as part of a producer's transaction.
//
//   - All partitions join the transaction, or none: if one is unknown, the others
//     get OPERATION_NOT_ATTEMPTED.
//   - No client may add an internal topic: TOPIC_AUTHORIZATION_FAILED.
//   - The request waits a limited time for the markers of the previous transaction.
//
// Versions: v2 PRODUCER_FENCED (KIP-588); v3 flexible. From v4 on brokers ask
// each other (KIP-890), which is not done over this listener.
func (b *core) addPartitionsToTxn(ctx context.Context, req *kmsg.AddPartitionsToTxnRequest, resp *kmsg.AddPartitionsToTxnResponse) error {
	set, permissions := b.topics.load(), b.permissionsOf(ctx).Within(req.TransactionalID)
	whole := permissions.Require(acl.Write, acl.TransactionalID, req.TransactionalID)
	var all []txn.Participant
	refused := whole != nil // if one partition is rejected, all are
	req.Topics = lastOfEach(req.Topics, func(t *kmsg.AddPartitionsToTxnRequestTopic) (topicKey, *[]int32) {
		return topicKey{name: t.Topic}, &t.Partitions
	}, itself)
	for _, t := range req.Topics {
		result := protocol.Append(&resp.Topics)
		result.Topic = t.Topic
		missing := whole
		switch {
		case whole != nil:
		case cluster.IsInternal(t.Topic):
			missing = fmt.Errorf("clients cannot add the internal topic %s to a transaction: %w", t.Topic, kerr.TopicAuthorizationFailed)
		default:
			missing = permissions.Require(acl.Write, acl.Topic, t.Topic)
		}
		one, ok := set.names[t.Topic]
		for _, partition := range t.Partitions {
			p := protocol.Append(&result.Partitions)
			p.Partition, p.ErrorCode = partition, protocol.Code(missing)
			switch {
			case missing != nil:
			case !ok || !one.has(partition):
				p.ErrorCode = kerr.UnknownTopicOrPartition.Code
				refused = true
			default:
				all = append(all, txn.Participant{Topic: t.Topic, TopicID: one.ID, Partition: partition})
			}
		}
		refused = refused || missing != nil
	}
	err := error(kerr.OperationNotAttempted)
	if !refused {
		err = b.txns.AddPartitions(ctx, txn.AddPartitionsRequest{
			TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch,
			Participants: all, Version: req.Version,
		})
		b.logUnexpected("partitions not added to the transaction", err, "transactional_id", req.TransactionalID)
	}
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			if p := &resp.Topics[i].Partitions[j]; p.ErrorCode == 0 {
				p.ErrorCode = protocol.Code(err)
			}
		}
	}
	return nil
}

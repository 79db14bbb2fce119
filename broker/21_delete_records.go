package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// DeleteRecords: v0-2
//
// deleteRecords deletes the records before an offset in each requested partition and returns the new low watermarks.
//
//   - The log start offset advances to the requested offset; -1 means the high watermark.
//   - The broker responds once a majority has the new start offset, which is never rolled back.
//   - The timeout does not interrupt that, even if it is 0: Kafka, too, deletes first.
//   - A topic that is only compacted fails with POLICY_VIOLATION.
//
// Versions: v2 flexible. Source: KIP-107, ReplicaManager.deleteRecordsOnLocalLog.
func (b *core) deleteRecords(ctx context.Context, req *kmsg.DeleteRecordsRequest, resp *kmsg.DeleteRecordsResponse) error {
	ctx, _, cancel := withTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	permissions := b.permissionsOf(ctx)
	req.Topics = lastOfEach(req.Topics, func(t *kmsg.DeleteRecordsRequestTopic) (topicKey, *[]kmsg.DeleteRecordsRequestTopicPartition) {
		return topicKey{name: t.Topic}, &t.Partitions
	}, func(p *kmsg.DeleteRecordsRequestTopicPartition) int32 { return p.Partition })
	for _, t := range req.Topics {
		topic := protocol.Append(&resp.Topics)
		topic.Topic = t.Topic
		missing := permissions.Require(acl.Delete, acl.Topic, t.Topic)
		for _, requested := range t.Partitions {
			result := protocol.Append(&topic.Partitions)
			result.Partition = requested.Partition
			low, err := int64(-1), missing
			if err == nil {
				low, err = b.deleteBefore(ctx, t.Topic, requested.Partition, requested.Offset)
			}
			result.LowWatermark, result.ErrorCode = low, protocol.Code(err)
		}
	}
	return nil
}

// deleteBefore deletes the records before offset in a partition that this node leads. It returns the new low watermark,
// or -1 on any error.
func (b *core) deleteBefore(ctx context.Context, topic string, partition int32, offset int64) (int64, error) {
	p, err := b.ledByName(topic, partition, -1)
	if err != nil {
		return -1, err
	}
	switch t, _ := b.image().Topic(topic); {
	case t != nil && t.Internal:
		return -1, kafkaerr.New(kerr.InvalidTopicException, "Cannot delete records of internal topic %s", topic)
	case !p.Log().Config().CleanupDelete:
		return -1, kafkaerr.New(kerr.PolicyViolation, "Records of partition %s-%d can not be deleted due to the configured policy",
			topic, partition)
	}
	low, err := p.DeleteRecords(ctx, offset)
	if err != nil {
		return -1, err
	}
	return low, nil
}

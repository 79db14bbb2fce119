package broker

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// DescribeProducers: v0
//
//   - The response has the state that the partition's leader keeps for each producer: epoch, last sequence and the
//     first offset of its open transaction, if any (KIP-664).
//   - With oncelog's tagged field, it also has this broker's history of fetches.
func (b *core) describeProducers(ctx context.Context, req *kmsg.DescribeProducersRequest, resp *kmsg.DescribeProducersResponse) error {
	permissions := b.permissionsOf(ctx)
	resp.Topics = budget.Map(ctx, req.Topics, func(t kmsg.DescribeProducersRequestTopic) kmsg.DescribeProducersResponseTopic {
		if err := cmp.Or(permissions.Require(acl.Read, acl.Topic, t.Topic), cluster.CheckTopicName(t.Topic)); err != nil {
			return refusedProducers(t, err)
		}
		describe := func(id int32) producersOfPartition { return b.producersOf(t.Topic, id) }
		return kmsg.DescribeProducersResponseTopic{Topic: t.Topic, Partitions: budget.Map(ctx, t.Partitions, describe, producersResult)}
	}, refusedProducers)
	if fetching.IsAsked(&req.UnknownTags) {
		fetching.Respond(&resp.UnknownTags, b.reportHistory(ctx, req.Topics))
	}
	return nil
}

type producersOfPartition = kmsg.DescribeProducersResponseTopicPartition

func (b *core) producersOf(topic string, partition int32) producersOfPartition {
	p, err := b.ledByName(topic, partition, -1)
	result := producersResult(partition, err)
	if err == nil {
		for _, known := range p.Log().Producers() {
			describeProducer(protocol.Append(&result.ActiveProducers), known)
		}
	}
	return result
}

// producersResult returns a DescribeProducers result that holds only the partition number and the code and message of err.
func producersResult(partition int32, err error) producersOfPartition {
	return producersOfPartition{Partition: partition, ErrorCode: protocol.Code(err), ErrorMessage: protocol.Message(err)}
}

func refusedProducers(t kmsg.DescribeProducersRequestTopic, err error) kmsg.DescribeProducersResponseTopic {
	topic := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
	for _, partition := range t.Partitions {
		topic.Partitions = append(topic.Partitions, producersResult(partition, err))
	}
	return topic
}

func describeProducer(one *kmsg.DescribeProducersResponseTopicPartitionActiveProducer, known log.ProducerState) {
	one.ProducerID, one.ProducerEpoch = known.ProducerID, int32(known.Epoch)
	one.LastSequence, one.LastTimestamp = known.LastSequence, known.LastTimestamp
	one.CoordinatorEpoch, one.CurrentTxnStartOffset = known.CoordinatorEpoch, known.TxnFirstOffset
}

// Package logread reads the contents of partitions from any broker: whole batches as they are stored in the log
// (batches.go), committed records (records.go), or which of them a broker has sent to its clients (history.go).
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
package logread

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/logfetch"
	"github.com/oncelog/oncelog/protocol/record"
)

// maxFetchBytes limits one response, to the size that Kafka's consumers use per partition. Dozens of readers may run in
// a broker's process.
const maxFetchBytes = 1 << 20

// Ends holds the offsets that the leader reported in the last response, and how far the read got.
type Ends struct {
	LogStart, LastStable, HighWatermark int64
	Read                                int64 // the offset after the last data that was read
}

// Batches calls each for the batches of a partition up to its high watermark, starting with the one that contains
// offset from. A batch is valid only during the call. An error from each stops the read, and is returned together with
// the offsets.
//
// Two empty responses in a row below the high watermark also end the read: compaction has removed the newest batches.
func Batches(
	ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, partition int32, from int64, each func(record.Batch) error,
) (Ends, error) {
	p, err := partitionOf(topic, partition)
	if err != nil {
		return Ends{}, err
	}
	start, err := startOffset(ctx, client, topic.Topic, partition)
	if err != nil {
		return Ends{}, fmt.Errorf("find the start of %s-%d: %w", topic.Topic, partition, err)
	}
	empty := false
	for next := max(from, start); ; {
		response, err := fetch(ctx, client, topic.ID, &p, next, logfetch.ReadUncommitted)
		if err != nil {
			return Ends{}, err
		}
		for raw := response.RecordBatches; len(raw) > 0; {
			batch, err := record.Peek(raw)
			if err != nil {
				break // the last batch of a response may be truncated
			}
			if err := each(batch); err != nil {
				return Ends{response.LogStartOffset, response.LastStableOffset, response.HighWatermark, next}, err
			}
			next, raw = batch.NextOffset(), raw[batch.Size():]
		}
		if next >= response.HighWatermark {
			return Ends{response.LogStartOffset, response.LastStableOffset, response.HighWatermark, next}, nil
		}
		if len(response.RecordBatches) == 0 && empty {
			return Ends{response.LogStartOffset, response.LastStableOffset, response.HighWatermark, response.HighWatermark}, nil
		}
		empty = len(response.RecordBatches) == 0
	}
}

// startOffset returns the log start offset of a partition. It requests only that partition, so that it does not depend
// on the leaders of the others.
func startOffset(ctx context.Context, client *kgo.Client, topic string, partition int32) (int64, error) {
	request, earliest := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	earliest.Partition, earliest.Timestamp = partition, -2
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{earliest}}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return 0, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return 0, errors.New("the response does not have exactly this partition")
	}
	found := response.Topics[0].Partitions[0]
	return found.Offset, kerr.ErrorForCode(found.ErrorCode)
}

func partitionOf(topic kadm.TopicDetail, partition int32) (kadm.PartitionDetail, error) {
	p, ok := topic.Partitions[partition]
	switch {
	case topic.Err != nil:
		return p, fmt.Errorf("%s: %w", topic.Topic, topic.Err)
	case !ok:
		return p, fmt.Errorf("%s has no partition %d", topic.Topic, partition)
	}
	return p, nil
}

// fetch fetches the partition p from its leader, starting at offset. It retries if a quota has made the response empty,
// or if the same leader has a newer epoch, which it stores in p.
func fetch(
	ctx context.Context, client *kgo.Client, id kadm.TopicID, p *kadm.PartitionDetail, offset int64, isolation int8,
) (*kmsg.FetchResponseTopicPartition, error) {
	for {
		response, err := fetchOnce(ctx, client, id, p, offset, isolation)
		if err != nil {
			return nil, err
		}
		found := &response.Topics[0].Partitions[0]
		err = kerr.ErrorForCode(found.ErrorCode)
		if errors.Is(err, kerr.FencedLeaderEpoch) {
			if err = updateEpoch(ctx, client, p); err == nil {
				continue
			}
		}
		if err != nil {
			return nil, fmt.Errorf("fetch %s-%d at %d: %w", p.Topic, p.Partition, offset, err)
		}
		if len(found.RecordBatches) > 0 || response.ThrottleMillis == 0 {
			return found, nil
		}
	}
}

// updateEpoch requests metadata from the leader of p, and raises the leader epoch of p if that broker has been elected
// again. Otherwise it returns NOT_LEADER_OR_FOLLOWER.
func updateEpoch(ctx context.Context, client *kgo.Client, p *kadm.PartitionDetail) error {
	request, topic := kmsg.NewPtrMetadataRequest(), kmsg.NewMetadataRequestTopic()
	topic.Topic = &p.Topic
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, client.Broker(int(p.Leader)))
	if err != nil {
		return err
	}
	for _, t := range response.Topics {
		for _, now := range t.Partitions {
			if now.Partition == p.Partition && now.Leader == p.Leader && now.LeaderEpoch > p.LeaderEpoch {
				p.LeaderEpoch = now.LeaderEpoch
				return nil
			}
		}
	}
	return kerr.NotLeaderForPartition
}

func fetchOnce(
	ctx context.Context, client *kgo.Client, id kadm.TopicID, p *kadm.PartitionDetail, offset int64, isolation int8,
) (*kmsg.FetchResponse, error) {
	request := logfetch.NewRequest(isolation, maxFetchBytes)
	logfetch.Add(request, p.Topic, id, p.Partition, p.LeaderEpoch, offset, maxFetchBytes)
	reply, err := client.Broker(int(p.Leader)).RetriableRequest(ctx, request)
	if err != nil {
		// The client's own error for a broker that is gone has no type that callers could recognize as retriable.
		if brokers, failure := kadm.NewClient(client).ListBrokers(ctx); failure == nil && !slices.Contains(brokers.NodeIDs(), p.Leader) {
			return nil, fmt.Errorf("fetch %s-%d: %w", p.Topic, p.Partition, kerr.LeaderNotAvailable)
		}
		return nil, err
	}
	response := reply.(*kmsg.FetchResponse)
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("the leader's response has %d topics instead of 1", len(response.Topics))
	}
	return response, nil
}

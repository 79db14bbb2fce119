// Package readtest lets tests read whole topics. It reads to the end offsets, and not for a time: a consumer may fetch
// one partition before it has the offset of another, and the other then waits as long as that fetch does.
package readtest

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ToEnd returns the records that a consumer with the given isolation level gets from the topics now, sorted by topic,
// partition and offset. It fails the test if it cannot read a partition to its end.
func ToEnd(t testing.TB, client *kgo.Client, level kgo.IsolationLevel, topics ...string) (records []*kgo.Record) {
	t.Helper()
	ctx, admin := t.Context(), kadm.NewClient(client)
	listEnds := admin.ListEndOffsets
	if level == kgo.ReadCommitted() {
		listEnds = admin.ListCommittedOffsets
	}
	starts, startsErr := admin.ListStartOffsets(ctx, topics...)
	ends, endsErr := listEnds(ctx, topics...)
	details, detailsErr := admin.ListTopics(ctx, topics...)
	if err := errors.Join(startsErr, starts.Error(), endsErr, ends.Error(), detailsErr, details.Error()); err != nil {
		t.Fatalf("list the offsets of %v: %v", topics, err)
	}
	for _, topic := range details.Sorted() {
		for _, p := range topic.Partitions.Sorted() {
			start, end := starts[topic.Topic][p.Partition].Offset, ends[topic.Topic][p.Partition].Offset
			got, err := partition{client.Broker(int(p.Leader)), topic, p.Partition, level}.read(ctx, start, end)
			if err != nil {
				t.Fatalf("read %s-%d to offset %d: %v", topic.Topic, p.Partition, end, err)
			}
			records = append(records, got...)
		}
	}
	return records
}

type partition struct {
	leader *kgo.Broker
	topic  kadm.TopicDetail
	number int32
	level  kgo.IsolationLevel
}

// read sends its own Fetch requests, because a consumer does not show that it has passed aborted or compacted records.
func (p partition) read(ctx context.Context, from, end int64) (records []*kgo.Record, err error) {
	for from < end {
		got, next, err := p.fetch(ctx, from)
		if err != nil {
			return nil, fmt.Errorf("at offset %d: %w", from, err)
		}
		if next <= from {
			return nil, fmt.Errorf("the leader returns nothing at offset %d", from)
		}
		records, from = append(records, got...), next
	}
	return records, nil
}

func (p partition) fetch(ctx context.Context, offset int64) (records []*kgo.Record, next int64, err error) {
	request, one := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	one.Partition, one.FetchOffset, one.PartitionMaxBytes = p.number, offset, 1<<20
	request.Topics = []kmsg.FetchRequestTopic{{Topic: p.topic.Topic, TopicID: p.topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{one}}}
	if p.level == kgo.ReadCommitted() {
		request.IsolationLevel = 1
	}
	response, err := request.RequestWith(ctx, p.leader)
	if err != nil {
		return nil, 0, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return nil, 0, fmt.Errorf("the response lacks the partition, and has the error code %d", response.ErrorCode)
	}
	options := kgo.ProcessFetchPartitionOpts{Topic: p.topic.Topic, Partition: p.number, Offset: offset, IsolationLevel: p.level}
	fetched, next := kgo.ProcessFetchPartition(options, &response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	return fetched.Records, next, fetched.Err
}

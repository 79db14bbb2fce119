package admin

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/protocol"
)

// A PartitionRow is one partition as topic describe shows it. A number that is not known is -1.
type PartitionRow struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Epoch     int32   `json:"leader_epoch"`
	Replicas  []int32 `json:"replicas"`
	InSync    []int32 `json:"isr"`
	Start     int64   `json:"log_start_offset"`
	Stable    int64   `json:"last_stable_offset"`
	End       int64   `json:"high_watermark"`
}

func topicDescribe(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "describe TOPIC...", Short: "Show partitions, leaders and offsets",
		Long: `Show partitions, leaders and offsets. A dash means that a value is not known. If a
partition has no leader, the command shows the others, and exits with 4.`,
		RunE: a.ReadPartly(func(ctx context.Context, client *kgo.Client, names []string) (func() error, error) {
			topics, err := a.AdminOf(client).ListTopicsWithInternal(ctx, names...)
			if err != nil {
				return nil, err
			}
			for _, topic := range topics.Sorted() {
				if err := cli.TopicError("describe", topic.Topic, topic.Err, ""); err != nil {
					return nil, err
				}
			}
			rows, err := describePartitions(ctx, client, topics)
			return func() error { return printPartitions(a, rows) }, err
		}),
	}
}

func printPartitions(a *cli.App, rows []*PartitionRow) error {
	found := cli.NewListing("TOPIC", "PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "START", "STABLE", "HIGH WATERMARK")
	for _, p := range rows {
		found.Add(p, p.Topic, p.Partition, orDash(p.Leader), orDash(p.Epoch), p.Replicas, p.InSync,
			orDash(p.Start), orDash(p.Stable), orDash(p.End))
	}
	return a.PrintListing(found)
}

// describePartitions returns a row for each partition, and an error if a leader is missing or does not respond. It
// queries the leaders concurrently, so that one that hangs does not hide the others.
func describePartitions(ctx context.Context, client *kgo.Client, topics kadm.TopicDetails) (rows []*PartitionRow, err error) {
	byLeader := map[int32][]*PartitionRow{}
	for _, topic := range topics.Sorted() {
		for _, p := range topic.Partitions.Sorted() {
			row := &PartitionRow{p.Topic, p.Partition, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR, -1, -1, -1}
			if rows = append(rows, row); p.Leader >= 0 {
				byLeader[p.Leader] = append(byLeader[p.Leader], row)
			}
		}
	}
	var queries sync.WaitGroup
	failures := make(chan error, len(byLeader))
	for leader, led := range byLeader {
		queries.Go(func() {
			if err := addOffsets(ctx, client.Broker(int(leader)), led); err != nil {
				failures <- fmt.Errorf("broker %d: %w", leader, err)
			}
		})
	}
	queries.Wait()
	close(failures)
	if err := cmp.Or(leaders.Missing(topics, topics.Names()...), <-failures); err != nil {
		return rows, fmt.Errorf("some offsets are not known: %w", err)
	}
	return rows, nil
}

// addOffsets sets the offsets of rows, which are sorted by topic, from their leader. The order of its requests keeps
// them ascending while the logs grow.
func addOffsets(ctx context.Context, leader kmsg.Requestor, rows []*PartitionRow) (failed error) {
	const earliest, latest, readUncommitted, readCommitted = -2, -1, 0, 1
	byName := map[partitionName]*PartitionRow{}
	for _, row := range rows {
		byName[partitionName{row.Topic, row.Partition}] = row
	}
	for _, want := range []struct {
		timestamp int64
		isolation int8
		set       func(*PartitionRow, int64)
	}{
		{earliest, readUncommitted, func(r *PartitionRow, offset int64) { r.Start = offset }},
		{latest, readCommitted, func(r *PartitionRow, offset int64) { r.Stable = offset }},
		{latest, readUncommitted, func(r *PartitionRow, offset int64) { r.End = offset }},
	} {
		response, err := offsetsRequest(rows, want.timestamp, want.isolation).RequestWith(ctx, leader)
		if err != nil {
			return err
		}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				err := kerr.ErrorForCode(p.ErrorCode)
				if row := byName[partitionName{t.Topic, p.Partition}]; row != nil && err == nil {
					want.set(row, p.Offset)
				} else if err != nil && failed == nil {
					failed = fmt.Errorf("%s-%d: %w", t.Topic, p.Partition, offsetError(err))
				}
			}
		}
	}
	return failed
}

// offsetError returns the error that the command reports for an error code of one partition.
func offsetError(err error) error {
	if err == kerr.UnknownTopicOrPartition { // the leader has not learned of a new partition yet
		return kerr.NotLeaderForPartition
	}
	return err
}

func offsetsRequest(rows []*PartitionRow, timestamp int64, isolation int8) *kmsg.ListOffsetsRequest {
	request := kmsg.NewPtrListOffsetsRequest()
	request.IsolationLevel, request.TimeoutMillis = isolation, 0 // that timeout is for remote storage, and prolongs the client's
	for i, row := range rows {
		if i == 0 || row.Topic != rows[i-1].Topic {
			protocol.Append(&request.Topics).Topic = row.Topic
		}
		p := protocol.Append(&request.Topics[len(request.Topics)-1].Partitions)
		p.Partition, p.Timestamp = row.Partition, timestamp
	}
	return request
}

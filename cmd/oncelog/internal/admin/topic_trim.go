package admin

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func topicTrim(a *cli.App) *cobra.Command {
	var partition int32
	var before int64
	cmd := &cobra.Command{
		Use: "trim TOPIC", Short: "Delete the records of a partition before an offset",
		Example: "  oncelog topic trim orders -p 2 --before 100",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("before") {
				return cli.Usage("--before is missing; write --before OFFSET, or --before -1 to delete all records of the partition")
			}
			return a.Admin(cmd.Context(), func(ctx context.Context, admin *kadm.Client) error {
				if !cmd.Flags().Changed("partition") {
					if err := a.Retry(ctx, func() error { return checkOnePartition(ctx, admin, args[0]) }); err != nil {
						return err
					}
				}
				return trim(ctx, a, admin, kadm.Offset{Topic: args[0], Partition: partition, At: before})
			}, cli.ForChanges())
		},
	}
	cmd.Flags().Int32VarP(&partition, "partition", "p", 0, "the partition (required if the topic has several)")
	cmd.Flags().Int64Var(&before, "before", 0, "the new log start offset; -1 for the high watermark (required)")
	return cmd
}

// checkOnePartition returns an error that asks for -p unless the topic has only one partition.
func checkOnePartition(ctx context.Context, admin *kadm.Client, topic string) error {
	topics, err := admin.ListTopicsWithInternal(ctx, topic)
	if err != nil {
		return err
	}
	found, ok := topics[topic]
	if !ok {
		found.Err = errNoResult
	}
	if found.Err == nil && len(found.Partitions) > 1 {
		return cli.Usage("-p is missing: topic %s has the partitions 0-%d; run the command for each one that you want to trim",
			topic, len(found.Partitions)-1)
	}
	return cli.TopicError("trim", topic, found.Err, "")
}

// trim deletes the records of a partition before an offset, and prints its new start.
func trim(ctx context.Context, a *cli.App, admin *kadm.Client, before kadm.Offset) error {
	var to kadm.Offsets
	to.Add(before)
	results, err := admin.DeleteRecords(ctx, to)
	if err != nil {
		return err
	}
	result, ok := results.Lookup(before.Topic, before.Partition)
	if !ok {
		result.Err = errNoResult
	}
	if result.Err != nil {
		return cli.Failed(cli.ExitFailed, "trim %s-%d: %w", before.Topic, before.Partition, result.Err)
	}
	return a.Print(map[string]any{"topic": before.Topic, "partition": before.Partition, "log_start_offset": result.LowWatermark},
		[]string{"TOPIC", "PARTITION", "START"}, [][]string{cli.Cells(before.Topic, before.Partition, result.LowWatermark)})
}

package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"sort"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func (a *app) topicCommand() *cobra.Command {
	return a.commandGroup(&cobra.Command{Use: "topic", Short: "List, create, describe, change and delete topics"},
		a.topicList(), a.topicCreate(), a.topicDescribe(), a.topicDelete(), a.topicConfig(), a.topicAddPartitions(), a.topicTrim())
}

// A topicRow is one topic as topic list shows it.
type topicRow struct {
	Topic      string `json:"topic"`
	ID         string `json:"topic_id"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replication_factor"`
	Internal   bool   `json:"internal"`
}

// idText formats a topic id as Kafka's tools show it, in URL-safe base64.
func idText(id kadm.TopicID) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

func (a *app) topicList() *cobra.Command {
	var internal bool
	cmd := &cobra.Command{
		Use: "list", Short: "List topics",
		RunE: a.readWithAdmin(func(ctx context.Context, admin *kadm.Client, _ []string) error {
			list := admin.ListTopics
			if internal {
				list = admin.ListTopicsWithInternal
			}
			topics, err := list(ctx)
			if err != nil {
				return err
			}
			found := newListing("TOPIC", "PARTITIONS", "REPLICAS", "TOPIC ID")
			for _, t := range topics.Sorted() {
				row := topicRow{t.Topic, idText(t.ID), len(t.Partitions), t.Partitions.NumReplicas(), t.IsInternal}
				found.add(row, row.Topic, row.Partitions, row.Replicas, row.ID)
			}
			return a.printListing(found)
		}),
	}
	cmd.Flags().BoolVar(&internal, "internal", false, "internal topics too")
	return cmd
}

// configPairs parses name=value arguments into the map that the admin client takes.
func configPairs(pairs []string) (map[string]*string, error) {
	configs := make(map[string]*string, len(pairs))
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, usage("a setting must be name=value, not %q", pair)
		}
		configs[name] = &value
	}
	return configs, nil
}

func (a *app) topicCreate() *cobra.Command {
	var partitions int32
	var replicas int16
	var config []string
	var ifNotExists bool
	cmd := &cobra.Command{
		Use: "create TOPIC...", Short: "Create topics",
		RunE: func(cmd *cobra.Command, topics []string) error {
			configs, err := configPairs(config)
			if err != nil {
				return err
			}
			return a.admin(cmd.Context(), func(ctx context.Context, admin *kadm.Client) error {
				results, err := admin.CreateTopics(ctx, partitions, replicas, configs, topics...)
				if err != nil {
					return err
				}
				found := newListing("TOPIC", "PARTITIONS", "REPLICAS", "TOPIC ID")
				for _, t := range results.Sorted() {
					if ifNotExists && errors.Is(t.Err, kerr.TopicAlreadyExists) {
						continue
					}
					if err := topicError("create", t.Topic, t.Err, t.ErrMessage); err != nil {
						return err
					}
					found.add(topicRow{Topic: t.Topic, ID: idText(t.ID), Partitions: int(t.NumPartitions), Replicas: int(t.ReplicationFactor)},
						t.Topic, t.NumPartitions, t.ReplicationFactor, idText(t.ID))
				}
				return a.printListing(found)
			})
		},
	}
	cmd.Flags().Int32VarP(&partitions, "partitions", "p", -1, "number of partitions, -1 for the broker's default")
	cmd.Flags().Int16VarP(&replicas, "replicas", "r", -1, "replication factor, -1 for the broker's default")
	cmd.Flags().StringArrayVarP(&config, "config", "c", nil, "a topic config, name=value (repeat)")
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "leave a topic that already exists as it is, instead of failing")
	return cmd
}

// topicError converts a broker's error for an operation (what) on a topic into an exit error that includes the broker's
// message. It returns nil if err is nil.
func topicError(what, topic string, err error, message string) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return failed(exitFailed, "topic %s does not exist; see oncelog topic list", topic)
	}
	return failed(exitFailed, "%s %s: %w%s", what, topic, err, because(err, message))
}

// because returns the broker's message in parentheses, for appending to err. It returns "" if the message is empty or
// err already ends with it.
func because(err error, message string) string {
	if message == "" || strings.HasSuffix(err.Error(), message) {
		return ""
	}
	return " (" + message + ")"
}

// A partitionRow is one partition as topic describe shows it.
type partitionRow struct {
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

func (a *app) topicDescribe() *cobra.Command {
	return &cobra.Command{
		Use: "describe TOPIC...", Short: "Show partitions, leaders and offsets",
		RunE: a.readWithAdmin(func(ctx context.Context, admin *kadm.Client, names []string) error {
			described, err := describePartitions(ctx, admin, names)
			if err != nil {
				return err
			}
			found := newListing("TOPIC", "PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "START", "STABLE", "HIGH WATERMARK")
			for _, p := range described {
				found.add(p, p.Topic, p.Partition, p.Leader, p.Epoch, p.Replicas, p.InSync, p.Start, p.Stable, p.End)
			}
			return a.printListing(found)
		}),
	}
}

func describePartitions(ctx context.Context, admin *kadm.Client, names []string) ([]partitionRow, error) {
	topics, err := admin.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, err
	}
	for _, topic := range topics.Sorted() {
		if err := topicError("describe", topic.Topic, topic.Err, ""); err != nil {
			return nil, err
		}
	}
	start, err := admin.ListStartOffsets(ctx, names...)
	if err != nil {
		return nil, err
	}
	stable, err := admin.ListCommittedOffsets(ctx, names...)
	if err != nil {
		return nil, err
	}
	end, err := admin.ListEndOffsets(ctx, names...)
	if err != nil {
		return nil, err
	}
	rows := []partitionRow{}
	for _, topic := range topics.Sorted() {
		for _, p := range topic.Partitions.Sorted() {
			row := partitionRow{Topic: p.Topic, Partition: p.Partition, Leader: p.Leader, Epoch: p.LeaderEpoch, Replicas: p.Replicas, InSync: p.ISR}
			row.Start, row.Stable, row.End = offsetOf(start, p), offsetOf(stable, p), offsetOf(end, p)
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// offsetOf returns the listed offset of a partition, or -1 if it is missing or has an error.
func offsetOf(listed kadm.ListedOffsets, p kadm.PartitionDetail) int64 {
	o, ok := listed.Lookup(p.Topic, p.Partition)
	if !ok || o.Err != nil {
		return -1
	}
	return o.Offset
}

func (a *app) topicDelete() *cobra.Command {
	return &cobra.Command{
		Use: "delete TOPIC...", Short: "Delete topics and their records",
		RunE: a.runWithAdmin(func(ctx context.Context, admin *kadm.Client, topics []string) error {
			results, err := admin.DeleteTopics(ctx, topics...)
			if err != nil {
				return err
			}
			return a.deleteEach(topics, func(topic string) error {
				t := results[topic]
				return topicError("delete", topic, t.Err, t.ErrMessage)
			})
		}),
	}
}

// deleteEach calls remove for each name, prints the names that were deleted, and returns the joined errors of the others.
func (a *app) deleteEach(names []string, remove func(name string) error) error {
	var deleted []string
	var problems []error
	for _, name := range names {
		if err := remove(name); err != nil {
			problems = append(problems, err)
		} else {
			deleted = append(deleted, name)
		}
	}
	if len(deleted) > 0 {
		problems = append(problems, a.print(deleted, []string{"DELETED"}, column(deleted)))
	}
	return errors.Join(problems...)
}

// column returns the values as the rows of a one-column table.
func column(values []string) [][]string {
	rows := make([][]string, len(values))
	for i, v := range values {
		rows[i] = []string{v}
	}
	return rows
}

// A configRow is one setting and where its value comes from.
type configRow struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Source string `json:"source"`
}

func (a *app) topicConfig() *cobra.Command {
	var set, unset []string
	cmd := &cobra.Command{
		Use: "config TOPIC", Short: "Show or change a topic's configuration",
		RunE: a.runWithAdmin(func(ctx context.Context, admin *kadm.Client, args []string) error {
			if err := alterTopic(ctx, admin, args[0], set, unset); err != nil {
				return err
			}
			return a.retry(ctx, func() error { return a.showTopicConfig(ctx, admin, args[0]) })
		}),
	}
	cmd.Flags().StringArrayVar(&set, "set", nil, "set name=value (repeat)")
	cmd.Flags().StringArrayVar(&unset, "unset", nil, "go back to the default of this name (repeat)")
	return cmd
}

func alterTopic(ctx context.Context, admin *kadm.Client, topic string, set, unset []string) error {
	pairs, err := configPairs(set)
	if err != nil {
		return err
	}
	var changes []kadm.AlterConfig
	for name, value := range pairs {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: value})
	}
	for _, name := range unset {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	if len(changes) == 0 {
		return nil
	}
	results, err := admin.AlterTopicConfigs(ctx, changes, topic)
	if err != nil {
		return err
	}
	for _, result := range results {
		if err := topicError("change", result.Name, result.Err, result.ErrMessage); err != nil {
			return err
		}
	}
	return nil
}

func (a *app) showTopicConfig(ctx context.Context, admin *kadm.Client, topic string) error {
	resources, err := admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return err
	}
	found := newListing("NAME", "VALUE", "SOURCE")
	for _, r := range resources {
		if err := topicError("describe", topic, r.Err, r.ErrMessage); err != nil {
			return err
		}
		sort.Slice(r.Configs, func(i, j int) bool { return r.Configs[i].Key < r.Configs[j].Key })
		for _, c := range r.Configs {
			found.add(configRow{c.Key, c.MaybeValue(), c.Source.String()}, c.Key, c.MaybeValue(), c.Source)
		}
	}
	return a.printListing(found)
}

func (a *app) topicAddPartitions() *cobra.Command {
	var to int
	cmd := &cobra.Command{
		Use: "add-partitions TOPIC", Short: "Raise the number of partitions",
		RunE: a.runWithAdmin(func(ctx context.Context, admin *kadm.Client, args []string) error {
			results, err := admin.UpdatePartitions(ctx, to, args[0])
			if err != nil {
				return err
			}
			for _, t := range results {
				if err := topicError("add partitions to", t.Topic, t.Err, t.ErrMessage); err != nil {
					return err
				}
			}
			return a.print(map[string]any{"topic": args[0], "partitions": to}, []string{"TOPIC", "PARTITIONS"}, [][]string{text(args[0], to)})
		}),
	}
	cmd.Flags().IntVar(&to, "to", 0, "the new number of partitions")
	if err := cmd.MarkFlagRequired("to"); err != nil {
		panic(err)
	}
	return cmd
}

func (a *app) topicTrim() *cobra.Command {
	var partition int32
	var before int64
	cmd := &cobra.Command{
		Use: "trim TOPIC", Short: "Delete the records before an offset",
		RunE: a.runWithAdmin(func(ctx context.Context, admin *kadm.Client, args []string) error {
			var to kadm.Offsets
			to.Add(kadm.Offset{Topic: args[0], Partition: partition, At: before})
			results, err := admin.DeleteRecords(ctx, to)
			if err != nil {
				return err
			}
			result, _ := results.Lookup(args[0], partition)
			if result.Err != nil {
				return failed(exitFailed, "trim %s-%d: %w", args[0], partition, result.Err)
			}
			return a.print(map[string]any{"topic": args[0], "partition": partition, "log_start_offset": result.LowWatermark},
				[]string{"TOPIC", "PARTITION", "START"}, [][]string{text(args[0], partition, result.LowWatermark)})
		}),
	}
	trim := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("before") {
			question := fmt.Sprintf("Without --before, this deletes all records of %s-%d. Delete them?", args[0], partition)
			if err := a.confirm(cmd.Context(), question); err != nil {
				return err
			}
		}
		return trim(cmd, args)
	}
	cmd.Flags().Int32VarP(&partition, "partition", "p", 0, "the partition")
	cmd.Flags().Int64Var(&before, "before", -1,
		"the new log start offset; -1 for the high watermark. On a terminal, the command asks if it is missing")
	return cmd
}

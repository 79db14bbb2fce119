package admin

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// TopicCommand returns the command "oncelog topic".
func TopicCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "topic", Aliases: []string{"topics"}, Short: "List, create, describe, change and delete topics"}
	return a.CommandGroup(cmd,
		topicList(a), topicCreate(a), topicDescribe(a), topicDelete(a), topicConfig(a), topicAddPartitions(a), topicTrim(a))
}

// A topicRow is one topic as topic list shows it.
type topicRow struct {
	Topic      string `json:"topic"`
	ID         string `json:"topic_id"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replication_factor"`
	Internal   bool   `json:"internal"`
}

func topicList(a *cli.App) *cobra.Command {
	var internal bool
	cmd := &cobra.Command{
		Use: "list", Short: "List topics",
		RunE: a.ReadWithAdmin(func(ctx context.Context, admin *kadm.Client, _ []string) error {
			list := admin.ListTopics
			if internal {
				list = admin.ListTopicsWithInternal
			}
			topics, err := list(ctx)
			if err != nil {
				return err
			}
			found := cli.NewListing("TOPIC", "PARTITIONS", "REPLICAS", "TOPIC ID")
			for _, t := range topics.Sorted() {
				if t.Err != nil {
					return fmt.Errorf("topic %s: %w", t.Topic, t.Err)
				}
				row := topicRow{t.Topic, cli.TopicIDText(t.ID), len(t.Partitions), t.Partitions.NumReplicas(), t.IsInternal}
				found.Add(row, row.Topic, row.Partitions, row.Replicas, row.ID)
			}
			return a.PrintListing(found)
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
			return nil, cli.Usage("a setting must be name=value, not %q", pair)
		}
		configs[name] = &value
	}
	return configs, nil
}

func topicCreate(a *cli.App) *cobra.Command {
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
			return a.Connected(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				results, err := createTopics(ctx, a, client, partitions, replicas, configs, topics)
				if err != nil {
					return err
				}
				fmt.Fprint(a.Err, twoReplicasWarning(ctx, client, results))
				found := cli.NewListing("TOPIC", "PARTITIONS", "REPLICAS", "TOPIC ID")
				for _, t := range results.Sorted() {
					if ifNotExists && errors.Is(t.Err, kerr.TopicAlreadyExists) {
						continue
					}
					if err := cli.TopicError("create", t.Topic, t.Err, t.ErrMessage); err != nil {
						return err
					}
					found.Add(topicRow{Topic: t.Topic, ID: cli.TopicIDText(t.ID), Partitions: int(t.NumPartitions), Replicas: int(t.ReplicationFactor)},
						t.Topic, t.NumPartitions, t.ReplicationFactor, cli.TopicIDText(t.ID))
				}
				return a.PrintListing(found)
			}, cli.ForChanges())
		},
	}
	cmd.Flags().Int32VarP(&partitions, "partitions", "p", -1, "number of partitions, -1 for the broker's default")
	cmd.Flags().Int16VarP(&replicas, "replicas", "r", -1, "replication factor, -1 for the broker's default")
	cmd.Flags().StringArrayVarP(&config, "config", "c", nil, "a topic config, name=value (repeat)")
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "leave a topic that already exists as it is, instead of failing")
	return cmd
}

func topicDelete(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "delete TOPIC...", Short: "Delete topics and their records",
		RunE: a.RunWithClient(func(ctx context.Context, client *kgo.Client, topics []string) error {
			results, err := deleteTopics(ctx, a, client, topics)
			if err != nil {
				return err
			}
			return deleteEach(a, topics, func(topic string) error {
				t, ok := results[topic]
				if !ok {
					t.Err = errNoResult
				}
				return cli.TopicError("delete", topic, t.Err, t.ErrMessage)
			})
		}, cli.ForChanges()),
	}
}

// deleteEach calls remove for each name, prints the names that were deleted, and returns the joined errors of the others.
func deleteEach(a *cli.App, names []string, remove func(name string) error) error {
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
		problems = append(problems, a.Print(deleted, []string{"DELETED"}, column(deleted)))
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

func topicConfig(a *cli.App) *cobra.Command {
	var set, unset []string
	cmd := &cobra.Command{
		Use: "config TOPIC", Short: "Show or change a topic's configuration",
		RunE: a.RunWithAdmin(func(ctx context.Context, admin *kadm.Client, args []string) error {
			if err := alterTopic(ctx, admin, args[0], set, unset); err != nil {
				return err
			}
			return a.Retry(ctx, func() error { return showTopicConfig(ctx, a, admin, args[0]) })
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
		if err := cli.TopicError("change", result.Name, result.Err, result.ErrMessage); err != nil {
			return err
		}
	}
	return nil
}

func showTopicConfig(ctx context.Context, a *cli.App, admin *kadm.Client, topic string) error {
	resources, err := admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return err
	}
	found := cli.NewListing("NAME", "VALUE", "SOURCE")
	for _, r := range resources {
		if err := cli.TopicError("describe", topic, r.Err, r.ErrMessage); err != nil {
			return err
		}
		sort.Slice(r.Configs, func(i, j int) bool { return r.Configs[i].Key < r.Configs[j].Key })
		for _, c := range r.Configs {
			found.Add(configRow{c.Key, c.MaybeValue(), c.Source.String()}, c.Key, c.MaybeValue(), c.Source)
		}
	}
	return a.PrintListing(found)
}

func topicAddPartitions(a *cli.App) *cobra.Command {
	var to int
	cmd := &cobra.Command{
		Use: "add-partitions TOPIC", Short: "Raise the number of partitions",
		RunE: a.RunWithClient(func(ctx context.Context, client *kgo.Client, args []string) error {
			if err := addPartitions(ctx, a, client, args[0], to); err != nil {
				return err
			}
			return a.Print(map[string]any{"topic": args[0], "partitions": to}, []string{"TOPIC", "PARTITIONS"}, [][]string{cli.Cells(args[0], to)})
		}, cli.ForChanges()),
	}
	cmd.Flags().IntVar(&to, "to", 0, "the new number of partitions")
	if err := cmd.MarkFlagRequired("to"); err != nil {
		panic(err)
	}
	return cmd
}

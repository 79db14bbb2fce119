package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/cmd/oncelog/explain"
)

// A hangingRow is a transaction that will not end by itself.
type hangingRow struct {
	explain.OpenTransaction
	Why string `json:"why"`
}

func (a *app) txnFindHanging() *cobra.Command {
	var longest time.Duration
	cmd := &cobra.Command{
		Use:   "find-hanging [TOPIC|TOPIC:PARTITION]...",
		Short: "Find transactions that block readers forever",
		Long: `Find transactions that block read_committed consumers forever: no coordinator
has them, or they are open for longer than the cluster allows. Without arguments, the
command searches all partitions. It works with any broker.`,
		Example: "  oncelog txn find-hanging\n  oncelog txn find-hanging orders payments:3 -b kafka:9092",
		RunE: a.readWithAdmin(func(ctx context.Context, admin *kadm.Client, args []string) error {
			return a.findHanging(ctx, admin, args, longest)
		}),
	}
	cmd.Flags().DurationVar(&longest, "max-transaction-timeout", 0, "how long a transaction may be open; 0: ask the broker for transaction.max.timeout.ms")
	return cmd
}

func (a *app) findHanging(ctx context.Context, admin *kadm.Client, args []string, longest time.Duration) error {
	on, err := namedPartitions(ctx, admin, args)
	if err != nil {
		return err
	}
	if longest == 0 {
		if longest, err = brokerDuration(ctx, admin, "transaction.max.timeout.ms"); err != nil {
			return fmt.Errorf("%w; set --max-transaction-timeout", err)
		}
	}
	open, err := explain.OpenTransactions(ctx, admin, on)
	if err != nil {
		return err
	}
	found := []hangingRow{}
	var rows [][]string
	for _, t := range open {
		if why := t.Hangs(time.Now(), longest); why != "" {
			found = append(found, hangingRow{t, why})
			rows = append(rows, text(t.Topic, t.Partition, t.ProducerID, t.ProducerEpoch, t.FirstOffset, t.LastWrite.Format(time.RFC3339), why))
		}
	}
	if err := a.print(found, []string{"TOPIC", "PARTITION", "PRODUCER ID", "EPOCH", "FIRST OFFSET", "LAST WRITE", "WHY"}, rows); err != nil {
		return err
	}
	fmt.Fprintf(a.err, "%d of %d open transactions hang\n", len(found), len(open))
	if len(found) > 0 {
		t := found[0]
		fmt.Fprintf(a.err, "  end one with: oncelog txn abort %s:%d --start-offset %d\n", t.Topic, t.Partition, t.FirstOffset)
	}
	return nil
}

// namedPartitions returns the partitions that the arguments name as TOPIC or TOPIC:PARTITION. Without arguments, it
// returns all partitions, including internal ones, because transactions also write offsets.
func namedPartitions(ctx context.Context, admin *kadm.Client, args []string) (kadm.TopicsSet, error) {
	var set kadm.TopicsSet
	var whole []string
	for _, arg := range args {
		if topic, partition, err := topicPartition(arg); err == nil {
			set.Add(topic, partition)
		} else {
			whole = append(whole, arg)
		}
	}
	if len(args) > 0 && len(whole) == 0 {
		return set, nil
	}
	topics, err := admin.ListTopicsWithInternal(ctx, whole...)
	if err != nil {
		return nil, err
	}
	for _, t := range topics.Sorted() {
		if err := topicError("describe", t.Topic, t.Err, ""); err != nil {
			return nil, err
		}
		set.Add(t.Topic, t.Partitions.Numbers()...)
	}
	return set, nil
}

// brokerDuration returns the named setting of the first listed broker, interpreted as milliseconds.
func brokerDuration(ctx context.Context, admin *kadm.Client, name string) (time.Duration, error) {
	value, err := brokerSetting(ctx, admin, name)
	if err != nil {
		return 0, err
	}
	ms, err := strconv.ParseInt(value, 10, 64)
	return time.Duration(ms) * time.Millisecond, err
}

// brokerSetting returns the value of the named setting on the first broker that the cluster lists.
func brokerSetting(ctx context.Context, admin *kadm.Client, name string) (string, error) {
	brokers, err := admin.ListBrokers(ctx)
	if err != nil {
		return "", fmt.Errorf("read the setting %s: %w", name, err)
	}
	if len(brokers) == 0 {
		return "", fmt.Errorf("read the setting %s: the cluster lists no broker", name)
	}
	all, err := admin.DescribeBrokerConfigs(ctx, brokers[0].NodeID)
	if err != nil {
		return "", err
	}
	for _, broker := range all {
		for _, c := range broker.Configs {
			if c.Key == name && c.Value != nil {
				return *c.Value, nil
			}
		}
	}
	return "", fmt.Errorf("broker %d does not report the setting %s", brokers[0].NodeID, name)
}

package admin

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/testkit/explain"
)

// A hangingRow is a transaction that will not end by itself.
type hangingRow struct {
	explain.OpenTransaction
	Why string `json:"why"`
}

func txnFindHanging(a *cli.App) *cobra.Command {
	var longest time.Duration
	cmd := &cobra.Command{
		Use:   "find-hanging [TOPIC|TOPIC:PARTITION]...",
		Short: "Find transactions that block readers forever",
		Long: `Find transactions that block read_committed consumers forever: no coordinator
has them, or they are open for longer than the cluster allows. Without arguments, the
command searches all partitions. It works with any broker.

Exit code 1: a transaction hangs. Exit code 4: not all transactions were checked.`,
		Example: "  oncelog txn find-hanging\n  oncelog txn find-hanging orders payments:3 -b kafka:9092",
		RunE: a.ReadPartly(func(ctx context.Context, client *kgo.Client, args []string) (func() error, error) {
			return findHanging(ctx, a, a.AdminOf(client), args, longest)
		}),
	}
	cmd.Flags().DurationVar(&longest, "max-transaction-timeout", 0, "how long a transaction may be open; 0: ask the broker for transaction.max.timeout.ms")
	return cmd
}

// findHanging returns the results of a cli.PartialRead.
func findHanging(ctx context.Context, a *cli.App, admin *kadm.Client, args []string, longest time.Duration) (func() error, error) {
	on, err := namedPartitions(ctx, admin, args)
	if err != nil {
		return nil, err
	}
	if longest == 0 {
		if longest, err = brokerDuration(ctx, admin, "transaction.max.timeout.ms"); err != nil {
			return nil, fmt.Errorf("%w; set --max-transaction-timeout", err)
		}
	}
	open, err := explain.OpenTransactions(ctx, admin, on)
	if err != nil && !cli.IsTransient(err) {
		return nil, err
	}
	if err != nil {
		err = fmt.Errorf("not all transactions were checked: %w", firstCause(err))
	}
	return unlessEmpty(open, err, func() error { return printHanging(a, open, longest) }), err
}

func printHanging(a *cli.App, open []explain.OpenTransaction, longest time.Duration) error {
	found := []hangingRow{}
	var rows [][]string
	for _, t := range open {
		if why := t.Hangs(time.Now(), longest); why != "" {
			found = append(found, hangingRow{t, why})
			rows = append(rows, cli.Cells(t.Topic, t.Partition, t.ProducerID, t.ProducerEpoch, t.FirstOffset, t.LastWrite.Format(time.RFC3339), why))
		}
	}
	if err := a.Print(found, []string{"TOPIC", "PARTITION", "PRODUCER ID", "EPOCH", "FIRST OFFSET", "LAST WRITE", "WHY"}, rows); err != nil {
		return err
	}
	fmt.Fprintf(a.Err, "%d of %d open transactions hang\n", len(found), len(open))
	if len(found) == 0 {
		return nil
	}
	t := found[0]
	return cli.Failed(cli.ExitFailed, "a hanging transaction blocks consumers; end it with: oncelog txn abort %s",
		shell.Argument(fmt.Sprintf("%s:%d", t.Topic, t.Partition), "--start-offset", fmt.Sprint(t.FirstOffset)))
}

// namedPartitions returns the partitions that the arguments name as TOPIC or TOPIC:PARTITION. Without arguments, it
// returns all partitions, including internal ones, because transactions also write offsets.
func namedPartitions(ctx context.Context, admin *kadm.Client, args []string) (kadm.TopicsSet, error) {
	var set kadm.TopicsSet
	var whole []string
	for _, arg := range args {
		if topic, partition, err := cli.ParsePartition(arg); err == nil {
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
		if err := cli.TopicError("describe", t.Topic, t.Err, ""); err != nil {
			return nil, err
		}
		set.Add(t.Topic, t.Partitions.Numbers()...)
	}
	return set, nil
}

// brokerDuration returns the named setting of the first listed broker, interpreted as milliseconds.
func brokerDuration(ctx context.Context, admin *kadm.Client, name string) (time.Duration, error) {
	value, err := cli.BrokerSetting(ctx, admin, name)
	if err != nil {
		return 0, err
	}
	ms, err := strconv.ParseInt(value, 10, 64)
	return time.Duration(ms) * time.Millisecond, err
}

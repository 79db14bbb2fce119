package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/leaders"
)

// TxnCommand returns the command "oncelog txn".
func TxnCommand(a *cli.App) *cobra.Command {
	return a.CommandGroup(&cobra.Command{Use: "txn", SuggestFor: []string{"transactions"}, Short: "Show, explain and end transactions"},
		txnList(a), txnDescribe(a), txnExplain(a), txnFindHanging(a), txnAbort(a), txnExpire(a), txnProducers(a))
}

// A txnRow is one transactional id as txn list shows it.
type txnRow struct {
	ID          string `json:"transactional_id"`
	State       string `json:"state"`
	ProducerID  int64  `json:"producer_id"`
	Coordinator int32  `json:"coordinator"`
}

func txnList(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List transactional ids",
		RunE: a.ReadPartly(func(ctx context.Context, client *kgo.Client, _ []string) (func() error, error) {
			admin := a.AdminOf(client)
			found := cli.NewListing("TRANSACTIONAL ID", "STATE", "PRODUCER ID", "COORDINATOR")
			list := func() error {
				listed, err := admin.ListTransactions(ctx, nil, nil)
				for _, t := range listed.Sorted() {
					row := txnRow{t.TxnID, t.State, t.ProducerID, t.Coordinator}
					found.Add(row, row.ID, row.State, row.ProducerID, row.Coordinator)
				}
				return err
			}
			show := func() error { return a.PrintListing(found) }
			return coordinatorList{"transactional ids", leaders.Transactions}.read(ctx, client, list, show)
		}),
	}
}

// A TxnDetail is one transactional id as txn describe shows it.
type TxnDetail struct {
	ID         string   `json:"transactional_id"`
	State      string   `json:"state"`
	ProducerID int64    `json:"producer_id"`
	Epoch      int16    `json:"producer_epoch"`
	Started    string   `json:"started,omitempty"`
	Timeout    string   `json:"timeout"`
	Partitions []string `json:"partitions"`
}

func txnDescribe(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "describe ID...", Short: "Show state, producer, start, timeout and partitions",
		RunE: a.ReadPartly(func(ctx context.Context, client *kgo.Client, ids []string) (func() error, error) {
			admin := a.AdminOf(client)
			described, missing := admin.DescribeTransactions(ctx, ids...)
			if missing != nil && !cli.IsTransient(missing) {
				return nil, missing
			}
			found := cli.NewListing("TRANSACTIONAL ID", "STATE", "PRODUCER ID", "EPOCH", "STARTED", "TIMEOUT", "PARTITIONS")
			var unknown []string
			for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
				t, responded := described[id]
				if t.Err != nil && !cli.IsTransient(t.Err) {
					return nil, cli.Failed(cli.ExitFailed, "describe %s: %w", id, t.Err)
				}
				if !responded || t.Err != nil {
					unknown, missing = append(unknown, id), cmp.Or(missing, t.Err)
					continue
				}
				detail := detailOf(t)
				found.Add(detail,
					detail.ID, detail.State, detail.ProducerID, detail.Epoch, detail.Started, detail.Timeout, strings.Join(detail.Partitions, " "))
			}
			if missing != nil {
				missing = fmt.Errorf("describe %s: %w", strings.Join(unknown, ", "), firstCause(missing))
			}
			return unlessEmpty(found.Rows, missing, func() error { return a.PrintListing(found) }),
				withLeaders(ctx, admin, missing, leaders.Transactions)
		}),
	}
}

func detailOf(t kadm.DescribedTransaction) TxnDetail {
	detail := TxnDetail{
		ID: t.TxnID, State: t.State, ProducerID: t.ProducerID, Epoch: t.ProducerEpoch,
		Timeout: (time.Duration(t.TimeoutMillis) * time.Millisecond).String(), Partitions: []string{},
	}
	if t.StartTimestamp > 0 {
		detail.Started = time.UnixMilli(t.StartTimestamp).UTC().Format(time.RFC3339Nano)
	}
	for _, topic := range t.Topics.Sorted() {
		for _, p := range topic.Partitions {
			detail.Partitions = append(detail.Partitions, fmt.Sprintf("%s-%d", topic.Topic, p))
		}
	}
	return detail
}

// A producerRow is the state of one producer on a partition.
type producerRow struct {
	ProducerID   int64  `json:"producer_id"`
	Epoch        int32  `json:"producer_epoch"`
	LastSequence int32  `json:"last_sequence"`
	LastWrite    string `json:"last_write"`
	Coordinator  int32  `json:"coordinator_epoch"`
	OpenSince    int64  `json:"open_transaction_first_offset"`
}

func txnProducers(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "producers TOPIC:PARTITION", Short: "Show the producers that a partition remembers",
		RunE: func(cmd *cobra.Command, args []string) error {
			topic, partition, err := cli.ParsePartition(args[0])
			if err != nil {
				return err
			}
			return a.ReadWithAdmin(func(ctx context.Context, admin *kadm.Client, _ []string) error {
				var set kadm.TopicsSet
				set.Add(topic, partition)
				described, err := admin.DescribeProducers(ctx, set)
				if err != nil {
					return err
				}
				p, ok := described[topic].Partitions[partition]
				if !ok {
					return cli.Failed(cli.ExitFailed, "%s-%d: the broker did not describe it", topic, partition)
				}
				if p.Err != nil {
					return cli.Failed(cli.ExitFailed, "%s-%d: %w%s", topic, partition, p.Err, cli.Because(p.Err, p.ErrMessage))
				}
				found := cli.NewListing("PRODUCER ID", "EPOCH", "LAST SEQUENCE", "LAST WRITE", "COORDINATOR EPOCH", "OPEN SINCE")
				for _, producer := range p.ActiveProducers.Sorted() {
					row := producerRow{
						producer.ProducerID, int32(producer.ProducerEpoch), producer.LastSequence,
						time.UnixMilli(producer.LastTimestamp).UTC().Format(time.RFC3339Nano), producer.CoordinatorEpoch, producer.CurrentTxnStartOffset,
					}
					found.Add(row, row.ProducerID, row.Epoch, row.LastSequence, row.LastWrite, row.Coordinator, row.OpenSince)
				}
				return a.PrintListing(found)
			})(cmd, args)
		},
	}
}

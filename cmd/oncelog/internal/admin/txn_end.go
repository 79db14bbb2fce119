package admin

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/txn"
)

func txnAbort(a *cli.App) *cobra.Command {
	var first int64
	cmd := &cobra.Command{
		Use:   "abort ID | abort TOPIC:PARTITION --start-offset N",
		Short: "Abort an open transaction, or one that hangs on a partition",
		Long: `Abort the open transaction of a transactional id. The command sends InitProducerId, as
a new instance of the client would: this raises the epoch and fences the producer.

With --start-offset, abort a hanging transaction on one partition, as find-hanging lists
it. The command writes the missing marker (WriteTxnMarkers). It refuses to do so if a
coordinator has the transaction.

Exit code 4: the broker does not report the abort, so the transaction may be committed.`,
		Example: "  oncelog txn abort pay-1\n  oncelog txn abort orders:0 --start-offset 118",
		Args:    cli.Exactly("ID|TOPIC:PARTITION"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.ChooseBootstrap(cmd.Context()); err != nil {
				return err
			}
			return a.Connected(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				if cmd.Flags().Changed("start-offset") {
					return abortHanging(ctx, a, a.AdminOf(client), args[0], first)
				}
				return abortOpen(ctx, a, client, args[0])
			}, cli.ForChanges())
		},
	}
	cmd.Flags().Int64Var(&first, "start-offset", 0, "first offset of the hanging transaction")
	return cmd
}

// abortHanging writes an abort marker for the hanging transaction that starts at offset first in the partition where
// (TOPIC:PARTITION). It fails if a coordinator knows the transaction.
func abortHanging(ctx context.Context, a *cli.App, admin *kadm.Client, where string, first int64) error {
	topic, partition, err := cli.ParsePartition(where)
	if err != nil {
		return err
	}
	var on kadm.TopicsSet
	on.Add(topic, partition)
	open, err := explain.OpenTransactions(ctx, admin, on)
	if err != nil {
		return err
	}
	var others []string
	for _, t := range open {
		switch {
		case t.FirstOffset != first:
			others = append(others, strconv.FormatInt(t.FirstOffset, 10))
			continue
		case t.ID != "":
			return cli.Failed(cli.ExitFailed, "the transaction at offset %d of %s does not hang: it belongs to %s; "+
				"to abort it on all partitions: oncelog txn abort %s", first, where, t.ID, shell.Argument(t.ID))
		}
		if err := t.Abort(ctx, admin); err != nil {
			return cli.RequestFailed("abort on %s: %w", where, err)
		}
		fmt.Fprintf(a.Err, "aborted on %s: the transaction of producer id %d epoch %d from offset %d on\n",
			where, t.ProducerID, t.ProducerEpoch, first)
		return nil
	}
	if len(others) == 0 {
		return cli.Failed(cli.ExitFailed, "no transaction is open on %s", where)
	}
	return cli.Failed(cli.ExitFailed, "no open transaction on %s begins at offset %d; open ones begin at %s",
		where, first, strings.Join(others, ", "))
}

// abortOpen aborts the open transaction of a transactional id by fencing its producer, waits for the markers, and
// prints the new state.
func abortOpen(ctx context.Context, a *cli.App, client *kgo.Client, id string) error {
	before, err := openTxn(ctx, a.AdminOf(client), id)
	if err != nil {
		return err
	}
	fmt.Fprintf(a.Err, "%s: InitProducerId bumps epoch %d of producer id %d, which aborts the transaction on %s and fences its producer\n",
		id, before.ProducerEpoch, before.ProducerID, strings.Join(detailOf(before).Partitions, " "))
	return abortByFence(ctx, a, client, before)
}

// openTxn describes a transactional id, and returns an error unless it has an open (Ongoing) transaction.
func openTxn(ctx context.Context, admin *kadm.Client, id string) (kadm.DescribedTransaction, error) {
	t, err := describeTxn(ctx, admin, id)
	switch {
	case err != nil:
		return t, err
	case strings.HasPrefix(t.State, "Prepare"):
		return t, cli.Failed(cli.ExitFailed, "%s is in state %s: its markers are being written; see oncelog txn explain %s",
			id, t.State, shell.Argument(id))
	case t.State != txn.Ongoing.String():
		return t, cli.Failed(cli.ExitFailed, "%s has no open transaction; its state is %s", id, t.State)
	}
	return t, nil
}

func txnExpire(a *cli.App) *cobra.Command {
	var events cli.EventFlags
	cmd := &cobra.Command{
		Use:   "expire ID",
		Short: "End a transaction as its timeout would, to test clients",
		Long: `End the open transaction of a transactional id now, as its timeout would. This needs an
oncelog broker with --faults. With any other broker the command sends InitProducerId,
which also aborts the transaction and fences the producer, and says so.`,
		Example: "  oncelog txn expire pay-1",
		RunE: a.RunWithClient(func(ctx context.Context, client *kgo.Client, args []string) error {
			return expire(ctx, a, client, &events, args[0])
		}, cli.ForChanges()),
	}
	events.On(cmd)
	return cmd
}

func expire(ctx context.Context, a *cli.App, client *kgo.Client, events *cli.EventFlags, id string) error {
	before, err := openTxn(ctx, a.AdminOf(client), id)
	if err != nil {
		return err
	}
	expired, err := expireInside(ctx, a, client, events, id)
	if err != nil {
		return err
	}
	if !expired {
		fmt.Fprintln(a.Err, "this broker has no fault rules (see oncelog dev --faults); InitProducerId aborts the transaction instead, "+
			"as a new instance would")
		return abortByFence(ctx, a, client, before)
	}
	after, err := awaitEnd(ctx, a, client, before)
	if err != nil {
		return err
	}
	if isCommitted(after) && after.StartTimestamp == before.StartTimestamp {
		return errCommitted(id)
	}
	return printEnded(a, after)
}

// expireInside makes the open transaction of id time out, by adding an expire rule to a broker that accepts fault
// rules. It returns false if there is no such broker.
func expireInside(ctx context.Context, a *cli.App, client *kgo.Client, f *cli.EventFlags, id string) (bool, error) {
	addresses, _, err := f.Addresses(ctx, client)
	if err != nil {
		return false, err
	}
	for _, address := range addresses {
		control := cli.ControlFlags{Address: address, TokenFlag: f.TokenFlag}
		requestCtx, cancel := context.WithTimeout(ctx, cli.HalfTime(ctx, cli.GuessTime))
		err := control.Request(requestCtx, http.MethodGet, "/api/faults", nil, new(proxy.Rules))
		cancel()
		if err != nil {
			continue // it does not accept fault rules
		}
		added, err := control.AddRule(ctx, "expire txid="+strconv.Quote(id))
		if err != nil {
			return false, err
		}
		fmt.Fprintf(a.Err, "%s has timed out: %s\n", id, added.Outcome)
		return true, nil
	}
	return false, nil
}

package admin

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/txn"
)

// abortByFence aborts the open transaction before by fencing its producer, waits for the markers, and prints the new state.
// The response to InitProducerId is the same if the producer has just begun to commit, so the state decides the outcome.
func abortByFence(ctx context.Context, a *cli.App, client *kgo.Client, before kadm.DescribedTransaction) error {
	if err := fence(ctx, a, client, before); err != nil {
		return err
	}
	after, err := awaitEnd(ctx, a, client, before)
	switch {
	case err != nil:
		return err
	case isCommitted(after):
		return errCommitted(before.TxnID)
	case after.State == txn.CompleteAbort.String():
		return printEnded(a, after)
	}
	if reportsAborts, err := isOncelog(ctx, client); err != nil || reportsAborts || after.State == txn.Ongoing.String() {
		return errors.Join(cli.Failed(cli.ExitFailed, "the transaction of %s ended before this command could abort it, "+
			"so it may be committed; the state is now %s", before.TxnID, after.State), err)
	}
	// Some brokers abort the transaction and begin the next epoch in one step.
	return cmp.Or(printEnded(a, after), cli.Failed(cli.ExitIncomplete, "the broker does not report an abort; on Apache Kafka, this means "+
		"that the transaction of %s had already ended, and may be committed; read its records to find out", before.TxnID))
}

// fence sends InitProducerId for the transactional id, as a new producer instance would, which aborts its open transaction.
// It repeats the request only while that transaction is still open, because a request after its end erases the outcome.
func fence(ctx context.Context, a *cli.App, client *kgo.Client, before kadm.DescribedTransaction) error {
	request := kmsg.NewPtrInitProducerIDRequest()
	request.TransactionalID, request.TransactionTimeoutMillis = &before.TxnID, before.TimeoutMillis
	now, isRepeat := before, false
	return a.Retry(ctx, func() (err error) {
		if isRepeat {
			if now, err = describeTxn(ctx, a.AdminOf(client), before.TxnID); err != nil || !isStillOpen(now, before) {
				return err
			}
		}
		isRepeat = true
		response, err := request.RequestWith(ctx, client.Broker(int(now.Coordinator))) // which sends it once
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(response.ErrorCode); err != nil && !errors.Is(err, kerr.ConcurrentTransactions) {
			return cli.Failed(cli.ExitFailed, "InitProducerId of %s: %w", before.TxnID, err)
		}
		return nil
	})
}

// awaitEnd polls until the transaction before has ended and no markers are being written, and returns the state of its id then.
func awaitEnd(ctx context.Context, a *cli.App, client *kgo.Client, before kadm.DescribedTransaction) (kadm.DescribedTransaction, error) {
	for {
		now, err := describeTxn(ctx, a.AdminOf(client), before.TxnID)
		if err != nil || isCommitted(now) || !isStillOpen(now, before) && !strings.HasPrefix(now.State, "Prepare") {
			return now, err
		}
		if sleep.For(ctx, 20*time.Millisecond) {
			continue
		}
		state := "is aborted, but its markers are not written yet"
		if isStillOpen(now, before) {
			state = "still has its open transaction"
		}
		return now, cli.Failed(cli.ExitUnreachable, "%s %s; see oncelog txn explain %s: %w",
			before.TxnID, state, shell.Argument(before.TxnID), ctx.Err())
	}
}

// describeTxn returns the current state of a transactional id.
func describeTxn(ctx context.Context, admin *kadm.Client, id string) (kadm.DescribedTransaction, error) {
	all, err := admin.DescribeTransactions(ctx, id)
	if err == nil && all[id].Err != nil {
		err = cli.Failed(cli.ExitFailed, "%s: %w", id, all[id].Err)
	}
	return all[id], err
}

// isStillOpen reports whether now shows the same open transaction as before.
func isStillOpen(now, before kadm.DescribedTransaction) bool {
	return now.State == txn.Ongoing.String() && now.StartTimestamp == before.StartTimestamp &&
		now.ProducerID == before.ProducerID && now.ProducerEpoch == before.ProducerEpoch
}

func isCommitted(t kadm.DescribedTransaction) bool { return strings.HasSuffix(t.State, "Commit") }

func errCommitted(id string) error {
	return cli.Failed(cli.ExitFailed, "the transaction of %s was committed before this command could abort it", id)
}

func printEnded(a *cli.App, t kadm.DescribedTransaction) error {
	return a.Print(detailOf(t), []string{"TRANSACTIONAL ID", "STATE", "PRODUCER ID", "EPOCH"},
		[][]string{cli.Cells(t.TxnID, t.State, t.ProducerID, t.ProducerEpoch)})
}

package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/txn"
)

// DescribeTransactions: v0
//
//   - The response has the coordinator's state for each transactional id (KIP-664).
//   - A transaction whose markers are being written still shows its partitions.
func (b *core) describeTransactions(ctx context.Context, req *kmsg.DescribeTransactionsRequest, resp *kmsg.DescribeTransactionsResponse) error {
	permissions := b.permissionsOf(ctx)
	resp.TransactionStates = budget.Map(ctx, req.TransactionalIDs, func(id string) transactionState {
		return b.describeTransaction(ctx, permissions, id)
	}, transactionResult)
	return nil
}

type transactionState = kmsg.DescribeTransactionsResponseTransactionState

// transactionResult returns a DescribeTransactions result that holds only the transactional id and the code of err.
func transactionResult(id string, err error) transactionState {
	result := kmsg.NewDescribeTransactionsResponseTransactionState()
	result.TransactionalID, result.ErrorCode = id, protocol.Code(err)
	return result
}

func (b *core) describeTransaction(ctx context.Context, permissions *access.Permissions, id string) transactionState {
	var t txn.Transaction
	err := permissions.Require(acl.Describe, acl.TransactionalID, id)
	if err == nil {
		t, err = b.txns.Describe(ctx, id)
	}
	b.logUnexpected("transaction not described", err, "transactional_id", id)
	result := transactionResult(id, err)
	if err != nil {
		return result
	}
	result.State = t.State.String()
	result.TimeoutMillis = int32(t.Timeout.Milliseconds())
	if result.StartTimestamp = t.StartTime; t.StartTime > 0 { // clients compare it with their own clocks, which tests do not move
		result.StartTimestamp -= b.ClockAhead().Milliseconds()
	}
	result.ProducerID, result.ProducerEpoch = t.ProducerID, t.ProducerEpoch
	visible := slices.DeleteFunc(t.Participants, func(p txn.Participant) bool { return !permissions.May(acl.Describe, acl.Topic, p.Topic) })
	for i, p := range visible { // sorted by topic
		if i == 0 || p.Topic != visible[i-1].Topic {
			protocol.Append(&result.Topics).Topic = p.Topic
		}
		last := &result.Topics[len(result.Topics)-1]
		last.Partitions = append(last.Partitions, p.Partition)
	}
	return result
}

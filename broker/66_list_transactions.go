package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/txn"
)

// ListTransactions: v0-2
//
//   - Lists the transactional ids that this broker coordinates (KIP-664).
//   - While one of its coordinator partitions is loading: COORDINATOR_LOAD_IN_PROGRESS.
//
// Versions: v1 duration filter (KIP-994); v2 transactional id pattern (KIP-1152).
func (b *core) listTransactions(ctx context.Context, req *kmsg.ListTransactionsRequest, resp *kmsg.ListTransactionsResponse) error {
	filter := txn.ListRequest{ProducerIDs: req.ProducerIDFilters, States: req.StateFilters, Duration: -1}
	filter.Pattern = protocol.ValueOr(req.TransactionalIDPattern, "")
	if req.Version >= 1 && req.DurationFilterMillis >= 0 {
		filter.Duration = settings.Milliseconds(req.DurationFilterMillis)
	}
	permissions := b.permissionsOf(ctx)
	reply, err := b.txns.List(ctx, filter)
	resp.UnknownStateFilters = reply.UnknownStates
	for _, one := range reply.Transactions {
		if !permissions.May(acl.Describe, acl.TransactionalID, one.TransactionalID) {
			continue
		}
		state := protocol.Append(&resp.TransactionStates)
		state.TransactionalID, state.ProducerID, state.TransactionState = one.TransactionalID, one.ProducerID, one.State.String()
	}
	return err
}

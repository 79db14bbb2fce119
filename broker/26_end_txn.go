package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/txn"
)

// EndTxn: v0-5
//
// endTxn commits or aborts a producer's transaction.
//
//   - The broker responds once the prepare record is committed; the markers are written afterwards.
//   - Until they are, other requests for the same transactional id get CONCURRENT_TRANSACTIONS.
//   - From v5 on, every EndTxn bumps the epoch, even the abort of an empty transaction. A retry gets the same response
//     as the first request.
//
// Versions: v2 PRODUCER_FENCED (KIP-588); v3 flexible; v4 TRANSACTION_ABORTABLE
// (KIP-890); v5 returns what the next transaction is stamped with (KIP-890).
func (b *core) endTxn(ctx context.Context, req *kmsg.EndTxnRequest, resp *kmsg.EndTxnResponse) error {
	if err := b.permissionsOf(ctx).Require(acl.Write, acl.TransactionalID, req.TransactionalID); err != nil {
		return err
	}
	next, err := b.txns.EndTxn(ctx, txn.EndTxnRequest{
		TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch,
		Commit: req.Commit, Version: req.Version,
	})
	resp.ProducerID, resp.ProducerEpoch = next.ID, next.Epoch
	return err
}

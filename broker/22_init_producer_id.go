package broker

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/txn"
)

// InitProducerId: v0-5
//
// initProducerID returns a producer id and epoch for an idempotent or transactional producer.
//
//   - Without a transactional id, any broker returns a new producer id.
//   - With a transactional id, its coordinator assigns the next epoch and fences earlier producers. An open transaction
//     is aborted, and until then the response is CONCURRENT_TRANSACTIONS.
//
// Versions: v2 flexible; v3 the producer's own id and epoch (KIP-360); v4
// PRODUCER_FENCED (KIP-588); v5 TRANSACTION_ABORTABLE (KIP-890).
func (b *core) initProducerID(ctx context.Context, req *kmsg.InitProducerIDRequest, resp *kmsg.InitProducerIDResponse) error {
	if err := b.permissionsOf(ctx).RequireProducerID(req.TransactionalID); err != nil {
		return err
	}
	var got txn.ProducerIDAndEpoch
	var err error
	if req.TransactionalID == nil {
		got, err = b.txns.NewProducerID(ctx)
	} else {
		got, err = b.txns.InitProducerID(ctx, txn.InitProducerIDRequest{
			TransactionalID: *req.TransactionalID, Timeout: time.Duration(req.TransactionTimeoutMillis) * time.Millisecond,
			ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch, Version: req.Version,
		})
	}
	resp.ProducerID, resp.ProducerEpoch = got.ID, got.Epoch
	return err
}

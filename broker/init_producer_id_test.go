package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// InitProducerId with a transaction timeout of 0 fails with INVALID_TRANSACTION_TIMEOUT, before the coordinator lookup,
// and returns -1 as producer id and epoch.
func TestRefusedProducerIDHasNoEpoch(t *testing.T) {
	b, _ := open(t, nil)
	r := kmsg.NewPtrInitProducerIDRequest()
	r.Version, r.TransactionalID, r.TransactionTimeoutMillis = 4, new("t"), 0
	resp := ask(t, b, r, kmsg.NewPtrInitProducerIDResponse())
	if resp.ErrorCode != kerr.InvalidTransactionTimeout.Code || resp.ProducerID != -1 || resp.ProducerEpoch != -1 {
		t.Errorf("got %v, producer id %d, epoch %d; want %v, -1, -1", kerr.ErrorForCode(resp.ErrorCode), resp.ProducerID, resp.ProducerEpoch, kerr.InvalidTransactionTimeout)
	}
}

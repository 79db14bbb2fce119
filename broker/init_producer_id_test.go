package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An invalid timeout is rejected before the coordinator lookup, and an error response carries no producer epoch.
func TestRefusedProducerIDHasNoEpoch(t *testing.T) {
	b, _ := open(t, nil)
	r := kmsg.NewPtrInitProducerIDRequest()
	r.Version, r.TransactionalID, r.TransactionTimeoutMillis = 4, new("t"), 0
	resp := ask(t, b, r, kmsg.NewPtrInitProducerIDResponse())
	if resp.ErrorCode != kerr.InvalidTransactionTimeout.Code || resp.ProducerID != -1 || resp.ProducerEpoch != -1 {
		t.Errorf("got %v, producer id %d, epoch %d; want %v, -1, -1", kerr.ErrorForCode(resp.ErrorCode), resp.ProducerID, resp.ProducerEpoch, kerr.InvalidTransactionTimeout)
	}
}

package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/txn"
)

// If the transaction coordinator on another node does not respond, adding or verifying partitions fails with a
// retriable error: NOT_ENOUGH_REPLICAS for Produce and COORDINATOR_LOAD_IN_PROGRESS for TxnOffsetCommit.
func TestProduceWithASilentCoordinator(t *testing.T) {
	b, _ := open(t, nil)
	for api, want := range map[kmsg.Key]int16{kmsg.Produce: kerr.NotEnoughReplicas.Code, kmsg.TxnOffsetCommit: kerr.CoordinatorLoadInProgress.Code} {
		errs, answered := b.addOrVerifyAt(t.Context(), 9, txn.AddOrVerifyRequest{TransactionalID: "t", API: api, Version: 5, Participants: make([]txn.Participant, 2)})
		if answered {
			t.Errorf("%s: a node that does not answer answered", api.Name())
		}
		for _, err := range errs {
			if code := protocol.Code(err); code != want {
				t.Errorf("%s: %v, want code %d", api.Name(), err, want)
			}
		}
	}
}

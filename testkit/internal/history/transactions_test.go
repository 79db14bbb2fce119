package history

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// The event of a commit that is stored late can follow that of its transaction's end.
func TestALateCommitBelongsToTheTransactionThatHasEnded(t *testing.T) {
	for code, want := range map[*kerr.Error]int{kerr.RequestTimedOut: 1, kerr.NotCoordinator: 2} {
		var w wire
		add := func(kind event.Kind, correlation int32) *event.Event {
			e := w.add(kind, correlation)
			e.API, e.TransactionalID, e.Group, e.Topic = kmsg.TxnOffsetCommit.Int16(), "pay", "g", "t"
			return e
		}
		add(event.Commit, 1).Offset = 2
		add(event.Refused, 2).Code = code.Code
		add(event.Transaction, 3).State = "CompleteAbort"
		add(event.Commit, 2).Offset = 3
		var events []event.Event
		for _, e := range w.events {
			events = append(events, *e)
		}
		if all := New(events).Transactions; len(all) != want || len(all[0].Offsets) != 3-want {
			t.Errorf("after %s: %d transactions, want %d with two offsets in all", code.Message, len(all), want)
		}
	}
}

package history_test

import (
	"testing"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// On a busy machine, the event of a fault gets its time well after its duration was measured.
func TestAnOutageHasItsRuleEvenIfThatEventIsLate(t *testing.T) {
	for _, test := range []struct {
		node    int32
		late    time.Duration
		isCause bool
	}{{1, 0, true}, {1, 3 * time.Millisecond, true}, {2, 0, true}, {2, 3 * time.Millisecond, false}, {1, 2 * time.Second, false}} {
		killed, hit := event.Of(event.Broker), event.Of(event.Fault)
		killed.At, killed.Node, killed.State = int64(time.Hour), 1, "killed"
		hit.Node, hit.State, hit.Rule, hit.Lasting, hit.Took = test.node, "kill", "1", true, time.Millisecond
		hit.At = killed.At + int64(hit.Took+test.late)
		if got := history.New([]event.Event{killed, hit}).Outages()[0].Cause != nil; got != test.isCause {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

package history

import (
	"testing"

	"github.com/oncelog/oncelog/protocol/event"
)

func TestARebalanceThatFollowsAnotherIsFound(t *testing.T) {
	const second = 1e9
	var all []event.Event
	states := []string{"Stable", "Assigning", "Reconciling", "Assigning", "Reconciling", "Stable"}
	for i := 1; i < len(states); i++ {
		e := event.Of(event.Group)
		e.Group, e.At = "g", int64(i)*second
		e.From, e.State = states[i-1], states[i]
		all = append(all, e)
	}
	group := New(all).Group("g")
	for from, want := range map[int64]int64{0: 1, 3: 4, 5: 0} {
		var got int64
		if e := group.RebalanceDuring(from*second, 9*second); e != nil {
			got = e.At / second
		}
		if got != want {
			t.Errorf("from %d s on: got a rebalance at %d s, want %d s", from, got, want)
		}
	}
}

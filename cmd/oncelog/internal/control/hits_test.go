package control

import (
	"testing"

	"github.com/oncelog/oncelog/broker/fault"
)

func TestAHitNamesEachTopicOnce(t *testing.T) {
	for want, parts := range map[string][]fault.Part{
		"-":               nil,
		"orders,receipts": {{Topic: "orders"}, {Topic: "orders", Partition: 1}, {Topic: "receipts"}},
	} {
		if got := topicsOf(fault.Event{Parts: parts}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

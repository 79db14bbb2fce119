package eachfault

import (
	"fmt"
	"testing"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestEachOrderGetsAReceipt(t *testing.T) {
	topics := []broker.NewTopic{{Name: "orders", Partitions: 1}, {Name: "receipts", Partitions: 1}}
	kafka := brokertest.Start(t, brokertest.Options{TCP: true, Topics: topics})
	kafka.Run(t, "go", "run", "./billing")
	send := func(n int) error { return kafka.Send(t.Context(), "orders", fmt.Sprint("order-", n)) }
	kafka.EachFault(t, send, func(n int) error {
		receipts, err := kafka.Records(t.Context(), "receipts", 0)
		billed := map[string]bool{}
		for _, receipt := range receipts {
			billed[string(receipt.Value)] = true
		}
		if err == nil && len(billed) != n+1 {
			return fmt.Errorf("%d orders have a receipt, want %d: %v", len(billed), n+1, billed)
		}
		return err
	})
}

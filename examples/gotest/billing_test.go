package gotest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// billing is the program to test. It writes a receipt for each order, then commits the offsets of the orders.
func billing(ctx context.Context, client *kgo.Client) error {
	for ctx.Err() == nil {
		for _, order := range client.PollFetches(ctx).Records() {
			receipt := &kgo.Record{Topic: "receipts", Value: append([]byte("paid "), order.Value...)}
			if err := client.ProduceSync(ctx, receipt).FirstErr(); err != nil {
				return err
			}
		}
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
	return nil
}

// startBilling runs the billing program against server in the background, until stop is called.
func startBilling(t *testing.T, server *brokertest.Server) (stop func()) {
	t.Helper()
	client := connect(t, server, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := billing(ctx, client); err != nil && ctx.Err() == nil {
			t.Error(err)
		}
	})
	return func() {
		cancel()
		running.Wait()
		client.Close()
	}
}

func connect(t *testing.T, server *brokertest.Server, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(server.Address()), kgo.Dialer(server.Dial))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// The billing program writes a receipt for each order. Moving the clock 8 days ahead expires the orders, and ResetTo
// brings them back, so that they are billed again.
func TestBillsTheSameOrdersAgain(t *testing.T) {
	server := brokertest.Start(t, brokertest.Options{})
	for range 2 {
		if err := server.ResetTo(t.Context(), "../testing/shop.jsonl"); err != nil {
			t.Fatal(err)
		}
		stop := startBilling(t, server)
		if err := server.WaitUntilIdle(t.Context()); err != nil {
			t.Error(err)
		}
		stop()
		receipts, err := server.Records(t.Context(), "receipts", 0)
		if err != nil || len(receipts) != 2 || string(receipts[0].Value) != "paid order 1" || string(receipts[1].Value) != "paid order 2" {
			t.Errorf("receipts %v, %v; want one for each order", receipts, err)
		}
		if err := server.Clock(t.Context(), 8*24*time.Hour); err != nil {
			t.Fatal(err)
		}
		if orders, err := server.Records(t.Context(), "orders", 0); err != nil || len(orders) > 0 {
			t.Errorf("%d orders are left after their retention, %v", len(orders), err)
		}
	}
}

package guarantees

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

const (
	writeFails  = "error api=Produce topic=receipts code=TOPIC_AUTHORIZATION_FAILED"
	commitFails = "error api=OffsetCommit,TxnOffsetCommit group=billing idle=no code=ILLEGAL_GENERATION"
)

func TestAtMostOnce(t *testing.T) {
	expect(t, atMostOnce, writeFails, "paid order 2") // order 1 is lost
	expect(t, atMostOnce, commitFails, "paid order 1", "paid order 2")
}

func TestAtLeastOnce(t *testing.T) {
	expect(t, atLeastOnce, writeFails, "paid order 1", "paid order 2")
	expect(t, atLeastOnce, commitFails, "paid order 1", "paid order 1", "paid order 2") // order 1 is billed twice
}

func TestExactlyOnce(t *testing.T) {
	expect(t, exactlyOnce, writeFails, "paid order 1", "paid order 2")
	expect(t, exactlyOnce, commitFails, "paid order 1", "paid order 2")
}

// A service bills orders until it fails or its context ends.
type service func(context.Context, ...kgo.Opt) error

// expect runs a service against a new broker with two orders and one fault, and compares all committed receipts with want.
func expect(t *testing.T, run service, fault string, want ...string) {
	synctest.Test(t, func(t *testing.T) {
		server := brokertest.Start(t, brokertest.Options{Logger: slog.New(slog.DiscardHandler)})
		if err := server.ResetTo(t.Context(), "../testing/shop.jsonl"); err != nil {
			t.Fatal(err)
		}
		server.Fault(t, fault)
		supervise(t, server, run)
		if err := server.WaitFor(t.Context(), "billing", "orders"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // virtual time: atMostOnce writes its last receipt after its last commit
		receipts, err := server.Records(t.Context(), "receipts", 0)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, receipt := range receipts {
			got = append(got, string(receipt.Value))
		}
		t.Logf("receipts: %q", got)
		if !slices.Equal(got, want) {
			t.Errorf("want %q after the fault %q", want, fault)
		}
	})
}

// supervise runs a service until the test ends, and restarts it once if it fails. A second failure fails the test.
func supervise(t *testing.T, server *brokertest.Server, run service) {
	ctx := t.Context()
	options := []kgo.Opt{
		kgo.SeedBrokers(server.Address()), kgo.Dialer(server.Dial),
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		err := run(ctx, options...)
		if ctx.Err() != nil {
			return
		}
		t.Logf("restart after %v", err)
		if err := run(ctx, options...); ctx.Err() == nil {
			t.Errorf("the service failed again: %v", err)
		}
	})
}

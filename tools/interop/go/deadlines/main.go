// Deadlines is a sample of tools/try with franz-go. It writes a receipt for each order within two seconds, and repeats the writes
// that have failed before it commits.
//
// It loses a receipt only with version 1.20.6, which gives the next record the sequence number of a write that has timed out.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumerGroup("payments"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll())
	if err != nil {
		log.Fatal(err)
	}
	defer client.CloseAllowingRebalance()
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	for running.Err() == nil {
		orders := client.PollRecords(running, 100).Records()
		for failed := writeReceipts(client, orders); len(failed) > 0; failed = writeReceipts(client, failed) {
			time.Sleep(200 * time.Millisecond)
		}
		if err := client.CommitRecords(context.Background(), orders...); err != nil {
			log.Printf("commit: %v", err)
		}
		client.AllowRebalance()
	}
}

// writeReceipts writes the receipts one after the other, and returns the orders for which that has failed.
func writeReceipts(client *kgo.Client, orders []*kgo.Record) []*kgo.Record {
	return slices.DeleteFunc(slices.Clone(orders), func(order *kgo.Record) bool {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		err := client.ProduceSync(ctx, &kgo.Record{Topic: "receipts", Key: order.Key, Value: order.Value}).FirstErr()
		if err != nil {
			log.Printf("write the receipt of %s: %v", order.Key, err)
		}
		return err == nil
	})
}

// Command share reads orders with a share group. It writes a receipt for each one, then accepts it. If the write fails,
// it releases the order at once, so an outage uses up its deliveries.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ShareGroup("payments"),
		kgo.ConsumeTopics("orders"),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	for {
		orders := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return
		}
		for order := range orders.RecordsAll() {
			receipt := &kgo.Record{Topic: "receipts", Key: order.Key, Value: append([]byte("paid "), order.Value...)}
			if err := client.ProduceSync(ctx, receipt).FirstErr(); err != nil {
				log.Print(err)
				order.Ack(kgo.AckRelease)
				continue
			}
			order.Ack(kgo.AckAccept)
		}
	}
}

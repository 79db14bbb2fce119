// Billing writes a receipt for each order, and then commits the order.
package main

import (
	"context"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	for {
		for order := range client.PollFetches(ctx).RecordsAll() {
			receipt := &kgo.Record{Topic: "receipts", Value: order.Value}
			if err := client.ProduceSync(ctx, receipt).FirstErr(); err != nil {
				log.Fatal("cannot write a receipt: ", err) // the order comes again after the restart
			}
			if err := client.CommitRecords(ctx, order); err != nil {
				log.Fatal("cannot commit: ", err) // likewise
			}
		}
	}
}

// Sink stores each order in the bbolt file that DATABASE names, and then commits the order.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	bolt "go.etcd.io/bbolt"
)

func main() {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumerGroup("sink"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	for {
		for order := range client.PollFetches(ctx).RecordsAll() {
			if err := store(order.Value); err != nil {
				log.Fatal("cannot store an order: ", err) // it comes again after the restart
			}
			if err := client.CommitRecords(ctx, order); err != nil {
				log.Fatal("cannot commit: ", err) // likewise
			}
		}
	}
}

// store opens the file only for its write, because bbolt locks it against other processes.
func store(order []byte) error {
	database, err := bolt.Open(os.Getenv("DATABASE"), 0o600, nil)
	if err != nil {
		return err
	}
	err = database.Update(func(tx *bolt.Tx) error {
		orders, err := tx.CreateBucketIfNotExists([]byte("orders"))
		if err != nil {
			return err
		}
		return orders.Put(order, order)
	})
	return errors.Join(err, database.Close())
}

// Lookups is a sample of tools/try with Sarama, which sends all its group's requests to a broker on one connection.
// It writes a receipt for each order, after a lookup that a rebalance cancels.
//
// With the argument "marks", it marks an order whose lookup a rebalance has cancelled, and so loses it. With "returns", it does not.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/IBM/sarama"
)

type handler struct {
	producer       sarama.SyncProducer
	running        context.Context // ends at SIGTERM
	marksCancelled bool
}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for order := range claim.Messages() {
		switch err := lookUp(session.Context()); {
		case err == nil:
			receipt := &sarama.ProducerMessage{Topic: "receipts", Key: sarama.ByteEncoder(order.Key), Value: sarama.ByteEncoder(order.Value)}
			if _, _, err := h.producer.SendMessage(receipt); err != nil {
				log.Fatal(err)
			}
		case h.marksCancelled && h.running.Err() == nil:
			log.Printf("skipping %s: %v", order.Key, err)
		default:
			return nil
		}
		session.MarkMessage(order, "")
	}
	return nil
}

func lookUp(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(20 * time.Millisecond):
		return nil
	}
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() (err error) {
	if len(os.Args) != 2 {
		return errors.New("usage: lookups marks|returns")
	}
	brokers := strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Producer.Return.Successes, config.Producer.RequiredAcks = true, sarama.WaitForAll
	producer, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		return err
	}
	group, err := sarama.NewConsumerGroup(brokers, "payments", config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, group.Close()) }()
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	for running.Err() == nil {
		if err := group.Consume(running, []string{"orders"}, handler{producer, running, os.Args[1] == "marks"}); err != nil {
			log.Print(err)
			time.Sleep(time.Second)
		}
	}
	return nil
}

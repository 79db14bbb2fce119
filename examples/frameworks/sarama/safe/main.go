package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

const group = "billing"

// A handler writes a receipt for each order, and commits both in a transaction.
type handler struct{ brokers []string }

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim writes a receipt for each order of the claim, in a transaction with the order's offset. It uses one
// transactional id for each partition, so that the next owner of the partition fences this one.
func (h handler) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	config := sarama.NewConfig()
	config.Net.MaxOpenRequests = 1
	config.Producer.Return.Successes = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Idempotent = true
	// The orders of a program that was killed can be read again when its transaction has timed out.
	config.Producer.Transaction.Timeout = 10 * time.Second
	config.Producer.Transaction.ID = fmt.Sprintf("%s-%s-%d", group, claim.Topic(), claim.Partition())
	producer, err := sarama.NewSyncProducer(h.brokers, config)
	if err != nil {
		return err
	}
	defer producer.Close()

	for order := range claim.Messages() {
		if err := bill(producer, order); err != nil {
			return err
		}
	}
	return nil
}

func bill(producer sarama.SyncProducer, order *sarama.ConsumerMessage) error {
	if err := producer.BeginTxn(); err != nil {
		return err
	}
	_, _, err := producer.SendMessage(&sarama.ProducerMessage{
		Topic: "receipts",
		Key:   sarama.ByteEncoder(order.Key),
		Value: sarama.StringEncoder(fmt.Sprintf("%s paid", order.Key)),
	})
	if err != nil {
		return err
	}
	if err := producer.AddMessageToTxn(order, group, nil); err != nil {
		return err
	}
	return producer.CommitTxn()
}

func main() {
	brokers := strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	config.Consumer.IsolationLevel = sarama.ReadCommitted

	consumer, err := sarama.NewConsumerGroup(brokers, group, config)
	if err != nil {
		panic(err)
	}
	// Consume returns when the partitions are assigned anew, or when a transaction failed.
	for {
		err := consumer.Consume(context.Background(), []string{"orders"}, handler{brokers})
		if err != nil && !errors.Is(err, sarama.ErrUnstableOffsetCommit) {
			panic(err)
		}
	}
}

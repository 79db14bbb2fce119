// Package gotest shows how a Go test runs a broker of its own. The broker keeps
// its data in memory and uses no port, so tests can run at the same time.
package gotest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// A consumer that restarts continues after the offset that it committed.
func TestConsumerContinues(t *testing.T) {
	server := brokertest.Start(t, brokertest.Options{})
	producer := connect(t, server, kgo.DefaultProduceTopic("orders"), kgo.AllowAutoTopicCreation())
	for _, order := range []string{"order 1", "order 2"} {
		send(t, producer, order)
		consumer := connect(t, server, kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("shipping"), kgo.DisableAutoCommit())
		records := consumer.PollFetches(t.Context()).Records()
		if len(records) != 1 || string(records[0].Value) != order {
			t.Fatalf("got %d records, want only %s", len(records), order)
		}
		if err := consumer.CommitRecords(t.Context(), records...); err != nil {
			t.Fatal(err)
		}
		consumer.Close()
	}
}

// The broker aborts a transaction that is open for too long, so its commit fails. The test does not wait for it: in a
// synctest bubble, a minute passes in an instant.
func TestTransactionTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := brokertest.Start(t, brokertest.Options{})
		producer := connect(t, server, kgo.DefaultProduceTopic("orders"), kgo.AllowAutoTopicCreation(),
			kgo.TransactionalID("shop"), kgo.TransactionTimeout(time.Minute))
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		send(t, producer, "order 1")
		time.Sleep(2 * time.Minute)
		if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
			t.Error("the commit succeeded, although the transaction had timed out")
		}
	})
}

func send(t *testing.T, producer *kgo.Client, order string) {
	t.Helper()
	if err := producer.ProduceSync(t.Context(), kgo.StringRecord(order)).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

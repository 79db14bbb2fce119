package main

import (
	"context"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"
)

// runTransactions bills orders in transactions of franz-go. The faulty form commits a transaction
// even if one of its writes has failed.
func runTransactions(ctx context.Context, brokers []string, faulty bool) error {
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(input),
		kgo.TransactionalID(group), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer session.Close()
	for {
		fetches := session.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print("cannot fetch: ", err) })
		var records []*kgo.Record
		for order := range fetches.RecordsAll() {
			r := bill(order.Key, order.Value)
			records = append(records, &kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value})
		}
		if err := session.Begin(); err != nil {
			return err
		}
		failure := session.ProduceSync(ctx, records...).FirstErr()
		if failure != nil {
			log.Print("cannot write: ", failure)
		}
		// After an abort, the session reads its orders again.
		if _, err := session.End(ctx, kgo.TransactionEndTry(failure == nil || faulty)); err != nil {
			return err
		}
	}
}

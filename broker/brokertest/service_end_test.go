package brokertest_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// The next test on the same broker would wait for the timeout of such a transaction.
func TestTheEndOfAServiceAbortsTheTransactionsOfItsTime(t *testing.T) {
	t.Parallel()
	s := brokertest.Start(t, brokertest.Options{TCP: true})
	begin := func(id, topic string) *kgo.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.TransactionalID(id), kgo.AllowAutoTopicCreation())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		return client
	}
	earlier := begin("earlier", "orders")
	t.Run("a test with a service", func(t *testing.T) {
		s.Run(t, "sleep", "600")
		begin("billing", "receipts")
		if err := earlier.ProduceSync(t.Context(), &kgo.Record{Topic: "audit"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	})
	open, err := kadm.NewClient(earlier).ListTransactions(t.Context(), nil, []string{"Ongoing"})
	if err != nil || !slices.Equal(open.TransactionalIDs(), []string{"earlier"}) {
		t.Fatalf("open transactions: %v, %v; want only the one that began before the service", open.TransactionalIDs(), err)
	}
}

package brokertest_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// A copy of the first commit arrives between the two records of the second transaction, which the producer then aborts.
// If the client or the broker uses TV1, the copy commits the first half, as in Kafka, and the producer gets no error.
func TestALateCommitTearsATransactionOnlyWithTV1(t *testing.T) {
	for name, c := range map[string]struct {
		level   int16
		client  *kversion.Versions
		visible string
	}{
		"TV1 broker": {1, kversion.Stable(), "first debit"},
		"TV1 client": {2, kversion.V3_8_0(), "first debit"},
		"TV2":        {2, kversion.Stable(), "first"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := brokertest.Start(t, brokertest.Options{Topics: withOrders, Features: map[string]int16{"transaction.version": c.level}})
				s.Fault(t, "duplicate api=EndTxn txid=pay after=2s")
				client := ordersClient(t, s, nil, kgo.TransactionalID("pay"), kgo.MaxVersions(c.client))
				if err := errors.Join(
					client.BeginTransaction(), writeOrder(t, client, 0, "first"), client.EndTransaction(t.Context(), kgo.TryCommit),
					client.BeginTransaction(), writeOrder(t, client, 0, "debit"),
				); err != nil {
					t.Fatal(err)
				}
				time.Sleep(4 * time.Second) // virtual time
				if err := errors.Join(writeOrder(t, client, 1, "credit"), client.EndTransaction(t.Context(), kgo.TryAbort)); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				wantOrders(t, s, c.visible)
			})
		})
	}
}

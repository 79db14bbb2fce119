package brokertest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// A killed transaction coordinator closes within 2 s even if it has lost its majority and has a pending write that can
// neither commit nor fail. It waits neither for that write nor for the client.
func TestAKilledCoordinatorWaitsForNoMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		client := clusterClient(t, c)
		_, node := coordinated(t, client, "payments")
		init := kmsg.NewPtrInitProducerIDRequest()
		init.TransactionalID, init.TransactionTimeoutMillis = new("payments"), 60_000
		cutOff(c, node)
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			if resp, err := client.Broker(int(node)).Request(t.Context(), init); err == nil && resp.(*kmsg.InitProducerIDResponse).ErrorCode == 0 {
				t.Error("a producer id without a majority")
			}
		}()
		time.Sleep(500 * time.Millisecond)
		select {
		case <-answered:
			t.Fatal("answered before the end of the broker: nothing is under way")
		default:
		}
		began := time.Now()
		if err := c.Kill(node); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the broker ended after %v", took)
		}
		<-answered
	})
}

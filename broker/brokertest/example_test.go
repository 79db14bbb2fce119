package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
)

// This example produces and consumes a record on a broker that uses no ports or files. The client connects through the
// broker's in-memory network.
func Example() {
	ctx := context.Background()
	s, err := brokertest.Open(ctx, brokertest.Options{})
	if err != nil {
		fmt.Println(err)
		return
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial), kgo.AllowAutoTopicCreation(),
		kgo.ConsumeTopics("orders"), kgo.DefaultProduceTopic("orders"))
	if err != nil {
		fmt.Println(err)
		return
	}
	if err := client.ProduceSync(ctx, kgo.StringRecord("one order")).FirstErr(); err != nil {
		fmt.Println(err)
	}
	for _, r := range client.PollFetches(ctx).Records() {
		fmt.Printf("%s-%d@%d: %s\n", r.Topic, r.Partition, r.Offset, r.Value)
	}
	client.Close()
	if err := s.Stop(); err != nil {
		fmt.Println(err)
	}
	// Output: orders-0@0: one order
}

// This example lets a transaction time out in a synctest bubble, where time is virtual and the timeout passes
// instantly. The broker and the client must be started inside the bubble.
func ExampleStart() {
	asTest(func(t *testing.T) { // in a test file: func TestTimeout(t *testing.T)
		synctest.Test(t, func(t *testing.T) {
			s := brokertest.Start(t, brokertest.Options{})
			client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial), kgo.AllowAutoTopicCreation(),
				kgo.DefaultProduceTopic("orders"), kgo.TransactionalID("shop"), kgo.TransactionTimeout(time.Minute))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if err := client.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			if err := client.ProduceSync(t.Context(), kgo.StringRecord("half an order")).FirstErr(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(61 * time.Second)
			if err := client.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
				t.Error("a transaction was committed after its time-out")
			}
		})
	})
}

// This example aborts one transaction and commits another. Records returns only the committed record.
func Example_transaction() {
	ctx := context.Background()
	s, err := brokertest.Open(ctx, brokertest.Options{Topics: []broker.NewTopic{{Name: "orders"}}})
	if err != nil {
		panic(err)
	}
	defer s.Stop()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial),
		kgo.DefaultProduceTopic("orders"), kgo.TransactionalID("shop"))
	if err != nil {
		panic(err)
	}
	defer client.Close()
	for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		order := kgo.StringRecord(fmt.Sprint("order ", i+1))
		err := errors.Join(client.BeginTransaction(), client.ProduceSync(ctx, order).FirstErr(), client.EndTransaction(ctx, end))
		if err != nil {
			panic(err)
		}
		committed, err := s.WaitForTransaction(ctx, "shop")
		if err != nil {
			panic(err)
		}
		fmt.Println("committed:", committed)
	}
	records, err := s.Records(ctx, "orders", 0)
	if err != nil {
		panic(err)
	}
	for _, r := range records {
		fmt.Printf("%s\n", r.Value)
	}
	// Output:
	// committed: false
	// committed: true
	// order 2
}

// This example loses the response to a Produce request. The producer is not idempotent, so its retry stores the record again.
func ExampleServer_Fault() {
	asTest(func(t *testing.T) { // in a test file: func TestLostResponse(t *testing.T)
		s := brokertest.Start(t, brokertest.Options{Topics: []broker.NewTopic{{Name: "orders"}}})
		client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial), kgo.MetadataMinAge(10*time.Millisecond),
			kgo.DefaultProduceTopic("orders"), kgo.DisableIdempotentWrite())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()

		s.Fault(t, "lose-response api=Produce topic=orders")
		if err := client.ProduceSync(t.Context(), kgo.StringRecord("one order")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if records, err := s.Records(t.Context(), "orders", 0); err != nil || len(records) != 2 {
			t.Errorf("got %d records, %v; want the order twice", len(records), err)
		}
	})
}

// This example kills and restarts each of three brokers in turn, in virtual time. The other two keep the acknowledged record.
func ExampleStartCluster() {
	asTest(func(t *testing.T) { // in a test file: func TestFailover(t *testing.T)
		synctest.Test(t, func(t *testing.T) {
			c := brokertest.StartCluster(t, 3, brokertest.Options{Topics: []broker.NewTopic{{Name: "orders"}}})
			client, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial), kgo.DefaultProduceTopic("orders"))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if err := client.ProduceSync(t.Context(), kgo.StringRecord("one order")).FirstErr(); err != nil {
				t.Fatal(err)
			}

			for _, node := range []int32{1, 2, 3} {
				if err := c.Kill(node); err != nil {
					t.Fatal(err)
				}
				if records, err := c.Records(t.Context(), "orders", 0); err != nil || len(records) != 1 {
					t.Errorf("without broker %d: got %d records, %v; want one", node, len(records), err)
				}
				if err := c.Start(t.Context(), node); err != nil {
					t.Fatal(err)
				}
			}
		})
	})
}

// This example restarts a broker with its data. It listens on the same port again, so the client returns by itself.
func ExampleStart_restart() {
	asTest(func(t *testing.T) { // in a test file: func TestRestart(t *testing.T)
		s := brokertest.Start(t, brokertest.Options{TCP: true, Topics: []broker.NewTopic{{Name: "orders"}}})
		client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.MetadataMinAge(10*time.Millisecond), kgo.DefaultProduceTopic("orders"))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if err := client.ProduceSync(t.Context(), kgo.StringRecord("before")).FirstErr(); err != nil {
			t.Fatal(err)
		}

		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
		s = brokertest.Start(t, brokertest.Options{TCP: true, FS: s.FS})

		client.Produce(t.Context(), kgo.StringRecord("after"), nil)
		if _, err := s.Records(t.Context(), "orders", 2); err != nil {
			t.Error(err)
		}
	})
}

// asTest runs the body of an example that needs a *testing.T, which go test gives only to tests. TestExamples sets it.
var asTest func(body func(*testing.T))

func TestExamples(t *testing.T) {
	for name, example := range map[string]func(){
		"Start": ExampleStart, "Start_restart": ExampleStart_restart, "StartCluster": ExampleStartCluster, "Server_Fault": ExampleServer_Fault,
	} {
		asTest = func(body func(*testing.T)) { t.Run(name, body) }
		example()
	}
}

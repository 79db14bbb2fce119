package brokertest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/record"
)

// produceOnce writes a producer's first transactional batch to a partition, without retries, and returns the response's error.
func produceOnce(t *testing.T, broker *kgo.Broker, topic kadm.TopicDetail, partition int32, transactionalID string, producerID int64, epoch int16) error {
	t.Helper()
	batch := record.NewBuilder(record.BuilderOptions{ProducerID: producerID, ProducerEpoch: epoch, Transactional: true})
	batch.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("v")})
	r := kmsg.NewPtrProduceRequest()
	r.TransactionID, r.Acks, r.TimeoutMillis = &transactionalID, -1, 10_000
	one, part := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	one.Topic, one.TopicID = topic.Topic, topic.ID
	part.Partition, part.Records = partition, batch.Build()
	one.Partitions = append(one.Partitions, part)
	r.Topics = append(r.Topics, one)
	resp, err := broker.Request(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return kerr.ErrorForCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

// coordinated initializes a transactional id, and returns the response and the node id of its coordinator.
func coordinated(t *testing.T, client *kgo.Client, id string) (*kmsg.InitProducerIDResponse, int32) {
	t.Helper()
	begin, find := kmsg.NewPtrInitProducerIDRequest(), kmsg.NewPtrFindCoordinatorRequest()
	begin.TransactionalID, begin.TransactionTimeoutMillis = &id, 60_000
	producer, err := begin.RequestWith(t.Context(), client)
	if err == nil {
		err = kerr.ErrorForCode(producer.ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
	find.CoordinatorType, find.CoordinatorKeys = 1, []string{id}
	found, err := find.RequestWith(t.Context(), client)
	if err == nil {
		err = kerr.ErrorForCode(found.Coordinators[0].ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
	return producer, found.Coordinators[0].NodeID
}

// If the transaction coordinator has just died, a Produce request waits for the next one, because sarama drops a batch
// after three errors in 300 ms.
func TestProduceWaitsForTheNextTransactionCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		client := clusterClient(t, c)
		admin := kadm.NewClient(client)
		if _, err := admin.CreateTopic(t.Context(), 3, 3, nil, "orders"); err != nil {
			t.Fatal(err)
		}
		producer, coordinator := coordinated(t, client, "payments")
		meta, err := admin.Metadata(t.Context()) // so the client knows all brokers before one dies
		if err != nil {
			t.Fatal(err)
		}
		orders := meta.Topics["orders"]
		if err := c.Kill(coordinator); err != nil {
			t.Fatal(err)
		}
		for _, p := range orders.Partitions.Sorted() {
			if p.Leader == coordinator {
				continue
			}
			if err := produceOnce(t, client.Broker(int(p.Leader)), orders, p.Partition, "payments", producer.ProducerID, producer.ProducerEpoch); err != nil {
				t.Errorf("partition %d: %v", p.Partition, err)
			}
		}
	})
}

// A Produce request creates the transaction coordinator if nothing has used it yet, so that a transactional producer
// from an earlier run of the broker gets INVALID_PRODUCER_ID_MAPPING.
func TestProduceIsTheFirstToNeedATransactionCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{})
		client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial), kgo.RequestRetries(0))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if err := s.EnsureTopic(t.Context(), "orders", 1); err != nil {
			t.Fatal(err)
		}
		topics, err := kadm.NewClient(client).ListTopics(t.Context(), "orders")
		if err != nil {
			t.Fatal(err)
		}
		if err := produceOnce(t, client.SeedBrokers()[0], topics["orders"], 0, "payments", 7, 0); err != kerr.InvalidProducerIDMapping {
			t.Errorf("got %v, want %v", err, kerr.InvalidProducerIDMapping)
		}
	})
}

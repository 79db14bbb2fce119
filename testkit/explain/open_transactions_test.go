package explain_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/explain"
)

// late writes a transactional record that no coordinator knows about. This simulates a request that arrives after its
// transaction has ended, at a broker that does not verify it.
func late(t *testing.T, client *kgo.Client, producer int64) {
	t.Helper()
	b := record.NewBuilder(record.BuilderOptions{ProducerID: producer, Transactional: true})
	b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("late")})
	request := kmsg.NewPtrProduceRequest()
	request.TransactionID, request.Acks, request.TimeoutMillis = new("gone"), -1, 1000
	topic, partition := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	topic.Topic, partition.Records = "orders", b.Build()
	topic.Partitions = append(topic.Partitions, partition)
	request.Topics = append(request.Topics, topic)
	answer, err := client.Broker(1).Request(t.Context(), request)
	if err != nil {
		t.Fatal(err)
	}
	if err := kerr.ErrorForCode(answer.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode); err != nil {
		t.Fatal(err)
	}
}

// Of two open transactions, Hangs reports the one that no coordinator knows, and Abort ends only that one. The other
// hangs once it has been open for longer than any timeout.
func TestAHangingTransactionIsFoundAndAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{Properties: map[string]string{"transaction.partition.verification.enable": "false"}})
		if err := s.EnsureTopic(t.Context(), "orders", 1); err != nil {
			t.Fatal(err)
		}
		client := func(options ...kgo.Opt) *kgo.Client {
			c, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial), kgo.MaxVersions(kversion.V3_8_0()))...)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(c.Close)
			return c
		}
		known := client(kgo.TransactionalID("pay"), kgo.TransactionTimeout(10*time.Minute), kgo.DefaultProduceTopic("orders"))
		if err := known.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := known.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		plain := client()
		late(t, plain, 4001)

		admin := kadm.NewClient(plain)
		open := func() []explain.OpenTransaction {
			t.Helper()
			all, err := explain.OpenTransactions(t.Context(), admin, kadm.TopicsSet{"orders": {0: {}}})
			if err != nil {
				t.Fatal(err)
			}
			return all
		}
		all := open()
		if len(all) != 2 || all[0].ID != "pay" || all[0].FirstOffset != 0 || all[1].ID != "" || all[1].FirstOffset != 1 || all[1].ProducerID != 4001 {
			t.Fatalf("%+v", all)
		}
		for _, c := range []struct {
			after time.Duration
			want  [2]string
		}{
			{0, [2]string{"", "no coordinator has it"}},
			{16 * time.Minute, [2]string{"pay has kept it open longer than any timeout", "no coordinator has it"}},
		} {
			for i, want := range c.want {
				if got := all[i].Hangs(time.Now().Add(c.after), 15*time.Minute); got != want {
					t.Errorf("transaction %d after %v: %q, want %q", i, c.after, got, want)
				}
			}
		}
		if err := all[1].Abort(t.Context(), admin); err != nil {
			t.Fatal(err)
		}
		if left := open(); len(left) != 1 || left[0].ID != "pay" {
			t.Errorf("after the abort: %+v", left)
		}
	})
}

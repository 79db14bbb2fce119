package gotest

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestCoordinatorDiesAtCommit(t *testing.T) {
	ctx := t.Context()
	cluster := brokertest.StartCluster(t, 3, brokertest.Options{
		Topics:     []broker.NewTopic{{Name: "receipts", Partitions: 1}},
		Properties: map[string]string{"broker.session.timeout.ms": "0"}, // by default, the commit waits, as on Kafka
	})
	cluster.Fault(t, "kill api=EndTxn txid=billing")
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(cluster.Addresses()...), kgo.Dialer(cluster.Network.Dial),
		kgo.TransactionalID("billing"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(50*time.Millisecond))
	if err := errors.Join(err, cluster.Send(ctx, "orders", "order 1")); err != nil {
		t.Fatal(err)
	}
	defer session.Close()

	order := session.PollFetches(ctx).Records()[0]
	receipt := &kgo.Record{Topic: "receipts", Value: append([]byte("paid "), order.Value...)}
	if err := errors.Join(session.Begin(), session.ProduceSync(ctx, receipt).FirstErr()); err != nil {
		t.Fatal(err)
	}
	committed, err := session.End(ctx, kgo.TryCommit) // the coordinator dies here
	if err := errors.Join(err, cluster.WaitUntilIdle(ctx)); err != nil {
		t.Fatal(err)
	}
	receipts, err := cluster.Records(ctx, "receipts", 0)
	if err != nil || !committed || len(receipts) != 1 {
		t.Fatalf("committed %t, %d receipts, %v", committed, len(receipts), err)
	}
	t.Logf("committed one receipt: %s", receipts[0].Value)
}

func TestPageShowsTheCoordinatorTest(t *testing.T) {
	page, pageErr := os.ReadFile("../../docs/guides/go.md")
	source, sourceErr := os.ReadFile("coordinator_test.go")
	if err := errors.Join(pageErr, sourceErr); err != nil {
		t.Fatal(err)
	}
	const start = "func TestCoordinatorDiesAtCommit"
	_, after, _ := strings.Cut(string(source), start)
	body, _, _ := strings.Cut(after, "\n}\n")
	if !strings.Contains(string(page), "```go\n"+start+body+"\n}\n```\n") {
		t.Error("docs/guides/go.md shows another version of TestCoordinatorDiesAtCommit; copy it from coordinator_test.go")
	}
}

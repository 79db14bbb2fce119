package rig

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// OpenMemory starts one or three in-memory brokers that serve clients over TCP. A killed broker restarts at the same
// address with its records, and the client can produce again.
func TestOpenMemory(t *testing.T) {
	for _, n := range sweep.Slice(0, []int{1, 3}) {
		r := new(Rig)
		if err := r.OpenMemory(t.Context(), n, broker.Config{Properties: map[string]string{"auto.create.topics.enable": "true"}}); err != nil {
			t.Fatal(err)
		}
		before := r.Broker(1).Addr().String()
		client, err := kgo.NewClient(kgo.SeedBrokers(before), kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(100*time.Millisecond))
		if err != nil {
			t.Fatal(err)
		}
		if brokers, err := kadm.NewClient(client).ListBrokers(t.Context()); err != nil || len(brokers) != n {
			t.Errorf("%d brokers: clients see %v, %v", n, brokers.NodeIDs(), err)
		}
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("a")}).FirstErr(); err != nil {
			t.Error(err)
		}
		m := r.all()[0]
		if err := m.kill(); err != nil {
			t.Fatal(err)
		}
		if err := m.open(t.Context()); err != nil {
			t.Fatal(err)
		}
		if after := r.Broker(1).Addr().String(); after != before {
			t.Errorf("a broker came back at %s, not at %s", after, before)
		}
		last := &kgo.Record{Topic: "orders", Value: []byte("b")}
		if err := client.ProduceSync(t.Context(), last).FirstErr(); err != nil {
			t.Error(err)
		}
		if got := readOrders(t, client, last.Offset+1); got != "a b" {
			t.Errorf("%d brokers: stored %s, want a b", n, got)
		}
		client.Close()
		if err := r.Close(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	}
}

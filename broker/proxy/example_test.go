package proxy_test

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// A proxy in front of an in-memory broker loses one response. The client resends its record, and without idempotence
// the record is stored twice.
func Example() {
	ctx, network := context.Background(), memnet.New()
	b, err := broker.Open(ctx, broker.Config{Properties: map[string]string{"auto.create.topics.enable": "true"}, FS: vfs.NewMem(), Listen: network.Listen, Dial: network.Dial})
	if err != nil {
		fmt.Println(err)
		return
	}
	faults := new(fault.Set)
	p, err := proxy.Open(proxy.Config{Upstream: []string{b.Addr().String()}, Listen: "127.0.0.1:19092", Faults: faults, Listener: network.Listen, Dial: network.Dial})
	if err != nil {
		fmt.Println(err)
		return
	}
	rule, err := fault.Parse("lose-response api=Produce topic=orders")
	if err != nil {
		fmt.Println(err)
		return
	}
	id, err := faults.Add(rule)
	if err != nil {
		fmt.Println(err)
		return
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(p.Address()), kgo.Dialer(network.Dial), kgo.AllowAutoTopicCreation(), kgo.DisableIdempotentWrite(), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		fmt.Println(err)
		return
	}
	sent, err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("one order")}).First()
	fmt.Println("acknowledged at offset", sent.Offset, err)
	if err := faults.Wait(ctx, id, 1); err != nil {
		fmt.Println(err)
	}
	for _, hit := range faults.Hits(id) {
		fmt.Println(hit.Act, hit.API) // hit.Outcome describes the result
	}
	client.Close()
	fmt.Println(p.Close(), b.Close(ctx))
	// Output:
	// acknowledged at offset 1 <nil>
	// lose-response Produce
	// <nil> <nil>
}

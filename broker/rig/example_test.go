package rig_test

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// The broker is killed after it has stored a record, but before the client gets a response. It restarts like a killed
// process, and recognizes the retry as a duplicate.
func Example() {
	ctx, network, brokers := context.Background(), memnet.New(), new(rig.Rig)
	b, err := brokers.Open(ctx, broker.Config{Properties: map[string]string{"auto.create.topics.enable": "true"}, FS: vfs.NewMem(), Listen: network.Listen, Dial: network.Dial})
	if err != nil {
		fmt.Println(err)
		return
	}
	faults := new(fault.Set)
	p, err := proxy.Open(proxy.Config{
		Nodes:  []proxy.Node{{ID: b.NodeID(), Upstream: b.Addr().String(), Listen: "127.0.0.1:19092"}},
		Faults: faults, Inside: brokers, Listener: network.Listen, Dial: network.Dial,
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, line := range []string{"lose-response api=Produce topic=orders", "kill api=Produce topic=orders nth=2 for=1ms"} {
		rule, err := fault.Parse(line)
		if err == nil {
			_, err = faults.Add(rule)
		}
		if err != nil {
			fmt.Println(err)
		}
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(p.Address()), kgo.Dialer(network.Dial), kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		fmt.Println(err)
		return
	}
	sent, err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("one order")}).First()
	fmt.Println("acknowledged at offset", sent.Offset, err)
	for _, hit := range faults.Hits("") {
		fmt.Println(hit.Act) // hit.Outcome describes the result
	}
	client.Close()
	fmt.Println(p.Close(), brokers.Close(ctx))
	// Output:
	// acknowledged at offset 0 <nil>
	// lose-response
	// kill
	// <nil> <nil>
}

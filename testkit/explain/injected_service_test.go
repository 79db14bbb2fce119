package explain_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/testkit/explain"
)

// A devCluster is what oncelog dev --faults runs, on an in-memory network, with the topics orders and invoices.
type devCluster struct {
	*testing.T
	ring            *event.Ring
	faults          *fault.Set
	network         *memnet.Network
	direct, proxied []kgo.Opt
	upstream        map[string]string // the address of the broker behind each address of the proxy
}

func newDevCluster(t *testing.T, n int) *devCluster {
	return openDevCluster(t, n, nil, "orders", "invoices")
}

// openDevCluster is like newDevCluster, but takes the settings of the brokers, and the topics.
func openDevCluster(t *testing.T, n int, properties map[string]string, topics ...string) *devCluster {
	c := &devCluster{T: t, ring: event.NewRing(0), faults: new(fault.Set), upstream: map[string]string{}}
	network, brokers := memnet.New(), new(rig.Rig)
	c.must(brokers.OpenMemory(t.Context(), n, broker.Config{Events: c.ring, Listen: network.Listen, Properties: properties}))
	t.Cleanup(func() { c.must(brokers.Close(context.Background())) })
	c.faults.Tell(c.ring)
	config := proxy.Config{Faults: c.faults, Inside: brokers, Listener: network.Listen, Dial: network.Dial}
	var direct, proxied []string
	for i, b := range brokers.Brokers() {
		direct, proxied = append(direct, b.Addr().String()), append(proxied, fmt.Sprint("127.0.0.1:", 901+i))
		c.upstream[proxied[i]] = direct[i]
		config.Nodes = append(config.Nodes, proxy.Node{ID: b.NodeID(), Upstream: direct[i], Listen: proxied[i]})
	}
	p, err := proxy.Open(config)
	c.must(err)
	t.Cleanup(func() { c.must(p.Close()) })
	c.network = network
	c.direct = []kgo.Opt{kgo.SeedBrokers(direct...), kgo.Dialer(network.Dial)}
	c.proxied = []kgo.Opt{kgo.SeedBrokers(proxied...), kgo.Dialer(network.Dial)}
	for _, name := range topics {
		c.must(brokers.Brokers()[0].EnsureTopic(t.Context(), name, 1))
	}
	return c
}

func (c *devCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *devCluster) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(slices.Concat(c.direct, options, []kgo.Opt{anyLibrary})...)
	c.must(err)
	c.Cleanup(client.Close)
	return client
}

func (c *devCluster) order(values ...string) {
	shop := c.client(kgo.ClientID("shop"), kgo.DefaultProduceTopic("orders"))
	for _, value := range values {
		c.must(shop.ProduceSync(c.Context(), kgo.StringRecord(value)).FirstErr())
	}
}

func (c *devCluster) addRule(line string) (id string) {
	rule, err := fault.Parse(line)
	c.must(err)
	id, err = c.faults.Add(rule)
	c.must(err)
	return id
}

// awaitHit fails the test unless the rule's fault happens.
func (c *devCluster) awaitHit(id string) {
	ctx, cancel := context.WithTimeout(c.Context(), 2*time.Minute)
	defer cancel()
	c.must(c.faults.Wait(ctx, id, 1))
	if hit := c.faults.Hits(id)[0]; hit.Failed {
		c.Fatalf("the fault has failed: %s", hit.Outcome)
	}
}

func (c *devCluster) summary() *explain.Summary {
	s, err := explain.SummarizeRing(c.Context(), c.direct, c.ring, explain.Query{})
	c.must(err)
	return s
}

// A billing service writes an invoice for each order. It checks every result, and after an error starts again with a new client.
// It sends its commits itself: GroupTransactSession holds a mutex while it waits for a response, which can stop virtual time.
type billing struct {
	options   []kgo.Opt
	committed atomic.Int64 // the number of orders
}

// startBilling calls run after a second, and again after each return, until the test ends.
func (c *devCluster) startBilling(run func(*billing, context.Context) error, options ...kgo.Opt) *billing {
	b := &billing{options: slices.Concat(c.proxied, []kgo.Opt{
		kgo.ClientID("billing"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DefaultProduceTopic("invoices"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(100 * time.Millisecond), anyLibrary,
		kgo.MaxVersions(kversion.V4_0_0()), // its commits name their topics
	}, options)}
	var running sync.WaitGroup
	running.Go(func() {
		for sleep.For(c.Context(), time.Second) {
			c.Log("the service has stopped:", run(b, c.Context()))
		}
	})
	c.Cleanup(running.Wait)
	return b
}

func (b *billing) exactlyOnce(ctx context.Context) error {
	client, err := kgo.NewClient(append(b.options, kgo.TransactionalID("billing"))...)
	if err != nil {
		return err
	}
	defer client.Close()
	if _, _, err := client.ProducerID(ctx); err != nil { // ends the transaction of the last client
		return err
	}
	return b.forEachOrder(ctx, client, func(order *kgo.Record) error {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		err := client.ProduceSync(ctx, kgo.SliceRecord(order.Value)).FirstErr()
		if err == nil {
			err = commitInTransaction(ctx, client, "billing", order.Offset+1)
		}
		return errors.Join(err, client.EndTransaction(ctx, err == nil))
	})
}

func commitInTransaction(ctx context.Context, client *kgo.Client, txid string, offset int64) error {
	id, epoch, err := client.ProducerID(ctx)
	if err != nil {
		return err
	}
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: txid, Group: "billing", ProducerID: id, ProducerEpoch: epoch}
	added, err := add.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if added.ErrorCode != 0 {
		return kerr.ErrorForCode(added.ErrorCode)
	}
	commit := kmsg.TxnOffsetCommitRequest{TransactionalID: txid, Group: "billing", ProducerID: id, ProducerEpoch: epoch}
	commit.MemberID, commit.Generation = client.GroupMetadata()
	partitions := []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "orders", Partitions: partitions}}
	response, err := commit.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

func (b *billing) atLeastOnce(ctx context.Context) error {
	client, err := kgo.NewClient(b.options...)
	if err != nil {
		return err
	}
	defer client.Close()
	// Otherwise the writers for an old and a new leader can wait for the id at one mutex, which stops virtual time.
	if _, _, err := client.ProducerID(ctx); err != nil {
		return err
	}
	return b.forEachOrder(ctx, client, func(order *kgo.Record) error {
		if err := client.ProduceSync(ctx, kgo.SliceRecord(order.Value)).FirstErr(); err != nil {
			return err
		}
		return commitOffset(ctx, client, order.Offset+1)
	})
}

func commitOffset(ctx context.Context, client *kgo.Client, offset int64) error {
	partitions := []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}
	commit := kmsg.OffsetCommitRequest{Group: "billing", Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "orders", Partitions: partitions}}}
	commit.MemberID, commit.Generation = client.GroupMetadata()
	response, err := commit.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

// forEachOrder polls until the first error. process commits the order.
func (b *billing) forEachOrder(ctx context.Context, client *kgo.Client, process func(*kgo.Record) error) error {
	for {
		fetches := client.PollRecords(ctx, 1)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, order := range fetches.Records() {
			if err := process(order); err != nil {
				return err
			}
			b.committed.Store(order.Offset + 1)
		}
	}
}

// awaitCommit fails the test unless the service commits n orders.
func (c *devCluster) awaitCommit(b *billing, n int64) {
	for began := time.Now(); b.committed.Load() < n; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > 5*time.Minute {
			c.Fatalf("the service has committed %d of %d orders:\n%s", b.committed.Load(), n, explain.Brief(c.summary(), false))
		}
	}
}

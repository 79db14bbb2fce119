package proxy

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// A stand is an in-memory broker with a proxy in front of it.
type stand struct {
	*testing.T
	broker memoryBroker
	proxy  *Proxy
	faults *fault.Set
}

// A memoryBroker is a broker on a network in memory. These tests cannot use package brokertest, which imports this one.
type memoryBroker struct {
	*broker.Broker
	*memnet.Network
}

func (b memoryBroker) Address() string { return b.Addr().String() }

func openBroker(t *testing.T) memoryBroker {
	t.Helper()
	return openBrokers(t, 1)[0]
}

// openBrokers opens a cluster with the node ids 1 to n, and with further settings.
func openBrokers(t *testing.T, n int, settings ...map[string]string) []memoryBroker {
	t.Helper()
	network, all := memnet.New(), make([]memoryBroker, n)
	var voters []string
	for i := range n {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", i+1, 9192+i))
	}
	var opening errgroup.Group
	for i := range n {
		properties := map[string]string{
			"listeners": "PLAINTEXT://127.0.0.1:9092", "group.initial.rebalance.delay.ms": "0",
			"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
		}
		if n > 1 {
			maps.Copy(properties, map[string]string{
				"node.id": fmt.Sprint(i + 1), "cluster.id": "proxy", "controller.quorum.voters": strings.Join(voters, ","),
				"listeners":                 fmt.Sprintf("PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d", 9092+i, 9192+i),
				"controller.listener.names": "CONTROLLER",
			})
		}
		for _, more := range settings {
			maps.Copy(properties, more)
		}
		opening.Go(func() error {
			b, err := broker.Open(t.Context(), broker.Config{FS: vfs.NewMem(), Listen: network.Listen, Dial: network.Dial, Properties: properties})
			if all[i] = (memoryBroker{b, network}); err == nil {
				t.Cleanup(func() {
					if err := b.Close(context.Background()); err != nil {
						t.Error(err)
					}
				})
			}
			return err
		})
	}
	if err := opening.Wait(); err != nil {
		t.Fatal(err)
	}
	return all
}

func newStand(t *testing.T) *stand {
	t.Helper()
	s := &stand{T: t, broker: openBroker(t), faults: new(fault.Set)}
	s.proxy = openBefore(t, s.faults, s.broker.Network, s.broker.Address())
	return s
}

// openBefore opens a proxy in front of upstream on the brokers' network, and closes it when the test ends.
func openBefore(t *testing.T, faults *fault.Set, network network, upstream string) *Proxy {
	t.Helper()
	config := Config{Upstream: []string{upstream}, Listen: "127.0.0.1:19092", Faults: faults, Listener: network.Listen, Dial: network.Dial}
	if testing.Verbose() {
		config.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	p, err := Open(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// client returns a client that can reach only the proxy's ports.
func (s *stand) client(opts ...kgo.Opt) *kgo.Client {
	s.Helper()
	opts = append([]kgo.Opt{kgo.SeedBrokers(s.proxy.Address()), kgo.Dialer(s.onlyProxy), kgo.AllowAutoTopicCreation(), kgo.ClientID("app")}, opts...)
	client, err := kgo.NewClient(opts...)
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(client.Close)
	return client
}

func (s *stand) rule(line string) string {
	s.Helper()
	r, err := fault.Parse(line)
	if err != nil {
		s.Fatal(err)
	}
	id, err := s.faults.Add(r)
	if err != nil {
		s.Fatal(err)
	}
	return id
}

// stored reads a topic directly from the broker, from the start until it has reached offset end, and returns the record values.
func (s *stand) stored(topic string, end int64) (values []string) {
	s.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.broker.Address()), kgo.Dialer(s.broker.Dial), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		s.Fatal(err)
	}
	defer client.Close()
	for last := int64(-1); last < end-1; {
		fetches := client.PollFetches(s.Context())
		if err := fetches.Err(); err != nil {
			s.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) { values, last = append(values, string(r.Value)), r.Offset })
	}
	return values
}

func (s *stand) produce(client *kgo.Client, value string) *kgo.Record {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	r, err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte(value)}).First()
	if err != nil {
		s.Fatal(err)
	}
	return r
}

func TestFranzGoRunsThroughTheProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStand(t)
		client := s.client(kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("g"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		for i := range 5 {
			s.produce(client, fmt.Sprint(i))
		}
		for n := 0; n < 5; {
			fetches := client.PollFetches(t.Context())
			if err := fetches.Err(); err != nil {
				t.Fatal(err)
			}
			fetches.EachRecord(func(r *kgo.Record) {
				if string(r.Value) != fmt.Sprint(n) {
					t.Errorf("record %d is %s", n, r.Value)
				}
				n++
			})
		}
		if err := client.CommitUncommittedOffsets(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// If the proxy loses a Produce response, the client's retry stores the record twice without idempotence, and once with it.
func TestALostAnswerDoublesWithoutIdempotenceOnly(t *testing.T) {
	for idempotent, want := range map[bool]string{false: "a a b", true: "a b"} {
		for range 20 {
			synctest.Test(t, func(t *testing.T) {
				s := newStand(t)
				id := s.rule("lose-response api=Produce topic=orders")
				var opts []kgo.Opt
				if !idempotent {
					opts = append(opts, kgo.DisableIdempotentWrite())
				}
				client := s.client(opts...)
				if idempotent {
					if _, _, err := client.ProducerID(t.Context()); err != nil {
						t.Fatal(err)
					}
				}
				s.produce(client, "a")
				end := s.produce(client, "b").Offset + 1
				if err := s.faults.Wait(t.Context(), id, 1); err != nil {
					t.Fatal(err)
				}
				if got := strings.Join(s.stored("orders", end), " "); got != want {
					t.Errorf("idempotence %v: stored %q, want %q; hits %+v", idempotent, got, want, s.faults.Hits(id))
				}
			})
		}
	}
}

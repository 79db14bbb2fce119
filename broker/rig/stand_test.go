package rig

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// A stand is a rig's brokers on an in-memory network, with a proxy in front of them.
type stand struct {
	*testing.T
	rig     *Rig
	network *memnet.Network
	proxy   *proxy.Proxy
	faults  *fault.Set
}

// standing runs test in virtual time with n in-memory brokers behind a fault-injecting proxy, and the topic orders.
func standing(t *testing.T, n int, test func(s *stand)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &stand{T: t, rig: new(Rig), network: memnet.New(), faults: new(fault.Set)}
		t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			if err := s.rig.Close(ctx); err != nil {
				t.Error(err)
			}
		})
		config := proxy.Config{Faults: s.faults, Inside: s.rig, Listener: s.network.Listen, Dial: s.network.Dial}
		var starting errgroup.Group
		for id := range n {
			starting.Go(func() error {
				_, err := s.rig.Open(t.Context(), s.config(id+1, n))
				return err
			})
			config.Nodes = append(config.Nodes, proxy.Node{ID: int32(id + 1), Upstream: fmt.Sprintf("127.0.0.1:%d", 9091+id), Listen: fmt.Sprintf("127.0.0.1:%d", 19091+id)})
		}
		if err := starting.Wait(); err != nil {
			t.Fatal(err)
		}
		var err error
		if s.proxy, err = proxy.Open(config); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := s.proxy.Close(); err != nil {
				t.Error(err)
			}
		})
		if err := s.rig.Broker(1).EnsureTopic(t.Context(), "orders", 1); err != nil {
			t.Fatal(err)
		}
		test(s)
	})
}

func (s *stand) config(id, n int) broker.Config {
	var voters []string
	for i := range n {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", i+1, 9191+i))
	}
	c := broker.Config{FS: vfs.NewMem(), Listen: s.network.Listen, Dial: s.network.Dial, Properties: map[string]string{
		"node.id": fmt.Sprint(id), "log.dirs": "data", "listeners": fmt.Sprintf("PLAINTEXT://127.0.0.1:%d", 9090+id), "min.insync.replicas": fmt.Sprint(n/2 + 1),
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "group.initial.rebalance.delay.ms": "0",
	}}
	if testing.Verbose() {
		c.Logger = slog.New(slog.NewTextHandler(s.Output(), nil)).With("node", id)
	}
	if n > 1 {
		c.Properties["listeners"] += fmt.Sprintf(",CONTROLLER://127.0.0.1:%d", 9190+id)
		c.Properties["controller.listener.names"], c.Properties["controller.quorum.voters"] = "CONTROLLER", strings.Join(voters, ",")
		c.Properties["cluster.id"], c.Properties["default.replication.factor"] = "rig", fmt.Sprint(n)
	}
	return c
}

func (s *stand) client(opts ...kgo.Opt) *kgo.Client {
	s.Helper()
	var seeds []string // any of them may be dead
	for id := range int32(3) {
		if address := s.proxy.AddressOf(id + 1); address != "" {
			seeds = append(seeds, address)
		}
	}
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.Dialer(s.network.Dial), kgo.DefaultProduceTopic("orders"), kgo.MetadataMinAge(100 * time.Millisecond),
	}, opts...)...)
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(client.Close)
	return client
}

// produce sends one record, and returns how long that took.
func (s *stand) produce(client *kgo.Client, value string) time.Duration {
	s.Helper()
	began := time.Now()
	ctx, cancel := context.WithTimeout(s.Context(), 5*time.Minute)
	defer cancel()
	if err := client.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(); err != nil {
		s.Fatalf("record %s: %v", value, err)
	}
	return time.Since(began)
}

// do adds the fault rule in line, waits until it has fired once, and returns its id.
func (s *stand) do(line string) (id string) {
	s.Helper()
	id = s.add(line)
	s.hit(id)
	return id
}

func (s *stand) add(line string) (id string) {
	s.Helper()
	rule, err := fault.Parse(line)
	if err == nil {
		err = s.rig.Check(rule)
	}
	if err == nil {
		id, err = s.faults.Add(rule)
	}
	if err != nil {
		s.Fatal(err)
	}
	return id
}

func (s *stand) hit(id string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 5*time.Minute)
	defer cancel()
	if err := s.faults.Wait(ctx, id, 1); err != nil {
		s.Fatal(err)
	}
	if h := s.faults.Hits(id)[0]; h.Failed {
		s.Fatalf("%s: %s", h.Rule, h.Outcome)
	}
}

// heal removes the fault rule id, and waits until the goroutines that end its fault have settled.
func (s *stand) heal(id string) {
	s.Helper()
	if err := s.faults.Remove(id); err != nil {
		s.Fatal(err)
	}
	synctest.Wait()
}

func (s *stand) leader() int32 {
	for id := int32(1); id <= 3; id++ {
		if b := s.rig.Broker(id); b != nil {
			if leader := b.Leader(s.Context(), "orders", 0); leader >= 0 && s.rig.Broker(leader) != nil {
				return leader
			}
		}
	}
	return -1
}

// read consumes the topic orders from the start until it has reached offset end, and returns the values separated by spaces.
func (s *stand) read(end int64) string {
	s.Helper()
	return readOrders(s.T, s.client(), end)
}

// readOrders is like stand.read, with a client that has not consumed yet.
func readOrders(t *testing.T, reader *kgo.Client, end int64) string {
	t.Helper()
	reader.AddConsumeTopics("orders")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var values []string
	for last := int64(-1); last < end-1; {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after the records %q: %v", values, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { values, last = append(values, string(r.Value)), r.Offset })
	}
	return strings.Join(values, " ")
}

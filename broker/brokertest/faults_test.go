package brokertest_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

var withOrders = []broker.NewTopic{{Name: "orders", Partitions: 3}}

// ordersClient returns a client of the topic orders, and counts its connections in dials.
func ordersClient(t *testing.T, s *brokertest.Server, dials chan<- struct{}, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	options = append(options, kgo.SeedBrokers(s.Address()), kgo.DefaultProduceTopic("orders"), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	if s.Network != nil {
		options = append(options, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			if dials != nil {
				dials <- struct{}{}
			}
			return s.Dial(ctx, network, address)
		}))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func writeOrder(t *testing.T, client *kgo.Client, partition int32, value string) error {
	return client.ProduceSync(t.Context(), &kgo.Record{Partition: partition, Value: []byte(value)}).FirstErr()
}

func wantOrders(t *testing.T, s *brokertest.Server, want string) {
	t.Helper()
	records, err := s.Records(t.Context(), "orders", 0)
	var got []string
	for _, r := range records {
		got = append(got, string(r.Value))
	}
	if strings.Join(got, " ") != want || err != nil {
		t.Errorf("orders has %v, %v; want %s", got, err, want)
	}
}

func TestAFaultReachesConnectedClients(t *testing.T) {
	for _, i := range sweep.Range(3, 8) {
		tcp, idempotent := i&1 != 0, i&4 != 0
		brokers := 1 + i&2
		t.Run(fmt.Sprintf("TCP %v, %d brokers, idempotent %v", tcp, brokers, idempotent), func(t *testing.T) {
			t.Parallel()
			options := brokertest.Options{TCP: tcp, Topics: withOrders}
			var s *brokertest.Server
			if brokers == 1 {
				s = brokertest.Start(t, options)
			} else {
				s = brokertest.StartCluster(t, brokers, options).Servers[0]
			}
			client, want := ordersClient(t, s, nil), "a b c d"
			if !idempotent {
				client, want = ordersClient(t, s, nil, kgo.DisableIdempotentWrite()), "a b c c d"
			}
			for partition, values := range []string{"a", "", "bcd"} {
				for _, value := range values {
					if value == 'c' {
						s.Fault(t, "lose-response api=Produce topic=orders partition=2")
					}
					if err := writeOrder(t, client, int32(partition), string(value)); err != nil {
						t.Fatal(err)
					}
				}
			}
			wantOrders(t, s, want)
		})
	}
}

// The first fault must not disturb other requests: a long poll, pipelined requests and those without a response.
func TestTheFirstFaultKeepsConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, dials := brokertest.Start(t, brokertest.Options{Topics: withOrders}), make(chan struct{}, 100)
		consumer := ordersClient(t, s, dials, kgo.ConsumeTopics("orders"))
		unacknowledged := ordersClient(t, s, dials, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))
		producers, large := []*kgo.Client{ordersClient(t, s, dials), unacknowledged}, strings.Repeat("x", 5000)
		const each = 200
		before := 0
		for round := range 2 {
			for i := range each {
				producers[i%2].Produce(t.Context(), &kgo.Record{Partition: int32(i % 3), Value: []byte(large)}, nil)
				if round == 1 && i == each/2 {
					s.Fault(t, "delay api=Produce for=1ms times=all")
				}
			}
			for got := 0; got < each; {
				fetches := consumer.PollFetches(t.Context())
				if got += fetches.NumRecords(); fetches.Err() != nil {
					t.Fatal(fetches.Err())
				}
			}
			synctest.Wait()
			if round == 0 {
				before = len(dials)
			}
		}
		if len(dials) != before {
			t.Errorf("the clients have opened %d new connections", len(dials)-before)
		}
	})
}

func TestAFaultEndsWithItsTest(t *testing.T) {
	s := brokertest.Start(t, brokertest.Options{Topics: withOrders})
	client := ordersClient(t, s, nil, kgo.DisableIdempotentWrite())
	t.Run("with the fault", func(t *testing.T) {
		s.Fault(t, "error api=Produce code=INVALID_RECORD times=all")
		if err := writeOrder(t, client, 0, "a"); err != kerr.InvalidRecord {
			t.Errorf("produce: %v", err)
		}
	})
	if err := writeOrder(t, client, 0, "b"); err != nil {
		t.Fatal(err)
	}
	wantOrders(t, s, "b")
}

// A failureLog is a test that records its errors and keeps its cleanup for the caller.
type failureLog struct {
	testing.TB
	errors  string
	cleanup func()
}

func (f *failureLog) Error(args ...any) { f.errors += fmt.Sprint(args...) }
func (f *failureLog) Cleanup(do func()) { f.cleanup = do }

// The requests of a wait are not the program's, so they must not count as its fault.
func TestAFaultThatOnlyAWaitMatchesFailsTheTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, test := brokertest.Start(t, brokertest.Options{Topics: withOrders}), &failureLog{TB: t}
		s.Fault(test, "drop api=Fetch")
		if err := writeOrder(t, ordersClient(t, s, nil), 0, "a"); err != nil {
			t.Fatal(err)
		}
		wantOrders(t, s, "a")
		if test.cleanup(); !strings.Contains(test.errors, "never happened: no request matched") {
			t.Errorf("the test has the errors %q", test.errors)
		}
	})
}

func TestFaultsThatOpenTheirOwnConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{Topics: withOrders})
		s := c.Servers[0]
		c.Fault(t, "duplicate api=Produce topic=orders")
		if err := writeOrder(t, ordersClient(t, s, nil, kgo.DisableIdempotentWrite()), 1, "a"); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		wantOrders(t, s, "a a")

		producer := ordersClient(t, s, nil, kgo.TransactionalID("pay"))
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := writeOrder(t, producer, 0, "b"); err != nil {
			t.Fatal(err)
		}
		c.Fault(t, "bump-epoch txid=pay")
		if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
			t.Error("a fenced producer has committed")
		}
	})
}

func TestAClusterOnTCPKeepsItsPorts(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3, brokertest.Options{TCP: true, Topics: withOrders})
	if err := c.Kill(1); err != nil {
		t.Fatal(err)
	}
	if err := c.Start(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	c.Add(t)
	for i, address := range c.Addresses() {
		topics, err := kadm.NewClient(ordersClient(t, c.Servers[i], nil)).ListTopics(t.Context())
		if address != c.Servers[i].Address() || err != nil || len(topics["orders"].Partitions) != 3 {
			t.Errorf("broker %d at %s, listed as %s: %v, %v", i+1, c.Servers[i].Address(), address, topics, err)
		}
	}
}

func TestAddressesInMemoryAreNotReal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := brokertest.Start(t, brokertest.Options{}), brokertest.StartCluster(t, 3, brokertest.Options{})
		for _, address := range append(c.Addresses(), s.Address()) {
			if host, _, err := net.SplitHostPort(address); err != nil || !strings.HasSuffix(host, ".invalid.") {
				t.Errorf("%s can be the address of a real broker", address)
			}
		}
		for address, server := range map[string]*brokertest.Server{"127.0.0.1:9092": s, "localhost:9092": s, "127.0.0.1:9090": c.Servers[1]} {
			conn, err := server.Dial(t.Context(), "tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			conn.Close()
		}
	})
}

// The proxy's own response must not overtake that to a long poll from before the first fault.
func TestTheFirstFaultKeepsTheOrderOfResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{Topics: withOrders})
		conn, err := s.Dial(t.Context(), "tcp", s.Address())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		for id, wait := range []int32{5000, 0} {
			fetch := &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxWaitMillis: wait, MinBytes: 1, MaxBytes: 100}
			fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 100}}}}
			if _, err := conn.Write(new(kmsg.RequestFormatter).AppendRequest(nil, fetch, int32(id))); err != nil {
				t.Fatal(err)
			}
			if synctest.Wait(); id == 0 {
				s.Fault(t, "error api=Fetch code=NOT_LEADER_OR_FOLLOWER")
			}
		}
		for want := range int32(2) {
			var head struct{ Size, Correlation int32 }
			if err := binary.Read(conn, binary.BigEndian, &head); err != nil || head.Correlation != want {
				t.Fatalf("response %d, %v; want %d", head.Correlation, err, want)
			}
			if _, err := io.CopyN(io.Discard, conn, int64(head.Size-4)); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// When a rule has ended, its request is stored or its connection is closed, so the next test does not inherit it.
func TestAFaultLeavesNothingPending(t *testing.T) {
	for _, rule := range []string{"hold", "delay for=8s", "lose-response then=hang", "duplicate after=8s"} {
		synctest.Test(t, func(t *testing.T) {
			s := brokertest.Start(t, brokertest.Options{Topics: withOrders})
			client, test := ordersClient(t, s, nil, kgo.DisableIdempotentWrite()), &failureLog{TB: t}
			s.Fault(test, rule+" api=Produce topic=orders")
			client.Produce(t.Context(), &kgo.Record{Value: []byte("a")}, nil)
			synctest.Wait()
			began := time.Now()
			test.cleanup()
			if !strings.HasPrefix(rule, "lose-response") {
				wantOrders(t, s, "a")
			}
			if err := client.Flush(t.Context()); err != nil || time.Since(began) > 2*time.Second {
				t.Errorf("%s: the client was done %v after the test: %v", rule, time.Since(began), err)
			}
		})
	}
}

func TestAResetEndsDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{Topics: withOrders})
		s.Fault(t, "delay api=Produce topic=orders for=8s")
		stored := make(chan error, 1)
		ordersClient(t, s, nil).Produce(t.Context(), new(kgo.Record), func(_ *kgo.Record, err error) { stored <- err })
		synctest.Wait()
		if err := s.Reset(t.Context()); err != nil {
			t.Fatal(err)
		}
		if synctest.Wait(); len(stored) == 0 || <-stored != nil {
			t.Error("the delayed record was not stored before the reset")
		}
	})
}

func TestFaultsLeaveOtherListenersAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{Topics: withOrders, Properties: map[string]string{
			"listeners": "PLAINTEXT://127.0.0.1:0,OTHER://127.0.0.1:0", "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT",
		}})
		s.Fault(t, "error api=Produce code=INVALID_RECORD times=all")
		other := fmt.Sprint("127.0.0.1:", s.Addr().(*net.TCPAddr).Port+1) // the network in memory counts its ports up
		client, err := kgo.NewClient(kgo.SeedBrokers(other), kgo.Dialer(s.Dial), kgo.DefaultProduceTopic("orders"))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if first, second := writeOrder(t, ordersClient(t, s, nil), 0, "a"), writeOrder(t, client, 0, "b"); first == nil || second != nil {
			t.Errorf("the first listener responds %v, and the second %v", first, second)
		}
	})
}

func TestAKillWithoutClientsHasANote(t *testing.T) {
	for _, connects := range []bool{false, true} {
		var logged strings.Builder
		synctest.Test(t, func(t *testing.T) {
			logger := slog.New(slog.NewTextHandler(&logged, nil))
			cluster := brokertest.StartCluster(&loggingTest{t, logger}, 3, brokertest.Options{Topics: withOrders, Logger: logger})
			wantOrders(t, cluster.Servers[0], "")
			if connects {
				if err := ordersClient(t, cluster.Servers[0], nil).Ping(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if err := cluster.Kill(2); err != nil {
				t.Fatal(err)
			}
		})
		if noted := strings.Contains(logged.String(), "no client has ever connected"); noted == connects {
			t.Errorf("a client connects: %v; there is a note: %v", connects, noted)
		}
	}
}

func TestARuleThatBreaksABrokerWithoutClientsFails(t *testing.T) {
	for _, rule := range []string{"kill node=2", "pause node=2", "isolate node=2", "slow-disk node=2 by=1ms"} {
		for _, connects := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				c := brokertest.StartCluster(t, 3, brokertest.Options{})
				if connects {
					connectOnce(t, c)
				}
				failure := addRule(t, c.Servers[0], rule)()
				if (failure == "") != connects || !connects && !strings.Contains(failure, "no client has ever connected") {
					t.Errorf("%s, a client connects: %v; the rule ends with %q", rule, connects, failure)
				}
			})
		}
	}
}

// A loggingTest passes the log of a test to a logger.
type loggingTest struct {
	testing.TB
	logger *slog.Logger
}

func (l *loggingTest) Log(args ...any) { l.logger.Info(fmt.Sprint(args...)) }

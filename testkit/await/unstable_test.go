package await_test

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/logread"
)

// read returns a call of Records that checks the offsets of the result, given as in "0 2".
func (s stage) read(topic string, count int, want string) func(context.Context) error {
	return s.readWith(s.server.Records, topic, count, want)
}

type readFunc func(ctx context.Context, topic string, count int) ([]*kgo.Record, error)

// throughProxy returns a Records whose own requests can be hit by rules.
func (s stage) throughProxy(notes *notebook, options ...kgo.Opt) readFunc {
	client := s.client(append(logread.ClientOptions(), options...)...)
	return (&await.Cluster{Client: client, Note: func(text string) { notes.Log(text) }}).Records
}

func (s stage) readWith(read readFunc, topic string, count int, want string) func(context.Context) error {
	return func(ctx context.Context) error {
		records, err := read(ctx, topic, count)
		var offsets []int64
		for _, r := range records {
			offsets = append(offsets, r.Offset)
		}
		if got := offsetsText(offsets); got != want {
			s.Errorf("count %d: the offsets are %q, want %q", count, got, want)
		}
		return err
	}
}

func offsetsText(offsets []int64) string { return strings.Trim(fmt.Sprint(offsets), "[]") }

// openTime is the documented time that a read waits for an open transaction.
const openTime = 2 * time.Second

func TestAReadStopsAtATransactionWhoseRecordsWereDeleted(t *testing.T) {
	t.Parallel()
	for _, write := range []func(stage){
		func(s stage) { s.produce(s.client(kgo.DisableIdempotentWrite()), 1) },
		func(s stage) { s.produce(s.client(), 1) },
		func(s stage) { s.end(s.transaction("pay", 1), kgo.TryCommit) },
	} {
		onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
			s.transaction("crashed", 1)
			write(s)
			before := kadm.Offsets{}
			before.AddOffset("orders", 0, 1, -1)
			deleted, err := kadm.NewClient(s.client()).DeleteRecords(s.Context(), before)
			s.must(err)
			s.must(deleted.Error())
			notes.expectFailure(atTimeout, s.read("orders", 0, ""), "a transaction whose records may have been deleted", "clock")
		})
	}
}

func TestAReadStopsAtAnOpenTransaction(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		const open = "transaction crashed is open"
		s.produce(s.client(), 1)
		s.transaction("crashed", 1)
		s.end(s.transaction("refund", 1), kgo.TryAbort)
		notes.expect(openTime, open, s.read("orders", 0, "0"))
		notes.expect(0, "", s.read("orders", 1, "0"))
		s.end(s.transaction("pay", 1), kgo.TryCommit)
		notes.expect(0, open, s.read("orders", 1, "0"))
		notes.expectFailure(atTimeout, s.read("orders", 0, "0"), "has committed records that consumers do not get", open, "clock")
		notes.expectFailure(atTimeout, s.read("orders", 2, "0"), "has 1 committed record instead of 2, and more", open, "clock")
		s.after(3*time.Second, func() { s.must(s.server.Clock(s.Context(), 2*time.Minute)) })
		notes.expect(3*time.Second, "", s.read("orders", 0, "0 4"))
	})
}

func TestAReadWaitsOnlyForTheTransactionsThatWereOpenAtTheCall(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		open := s.transaction("pay", 1)
		s.after(time.Second, func() {
			s.writeInTransaction(open, false)
			s.transaction("later", 1)
			s.end(open, kgo.TryCommit)
		})
		notes.expect(time.Second, "", s.read("orders", 0, "0 1"))
	})
}

// A meteredConn counts the bytes that are read.
type meteredConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c meteredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}

func TestAReadFetchesOnlyWhatIsNew(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		const size = 900_000
		s.transaction("crashed", 1)
		producer := s.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		if err := producer.ProduceSync(s.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, size)}).FirstErr(); err != nil {
			s.Fatal(err)
		}
		var bytes atomic.Int64
		read := s.throughProxy(notes, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := s.server.Dial(ctx, network, address)
			return meteredConn{conn, &bytes}, err
		}))
		s.after(50*time.Millisecond, func() { s.produce(producer, 2) })
		s.after(time.Second, func() { s.must(s.server.Clock(s.Context(), 2*time.Minute)) })
		notes.expect(time.Second, "", s.readWith(read, "orders", 0, "1 2 3"))
		if bytes.Load() > 3*size { // once for the markers, and once for the records
			s.Errorf("%d bytes were read for a log of %d", bytes.Load(), size)
		}
	})
}

// During the read, a second partition grows, and three transactions in the first one are committed in each order.
func TestAReadReturnsEachRecordOnceWhileTransactionsEnd(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"012", "021", "102", "120", "201", "210"} {
		onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
			open := []*kgo.Client{s.transaction("a", 1), s.transaction("b", 1), s.transaction("c", 1)}
			s.transaction("crashed", 1)
			if _, err := kadm.NewClient(s.client()).CreatePartitions(s.Context(), 1, "orders"); err != nil {
				s.Fatal(err)
			}
			plain := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
			for i, which := range order {
				at := time.Duration(i+1) * 40 * time.Millisecond
				s.after(at-20*time.Millisecond, func() { s.end(open[which-'0'], kgo.TryCommit) })
				s.after(at, func() { plain.Produce(s.Context(), &kgo.Record{Topic: "orders", Partition: 1}, nil) })
			}
			notes.expect(120*time.Millisecond, "", s.read("orders", 6, "0 1 2 0 1 2"))
		})
	}
}

func TestAReadFailsIfATransactionCannotBeListed(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		s.transaction("pay", 1)
		s.server.Fault(s.T, "error api=ListTransactions code=COORDINATOR_LOAD_IN_PROGRESS times=all")
		read := s.readWith(s.throughProxy(notes), "orders", 0, "")
		notes.expectFailure(atTimeout, read, "may have committed records", "COORDINATOR_LOAD_IN_PROGRESS")
	})
}

func TestAReadFindsATopicThatOnlyAnotherBrokerKnows(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		s.produce(s.client(), 1)
		unaware := brokertest.Start(s.T, brokertest.Options{})
		var seeded atomic.Bool
		older := kgo.MaxVersions(kversion.V3_9_0()) // newer versions check the cluster ID
		read := s.throughProxy(notes, older, kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
			if !seeded.Swap(true) {
				return unaware.Dial(ctx, network, unaware.Address())
			}
			return s.server.Dial(ctx, network, s.server.Address())
		}))
		notes.expect(0, "", s.readWith(read, "orders", 0, "0"))
	})
}

func TestAReadDoesNotWaitForTheTransactionsOfAnUnrelatedBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := brokertest.StartCluster(t, 3, brokertest.Options{Logger: slog.New(slog.DiscardHandler)})
		s, notes := newStage(t, cluster.Servers[0]), &notebook{T: t}
		admin := kadm.NewClient(s.client())
		if _, err := admin.CreateTopic(t.Context(), 1, 3, nil, "orders"); err != nil {
			t.Fatal(err)
		}
		s.produce(s.client(), 1)
		s.transaction("pay", 1)
		coordinator := admin.FindTxnCoordinators(t.Context(), "pay")["pay"].NodeID
		topics, err := admin.ListTopics(t.Context(), "orders")
		if err != nil {
			t.Fatal(err)
		}
		other := coordinator%3 + 1
		if other == topics["orders"].Partitions[0].Leader {
			other = other%3 + 1
		}
		cluster.Fault(t, fmt.Sprint("drop then=hang api=ListTransactions node=", other))
		cluster.Fault(t, fmt.Sprint("delay for=1ms api=ListTransactions node=", coordinator)) // so that the other request is sent
		notes.expect(0, "", s.readWith(s.throughProxy(notes), "orders", 1, "0"))
	})
}

// The topic has a record, and then a transaction that has ended, but whose marker is late.
func TestAReadWaitsForMarkers(t *testing.T) {
	t.Parallel()
	const soon, committed, aborted = 300 * time.Millisecond, "pay is committed, but has no marker", "pay is aborted, but has no marker"
	for _, c := range []struct {
		how           kgo.TransactionEndTry
		count         int
		held, ends    time.Duration
		text, offsets string
	}{
		{kgo.TryCommit, 0, soon, soon, "", "0 1"},
		{kgo.TryCommit, 1, soon, soon, "", "0 1"},
		{kgo.TryCommit, 0, 3 * time.Second, 3 * time.Second, "", "0 1"},
		{kgo.TryCommit, 0, time.Minute, atTimeout, committed, "0"},
		{kgo.TryCommit, 2, time.Minute, atTimeout, committed, "0"},
		{kgo.TryCommit, 1, time.Minute, openTime, committed, "0"},
		{kgo.TryAbort, 0, time.Minute, openTime, aborted, "0"},
	} {
		for _, version := range sweep.Slice(1, []int16{1, 2}) {
			options := transactionVersion(version)
			options.HoldTransaction = func(ctx context.Context, _, _ string, _ int32) { sleep.For(ctx, c.held) }
			onNotedStage(t, options, func(s stage, notes *notebook) {
				s.produce(s.client(), 1)
				s.end(s.transaction("pay", 1), c.how)
				if read := s.read("orders", c.count, c.offsets); c.ends == atTimeout {
					notes.expectFailure(atTimeout, read, c.text)
				} else {
					notes.expect(c.ends, c.text, read)
				}
			})
		}
	}
}

// Three producers write, commit and abort in a random order. After each step, a read returns what
// they have committed before the oldest open transaction, and fails if they have committed more.
func TestAReadReturnsWhatAConsumerGets(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(uint64(testseed.Get(t)), 0))
	for version := int16(1); version <= 2; version++ {
		onNotedStage(t, transactionVersion(version), func(s stage, _ *notebook) {
			producers := []*kgo.Client{s.client(kgo.TransactionalID("a")), s.client(kgo.TransactionalID("b")), s.client(kgo.TransactionalID("c"))}
			open := map[*kgo.Client][]int64{}
			var committed []int64
			for range 40 {
				p := producers[random.IntN(len(producers))]
				if step := random.IntN(4); step < 2 && open[p] != nil {
					if s.end(p, step == 0); step == 0 {
						committed = slices.Sorted(slices.Values(append(committed, open[p]...)))
					}
					delete(open, p)
				} else {
					open[p] = append(open[p], s.writeInTransaction(p, open[p] == nil))
				}
				stable := committed
				for _, offsets := range open {
					before, _ := slices.BinarySearch(stable, offsets[0])
					stable = stable[:before]
				}
				ctx, cancel := context.WithTimeout(s.Context(), 40*time.Millisecond)
				err := s.read("orders", 0, offsetsText(stable))(ctx)
				if cancel(); (err != nil) != (len(stable) < len(committed)) {
					s.Fatalf("%v, with the stable offsets %v of %v", err, stable, committed)
				}
			}
		})
	}
}

// writeInTransaction writes a record to orders, and returns its offset.
func (s stage) writeInTransaction(producer *kgo.Client, begins bool) int64 {
	if begins {
		if err := producer.BeginTransaction(); err != nil {
			s.Fatal(err)
		}
	}
	r, err := producer.ProduceSync(s.Context(), &kgo.Record{Topic: "orders"}).First()
	if err != nil {
		s.Fatal(err)
	}
	return r.Offset
}

var reads = flag.Int("reads", 10, "the number of reads in each case of TestReadsRightAfterACommit")

// A coordinator responds before it writes the markers. This test runs in real time, so that a read can overtake them.
// For a thorough check, pass -reads 1000 while another process competes for the CPU.
func TestReadsRightAfterACommit(t *testing.T) {
	if testing.Short() {
		t.Skip("starts clusters in real time")
	}
	for _, brokers := range []int{1, 3} {
		for version := int16(1); version <= 2; version++ {
			t.Run(fmt.Sprintf("brokers=%d,transactions=%d", brokers, version), func(t *testing.T) {
				options := transactionVersion(version)
				options.TCP, options.Logger = true, slog.New(slog.DiscardHandler)
				options.Topics = []broker.NewTopic{{Name: "orders", Partitions: 3}}
				s := newStage(t, brokertest.StartCluster(t, brokers, options).Servers[0])
				producer := s.client(kgo.TransactionalID("pay"), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
				wrong := 0
				for i := range *reads {
					s.begin(producer)
					s.end(producer, kgo.TryCommit)
					if records, err := s.server.Records(t.Context(), "orders", 0); err != nil {
						t.Fatal(err)
					} else if len(records) != i+1 {
						wrong++
					}
				}
				if wrong > 0 {
					t.Errorf("%d of %d reads were wrong", wrong, *reads)
				}
			})
		}
	}
}

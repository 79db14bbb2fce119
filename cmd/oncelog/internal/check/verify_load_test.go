package check

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/conformance/verify"
)

// startForLoad starts a broker with the given transaction.version, and returns the options to run one workload on it.
// The load needs real time, because franz-go's mutexes can stop the clock of a synctest bubble.
func startForLoad(t *testing.T, level int16, workload string) (*brokertest.Server, verify.Options) {
	if testing.Short() {
		t.Skip("waits for transactions to time out")
	}
	s := brokertest.Start(t, brokertest.Options{Features: map[string]int16{"transaction.version": level}})
	return s, verify.Options{
		Brokers: []string{s.Address()}, Dial: s.Dial, TV1: level < 2, Seed: 1, Workloads: []string{workload},
		TransactionTimeout: 2 * time.Second, Settle: time.Minute,
	}
}

// runSoundLoad runs a load until it has done some work, calls beforeFinish, and fails the test for each anomaly.
func runSoundLoad(t *testing.T, options verify.Options, beforeFinish func()) verify.Figures {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	recorder := verify.NewRecorder()
	recorder.Add(verify.Event{Kind: verify.Round})
	load, err := verify.Start(ctx, recorder, options)
	if err != nil {
		t.Fatal(err)
	}
	ended := 10 * verify.FloorsOf(options.Workloads, verify.Mishaps{}, 1).Ended
	if err := recorder.Await(ctx, func(tally verify.Tally) bool { return tally.Acked >= 40 && tally.Ended >= ended }); err != nil {
		t.Error(err)
	}
	beforeFinish()
	if err := load.Finish(ctx); err != nil {
		t.Fatal(err)
	}
	verdict := verify.Judge(recorder.History(), verify.Floors{})
	for _, a := range verdict.Anomalies {
		t.Error(a)
	}
	return verdict.Figures
}

// No workload may depend on the processes of another one.
func TestEachWorkloadAloneHasNoAnomaly(t *testing.T) {
	for _, workload := range verify.Workloads() {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			_, options := startForLoad(t, 2, workload)
			runSoundLoad(t, options, func() {})
		})
	}
}

// A versionConn reports the API key and version of each request. franz-go writes one request at a time.
type versionConn struct {
	net.Conn
	sent func(key kmsg.Key, version uint16)
}

func (c versionConn) Write(b []byte) (int, error) {
	c.sent(kmsg.Key(binary.BigEndian.Uint16(b[4:])), binary.BigEndian.Uint16(b[6:]))
	return c.Conn.Write(b)
}

// oncelog and Kafka take a zombie's EndTxn v5 for a retry if its successor has committed with TV1 in the next epoch.
// They confirm it, which the history would show as zombie-commit.
func TestALoadDoesNotMixTransactionProtocols(t *testing.T) {
	t.Parallel()
	s, options := startForLoad(t, 1, verify.Append)
	var mu sync.Mutex
	highest := map[kmsg.Key]uint16{}
	options.Zombies = 0.3
	options.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := s.Dial(ctx, network, address)
		return versionConn{conn, func(key kmsg.Key, version uint16) {
			mu.Lock()
			defer mu.Unlock()
			highest[key] = max(highest[key], version)
		}}, err
	}
	if figures := runSoundLoad(t, options, func() {}); figures.Zombies == 0 {
		t.Error("the load had no zombie")
	}
	mu.Lock()
	defer mu.Unlock()
	for _, key := range []kmsg.Key{kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn} {
		if highest[key] != 4 {
			t.Errorf("the highest version of %s is %d, want 4", key.Name(), highest[key])
		}
	}
}

// Transactions without records time out one after the other while the load finishes. Their markers must be in the final log.
func TestMarkersOfEmptyTransactionsDoNotVanish(t *testing.T) {
	t.Parallel()
	s, options := startForLoad(t, 1, verify.Bank)
	s.Fault(t, "delay api=Fetch at=response for=200ms times=all") // so that markers are written while the logs are read
	runSoundLoad(t, options, func() {
		for i := range 40 {
			openEmptyTransaction(t, s, fmt.Sprint("verify-empty-", i), time.Duration(i+1)*125*time.Millisecond)
		}
	})
}

// Without ListTransactions, the load cannot see that such a transaction is still open, and must wait for its timeout.
func TestEmptyTransactionsAreAwaitedWithoutListTransactions(t *testing.T) {
	t.Parallel()
	s, options := startForLoad(t, 1, verify.Bank)
	options.Settle = 5 * time.Second
	s.Fault(t, "error api=ListTransactions code=UNSUPPORTED_VERSION times=all")
	s.Fault(t, "delay api=Fetch at=response for=200ms times=all")
	runSoundLoad(t, options, func() {
		for i := range 40 {
			openEmptyTransaction(t, s, fmt.Sprint("verify-empty-", i), time.Duration(i+1)*100*time.Millisecond)
		}
	})
}

// openEmptyTransaction adds a partition of the load to a new transaction, as a late AddPartitionsToTxn does.
func openEmptyTransaction(t *testing.T, s *brokertest.Server, id string, timeout time.Duration) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial), kgo.MaxVersions(kversion.V3_4_0()),
		kgo.TransactionalID(id), kgo.TransactionTimeout(timeout))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	add := kmsg.NewPtrAddPartitionsToTxnRequest()
	add.TransactionalID = id
	add.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "verify-transactions", Partitions: []int32{0}}}
	if add.ProducerID, add.ProducerEpoch, err = client.ProducerID(t.Context()); err != nil {
		t.Fatal(err)
	}
	if resp, err := add.RequestWith(t.Context(), client); err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Fatalf("AddPartitionsToTxn: %+v, %v", resp, err)
	}
}

func TestTV1TransactionsGetLateCopiesOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for _, requested := range []bool{false, true} {
		t.Run(fmt.Sprint(requested), func(t *testing.T) {
			t.Parallel()
			_, options := startForLoad(t, 1, verify.Bank)
			options.Late, options.LateTV1 = 1, requested
			history := runUntil(t, options, func(h verify.History) bool { return verify.Judge(h, verify.Floors{}).Figures.Acked > 0 })
			copies := verify.Judge(history, verify.Floors{}).Figures.LateCopies
			flags := runFlags{workloads: options.Workloads, Mishaps: options.Mishaps, lateGiven: requested}
			if floor := flags.floors(1, 1).LateCopies; (copies > 0) != requested || (floor > 0) != requested {
				t.Errorf("%d late copies, and %d are required", copies, floor)
			}
		})
	}
}

// An epochlessConn removes the producer id and epoch from InitProducerId, so that the broker lets every zombie return.
type epochlessConn struct{ net.Conn }

func (c epochlessConn) Write(b []byte) (int, error) {
	if kmsg.Key(binary.BigEndian.Uint16(b[4:])) == kmsg.InitProducerID {
		b = bytes.Clone(b)
		copy(b[len(b)-11:], bytes.Repeat([]byte{0xff}, 10)) // v3 to v5 end with these fields and the number of tags
	}
	return c.Conn.Write(b)
}

func TestAZombieThatGetsANewEpochIsFound(t *testing.T) {
	t.Parallel()
	for _, broken := range []bool{false, true} {
		t.Run(fmt.Sprint(broken), func(t *testing.T) {
			t.Parallel()
			s, options := startForLoad(t, 1, verify.Fence)
			if broken {
				options.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
					conn, err := s.Dial(ctx, network, address)
					return epochlessConn{conn}, err
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			recorder := verify.NewRecorder()
			load, err := verify.Start(ctx, recorder, options)
			if err != nil {
				t.Fatal(err)
			}
			judge := func() verify.Verdict { return verify.Judge(recorder.History(), verify.Floors{}) }
			for tick := time.Tick(50 * time.Millisecond); judge().Figures.Compared["zombie-epochs"] == 0 && ctx.Err() == nil; {
				<-tick
			}
			if err := load.Finish(ctx); err != nil {
				t.Fatal(err)
			}
			if found := newVerdictReport(judge()).Anomalies; (found["zombie-epoch"] > 0) != broken {
				t.Errorf("found %v", found)
			}
		})
	}
}

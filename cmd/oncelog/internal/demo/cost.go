package demo

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

var cost = Demo{
	Name:      "cost",
	Title:     "What each guarantee costs",
	Question:  "How much time does each delivery guarantee cost?",
	Scenarios: []int{41, 43, 56},
	Summary: "Idempotence adds no round trip to a write; each transaction costs at least one, and read_committed consumers wait for " +
		"its commit.",
	Moral: []string{
		"With acks=0, the producer does not wait, and records can be lost without an error. This can be acceptable for " +
			"measurements, because the next one comes soon.",
		"Idempotence adds no round trip to a write. A transaction costs at least one round trip, and a marker in each " +
			"partition, however many records it has.",
		"read_committed consumers get records only after the commit: the longer a transaction, the older its records when they are read.",
	},
	Correction: "\"At most once is faster.\" Only a producer that does not wait for responses is faster. A consumer that " +
		"commits first takes as long as one that commits last.",
	Needs: Needs{Brokers: 1, Faults: true},
	Code:  []string{"inTransactions", "commitThenCharge", "chargeThenCommit", "fireAndForget", "allInSync"},
	Scenes: []Plan{
		{Name: "one record at a time, with brokers 2 ms away", Away: 2 * time.Millisecond, Quiet: true,
			Code: []string{"inTransactions"}, Play: playOneByOne},
		{Name: "consumers that commit before and after the work", Quiet: true,
			Code: []string{"commitThenCharge", "chargeThenCommit"}, Play: playCommitOrder},
		{Name: "how old records are when read_committed consumers get them", Partitions: 4, Quiet: true,
			About: lastStableOffset, Code: []string{"inTransactions"}, Play: playCommitInterval},
		{Name: "measurements over a connection that breaks, acks=0", Quiet: true, Lost: Some,
			Code: []string{"fireAndForget"}, Play: with(measure, fireAndForget())},
		{Name: "measurements over a connection that breaks, acks=all", Quiet: true,
			Code: []string{"allInSync"}, Play: with(measure, allInSync())},
	},
}

// inTransactions sends n records, in transactions of size records each.
func inTransactions(
	ctx context.Context, producer *kgo.Client, n, size int,
	record func(i int) *kgo.Record,
) error {
	for i := 0; i < n; i += size {
		if err := producer.BeginTransaction(); err != nil {
			return err
		}
		for j := i; j < min(i+size, n); j++ {
			err := producer.ProduceSync(ctx, record(j)).FirstErr()
			if err != nil {
				return err
			}
		}
		if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
			return err
		}
	}
	return nil
}

func playOneByOne(ctx context.Context, sc *Scene) {
	const n = 50
	var times []string
	quickest := map[string]time.Duration{} // the fastest record of each; a busy machine slows some records, and so the sum
	for _, way := range []struct {
		name string
		size int // records per transaction; 0 for no transactions
		how  []kgo.Opt
	}{
		{"acks-0", 0, fireAndForget()}, {"acks-1", 0, leaderOnly()}, {"acks-all", 0, tryAgain()}, {"idempotent", 0, idempotent()},
		{"txn-of-1", 1, []kgo.Opt{kgo.TransactionalID(sc.Topic + "-1")}}, {"txn-of-50", n, []kgo.Opt{kgo.TransactionalID(sc.Topic + "-50")}},
	} {
		producer := sc.Producer(way.name, way.how...)
		producer.sendOne(ctx) // warm-up: connects to the brokers
		var begun []time.Time
		record := func(i int) *kgo.Record {
			begun = append(begun, time.Now())
			return &kgo.Record{Key: fmt.Append(nil, way.name, "-", i+1)}
		}
		if way.size > 0 {
			sc.must(inTransactions(ctx, producer.Client, n, way.size, record))
		} else {
			for i := range n {
				producer.send(ctx, record(i))
			}
		}
		times = append(times, sc.reportTime(way.name, time.Since(begun[0])/n))
		quickest[way.name] = time.Hour
		for i := range n - 1 {
			quickest[way.name] = min(quickest[way.name], begun[i+1].Sub(begun[i]))
		}
	}
	sc.Check(quickest["acks-0"] < quickest["acks-1"], "acks=0 is to be faster than acks=1: %v", quickest)
	sc.Check(quickest["txn-of-50"] < quickest["txn-of-1"], "a record among 50 in a transaction is to be faster than one in its own: %v", quickest)
	sc.Reaches(ctx, 0, 4*(n+1))
	sc.EndsWell("long transactions cost less per record",
		"Time per record: "+strings.Join(times, ", "))
}

// reportTime adds a client's time per record to the demo's narration, and returns it with the client's name.
func (sc *Scene) reportTime(client string, perRecord time.Duration) string {
	ms := fmt.Sprintf("%.2f ms", perRecord.Seconds()*1000)
	sc.finds(client, timed("Time per record", client, perRecord), "%s per record", ms)
	return client + " " + ms
}

// playCommitOrder runs the demo scene in which two groups read the same records and commit each one, one before and one
// after the work, and reports their time per record.
func playCommitOrder(ctx context.Context, sc *Scene) {
	sc.Send(ctx, "record", 100)
	var times []string
	for name, one := range map[string]func(context.Context, *kgo.Client, func(*kgo.Record) error) error{"commits-first": commitThenCharge, "commits-last": chargeThenCommit} {
		consumer := sc.Consumer(name, kgo.ConsumerGroup(sc.NewGroup(name)))
		handled := 0
		work := func(*kgo.Record) error {
			handled++
			return nil
		}
		sc.must(one(ctx, consumer.Client, work)) // warm-up: joins the group
		began := time.Now()
		sc.must(consumer.Each(ctx, func() error { return one(ctx, consumer.Client, work) }))
		sc.Check(handled == 100, "%s: handled %d records, want 100", name, handled)
		times = append(times, sc.reportTime(name, time.Since(began)/99))
	}
	sc.EndsWell("1 commit per record in either order", "Time per record: "+strings.Join(times, ", "))
}

func playCommitInterval(ctx context.Context, sc *Scene) {
	sc.Explain("A producer writes a record every 4 ms, and a read_committed consumer reads them. The transactions get longer.")
	reader := sc.Reader("reader", seeCommitted()...)
	producer := sc.Producer("producer", kgo.TransactionalID(sc.Topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	relay(ctx, producer, reader, "first", 4, 1) // warm-up: both connect to the brokers
	const n = 40
	var ages []time.Duration
	for _, size := range []int{1, 8, n} {
		before := sc.size(ctx)
		age := relay(ctx, producer, reader, fmt.Sprint("of-", size), n, size)
		markers := sc.size(ctx) - before - n
		ages = append(ages, age)
		finding := timed("Age of a record when it is read", fmt.Sprint("transactions of ", size), age.Round(time.Millisecond))
		sc.finds(reader.Name, finding, "with transactions of %d: gets records after %d ms; they added %d records and %d markers to the logs",
			size, age.Round(time.Millisecond).Milliseconds(), n, markers)
	}
	// On average, half of the transaction follows a record. The ages for short transactions depend on the machine.
	sc.Check(ages[2] > n*4*time.Millisecond/3, "records of long transactions are to be read when those end: %v", ages)
	sc.EndsBadly("long transactions delay records",
		fmt.Sprintf("In a transaction of %d, records were read after %d ms on average", n, ages[2].Round(time.Millisecond).Milliseconds()))
}

// relay writes n records with keys that start with name, one every 4 ms, in transactions of size records each, and
// returns their mean age when reader receives them.
func relay(ctx context.Context, producer, reader *Client, name string, n, size int) (age time.Duration) {
	every := time.NewTicker(4 * time.Millisecond)
	defer every.Stop()
	var reading errgroup.Group
	reading.Go(func() (err error) {
		age, err = meanAge(ctx, reader.Client, n)
		return err
	})
	err := inTransactions(ctx, producer.Client, n, size, func(i int) *kgo.Record {
		<-every.C
		return &kgo.Record{Key: fmt.Append(nil, name, "-", i+1), Partition: int32(i % 4), Timestamp: time.Now()}
	})
	if err != nil {
		reader.Close() // no more records will come
	}
	reader.scene.must(errors.Join(err, reading.Wait()))
	return age
}

// size returns the sum of the end offsets of sc.Topic, which counts records and transaction markers.
func (sc *Scene) size(ctx context.Context) (sum int64) {
	ends, err := sc.awaitEnds(ctx, sc.Topic, kgo.ReadUncommitted())
	sc.must(err)
	for _, end := range ends {
		sum += end
	}
	return sum
}

// meanAge reads n records and returns the mean time between their timestamps and their arrival.
func meanAge(ctx context.Context, reader *kgo.Client, n int) (time.Duration, error) {
	var sum time.Duration
	for read := 0; read < n; {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			sum += time.Since(r.Timestamp)
			read++
		})
	}
	return sum / time.Duration(n), nil
}

// measure runs the demo scene in which a producer with the options how sends 100 sensor readings while one Produce
// request is dropped, and reports the longest time that a send took.
func measure(ctx context.Context, sc *Scene, how []kgo.Opt) {
	sc.Fault("drop api=Produce topic=" + sc.Topic + " nth=50")
	producer := sc.Producer("sensor", how...)
	const n = 100
	every := time.NewTicker(time.Millisecond)
	defer every.Stop()
	var waited time.Duration
	for i := range n {
		<-every.C
		began := time.Now()
		producer.send(ctx, &kgo.Record{Key: fmt.Append(nil, "reading-", i+1)})
		waited = max(waited, time.Since(began))
	}
	sc.Does(producer.Name, "", "has sent %d measurements, one per ms, and waited at most %.1f ms for one of them", n, float64(waited.Microseconds())/1000)
	sc.settle(ctx, fmt.Sprint("reading-", n))
}

// settle waits until the newest record of sc.Topic has the key last. It is for producers with acks=0: their earlier
// records are then stored, or never will be.
func (sc *Scene) settle(ctx context.Context, last string) {
	sc.must(until(ctx, func() error {
		newest := ""
		err := sc.read(ctx, sc.Topic, kgo.ReadUncommitted(), func(r *kgo.Record) { newest = keyOf(r) })
		if err == nil && newest != last {
			err = fmt.Errorf("the newest record of %s is %q, want %q: %w", sc.Topic, newest, last, errNotYet)
		}
		return err
	}))
}

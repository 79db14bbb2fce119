package demo

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var hanging = Demo{
	Name:      "hanging",
	Title:     "One producer pauses, and all consumers wait",
	Question:  "How long can an open transaction stop consumers, and what ends it?",
	Scenarios: []int{28, 35, 56},
	Summary: "read_committed consumers stop at an open transaction until it ends, for example by its timeout or a restart with the " +
		"same transactional.id.",
	Moral: []string{
		"read_committed consumers stop where an open transaction begins. They do not get later records either, even from other producers.",
		"After transaction.timeout.ms, the coordinator aborts the transaction and raises the producer epoch. The broker then " +
			"rejects writes with the old epoch.",
		"A new producer with the same transactional.id ends the transaction as soon as it requests its producer id " +
			"(initTransactions in Java, ProducerID in franz-go). `oncelog txn list` shows open transactions as Ongoing, and " +
			"`oncelog txn abort` ends one.",
	},
	Needs: Needs{Brokers: 1},
	Code:  []string{"patient", "seeCommitted", "write"},
	About: lastStableOffset | producerState | transactionState,
	Scenes: []Plan{
		{Name: "the transaction times out", Effect: "shipped", Play: playTimeout},
		{Name: "the producer is started again", Effect: "shipped", Play: playSuccessor},
	},
}

// patient returns the options of a transactional producer whose transactions
// may stay open for timeout (transaction.timeout.ms).
func patient(id string, timeout time.Duration) []kgo.Opt {
	return []kgo.Opt{kgo.TransactionalID(id), kgo.TransactionTimeout(timeout)}
}

// leaveOpen writes order-1 in a transaction with the given timeout and leaves it open; another producer then commits
// order-2 and order-3. It returns the paused producer, a read_committed consumer, and the start time of the
// transaction. ends tells the learner what will end it, and is shown first, so that pausing the demo does not lengthen
// the consumer's measured wait.
func (sc *Scene) leaveOpen(ctx context.Context, timeout time.Duration, ends string) (sleeper, reader *Client, since time.Time) {
	sc.Ask("order-1", "A producer pauses with order-1 in an open transaction, and another one commits order-2 and order-3. %s", ends)
	sleeper = sc.Producer("sleeper", patient(sc.Group, timeout)...)
	sc.must(sleeper.BeginTransaction())
	since = time.Now()
	sleeper.send(ctx, &kgo.Record{Key: []byte("order-1")})
	shop := sc.Transactor("shop", "shop")
	sc.must(write(ctx, shop.Client, kgo.TryCommit, "order-2", "order-3"))
	return sleeper, sc.Reader("warehouse", seeCommitted()...), since
}

// awaitReleased waits until the reader receives two records, and checks that they are order-2 and order-3, which an
// open transaction held back. It marks order-1 as aborted, and returns the time elapsed since the given start.
func (sc *Scene) awaitReleased(ctx context.Context, reader *Client, since time.Time) (waited time.Duration) {
	seen := reader.Take(ctx, 2)
	waited = time.Since(since)
	sc.Aborted("order-1")
	sc.Mark(markDelayed, seen...)
	sc.Does(reader.Name, "", "had to wait %v for the committed orders", waited.Round(time.Millisecond))
	sc.Check(slices.Equal(seen, []string{"order-2", "order-3"}), "the warehouse sees %v, want order-2 and order-3", seen)
	return waited
}

func playTimeout(ctx context.Context, sc *Scene) {
	const timeout = 500 * time.Millisecond
	sleeper, reader, since := sc.leaveOpen(ctx, timeout,
		fmt.Sprintf("The warehouse gets nothing until the transaction times out, after %v (Apache Kafka checks every 10 s).", timeout))
	waited := sc.awaitReleased(ctx, reader, since)
	sc.Check(waited >= timeout, "the transaction was aborted after %v, before its timeout of %v", waited, timeout)
	sc.Explain("The paused producer continues, and sends order-4.")
	err := sleeper.ProduceSync(ctx, &kgo.Record{Key: []byte("order-4")}).FirstErr()
	sc.Aborted("order-4")
	sc.Check(mustStop(err), "the producer that wakes up is told %v, want INVALID_PRODUCER_EPOCH", err)
	sc.EndsBadly("2 blocked until the timeout", "order-2 and order-3 were committed, but had to wait until order-1 was aborted")
}

func playSuccessor(ctx context.Context, sc *Scene) {
	_, reader, since := sc.leaveOpen(ctx, time.Minute,
		"Long before the timeout, the first one restarts with the same transactional.id, which ends the old transaction.")
	successor := sc.Producer("successor", patient(sc.Group, time.Minute)...)
	successor.requestID(ctx)
	waited := sc.awaitReleased(ctx, reader, since)
	sc.Check(waited < time.Minute, "the warehouse waited %v, until the timeout", waited)
	sc.EndsWell("2 released by the restart", "The new producer aborted order-1, so order-2 and order-3 did not wait for the timeout")
}

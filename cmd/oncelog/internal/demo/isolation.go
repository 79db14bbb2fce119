package demo

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

var isolation = Demo{
	Name:      "isolation",
	Title:     "Aborted, but shipped",
	Question:  "Which consumers get records of open and aborted transactions?",
	Scenarios: []int{28, 36},
	Summary:   "Aborted records stay in the log, and a consumer skips them only if it uses read_committed.",
	Moral: []string{
		"An aborted record stays in the log. Only consumers with isolation.level=read_committed skip it. The client does the " +
			"skipping: kafka-go 0.4.51 and KafkaJS 2.2.4 can deliver aborted records despite this setting.",
		"They stop at the last stable offset, where the first open transaction begins. So they also wait for later records that are already committed.",
		"Transactions help only if every consumer uses read_committed. The default is read_uncommitted in Kafka's Java client " +
			"and in franz-go, but read_committed in librdkafka.",
	},
	Needs: Needs{Brokers: 1},
	Code:  []string{"write", "seeAll", "seeCommitted"},
	About: lastStableOffset | transactionState,
	Scenes: []Plan{
		{Name: "isolation.level=read_uncommitted", Effect: "shipped", Dirty: 1,
			Code: []string{"seeAll", "write"}, Play: func(ctx context.Context, sc *Scene) {
				sc.isolate(ctx, seeAll(), "order-1", "order-2", "order-3", "order-4")
			}},
		{Name: "isolation.level=read_committed", Effect: "shipped",
			Code: []string{"seeCommitted", "write"}, Play: func(ctx context.Context, sc *Scene) {
				sc.isolate(ctx, seeCommitted(), "order-1")
			}},
	},
}

// seeAll returns the options of a consumer with
// isolation.level=read_uncommitted, which is the default.
func seeAll() []kgo.Opt {
	return []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadUncommitted())}
}

// seeCommitted returns the options of a consumer with
// isolation.level=read_committed.
func seeCommitted() []kgo.Opt {
	return []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())}
}

// isolate runs the demo scene with committed, aborted and open transactions, and a consumer with the options how. It
// checks that the consumer receives the keys in first while a transaction is open, and any orders that it held back
// after its commit.
func (sc *Scene) isolate(ctx context.Context, how []kgo.Opt, first ...string) {
	shop := sc.Transactor("shop", "shop")
	slow := sc.Transactor("slow-shop", "slow")
	sc.Ask("order-2", "order-1 is committed, and order-2 is aborted. The transaction of order-3 stays open. After it, order-4 is committed.")
	sc.must(write(ctx, shop.Client, kgo.TryCommit, "order-1"))
	sc.must(write(ctx, shop.Client, kgo.TryAbort, "order-2"))
	sc.Aborted("order-2")
	sc.awaitMarks(ctx, 4, 4) // otherwise order-3 could come before the marker of order-2
	sc.must(slow.BeginTransaction())
	slow.send(ctx, &kgo.Record{Key: []byte("order-3")})
	sc.must(write(ctx, shop.Client, kgo.TryCommit, "order-4"))
	sc.Marks(ctx, 4, 7) // a marker follows each order whose transaction has ended
	reader := sc.Reader("warehouse", how...)
	seen := reader.Take(ctx, len(first))
	sc.inTransaction = true
	sc.Explain("The warehouse has received %d of the four orders. Now the open transaction is committed.", len(seen))
	sc.Check(slices.Equal(seen, first), "before the commit the warehouse sees %v, want %v", seen, first)
	sc.must(slow.EndTransaction(ctx, kgo.TryCommit))
	sc.Marks(ctx, 8, 8)
	if len(first) == 1 {
		seen = reader.Take(ctx, 2)
		sc.Check(slices.Equal(seen, []string{"order-3", "order-4"}), "after the commit the warehouse sees %v, want order-3 and order-4", seen)
	}
}

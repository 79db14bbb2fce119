package demo

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var zombie = Demo{
	Name:      "zombie",
	Title:     "Half a transfer, and a producer that comes back",
	Question:  "What does a transactional.id protect against, and what not?",
	Scenarios: []int{34, 35},
	Summary:   "A new producer fences the old one if it has the same transactional.id; with different ids, both can commit.",
	Moral: []string{
		"A transaction can include several partitions: read_committed consumers get both sides of a transfer, or neither. But " +
			"with the older transaction protocol (TV1), which librdkafka and Java 3 use, a late commit or abort can end the next " +
			"transaction halfway.",
		"A transactional.id stays the same after a restart: the new producer aborts the open transaction of the old one, and fences it.",
		"Producers with different ids do not fence each other. A program that replaces another one must use the same id, unless " +
			"its consumer group fences it (demo rebalance).",
	},
	Correction: "\"If anything fails, abort the transaction.\" A fenced producer cannot even abort: close it. A commit that " +
		"timed out may have succeeded: repeat only the commit, because a new transaction can book the transfer twice. Abort " +
		"and try again only if a send failed, or if the client reports that the transaction must be aborted.",
	Needs: Needs{Brokers: 1, Faults: true},
	Code:  []string{"transferLoosely", "transfer", "mustStop"},
	Scenes: []Plan{
		{Name: "killed between the two sides, without a transaction", Effect: "booked", Partitions: 2, Doubled: 1,
			Code: []string{"transferLoosely"}, Play: func(ctx context.Context, sc *Scene) {
				sc.halfTransfer(ctx, transferLoosely)
			}},
		{Name: "killed between the two sides, in a transaction", Effect: "booked", Partitions: 2,
			About: producerState | transactionState, Code: []string{"transfer"}, Play: func(ctx context.Context, sc *Scene) {
				sc.halfTransfer(ctx, transfer, patient(sc.Group, explainingTime)...)
			}},
		{Name: "paused and replaced, with another transactional.id", Effect: "booked", Partitions: 2, Doubled: 2,
			About: producerState | transactionState, Code: []string{"transfer", "mustStop"}, Play: with(comesBack, false)},
		{Name: "paused and replaced, with the same transactional.id", Effect: "booked", Partitions: 2,
			About: producerState | transactionState, Code: []string{"transfer", "mustStop"}, Play: with(comesBack, true)},
	},
}

// transferLoosely produces the sides of a money transfer, the debit and the
// credit, one after the other, without a transaction.
func transferLoosely(
	ctx context.Context, client *kgo.Client, sides ...*kgo.Record,
) error {
	for _, side := range sides {
		if err := client.ProduceSync(ctx, side).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// transfer produces the sides of a transfer in one transaction, so both are
// booked or neither: beginTransaction, send, send, commitTransaction. It aborts
// if a side cannot be written, but never after a commit, which may have
// succeeded although its response was lost. The client retries the commit until
// it gets a response.
func transfer(
	ctx context.Context, client *kgo.Client, sides ...*kgo.Record,
) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	for _, side := range sides {
		if err := client.ProduceSync(ctx, side).FirstErr(); err != nil {
			return errors.Join(err, client.EndTransaction(ctx, kgo.TryAbort))
		}
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}

// mustStop reports whether err means that the producer has an old epoch,
// because a successor fenced it or its transaction timed out. Close such a
// producer.
func mustStop(err error) bool {
	return errors.Is(err, kerr.ProducerFenced) ||
		errors.Is(err, kerr.InvalidProducerEpoch)
}

// sides returns the two records of one transfer, the debit and the credit, for different partitions.
func sides() []*kgo.Record {
	return []*kgo.Record{
		{Key: []byte("anna-minus-10"), Partition: 0},
		{Key: []byte("bert-plus-10"), Partition: 1},
	}
}

// halfTransfer runs the demo scene in which a producer is killed after the debit of a money transfer is stored but
// before its credit, and a new producer repeats the transfer.
func (sc *Scene) halfTransfer(ctx context.Context, transfer func(context.Context, *kgo.Client, ...*kgo.Record) error, how ...kgo.Opt) {
	sc.Explain("A transfer takes 10 from Anna in partition 0, and gives 10 to Bert in partition 1. The producer is killed between the two.")
	rule := sc.Fault("drop then=hang api=Produce partition=1 topic=" + sc.Topic)
	how = append(how, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	first := sc.Producer("bank", how...)
	err := first.KilledBy(ctx, rule, func() error { return transfer(ctx, first.Client, sides()...) })
	if !errors.Is(err, errCrash) {
		sc.must(err)
	}
	sc.Ask("anna-minus-10", "The bank is started again, and repeats the transfer.")
	second := sc.Producer("bank-again", how...)
	sc.must(transfer(ctx, second.Client, sides()...))
	sc.book(ctx)
}

// book reads the committed records of sc.Topic, and counts each as processed (booked to an account) in the demo's table
// of outcomes.
func (sc *Scene) book(ctx context.Context) {
	sc.Collect(ctx, "accounts", sc.Topic, "book %s")
}

// comesBack runs the demo scene in which a producer pauses in the middle of a money transfer, a successor does the
// transfer, and the first producer then continues. If same is set, both use the same transactional id; the scene checks
// that the first is fenced only then.
func comesBack(ctx context.Context, sc *Scene, same bool) {
	sc.Explain("The producer is paused between the two sides. It seems to be dead, so another producer is started, which does the transfer.")
	rule := sc.Fault("hold api=Produce partition=1 client=bank topic=" + sc.Topic)
	partitioner := kgo.RecordPartitioner(kgo.ManualPartitioner())
	paused := sc.Transactor("bank", "1", partitioner, kgo.RequestTimeoutOverhead(explainingTime))
	result := make(chan error, 1)
	sc.working.Go(func() { result <- transfer(ctx, paused.Client, sides()...) })
	sc.Struck(ctx, rule)
	id := "2"
	if same {
		id = "1"
	}
	successor := sc.Transactor("successor", id, partitioner)
	sc.must(transfer(ctx, successor.Client, sides()...))
	sc.inTransaction = true
	sc.Ask("anna-minus-10", "The transfer is done. But the first producer is not dead: it continues where it stopped.")
	sc.must(sc.stage.faults.Next(rule))
	err := <-result
	sc.Check(mustStop(err) == same, "the producer that comes back is told %v", err)
	if same && err != nil {
		sc.Does(paused.Name, "", "gets an error: %s", strings.ReplaceAll(err.Error(), "\n", "; "))
		sc.Check(errors.Is(err, kerr.ProducerFenced), "the abort of the fenced producer is to be refused as well, not only its record: %v", err)
		sc.EndsWell("zombie fenced, booked once", "The broker rejected the old epoch, so the transfer was booked once")
	}
	sc.book(ctx)
}

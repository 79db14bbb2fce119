package demo

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var billing = Demo{
	Name:      "billing",
	Title:     "Charge first, then commit",
	Question:  "What can happen if a consumer commits its offset after the work?",
	Scenarios: []int{23, 24, 44, 45},
	Summary:   "A consumer that commits after the work can repeat that work if it crashes in between, or if the commit fails.",
	Moral: []string{
		"A consumer that works first and commits second delivers at least once, unless it goes on after a failed record.",
		"After a crash in between, the work is done again. The same happens if the commit fails, because this does not undo the work.",
		"So it must be safe to do the work twice: store which records are done, in the same database transaction as the results.",
	},
	Correction: "\"If I do not commit a failed record, it comes again.\" A running consumer goes on from its position, and its " +
		"next commit covers the record. Seek back to the record, or turn auto-commit off and exit without a commit.",
	Needs: Needs{Brokers: 1, Faults: true},
	Code:  []string{"chargeThenCommit", "chargeOnce", "commitIfCharged"},
	About: committedOffset,
	Scenes: []Plan{
		{Name: "killed between the charge and the commit", Effect: "charged", Doubled: 1,
			Code: []string{"chargeThenCommit"}, Play: playBillingCrash},
		{Name: "the commit is rejected", Effect: "charged", Doubled: 1,
			Code: []string{"chargeThenCommit"}, Play: playBillingRefused},
		{Name: "killed at the same point, but the ledger shows which invoices are paid", Effect: "charged",
			Code: []string{"chargeThenCommit", "chargeOnce"}, Play: playBillingOnce},
		{Name: "a charge fails, and the consumer does not commit it", Effect: "charged", Lost: 1,
			Code: []string{"commitIfCharged"}, Play: playUncommitted},
	},
}

// chargeThenCommit polls one invoice, calls charge, and only then commits its
// offset. The client needs kgo.DisableAutoCommit. After an error, close the
// client: another poll would skip the invoice.
func chargeThenCommit(
	ctx context.Context, client *kgo.Client, charge func(*kgo.Record) error,
) error {
	fetches := client.PollRecords(ctx, 1)
	if err := fetches.Err(); err != nil {
		return err
	}
	for _, invoice := range fetches.Records() {
		if err := charge(invoice); err != nil {
			return err
		}
		// After a crash here, the invoice is charged again.
		if err := client.CommitRecords(ctx, invoice); err != nil {
			return err
		}
	}
	return nil
}

// chargeOnce charges an invoice and marks it as paid, unless it is already
// paid. In a real program, paid is a table in the database that holds the
// balances, written in the same transaction.
func chargeOnce(
	paid map[string]bool, invoice *kgo.Record, charge func(*kgo.Record),
) {
	if paid[string(invoice.Key)] {
		return
	}
	charge(invoice)
	paid[string(invoice.Key)] = true
}

// commitIfCharged polls one invoice, calls charge, and commits its offset only
// if that has succeeded. This is a mistake: after a failure, it must seek back
// to the invoice or exit.
func commitIfCharged(
	ctx context.Context, client *kgo.Client, charge func(*kgo.Record) error,
) error {
	fetches := client.PollRecords(ctx, 1)
	if err := fetches.Err(); err != nil {
		return err
	}
	for _, invoice := range fetches.Records() {
		if err := charge(invoice); err != nil {
			continue // The next poll returns the next invoice.
		}
		if err := client.CommitRecords(ctx, invoice); err != nil {
			return err
		}
	}
	return nil
}

func playBillingCrash(ctx context.Context, sc *Scene) {
	sc.Send(ctx, "invoice", 5)
	sc.Ask("invoice-3", "The consumer charges the customer, then commits. It is killed between the two, at invoice-3.")
	sc.Restarted(ctx, func(c *Client, first bool) error {
		return chargeThenCommit(ctx, c.Client, func(invoice *kgo.Record) error {
			c.charge(invoice)
			return crashAt(first, invoice, "invoice-3")
		})
	})
}

// charge simulates charging a customer for r: it adds that step to the demo's narration, and counts the record as processed.
func (c *Client) charge(r *kgo.Record) { c.scene.Processed(c.Name, r, "charges 10 for %s", r.Key) }

// work simulates charging a customer for r, which counts the record as processed in the demo. It always returns nil.
func (c *Client) work(r *kgo.Record) error {
	c.charge(r)
	return nil
}

// crashAt returns errCrash if first is true (the consumer has not been restarted yet) and the record has the given key.
// Otherwise it returns nil.
func crashAt(first bool, r *kgo.Record, key string) error {
	if first && keyOf(r) == key {
		return errCrash
	}
	return nil
}

func playBillingRefused(ctx context.Context, sc *Scene) {
	sc.Send(ctx, "invoice", 5)
	sc.Ask("invoice-3", "The third commit is rejected, as when a group has removed its consumer after a long pause. The consumer "+
		"crashes on this error.")
	sc.Fault("error code=UNKNOWN_MEMBER_ID api=OffsetCommit group=" + sc.Group + " nth=3")
	sc.Restarted(ctx, func(c *Client, _ bool) error {
		err := chargeThenCommit(ctx, c.Client, c.work)
		if errors.Is(err, kerr.UnknownMemberID) {
			sc.Does(c.Name, "", "gets an error for its commit: %v", err)
			return errCrash // a simple application exits here and is restarted
		}
		return err
	})
}

func playBillingOnce(ctx context.Context, sc *Scene) {
	sc.Send(ctx, "invoice", 5)
	sc.Ask("invoice-3", "Again, the consumer is killed before it commits invoice-3. But it first checks whether an invoice is paid.")
	paid := map[string]bool{} // outlives the consumer, as a database does
	sc.Restarted(ctx, func(c *Client, first bool) error {
		return chargeThenCommit(ctx, c.Client, func(invoice *kgo.Record) error {
			chargeOnce(paid, invoice, c.charge)
			return crashAt(first, invoice, "invoice-3")
		})
	})
}

var errUnavailable = errors.New("the bank is unavailable")

// playUncommitted runs the demo scene in which the first charge for invoice-3 fails, and the consumer leaves out its
// commit. Neither that consumer nor its successor gets the invoice again, although they could charge it.
func playUncommitted(ctx context.Context, sc *Scene) {
	sc.Send(ctx, "invoice", 4)
	sc.Ask("invoice-3", "The first attempt to charge invoice-3 fails. The consumer does not commit that invoice, and polls again. "+
		"Later, it is restarted.")
	failed := false
	consume := func(c *Client) {
		defer c.Close()
		charge := func(invoice *kgo.Record) error {
			if failed || keyOf(invoice) != "invoice-3" {
				return c.work(invoice)
			}
			failed = true
			sc.works(c.Name, keyOf(invoice), "fails to charge %s", invoice.Key)
			return errUnavailable
		}
		sc.must(c.Each(ctx, func() error { return commitIfCharged(ctx, c.Client, charge) }))
	}
	consume(sc.Consumer("consumer-1"))
	sc.Committed(ctx, 4)
	sc.Explain("The consumer went on from its position. It committed offset 4 for invoice-4, and a commit covers all records " +
		"before that offset. Now it is restarted, and invoice-5 arrives.")
	sc.Producer("producer").send(ctx, &kgo.Record{Key: []byte("invoice-5"), Value: []byte("10")})
	consume(sc.Consumer("consumer-2"))
	sc.EndsBadly("1 lost", "invoice-3 was never charged: the commit of invoice-4 covered it")
}

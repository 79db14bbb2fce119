package pages

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The page tells apart groups that were sent a record never, once and three times, although all have committed past it.
func TestThePageShowsHowOftenARecordWasSent(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", topic+":1")
	store(t, b, &kgo.Record{Topic: topic, Value: []byte("first")}, &kgo.Record{Topic: topic, Value: []byte("second")})
	read := func(group, client string, from int64, commit bool) {
		c := producer(t, b, client, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
			kgo.ConsumeResetOffset(kgo.NewOffset().At(from)))
		defer c.Close()
		if records := c.PollRecords(t.Context(), 1).Records(); commit {
			if err := c.CommitRecords(t.Context(), records...); err != nil {
				t.Fatal(err)
			}
		}
	}
	read("audit", "audit-<img src=x>", 0, true)
	read("mailer", "mailer-1", 1, true)
	read("billing", "billing-1", 0, false)
	read("billing", "billing-2", 0, false)
	read("billing", "billing-3", 0, true)
	tb := open(t, browse(t), b.Console+"/#view=records&topic=orders&record=orders:0@0", looks[2])
	for selector, text := range map[string]string{
		`[data-key=":audit"] .good`: "was sent it once", `[data-key=":audit"]`: "to audit-<img src=x> at",
		`[data-key=":billing"] .bad`: "was sent it at least 3 times", `[data-key=":billing"]`: "billing-2 left the group before it committed",
		`[data-key=":mailer"] .bad`: "was never sent it", `[data-key=":mailer"]`: "began at offset 1",
	} {
		tb.untilText(t, "[data-history=groups] "+selector, text)
	}
	if n := eval[int](t, tb, `document.querySelectorAll('[data-history=groups] li').length`); n != 3 {
		t.Errorf("%d readers, want 3, without the page itself", n)
	}
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "readers.png"))
	tb.quiet(t)
}

func TestThePageShowsWhoWaitsForATransactionAndWhoGotItsAbortedRecord(t *testing.T) {
	t.Parallel()
	b, browser := dev(t, "--topic", topic+":1"), browse(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	shop := producer(t, b, "shop", kgo.TransactionalID("pay"), kgo.TransactionTimeout(10*time.Minute))
	must(shop.BeginTransaction())
	must(shop.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("cancelled")}).FirstErr())
	store(t, b, &kgo.Record{Topic: topic, Value: []byte("second")})
	mail := producer(t, b, "mail-1", kgo.ConsumerGroup("mail"), kgo.ConsumeTopics(topic))
	audit := producer(t, b, "audit-1", kgo.ConsumerGroup("audit"), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	tb := open(t, browser, b.Console+"/#view=records&group=audit", looks[2])
	tb.untilText(t, "[data-key=status]", "transaction pay, which times out")
	tb = open(t, browser, b.Console+"/#view=records&topic=orders&record=orders:0@1", looks[2])
	tb.untilText(t, `[data-history=groups] [data-key=":audit"]`, "has not been sent it yet")
	tb.untilText(t, "[data-history=groups]", "cannot read it yet: a transaction of pay is open")
	tb.untilText(t, ".points", "wait for an open transaction")
	if said := eval[[]string](t, tb, `document.body.innerText.match(/not (been )?sent.*|cannot read it yet/gi)`); len(said) != 2 {
		t.Errorf("the record behind the transaction has %q, want the reason and the group once each", said)
	}
	tb.keep(t, filepath.Join(pictures(t), "readers-held.png"))
	tb = open(t, browser, b.Console+"/#view=records&group=audit", looks[2])
	must(shop.EndTransaction(t.Context(), kgo.TryAbort))
	for _, c := range []*kgo.Client{mail, audit} {
		must(c.CommitRecords(t.Context(), c.PollFetches(t.Context()).Records()...))
	}
	tb.untilText(t, "[data-key=status]", "has nothing left to read")
	tb = open(t, browser, b.Console+"/#view=records&topic=orders&record=orders:0@0", looks[2])
	tb.untilText(t, `[data-history=groups] [data-key=":mail"] .bad`, "was sent this aborted record")
	tb.untilText(t, `[data-history=groups] [data-key=":audit"]`, "asked for read_committed, so it should discard it")
	if n := eval[int](t, tb, `document.querySelectorAll('[data-history=groups] .good').length`); n != 0 {
		t.Errorf("%d readers of an aborted record are green", n)
	}
	tb.quiet(t)
}

func TestTheInvoiceThatWasChargedTwiceShowsBothDeliveries(t *testing.T) {
	t.Parallel()
	b, browser := dev(t), browse(t)
	open(t, browser, b.HTTP+"#view=logs", looks[2]).run(t, "billing", true)
	tb := open(t, browser, b.Console+"/#view=records&q=invoice-3", looks[2])
	tb.until(t, patience, "an invoice of each scene", `document.querySelectorAll('#rows td.key').length === 4`)
	tb.hit(t, `//*[@id="rows"]/descendant::td[contains(@class, "key")][3]`)
	tb.untilText(t, "[data-history=groups]", "removed consumer-1 from the group, and its commit was rejected with UNKNOWN_MEMBER_ID")
	tb.hit(t, `//*[@id="rows"]/descendant::td[contains(@class, "key")][4]`)
	for _, text := range []string{"consumer-1 was closed", "may have processed", "twice: to consumer-1 at", "and again to consumer-2 at"} {
		tb.untilText(t, "[data-history=groups]", text)
	}
	tb.keep(t, filepath.Join(pictures(t), "readers-billing.png"))
}

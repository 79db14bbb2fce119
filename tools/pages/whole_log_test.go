package pages

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A duplicate that is older than the batches of a snapshot stays in each statement, and can be opened.
func TestAnOldDuplicateIsCountedAndCanBeOpened(t *testing.T) {
	t.Parallel()
	b, browser := dev(t, "--faults", "--topic", topic+":1"), browse(t)
	breaks(t, b, "lose-response api=Produce")
	client := producer(t, b, "shop", kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0))
	for i := range 50 {
		send(t.Context(), t, client, fmt.Sprint("order-", i))
	}
	begin(t.Context(), t, producer(t, b, "pay", kgo.TransactionalID("pay"), kgo.TransactionTimeout(10*time.Minute)), "pending")
	for _, l := range []look{{1280, false}, {390, true}} {
		tb := open(t, browser, b.HTTP+"#view=logs", l)
		tb.untilText(t, ".verdict", "1 record is stored twice")
		tb.hit(t, `#views [data-arg=readers]`)
		tb.untilText(t, "[data-level=read_uncommitted]", "gets 52 records")
		tb.untilText(t, "[data-level=read_committed]", "gets 51 records")
		tb.until(t, soon, "the duplicate in the list and in the story", `document.querySelector('#index [data-arg=orders]').textContent
			.includes('1 duplicate') && document.querySelector('#story').textContent.includes('now stored twice in orders-0')`)
		tb.hit(t, `.omitted [data-do=turnTo]`)
		tb.hit(t, `.batch[data-offset="1"][data-twin="0"]`)
		tb.untilText(t, "#why", "A duplicate of offset 0")
		tb.judge(t)
		tb.hit(t, `.pager [data-do=newest]`)
		tb.until(t, soon, "the newest batch", `document.querySelector('.batch.open')`)
		tb.keep(t, filepath.Join(pictures(t), fmt.Sprintf("long-log-%v.png", l)))
		tb.quiet(t)
	}
	tb := open(t, browser, b.HTTP+"#view=logs&record=orders:0@5", looks[2])
	tb.until(t, patience, "the batch of a link", `document.querySelector('.batch[data-offset="5"][aria-pressed=true]')`)
}

// A search that cannot read a partition does not know how many records there are.
func TestASearchGivesNoTotalThatLacksAPartition(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	got := await[string](t, tb, `import('/records/search.js').then(({ extent }) => [
		{ total: 1248, warnings: ['cannot read orders-1'], run: { end: { why: 'some records could not be searched' } } },
		{ total: 2000, warnings: ['cannot read orders-1'], run: { end: { next: 'cursor' } } },
		{ total: 2000, warnings: [], run: { end: { next: 'cursor' } } },
	].map(listing => extent({ searched: 1248, rows: [], dropped: 100, ...listing }, { topic: 'orders', partition: null })).join('\n'))`)
	const want = `Searched 1,248 records of orders: some records could not be searched.
Searched the newest 1,248 records of orders, and stopped at 100 results.
Searched the newest 1,248 of at most 2,000 records of orders, and stopped at 100 results.`
	if got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}

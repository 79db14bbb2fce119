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

// The console remembers a duplicate longer than the brokers keep its events. Its details and the past of a saved file agree with that.
func TestADuplicateOutlastsItsEvents(t *testing.T) {
	t.Parallel()
	b, browser := dev(t, "--faults", "--topic", topic+":1", "--set", "oncelog.events=256"), browse(t)
	tb := open(t, browser, b.HTTP+"#view=logs", looks[2])
	breaks(t, b, "lose-response api=Produce")
	client := producer(t, b, "shop", kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0))
	send(t.Context(), t, client, "twice")
	const copied = `.batch[data-offset="1"][data-twin="0"]`
	tb.until(t, patience, "the duplicate", fmt.Sprintf(`document.querySelector(%q)`, copied))
	event := await[int](t, tb, `fetch('/api/events?follow=false&kind=append').then(r => r.json()).then(all => all.at(-1).n)`)
	for i := range 200 {
		send(t.Context(), t, client, fmt.Sprint("order-", i))
	}
	tb.until(t, patience, "the count", `document.querySelector('[data-count=stored][data-value="202"]')`)
	tb.hit(t, `.omitted [data-do=turnTo]`)
	eval[any](t, tb, `window.fetch = (real => async (path, options) => {
		const response = await real(path, options)
		if (path.includes('api/why')) response.clone().text().then(text => { window.said = text })
		return response
	})(fetch), 0`)
	tb.hit(t, copied)
	tb.until(t, patience, "an answer without the events", `window.said?.includes('is not known')`)
	tb.hit(t, `#views [data-arg=readers]`)
	tb.until(t, patience, "a redraw", `document.querySelector('[data-level]')?.checkVisibility()`)
	if got := eval[string](t, tb, `document.getElementById('why').innerText`); got != "A duplicate of offset 0." {
		t.Errorf("the details say %q", got)
	}

	tb = open(t, browser, fileURL(tb.save(t, t.TempDir())), looks[2])
	tb.untilText(t, ".omitted", "1 duplicate")
	if eval[bool](t, tb, `document.querySelector('[data-do=turnTo]') !== null`) {
		t.Error("the file has a link to a batch that it cannot show")
	}
	eval[any](t, tb, fmt.Sprintf(`(bar => {
		bar.value = %d
		bar.dispatchEvent(new Event('input', { bubbles: true }))
	})(document.getElementById('when')), 0`, event))
	tb.until(t, soon, "the mark in the past", fmt.Sprintf(`document.querySelector(%q)`, copied))
}

// Records that only a cut-off leader has acknowledged are neither lost nor stored once. The test adds them to a real state, because a
// leader acknowledges them only for a moment.
func TestTheHeadlineNamesPendingRecords(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	send(tb.ctx, t, producer(t, b, "shop"), "stored")
	tb.untilText(t, ".verdict", "Each acknowledged record is stored once")
	got := await[string](t, tb, `(async () => {
		const modules = await Promise.all(['panels/counts', 'dom', 'store', 'view'].map(name => import('/' + name + '.js')))
		const { counts, make, Store, View } = Object.assign({}, ...modules)
		const state = await (await fetch('/api/state')).json(), store = new Store()
		Object.assign(state.topics.find(t => t.name === 'orders').partitions[0].counts, { pending: 2, sent: 3, acknowledged: 3 })
		store.snapshot(state)
		return counts(new View(store, '', null)).filter(Boolean).map(part => make(part).textContent).join(' | ')
	})()`)
	if want := "2 acknowledged records cannot be read yet | 3 sent3 acknowledged1 stored1 readable"; got != want {
		t.Errorf("the headline is %q, want %q", got, want)
	}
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

package pages

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// soon is the time, measured by a stopwatch, within which the page must show the result of a click.
const soon = 2 * time.Second

const topic = "orders"

// watch starts oncelog dev with args and the topic orders, opens its console page in a browser tab, and waits until the
// page shows the topic.
func watch(t *testing.T, args ...string) (*tab, broker) {
	t.Helper()
	browser := browse(t)
	b := dev(t, append([]string{"--topic", topic + ":1"}, args...)...)
	tb := open(t, browser, b.Console+"#view=logs", looks[2])
	tb.until(t, patience, `the topic`, `document.querySelector('[data-partition="orders-0"]')`)
	return tb, b
}

// toTell is the part of a tab's time that is reserved for reporting the page's content when a wait fails.
const toTell = 10 * time.Second

// grace is the time, by a stopwatch, for which a wait may exceed its limit before the page counts as stuck.
const grace = time.Minute

// pollTime is the time after which a wait checks whether it must give up.
const pollTime = 5 * time.Second

// until waits until a JavaScript expression, described by what, is true in the page. It fails the test if the page is
// stuck; a wait that merely exceeds limit is recorded as late.
func (tb *tab) until(t *testing.T, limit time.Duration, what, expression string) {
	t.Helper()
	tb.since(t, newStopwatch(), limit, what, expression)
}

// since is like until, with a stopwatch that was started earlier. It gives up when that exceeds limit by grace. The
// stopwatch stands still on a busy machine, so it also gives up after patience, or when the tab's deadline nears.
func (tb *tab) since(t *testing.T, watch stopwatch, limit time.Duration, what, expression string) {
	t.Helper()
	deadline, _ := tb.ctx.Deadline()
	end := time.Now().Add(min(patience, time.Until(deadline)-toTell))
	// A TypeError means that the page has not drawn an element yet, so polling continues.
	poll := `(() => { try { return Boolean(` + expression + `) } catch (e) { if (e instanceof TypeError) return false; throw e } })()`
	for {
		_, err := chromedp.Run(tb.ctx, chromedp.Poll[bool](poll, chromedp.WithPollingTimeout(pollTime)))
		if err == nil {
			break
		}
		isStuck := watch.elapsed() > limit+grace || time.Until(end) < pollTime
		if isStuck || !errors.Is(err, chromedp.ErrPollingTimeout) {
			tb.giveUp(t, fmt.Sprintf("%s: not after %v (%v)", what, time.Since(watch.began).Round(time.Second), err))
		}
	}
	waited(t.Name(), what, watch.elapsed(), limit)
	t.Logf("%s: after %v", what, time.Since(watch.began).Round(time.Millisecond))
}

// giveUp ends the test with the reason, the browser's errors, and the page's text. That is one line, so that an excerpt of
// the log has the reason, too.
func (tb *tab) giveUp(t *testing.T, reason string) {
	t.Helper()
	t.Error(reason)
	tb.quiet(t)
	t.Fatal("the page shows: ", eval[string](t, tb, `document.querySelector('main:not([hidden])').innerText.replace(/\n+/g, ' | ')`))
}

// producer returns a client of b with the given client id, which produces to orders by default and is closed when the test ends.
func producer(t *testing.T, b broker, id string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(strings.Split(b.Bootstrap, ",")...), kgo.ClientID(id), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
	}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func send(ctx context.Context, t *testing.T, client *kgo.Client, value string) {
	t.Helper()
	if err := client.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(); err != nil {
		t.Fatalf("produce %s: %v", value, err)
	}
}

// The console page shows the last stable offset held back by an open transaction, and shows it advance after the commit.
func TestAnOpenTransactionHoldsReaders(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	client := producer(t, b, "shop", kgo.TransactionalID("pay-1"))
	begin(tb.ctx, t, client, "paid")
	tb.until(t, soon, "line that is held", `document.querySelector('.mark.held[data-offset="0"]') && document.querySelector('[data-txid="pay-1"][data-state="Ongoing"]')`)
	tb.until(t, soon, "open batch", `document.querySelector('[data-outcome="open"]') && document.querySelector('[data-level=read_committed][data-records="0"]') && document.querySelector('[data-level=read_uncommitted][data-records="1"]')`)
	if err := client.EndTransaction(tb.ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	tb.until(t, soon, "the marker, and no line", `document.querySelector('[data-control="commit"]') && !document.querySelector('.mark') && document.querySelector('[data-level=read_committed][data-records="1"]')`)
	tb.quiet(t)
}

// When a second producer with the same transactional id fences the first, the console page explains the fencing and the
// refused write.
func TestAZombieIsToldWhy(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	zombie := producer(t, b, "first", kgo.TransactionalID("pay-1"))
	begin(tb.ctx, t, zombie, "paid")
	begin(tb.ctx, t, producer(t, b, "second", kgo.TransactionalID("pay-1")), "paid by the heir")
	err := zombie.ProduceSync(tb.ctx, kgo.StringRecord("paid twice?")).FirstErr()
	if !errors.Is(err, kerr.InvalidProducerEpoch) && !errors.Is(err, kerr.ProducerFenced) {
		t.Fatalf("the zombie was told %v", err)
	}
	tb.until(t, soon, "reason", `document.querySelector('[data-txid="pay-1"] .reason')?.innerText.includes('first') && document.querySelector('.told-refused')?.innerText.includes('epoch')`)
	tb.quiet(t)
}

// agree is a script that returns two outlines to compare: of the state built from all events, and of the server's state.
const agree = `(async () => {
	const { apply } = await import('/apply.js')
	const now = await (await fetch('/api/state')).json()
	const made = { nodes: [], topics: [], transactions: [], groups: [] }
	const told = (await (await fetch('/api/events?follow=false')).json()).filter(e => e.n <= now.event && !e.topic?.startsWith('__'))
	for (const e of told) apply(made, e)
	const outline = state => ({
		partitions: state.topics.filter(t => !t.internal).flatMap(t => t.partitions.map(p => [t.name, p.partition, p.leader, p.leader_epoch, p.lso, p.hw, p.leo,
			p.batches.map(b => [b.base, b.last, b.pid, b.epoch, b.pid < 0 ? 0 : b.seq, b.control ?? b.outcome].join(' ')).join(', ')].join(' '))).sort(),
		groups: state.groups.map(g => [g.id, g.state, (g.offsets ?? []).map(o => [
			o.topic, o.partition, o.committed, o.lag, o.records?.map(r => [r.first, r.last, r.state, r.deliveries, r.member].join(' ')),
		])].join(' ')).sort(),
		transactions: state.transactions.map(t => [t.id, t.state, t.pid, t.epoch, t.partitions.map(p => p.topic + p.partition)].join(' ')).sort(),
	})
	return [JSON.stringify(outline(made), null, 1), JSON.stringify(outline(now), null, 1)]
})()`

// After a sample of all kinds of events, the state that the console page's script builds from the events alone equals
// the brokers' state.
func TestEventsLeadToTheState(t *testing.T) {
	t.Parallel()
	b := dev(t, "--faults", "--topic", topic+":2")
	everything(t, b)
	deliver(t, b)
	tb := open(t, browse(t), b.HTTP+"#view=logs", looks[0])
	if sides := await[[]string](t, tb, agree); sides[0] != sides[1] {
		t.Errorf("the events lead to\n%s\nthe brokers hold\n%s", sides[0], sides[1])
	}
}

// On the console page, the arrow keys and Enter select a batch of a log, and the keyboard focus stays on its batch
// through redraws, or moves to the oldest one still drawn.
func TestKeysDoWhatClicksDo(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	client := producer(t, b, "shop")
	send(tb.ctx, t, client, "first")
	send(tb.ctx, t, client, "second")
	tb.until(t, soon, "both batches", `document.querySelectorAll('.batch').length === 2`)
	eval[any](t, tb, `document.querySelector('.batch[tabindex="0"]').focus()`)
	tb.do(t, chromedp.KeyEvent(kb.ArrowLeft))
	send(tb.ctx, t, client, "third")
	tb.until(t, soon, "the third batch", `document.querySelectorAll('.batch').length === 3`)
	tb.do(t, chromedp.KeyEvent(kb.Enter))
	const first = `document.activeElement.dataset.offset === '0' && document.querySelector('#details').innerText.includes('first')`
	tb.until(t, soon, "what the first holds", first)

	written := 3
	for ; !eval[bool](t, tb, `Boolean(document.querySelector('.omitted'))`); written++ {
		send(tb.ctx, t, client, "one of many")
	}
	const offset = `String(document.activeElement.dataset.offset)`
	newest := func(offset int) string {
		return fmt.Sprintf(`document.querySelector('.batch[tabindex="0"]').dataset.offset === '%d'`, offset)
	}
	tb.until(t, soon, "all that was sent", newest(written-1))
	eval[any](t, tb, `document.querySelector('.batch[tabindex="0"]').focus()`)
	send(tb.ctx, t, client, "the last one")
	tb.until(t, soon, "a log that has moved on", newest(written))
	if now, focused := eval[string](t, tb, offset), strconv.Itoa(written-1); now != focused {
		t.Errorf("the focus is at offset %s, want %s", now, focused)
	}
	const drawn = `document.querySelectorAll('.batch').length`
	for range eval[int](t, tb, drawn) {
		send(tb.ctx, t, client, "one of many")
	}
	const oldest = `document.querySelector('.batch')`
	moved := fmt.Sprintf(`Number(%s.dataset.offset) > %d && document.activeElement === %[1]s`, oldest, written-1)
	tb.until(t, soon, "a focus at the oldest batch that is drawn", moved)
}

// Stepping back through the events on the console page shows the log as it was before the last record, and returning to
// the present shows that record again.
func TestTheReaderGoesBack(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	client := producer(t, b, "shop")
	send(tb.ctx, t, client, "first")
	send(tb.ctx, t, client, "second")
	const batches = `document.querySelectorAll('.batch').length`
	tb.until(t, soon, "both batches", batches+` === 2`)
	for eval[int](t, tb, batches) == 2 {
		then := eval[string](t, tb, `moment.innerText`)
		tb.hit(t, `[aria-label="One event back"]`)
		tb.until(t, soon, "earlier event", fmt.Sprintf(`moment.innerText !== %q`, then))
	}
	tb.until(t, soon, "the first alone", batches+` === 1 && document.querySelector('.readers').innerText.includes('first') && document.querySelector('[data-count="stored"][data-value="1"]')`)
	tb.hit(t, `[data-do="now"]`)
	tb.until(t, soon, "both again", batches+` === 2`)
	tb.quiet(t)
}

// consolePages starts brokers and returns the names and URLs of three console pages: an empty one, one with everything
// that the page draws, and the latter as oncelog console shows it from outside.
func consolePages(t *testing.T) []page {
	t.Helper()
	empty, full := dev(t), dev(t, "--faults", "--brokers", "3", "--topic", topic+":2")
	everything(t, full)
	outside := start(t, "console", "-b", full.Bootstrap, "--listen", "127.0.0.1:0")
	return []page{{"console-start", empty.HTTP}, {"console", full.HTTP + "#view=logs"}, {"console-outside", outside.Console + "#view=logs"}}
}

// everything runs clients against b to cause a sample of all events: transactions commit, abort and stay open, an older
// instance is fenced, responses are lost to producers with and without an id, and a group reads.
func everything(t *testing.T, b broker) {
	t.Helper()
	ctx := t.Context()
	shop := producer(t, b, "shop")
	send(ctx, t, shop, "order 1")
	send(ctx, t, shop, "order 2 <script>alert(1)</script>")

	older := producer(t, b, "payments", kgo.TransactionalID("pay-1"), kgo.TransactionTimeout(time.Minute))
	for order, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		begin(ctx, t, older, fmt.Sprintf("order %d is paid", order+1))
		if err := older.EndTransaction(ctx, end); err != nil {
			t.Fatal(err)
		}
	}
	newer := producer(t, b, "payments-2", kgo.TransactionalID("pay-1"), kgo.TransactionTimeout(10*time.Minute))
	begin(ctx, t, newer, "order 3 is paid")
	if err := older.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := older.ProduceSync(ctx, kgo.StringRecord("order 3 is paid")).FirstErr(); !errors.Is(err, kerr.InvalidProducerEpoch) && !errors.Is(err, kerr.ProducerFenced) {
		t.Fatalf("the older instance was told %v", err)
	}

	breaks(t, b, "lose-response api=Produce")
	send(ctx, t, producer(t, b, "kiosk", kgo.DisableIdempotentWrite()), "order 3")
	breaks(t, b, "lose-response api=Produce")
	send(ctx, t, shop, "order 4")

	group := producer(t, b, "billing-1", kgo.ConsumerGroup("billing"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	if err := group.PollFetches(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	if err := group.CommitUncommittedOffsets(ctx); err != nil {
		t.Fatal(err)
	}
}

// begin starts a transaction and sends one record.
func begin(ctx context.Context, t *testing.T, client *kgo.Client, value string) {
	t.Helper()
	if err := client.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	send(ctx, t, client, value)
}

// breaks adds a fault injection rule, such as "lose-response api=Produce", to b through its HTTP API.
func breaks(t *testing.T, b broker, rule string) {
	t.Helper()
	response, err := http.Post(b.HTTP+"/api/faults", "application/json", strings.NewReader(`{"rule": "`+rule+`"}`))
	if err != nil {
		t.Fatal(err)
	}
	if err := response.Body.Close(); err != nil || response.StatusCode != http.StatusCreated {
		t.Fatalf("%s: %s, %v", rule, response.Status, err)
	}
}

// The console page shows odd names as plain text: a topic named __proto__ keeps its producers, and a name with U+202E
// cannot reverse the text after it.
func TestOddNamesAreShownAsTheyAre(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--topic", "__proto__:1")
	send(tb.ctx, t, producer(t, b, "__proto__", kgo.DefaultProduceTopic("__proto__")), "one")
	send(tb.ctx, t, producer(t, b, "shop\u202e"), "two")
	const writers = `[...document.querySelectorAll('.batch .about')].map(e => e.textContent).sort().join()`
	tb.until(t, soon, "both writers", writers+` === '__proto__,shop\\u202e'`)
	if eval[bool](t, tb, `document.body.textContent.includes('\u202e')`) {
		t.Error("the page contains U+202E")
	}
	tb.quiet(t)
}

package pages

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// untilView waits until the named view of the console page, "start", "records" or "logs", is the only one that is visible.
func (tb *tab) untilView(t *testing.T, name string) {
	t.Helper()
	const visible = `[...document.querySelectorAll('main')].filter(main => main.checkVisibility()).map(main => main.id).join()`
	tb.until(t, patience, "the view of "+name, fmt.Sprintf(`%s === %q`, visible, name))
}

func TestWhichViewOpens(t *testing.T) {
	t.Parallel()
	b, browser := dev(t), browse(t)
	early := open(t, browser, b.HTTP, looks[2])
	early.untilView(t, "start")
	send(early.ctx, t, producer(t, b, "shop", kgo.AllowAutoTopicCreation()), "first")
	early.untilText(t, "#start", "Show the records of 1 topic")
	early.untilView(t, "start")

	for address, view := range map[string]string{
		"": "records", "#topic=orders": "logs", "#faults=drop": "logs", "#lesson=acks": "logs", "#view=logs": "logs",
		"#record=orders:0@0": "logs",
	} {
		t.Run(address, func(t *testing.T) {
			tb := open(t, browser, b.HTTP+"/"+address, looks[2])
			tb.untilView(t, view)
			tb.quiet(t)
		})
	}
	open(t, browser, b.HTTP+"/?demo=lost-answer", looks[2]).untilText(t, `[data-offered="lost-answer"]`, "Start the demo")
}

func TestEachPlaceHasAnAddress(t *testing.T) {
	t.Parallel()
	b, _ := filled(t, 250)
	tb := open(t, browse(t), b.HTTP, looks[2])
	tb.hit(t, `//nav//a[span="orders"]`)
	tb.untilText(t, "#topic-head", "orders")
	tb.enter(t, "#q", "order-249")
	tb.untilRows(t, "orders:1@124", 1)
	tb.hit(t, "#rows td.key")
	tb.untilText(t, "#opened", `"number": 249`)
	const address = "#view=records&topic=orders&q=order-249&record=orders:1@124"
	if got := eval[string](t, tb, `location.hash`); got != address {
		t.Errorf("the address is %s, want %s", got, address)
	}
	tb.do(t, chromedp.Reload())
	tb.untilText(t, "#opened", `"number": 249`)
	tb.untilText(t, "#headline", "order-249 is in 1 record")

	tb.hit(t, `//a[.="Show in the log"]`)
	tb.untilView(t, "logs")
	tb.until(t, patience, "the record's batch", `document.querySelector('[data-partition="orders-1"] [aria-pressed=true]') && !chosen.hidden`)
	eval[any](t, tb, `history.back()`)
	tb.untilText(t, "#opened", `"number": 249`)
	eval[any](t, tb, `history.go(-2)`)
	tb.untilRows(t, "orders:1@124", 100)
	tb.until(t, patience, "an empty search field", `q.value === '' && !opened.firstChild`)
	eval[any](t, tb, `history.forward()`)
	tb.untilRows(t, "orders:1@124", 1)

	tb.hit(t, `//a[.="Course"]`)
	tb.until(t, patience, "a lesson", `document.querySelector('.lesson')?.checkVisibility()`)
	tb.hit(t, "#to-records")
	tb.untilRows(t, "orders:1@124", 1)
	tb.quiet(t)
}

// The console page streams updates only for its visible view (records or logs) and not in a hidden tab, which saves the
// browser's six connections. It catches up when it is shown again.
func TestOnlyWhatIsSeenIsFollowed(t *testing.T) {
	t.Parallel()
	b, client := filled(t, 250)
	between := newRelay(t, b.HTTP)
	tb := open(t, browse(t), between.URL, looks[2])
	tb.untilText(t, "#live", "Live")
	if n := between.requests("/api/state") + between.requests("/api/events"); n > 0 {
		t.Errorf("the view of records made %d requests for the logs", n)
	}
	tb.hit(t, "#to-logs")
	between.untilOpen(t, "/api/events", 1)
	between.untilOpen(t, "/api/find", 0)
	tb.hit(t, "#to-records")
	between.untilOpen(t, "/api/events", 0)
	tb.untilText(t, "#live", "Live")

	tb.hide(t, true)
	between.untilOpen(t, "/api/find", 0)
	send(tb.ctx, t, client, "while the tab was hidden")
	tb.hide(t, false)
	tb.untilRows(t, "orders:0@125", 100)
	tb.hide(t, true)
	between.untilOpen(t, "/api/find", 0)
	tb.produce(t, client, numbered(1)...) // with an old timestamp
	tb.hide(t, false)
	tb.until(t, patience, "the record that came last", rowNames+`.includes('orders:0@126')`)

	tb.hit(t, "#to-logs")
	tb.untilText(t, "#counts", "252")
	if n := between.requests("/api/problems"); n > 2 {
		t.Errorf("the view of records was opened twice, and checked for problems %d times", n)
	}
	tb.quiet(t)
}

func TestTheRecordsOfAnotherBrokerAreReadOnly(t *testing.T) {
	t.Parallel()
	b, _ := filled(t, 250)
	outside := start(t, "console", "-b", b.Bootstrap, "--listen", "127.0.0.1:0")
	tb := open(t, browse(t), outside.Console, looks[2])
	tb.hit(t, `//nav//a[span="orders"]`)
	tb.untilText(t, "#topic-head", "At most 250 records")
	tb.enter(t, "#q", "number=7")
	tb.untilRows(t, "orders:1@3", 1)
	tb.hit(t, "#rows td.key")
	tb.untilText(t, "#opened", "Copy as fixture")
	const changing = `[...records.querySelectorAll('button')].map(b => b.innerText).filter(text => /send|delete|empty|new topic/i.test(text))`
	if buttons := eval[[]string](t, tb, changing); len(buttons) > 0 {
		t.Errorf("a read-only page has the buttons %q", buttons)
	}
	tb.quiet(t)

	// The broker's own console does not draw the requests of either console. The last record's events follow theirs.
	tb.do(t, chromedp.Navigate(b.HTTP))
	tb.untilText(t, "#problems", "Found no record that the broker has lost")
	tb.hit(t, "#to-logs")
	send(tb.ctx, t, producer(t, b, "last"), "end")
	tb.until(t, patience, "only the applications' clients",
		`[...document.querySelectorAll('#wire .life .name')].map(e => e.textContent).join() === 'shop,last,broker 1'`)
}

func TestThePlaygroundFindsARecord(t *testing.T) {
	t.Parallel()
	tb := play(t, patience, "#view=logs")
	tb.untilView(t, "logs")
	tb.press(t, "Send")
	tb.until(t, patience, "the batch", `document.querySelector('.batch')`)
	tb.hit(t, "#to-records")
	tb.untilRows(t, "orders:0@0", 1)
	tb.enter(t, "#q", "order-1")
	tb.untilText(t, "#extent", "Searched the one record")
	tb.hit(t, "#rows td.key")
	tb.untilText(t, "#record-body", "order-1")
	tb.quiet(t)
}

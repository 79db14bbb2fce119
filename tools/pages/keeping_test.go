package pages

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// The console page keeps the topic that was chosen in the send form or the list across a reload, and follows the topic
// named in the URL, even one that does not exist yet.
func TestThePageKeepsItsTopic(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t)
	const command = `seq 3 | bin/oncelog produce orders -b ${document.querySelector('#status code').innerText}`
	tb.until(t, soon, "a command to paste", "document.querySelector('#welcome code')?.innerText === `"+command+"`")
	names := func(what, list, form string) {
		t.Helper()
		const chosen = `[document.querySelector('#index [aria-current]').dataset.arg, document.getElementById('send-topic').value].join()`
		tb.until(t, patience, what, fmt.Sprintf(`%s === '%s,%s'`, chosen, list, form))
	}
	tb.choose(t, "send-topic", "shop")
	tb.press(t, "Send")
	tb.told(t, "stored in shop-0")
	tb.do(t, chromedp.Reload())
	names("the topic that was sent to", "", "shop")
	tb.choose(t, "send-topic", "typed")
	tb.hit(t, `#index [data-arg=orders]`)
	names("the topic of the list", topic, topic)
	tb.do(t, chromedp.Reload())
	names("the topic of the list again", topic, topic)

	eval[any](t, tb, `location.hash = 'topic=none', 0`)
	names("a topic that does not exist", "none", "none")
	tb.until(t, soon, "one sentence about it", `document.body.innerText.split('There is no topic none').length === 2`)
	tb.until(t, soon, "no first steps", `!document.querySelector('#welcome').hasChildNodes()`)
	tb.press(t, "Send")
	tb.until(t, patience, "the new topic", `document.querySelector('[data-partition="none-0"] .batch')`)

	eval[any](t, tb, `location.hash = 'lesson=next', 0`)
	tb.until(t, patience, "a link to the lesson", `location.hash === '#lesson=partitions'`)
	tb.quiet(t)
}

// On the console page, a killed broker can be restarted with the Enter key. The kill is reported once, and the page's
// header shows the address of a running broker.
func TestAKilledBrokerStartsAgain(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--faults", "--brokers", "3")
	address := eval[string](t, tb, `document.querySelector('#status code').innerText`)
	focused := func(button string) string {
		return fmt.Sprintf(`document.activeElement.matches('[data-node="1"] button') && document.activeElement.innerText === %q`, button)
	}
	tb.on(t, 1, "Kill")
	tb.until(t, patience, "its end", `document.querySelector('[data-node="1"][data-state="down"]')`)
	tb.until(t, patience, "the button that starts it", focused("Start again"))
	const shown = `document.querySelector('#status code')?.innerText`
	tb.until(t, patience, "the address of another broker", fmt.Sprintf(`![undefined, %q].includes(%s)`, address, shown))
	tb.do(t, chromedp.KeyEvent(kb.Enter))
	tb.until(t, patience, "its start", `document.querySelector('[data-node="1"][data-state="up"]')`)
	tb.until(t, patience, "the button that kills it", focused("Kill"))
	tb.until(t, patience, "its address", fmt.Sprintf(`%s === %q`, shown, address))
	told := eval[[]string](t, tb, `[...document.querySelectorAll('#story li')].map(e => e.innerText)
		.filter(text => /killed|running again/.test(text))`)
	if len(told) != 1 {
		t.Errorf("the page tells of the kill %d times: %q", len(told), told)
	}
	tb.quiet(t)
}

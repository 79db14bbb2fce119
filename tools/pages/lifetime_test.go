package pages

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// shownRules is an expression for the fault rules that the page announces.
const shownRules = `[...document.querySelectorAll('[data-rule]')].map(e => e.dataset.rule.split(' ')[0]).join()`

func (tb *tab) untilRules(t *testing.T, acts string) {
	t.Helper()
	tb.until(t, patience, "the rules "+acts, fmt.Sprintf(`%s === %q`, shownRules, acts))
}

func TestThePageFollowsTheRulesOfCommands(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	for _, end := range [][]string{{"fault", "clear"}, {"reset"}} {
		printed(t, b, "fault", "add", "drop", "api=Produce")
		tb.untilRules(t, "drop")
		printed(t, b, end...)
		tb.untilRules(t, "")
	}
	tb.quiet(t)
}

// explainCopy makes a duplicate with a fault, clicks it, and waits for the explanation of oncelog why.
func (tb *tab) explainCopy(t *testing.T, b broker, rule string) {
	t.Helper()
	breaks(t, b, rule)
	send(tb.ctx, t, producer(t, b, "shop", kgo.DisableIdempotentWrite()), "twice")
	eval[any](t, tb, `performance.clearResourceTimings(), 0`)
	tb.hit(t, `[data-partition="orders-0"] [data-twin]`)
	tb.until(t, patience, "a new explanation", `performance.getEntriesByType('resource').some(e => e.name.includes('/api/why?'))`)
	tb.saysSame(t, b, "A duplicate of offset 0")
}

// After a restart, the page has no rule, explanation or event of the earlier process, even if the
// new one has had more events by the time the page looks.
func TestARestartEndsWhatThePageRemembers(t *testing.T) {
	t.Parallel()
	var tb *tab
	port, parent, chromium := "0", t, browse(t)
	again := func(t *testing.T) broker { return dev(t, "--faults", "--topic", topic+":1", "--console-port", port) }
	t.Run("first", func(t *testing.T) {
		b := again(t)
		address, err := url.Parse(b.Console)
		if err != nil {
			t.Fatal(err)
		}
		port, tb = address.Port(), open(parent, chromium, b.Console+"#view=logs", looks[2])
		tb.explainCopy(t, b, "lose-response api=Produce")
		tb.choose(t, "send-value", "mine")
		tb.press(t, "Lose it")
		tb.untilRules(t, "drop")
	})
	if t.Failed() {
		return
	}
	tb.untilText(t, "#status", "oncelog does not respond; check that it is still running")
	tb.do(t, chromedp.EmulateViewport(390, 900))
	tb.until(t, soon, "the whole status on a phone", `document.querySelector('#status .bad').getBoundingClientRect().right <= 390`)
	tb.do(t, chromedp.EmulateViewport(looks[2].width, 900))
	t.Run("second", func(t *testing.T) {
		b := again(t)
		tb.untilText(t, "#restarted", "its earlier topics are gone")
		tb.judge(t)
		tb.keepLooks(t, "restarted")
		tb.hit(t, "#restarted button")
		tb.untilRules(t, "")
		tb.until(t, patience, "an empty log", `!document.querySelector('#lanes .batch, #why, #status .bad')`)
		tb.explainCopy(t, b, "duplicate api=Produce")
		tb.hit(t, "#to-records")
	})
	b := again(t)
	tb.untilText(t, "#restarted", "its earlier topics are gone")
	client := producer(t, b, "other")
	for range 40 {
		send(tb.ctx, t, client, "new")
	}
	tb.hit(t, "#to-logs")
	tb.until(t, patience, "only the new history", `(text => text.includes('other') && !/shop|twice/.test(text))(
		['wire', 'story', 'lanes'].map(id => document.getElementById(id).textContent).join())`)
	if value := eval[string](t, tb, `document.getElementById('send-value').value`); value != "mine" {
		t.Errorf("the value that the user has typed is now %q", value)
	}
}

// A record does not inherit what happened at its offset in an earlier topic of the same name.
func TestAResetOrADeletionEndsTheHistoryOfATopic(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	const shown = `['lanes', 'counts', 'story'].map(id => document.getElementById(id).textContent).join()`
	for _, end := range [][]string{{"reset"}, {"topic", "delete", topic}} {
		printed(t, b, "fault", "add", "lose-response", "api=Produce")
		tb.choose(t, "send-value", "old")
		tb.press(t, "Send")
		tb.until(t, patience, "the retry", shown+`.includes('retry dropped')`)
		tb.until(t, patience, "the response", `document.querySelector('.answers .good')`)
		printed(t, b, end...)
		tb.until(t, patience, "no log and no response", `!document.querySelector('#lanes .batch, .answers')`)
		tb.choose(t, "send-value", "new")
		tb.press(t, "Send")
		for _, one := range []*tab{tb, open(t, browse(t), b.Console+"#view=logs", looks[2])} {
			one.until(t, patience, "the new record", `document.getElementById('lanes').textContent.includes('new')
				&& document.getElementById('wire').textContent.includes('Produce')`)
			if text := eval[string](t, one, shown); strings.Contains(text, "retry dropped") || strings.Contains(text, "lose-response") {
				t.Errorf("after %v, the page shows %s", end, text)
			}
		}
	}
	tb.quiet(t)
}

func TestAResetEndsTheTransactionOfThePage(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	const transact = `fetch('api/records', { method: 'POST', headers: { 'Content-Type': 'application/json' },
		body: JSON.stringify({ topic: 'orders', value: 'a', transaction: %q }) }).then(response => response.text())`
	await[string](t, tb, fmt.Sprintf(transact, "open"))
	printed(t, b, "reset")
	if got := await[string](t, tb, fmt.Sprintf(transact, "commit")); !strings.Contains(got, `"committed"`) {
		t.Errorf("the first transaction after the reset: %s", got)
	}
}

// A demo can be saved from its stage. The file does not call it stopped, and a file that is saved
// after its topics were deleted does not have it.
func TestSavingADemo(t *testing.T) {
	t.Parallel()
	chromium, b := browse(t), dev(t)
	tb := open(t, chromium, b.HTTP+"#view=logs", looks[2])
	tb.offer(t, "one-message", false)
	tb.hit(t, `[data-do="demo"]`)
	tb.until(t, patience, "an explanation", `document.querySelector('#stage .said').innerText`)
	tb.hit(t, `#stage [aria-label="More"]`)
	tb.keepLooks(t, "demo-menu")
	during := tb.save(t, t.TempDir())
	tb.hit(t, `[data-do="leave"]`)
	tb.run(t, "one-message", true)
	tb.hit(t, `[data-do="leave"]`)
	tb.until(t, patience, "its log", `document.querySelector('#lanes .batch')`)
	for _, name := range await[[]string](t, tb, `fetch('api/overview').then(response => response.json())
		.then(({ topics }) => topics.filter(t => !t.internal).map(t => t.name))`) {
		printed(t, b, "topic", "delete", name)
	}
	tb.until(t, patience, "no log", `!document.querySelector('#lanes .lane')`)
	after := tb.save(t, t.TempDir())

	saved := open(t, chromium, fileURL(after), looks[2])
	if eval[bool](t, saved, `Boolean(document.querySelector('[data-do="demo"]'))`) {
		t.Error("the file offers a demo whose records are gone")
	}
	saved = open(t, chromium, fileURL(during), looks[2])
	saved.offer(t, "one-message", true)
	saved.hit(t, `[data-do="demo"]`)
	saved.until(t, patience, "why it ends early", `document.querySelector('[data-failure]').innerText.includes('saved while')`)
	saved.quiet(t)
}

// A demo whose topic a reset has deleted does not blame itself.
func TestAResetDuringADemo(t *testing.T) {
	t.Parallel()
	b := dev(t)
	tb := open(t, browse(t), b.HTTP+"#view=logs", looks[2])
	tb.offer(t, "one-message", false)
	tb.hit(t, `[data-do="demo"]`)
	tb.untilText(t, "#stage", "no records yet")
	printed(t, b, "reset")
	tb.until(t, patience, "the failure", `document.querySelector('[data-failure]') ||
		void [...document.querySelectorAll('.toolbar button')].find(button => button.textContent === 'Next →').click()`)
	if got := eval[string](t, tb, `document.querySelector('[data-failure]').innerText`); !strings.HasPrefix(got, "A step of the demo") {
		t.Errorf("the page says %s", got)
	}
}

package pages

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// holdRequests makes the page's requests to path wait in the array window.waiting, as functions that let them go on.
func (tb *tab) holdRequests(t *testing.T, path string) {
	t.Helper()
	eval[any](t, tb, fmt.Sprintf(`(fetch => {
		window.waiting = []
		window.fetch = async (path, options) => {
			if (path === %q && options.method === 'POST') await new Promise(done => waiting.push(done))
			return fetch(path, options)
		}
	})(fetch), 0`, path))
}

// pressAgain clicks a busy button, and checks that only one request waits. It then lets that request go on.
func (tb *tab) pressAgain(t *testing.T, selector string) {
	t.Helper()
	tb.until(t, soon, "a busy button", fmt.Sprintf(`waiting.length > 0 && document.querySelector(%q).ariaBusy === 'true'`, selector))
	eval[any](t, tb, fmt.Sprintf(`document.querySelector(%q).click(), 0`, selector))
	if n := eval[int](t, tb, `waiting.length`); n != 1 {
		t.Errorf("%s has started %d requests", selector, n)
	}
	eval[any](t, tb, `waiting.pop()(), 0`)
}

// keepLooks writes a screenshot of the window at the width of a laptop and of a phone, in both themes.
func (tb *tab) keepLooks(t *testing.T, name string) {
	t.Helper()
	for _, l := range []look{{390, true}, {390, false}, {1280, true}, {1280, false}} {
		scheme := &emulation.MediaFeature{Name: "prefers-color-scheme", Value: map[bool]string{true: "dark", false: "light"}[l.dark]}
		media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{scheme}}
		if _, err := chromedp.Call(tb.ctx, emulation.SetEmulatedMedia, media); err != nil {
			t.Fatal(err)
		}
		tb.do(t, chromedp.EmulateViewport(l.width, 900))
		await[bool](t, tb, `new Promise(done => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))`)
		tb.screenshot(t, filepath.Join(pictures(t), name+"-"+l.String()+".png"))
	}
}

func TestAButtonStartsOneRequestAtATime(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t, "--faults", "--topic", "orders:1").Console+"/#view=logs&topic=orders", looks[2])
	tb.holdRequests(t, "api/faults")
	tb.press(t, "Delay it 2 s")
	tb.pressAgain(t, `[data-arg^="delay "]`)
	tb.press(t, "Remove")
	tb.until(t, soon, "no rule", `!document.querySelector('[data-rule], button[aria-busy]')`)

	tb.choose(t, "send-count", "1.5")
	tb.press(t, "Send")
	tb.until(t, soon, "the range", `document.body.innerText.includes('must be a whole number from 1 to 100')`)
	tb.choose(t, "send-count", "1")
	tb.choose(t, "send-transaction", "open")
	tb.holdRequests(t, "api/records")
	tb.press(t, "Send")
	tb.pressAgain(t, `[data-do="send"]`)

	tb.holdRequests(t, "api/records/commit")
	tb.press(t, "Commit")
	eval[any](t, tb, `window.again = setInterval(() => document.querySelector('[data-do="endTransaction"]')?.click()), 0`)
	tb.pressAgain(t, `[data-arg="commit"]`)
	tb.until(t, soon, "the commit", `document.querySelector('.answers li').innerText === 'The transaction was committed.'`)
	tb.until(t, soon, "no button", `!document.querySelector('[data-do="endTransaction"]') && waiting.length === 0`)
	if eval[bool](t, tb, `document.querySelector('#sending').innerText.includes('is open')`) {
		t.Error("the page still calls the transaction open")
	}

	eval[any](t, tb, `clearInterval(again), location.hash = 'view=records&topic=orders'`)
	tb.holdRequests(t, "api/record")
	tb.press(t, "Send a record")
	tb.pressInDialog(t, "Send")
	tb.dialogSays(t, "The record may be stored even if you close this dialog")
	if got := eval[string](t, tb, `document.querySelector('dialog .close').innerText`); got != "Close" {
		t.Errorf("the dialog offers %q while it is sending", got)
	}
	tb.keepLooks(t, "sending")
	tb.pressAgain(t, `dialog .submit`)
	tb.dialogSays(t, "Sent to orders")
	tb.quiet(t)
}

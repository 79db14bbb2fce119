package pages

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// aim is a script that finds the first visible element of a CSS selector, or of an XPath that starts with //. It waits
// until the element is clickable and has not moved between two frames, and returns its position, or [] after a timeout.
// If the page moves or redraws the element and the click hits something else, the script suppresses that click.
const aim = `(async (path, timeout) => {
	const all = () => {
		if (!path.startsWith('//')) return [...document.querySelectorAll(path)]
		const found = document.evaluate(path, document, null, XPathResult.ORDERED_NODE_SNAPSHOT_TYPE)
		return Array.from({ length: found.snapshotLength }, (_, i) => found.snapshotItem(i))
	}
	for (let before = '', end = performance.now() + timeout; performance.now() < end; ) {
		await new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))
		const element = all().find(e => e.checkVisibility() && !e.closest('[aria-disabled]')), box = element?.getClientRects()[0]
		if (!box) continue
		const place = [box.left + box.width / 2, box.top + box.height / 2]
		if (!element.contains(document.elementFromPoint(...place))) {
			element.scrollIntoView({ block: 'center', behavior: 'instant' })
			continue
		}
		if (before === place.join()) {
			window.met = false
			addEventListener('click', event => {
				window.met = all().some(e => e.contains(event.target))
				if (!window.met) event.preventDefault(), event.stopImmediatePropagation()
			}, { capture: true, once: true })
			return place
		}
		before = place.join()
	}
	return []
})(%q, %d)`

// hit clicks the element that path, a CSS selector or an XPath, selects with the mouse, and retries if the click misses.
func (tb *tab) hit(t *testing.T, path string) {
	t.Helper()
	for met := false; !met; met = eval[bool](t, tb, `window.met === true`) {
		place := await[[]float64](t, tb, fmt.Sprintf(aim, path, patience.Milliseconds()))
		if len(place) == 0 {
			tb.giveUp(t, fmt.Sprintf("%s cannot be clicked after %v", path, patience))
		}
		tb.do(t, chromedp.MouseClickXY(place[0], place[1]))
	}
}

// press clicks a button by its text.
func (tb *tab) press(t *testing.T, name string) {
	t.Helper()
	tb.hit(t, fmt.Sprintf(`//button[normalize-space()=%q]`, name))
}

// restless is a page with two buttons that constantly swap places.
const restless = `<!doctype html><title>Restless</title><button>this</button><button>other</button><script>
	const clicked = []
	addEventListener('click', event => clicked.push(event.target.innerText))
	setInterval(() => document.body.prepend(document.body.querySelectorAll('button')[1]), 90)
</script>`

func TestAClickMeetsItsButton(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), "data:text/html,"+url.PathEscape(restless), looks[0])
	for range 20 {
		tb.press(t, "this")
	}
	if got := eval[string](t, tb, `clicked.join()`); got != strings.Repeat("this,", 19)+"this" {
		t.Errorf("clicked %s, want only this, 20 times", got)
	}
}

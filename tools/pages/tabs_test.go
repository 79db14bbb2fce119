package pages

import (
	"fmt"
	"testing"
)

// The console page loads in more tabs than a browser has connections to one server, because hidden tabs release their
// connections. A tab catches up when it is shown again.
func TestManyTabs(t *testing.T) {
	t.Parallel()
	b, browser := dev(t, "--topic", topic+":1"), browse(t)
	var tabs []*tab
	for range 8 {
		tb := open(t, browser, b.HTTP+"#view=logs", looks[2])
		tb.until(t, patience, `the topic`, `document.querySelector('[data-partition="orders-0"]')`)
		tb.hide(t, true)
		tabs = append(tabs, tb)
	}
	send(tabs[0].ctx, t, producer(t, b, "shop"), "behind")
	tabs[0].hide(t, false)
	tabs[0].until(t, soon, `the record`, `document.querySelector('[data-partition="orders-0"] .batch[data-offset="0"]')`)
}

// hide simulates hiding or showing a tab. In a headless browser all tabs are visible.
func (tb *tab) hide(t *testing.T, hidden bool) {
	t.Helper()
	eval[bool](t, tb, fmt.Sprintf(`Object.defineProperty(document, 'hidden', { value: %v, configurable: true }),
		document.dispatchEvent(new Event('visibilitychange'))`, hidden))
}

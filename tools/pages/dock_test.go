package pages

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// TestWhoActsSeesWhatComesOfIt checks that sending a record while the console page shows an earlier state returns the
// page to the present.
func TestWhoActsSeesWhatComesOfIt(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t)
	tb.press(t, "Send")
	tb.until(t, patience, "the first batch", `document.querySelectorAll('.batch').length === 1`)
	tb.hit(t, `[aria-label="One event back"]`)
	tb.until(t, soon, "the past", `document.body.classList.contains('back-then')`)
	tb.press(t, "Send")
	tb.until(t, patience, "both batches", `document.querySelectorAll('.batch').length === 2`)
}

// In a phone-sized window, the console page lets the user release a held request, open a broker's card, choose a topic, and close the
// consumer's output.
func TestAPhoneLetsRequestsGo(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--faults")
	tb.do(t, chromedp.EmulateViewport(390, 700))
	tb.press(t, "More faults")
	tb.press(t, "Hold requests")
	tb.until(t, soon, "step mode", `document.querySelector('[data-do="heal"][aria-pressed="true"]')`)
	tb.press(t, "Fewer faults")
	tb.press(t, "Send")
	tb.until(t, patience, "what waits", `document.querySelector('#held').innerText.includes('lets it go on')`)
	tb.press(t, "Next")
	tb.press(t, "Topics, groups and brokers")
	tb.hit(t, `[data-node="1"] [data-do=broker]`)
	tb.until(t, soon, "its card", `document.querySelector('.open .sheet')?.getBoundingClientRect().bottom < innerHeight`)
	tb.hit(t, `#index [data-arg=orders]`)
	tb.until(t, soon, "the closed lists", `!index.checkVisibility() && document.activeElement.innerText === 'Topic orders'`)
	tb.press(t, "More options")
	tb.press(t, "Read")
	tb.press(t, "Stop")
	tb.press(t, "Close")
	tb.press(t, "Fewer options")
	tb.until(t, soon, "no consumer", `!document.querySelector('.got') && !document.querySelector('.reading').checkVisibility()`)
}

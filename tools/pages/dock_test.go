package pages

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// Typing in the console page's send bar scrolls neither the logs nor the page.
func TestTheBarLeavesTheLogsAlone(t *testing.T) {
	t.Parallel()
	args := []string{"--faults"}
	for i := range 20 {
		args = append(args, "--topic", fmt.Sprintf("topic-%d", i))
	}
	tb, _ := watch(t, args...)
	tb.do(t, chromedp.EmulateViewport(1440, 600))
	eval[bool](t, tb, `document.querySelector('.board').scrollTop = 100, true`)
	tb.do(t, chromedp.SendKeys(chromedp.CSS("#send-value"), "eight letters"))
	if at := eval[[]int](t, tb, `[document.querySelector('.board').scrollTop, scrollY]`); at[0] != 100 || at[1] != 0 {
		t.Errorf("the logs are scrolled to %d and the page to %d pixels, want 100 and 0", at[0], at[1])
	}
}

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

// In a phone-sized window, the console page lets the user release a held request and close the consumer's output, after
// which its bottom bar covers at most half of the window.
func TestAPhoneLetsRequestsGo(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--faults")
	tb.do(t, chromedp.EmulateViewport(390, 700))
	tb.press(t, "More")
	tb.press(t, "Hold requests")
	tb.until(t, soon, "step mode", `document.querySelector('[data-do="heal"][aria-pressed="true"]')`)
	tb.press(t, "Less")
	tb.press(t, "Send")
	tb.until(t, patience, "what waits", `document.querySelector('#held').innerText.includes('lets it go on')`)
	tb.press(t, "Next")
	tb.press(t, "More")
	tb.hit(t, `[data-node="1"] .pill`)
	tb.until(t, soon, "its card", `document.querySelector('.open .sheet')?.getBoundingClientRect().bottom < innerHeight`)
	tb.hit(t, "h1") // closes the card
	tb.press(t, "Read")
	tb.press(t, "Stop")
	tb.press(t, "Close")
	tb.press(t, "Less")
	tb.until(t, soon, "the bar without what was read", `!document.querySelector('.got')`)
	if covered := eval[float64](t, tb, `document.querySelector('.dock').clientHeight / innerHeight`); covered > 0.5 {
		t.Errorf("the bar takes %.0f %% of the window", covered*100)
	}
}

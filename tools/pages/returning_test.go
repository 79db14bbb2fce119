package pages

import "testing"

// The view of logs learns of a reset only after the user has returned to it. That must not end what the user has done since.
func TestASendRightAfterAReturnKeepsItsResponse(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	tb.hit(t, "#to-records")
	tb.untilText(t, "#nav", topic)
	printed(t, b, "reset")
	eval[any](t, tb, `addEventListener('hashchange', () => document.querySelector('[data-do=send]').click(), { once: true }),
		location.hash = 'view=logs', 0`)
	tb.until(t, patience, "the record and its request", `document.querySelector('[data-count=acknowledged][data-value="1"]')`)
	tb.until(t, soon, "the response", `document.querySelector('.answers').innerText.includes('stored in orders-0 at offset 0')`)
}

package pages

import "testing"

// reusedSnapshot gives the page's next request for the state an older response, as the server's cache can.
const reusedSnapshot = `(fetch => {
	fetch('api/state').then(response => response.json()).then(state => { window.reused = state })
	window.fetch = async (path, options) => {
		if (path !== 'api/state') return fetch(path, options)
		window.fetch = fetch
		return Response.json(window.reused)
	}
})(fetch), 0`

// The view of logs learns of a reset only after the user has returned to it. That must not end what the user has done since.
func TestASendRightAfterAReturnKeepsItsResponse(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	tb.hit(t, "#to-records")
	tb.untilText(t, "#nav", topic)
	eval[any](t, tb, reusedSnapshot)
	tb.until(t, patience, "a snapshot from before the reset", `window.reused`)
	printed(t, b, "reset")
	eval[any](t, tb, `addEventListener('hashchange', () => document.querySelector('[data-do=send]').click(), { once: true }),
		location.hash = 'view=logs', 0`)
	tb.until(t, patience, "the record and its request", `document.querySelector('[data-count=acknowledged][data-value="1"]')`)
	tb.until(t, soon, "the response", `document.querySelector('.answers').innerText.includes('stored in orders-0 at offset 0')`)
}

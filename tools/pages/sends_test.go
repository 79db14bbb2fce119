package pages

import "testing"

// heldSends is a script that puts the page's sends into the array window.held, as functions that let them go on. If
// window.early is set, a send gets a result at once, as with acks=0. The timer after which a lesson stops waiting for events
// runs only when window.expire is called.
const heldSends = `((fetch, setTimeout) => {
	window.held = []
	window.fetch = async (path, options) => {
		if (path !== 'api/records') return fetch(path, options)
		const real = new Promise(done => held.push(done)).then(() => fetch(path, options))
		return window.early ? Response.json({ records: [{ value: 'early', partition: 0, offset: 1 }] }) : real
	}
	window.setTimeout = (run, delay) => delay === 5000 && String(run).includes('isOld') ? window.expire = run : setTimeout(run, delay)
})(fetch, setTimeout), 0`

// A lesson assigns each request to the newest send, so it allows the next send only when the last one has its result and its
// events, or when these do not come. A learner in a test waits for the same.
func TestALessonSendsOneRecordAtATime(t *testing.T) {
	t.Parallel()
	l := learner{t, open(t, browse(t), dev(t, "--faults").HTTP+"/#lesson=acks", looks[2])}
	l.shows(t, `[data-partition="lesson-acks-0"]`, "empty")
	eval[any](t, l.tab, heldSends)
	eval[any](t, l.tab, `(send => { send.click(), send.click() })(document.querySelector('[data-do="send"]')), 0`)
	l.until(t, patience, "the pending send", `document.querySelector('.answers .soft')`)
	if sends := eval[int](t, l.tab, `held.length`); sends != 1 || eval[bool](t, l.tab, canSend) {
		t.Fatalf("a double click has sent %d records, or Send is still enabled", sends)
	}
	eval[any](t, l.tab, `held.pop()(), 0`)
	l.until(t, patience, "its end", canSend)

	eval[any](t, l.tab, `window.early = true`)
	for _, end := range []string{`held.pop()()`, `expire()`} {
		eval[any](t, l.tab, `window.expire = null, 0`) // the page sets it again when this send has its result
		ended := l.beginSend()
		l.until(t, patience, "the result without events",
			`held.length === 1 && window.expire && !document.querySelector('.answers .soft') && !(`+canSend+`)`)
		if eval[bool](t, l.tab, ended) {
			t.Error("the wait for a send has ended before its events")
		}
		eval[any](t, l.tab, end+`, 0`)
		l.until(t, patience, "the end of Send after "+end, ended)
	}
	l.quiet(t)
}

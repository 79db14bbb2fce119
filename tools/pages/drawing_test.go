package pages

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"
)

// redraws runs script with the console page's store and a fake clock, and returns its result. In script, now is the time in
// milliseconds, goTo advances it and fires the timers, and drawn has the times at which the store has redrawn.
func redraws[V any](t *testing.T, script string) V {
	t.Helper()
	browser, server := browse(t), httptest.NewServer(http.FileServer(http.Dir(filepath.Join(root(t), "dist", "site"))))
	defer server.Close()
	tb := open(t, browser, server.URL+"/no-such-page", looks[0])
	return await[V](t, tb, `(async () => {
		const index = await (await fetch('/')).text()
		const { Store } = await import('/' + /page-\w+/.exec(index)[0] + '/store.js')
		const timers = new Map()
		let now = 0, timer = 0
		performance.now = () => now
		window.setTimeout = (call, wait = 0) => { timers.set(++timer, { call, due: now + Math.max(0, wait) }); return timer }
		window.clearTimeout = id => timers.delete(id)
		window.requestAnimationFrame = call => setTimeout(call)
		const goTo = time => {
			for (;;) {
				const [id, next] = [...timers].reduce((a, b) => b[1].due < a[1].due ? b : a, [0, { due: Infinity }])
				if (next.due > time) break
				timers.delete(id)
				now = next.due
				next.call()
			}
			now = time
		}
		const store = new Store(), drawn = []
		store.onChange(() => drawn.push(now))
		`+script+`
	})()`)
}

// Under a constant stream of events, the console page's store throttles redraws, from every 200 ms to every 2 s, but
// the user's actions are drawn immediately. The test uses a fake clock.
func TestConstantChangeIsDrawnRarely(t *testing.T) {
	t.Parallel()
	drawn := redraws[[][]int](t, `
		let n = 0
		const change = (from, to, reader) => {
			for (let time = from; time < to; time += 10) {
				goTo(time)
				store.add({ n: ++n, kind: 'request' })
				if (time === reader) store.changed()
			}
		}
		change(5000, 6000)
		const first = drawn.splice(0)
		change(6000, 20000)
		drawn.length = 0
		change(20000, 30000, 25500)
		const late = drawn.splice(0)
		change(40000, 40500)
		return [first, late, drawn]
	`)
	want := [][]int{{5000, 5200, 5400, 5600, 5800}, {21714, 23714, 25500, 27500, 29500}, {31500, 40000, 40200, 40400}}
	if !slices.EqualFunc(drawn, want, slices.Equal) {
		t.Errorf("drawn at %v ms, want %v", drawn, want)
	}
}

// After a redraw, the page rests four times as long as the redraw took, but at most 2 s. A machine that stalls or sleeps during a
// redraw must not freeze the page afterwards.
func TestTheRestAfterASlowRedrawIsBounded(t *testing.T) {
	t.Parallel()
	for took, want := range map[int]int{100: 400, 500: 2000, 3000: 2000, 3_600_000: 2000} {
		rest := redraws[int](t, fmt.Sprintf(`
			const took = %d, end = 5000 + took
			store.onChange(() => { now += took })
			goTo(5000)
			store.changed()
			goTo(end)
			store.changed()
			goTo(end + 10 * took)
			return drawn[1] - end
		`, took))
		if rest != want {
			t.Errorf("after a redraw of %d ms, the page rests %d ms, want %d", took, rest, want)
		}
	}
}

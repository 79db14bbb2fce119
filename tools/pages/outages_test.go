package pages

import (
	"fmt"
	"strings"
	"testing"
)

// untilCard waits until the card of a broker has a state and these buttons that can be pressed.
func (tb *tab) untilCard(t *testing.T, broker int, state, buttons string) {
	t.Helper()
	tb.until(t, patience, state+": "+buttons, fmt.Sprintf(`(card => card.dataset.state === %q
		&& [...card.querySelectorAll('.breaks button:not([aria-disabled])')].map(b => b.textContent).join() === %q
	)(document.querySelector('[data-node="%d"]'))`, state, buttons, broker))
}

func TestThePageWorksWhileItsOnlyBrokerDoesNot(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	send(tb.ctx, t, producer(t, b, "shop"), "kept")
	for _, c := range []struct{ button, state, buttons, end string }{
		{"Kill", "down", "Start again", "Start again"},
		{"Pause", "paused", "Kill,Resume,Slow disk", "Resume"},
	} {
		tb.on(t, 1, c.button)
		tb.untilCard(t, 1, c.state, c.buttons)
		fresh := open(t, browse(t), b.Console, looks[2])
		fresh.untilCard(t, 1, c.state, c.buttons)
		fresh.until(t, patience, "the record", `document.querySelector('#lanes .batch')`)
		fresh.untilText(t, "#lists", "Not known.")
		if c.state == "down" {
			const failure = `import('/server.js').then(({ ask }) => ask('GET', 'api/demos/topics')).catch(error => error.message)`
			if got := await[string](t, fresh, failure); got != "list the topics of demos: the broker cannot be reached; check that it is running" {
				t.Errorf("without a broker, the error is %q", got)
			}
		}
		fresh.judge(t)
		fresh.keepLooks(t, "no-broker-"+c.state)
		fresh.press(t, c.end)
		tb.untilCard(t, 1, "up", "Kill,Pause,Slow disk")
		// The kill may have come before the console read the record, and a broker that has just started does not serve it yet.
		tb.until(t, patience, "the record's value", `document.querySelector('#lanes .batch').textContent.includes('kept')`)
	}
}

// A deletion is followed by events about the leaders and readers that it has ended. Without a broker, no snapshot corrects them.
func TestADeletedTopicStaysAwayWhileNoBrokerRuns(t *testing.T) {
	t.Parallel()
	for _, end := range [][]string{{"topic", "delete", topic}, {"reset"}} {
		t.Run(end[0], func(t *testing.T) {
			b := dev(t, "--faults")
			printed(t, b, "topic", "create", topic) // a reset would create the topic of --topic again
			tb := open(t, browse(t), b.Console+"#view=logs", looks[2])
			tb.until(t, patience, "the topic", `document.querySelector('[data-partition="orders-0"]')`)
			eval[any](t, tb, `window.realFetch = fetch, window.fetch = () => new Promise(() => {}), 0`) // it asks for no further reading
			printed(t, b, end...)
			await[bool](t, tb, `realFetch('api/cluster', { method: 'POST', headers: { 'Content-Type': 'application/json' },
				body: '{"do": "kill", "node": 1}' }).then(response => response.ok)`)
			fresh := open(t, browse(t), b.Console+"#view=logs", looks[2])
			fresh.until(t, patience, "all events", `document.body.innerText.includes('Broker 1 was killed')`)
			if eval[bool](t, fresh, `document.querySelector('[data-partition="orders-0"]') !== null`) {
				t.Error("the page shows the deleted topic")
			}
		})
	}
}

func TestABrokerHasOneState(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--brokers", "3")
	tb.shows(t, `[data-node="3"]`, "orders-0")
	const up, down = "Kill,Pause,Isolate,Slow disk", "Start again"
	for _, c := range []struct{ button, state, buttons string }{
		{"Isolate", "isolated", "Kill,Pause,Reconnect,Slow disk"},
		{"Pause", "paused", "Kill,Resume,Slow disk"},
	} {
		tb.on(t, 3, c.button)
		tb.untilCard(t, 3, c.state, c.buttons)
		if card := eval[string](t, tb, `document.querySelector('[data-node="3"]').textContent`); strings.Contains(card, "in sync") {
			t.Errorf("the card of a broker that is %s says %s", c.state, card)
		}
		tb.on(t, 3, "Kill")
		tb.untilCard(t, 3, "down", down)
		tb.on(t, 3, down)
		tb.untilCard(t, 3, "up", up)
	}
	breaks(t, b, "kill node=1")
	for _, node := range []int{2, 3} { // as oncelog cluster kill does
		await[bool](t, tb, fmt.Sprintf(`fetch('api/cluster', { method: 'POST', headers: { 'Content-Type': 'application/json' },
			body: '{"do": "kill", "node": %d}' }).then(response => response.ok)`, node))
	}
	tb = open(t, browse(t), b.Console+"#view=logs", looks[2])
	tb.on(t, 2, down)
	tb.untilCard(t, 2, "down", "")
	tb.until(t, patience, "that it is starting", `document.querySelector('[data-node="2"] .bad').textContent === 'starting'`)
	tb.keepLooks(t, "broker-starting")
	tb.on(t, 3, down)
	tb.on(t, 1, down)
	for node := range 3 {
		tb.untilCard(t, node+1, "up", up)
	}
	if left := await[int](t, tb, `fetch('api/faults').then(response => response.json()).then(all => all.rules?.length ?? 0)`); left > 0 {
		t.Errorf("%d rules are left", left)
	}
	tb.quiet(t)
}

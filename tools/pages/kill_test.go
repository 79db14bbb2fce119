package pages

import (
	"fmt"
	"regexp"
	"testing"
)

// The event of a kill is that of its end. On a busy machine, a new leader is elected before it.
func TestAKilledLeaderIsNamedAfterAnEarlyElection(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--brokers", "3")
	send(tb.ctx, t, producer(t, b, "shop"), "before")
	breaks(t, b, "kill topic=orders")
	tb.untilText(t, "body", "orders-0 moved from broker")
	got := await[string](t, tb, `(async () => {
		const get = async path => (await fetch(path)).json()
		const [{ effectOf }, { Store }, { View }] = await Promise.all(['failure', 'store', 'view'].map(name => import('/' + name + '.js')))
		const events = await get('/api/events?follow=false')
		const kill = events.find(e => e.state === 'killed')
		if (!kill.took_us) return 'the kill has no duration'
		// Let the kill end after the newest event.
		const at = new Date(Date.parse(events.at(-1).at) + 1000)
		const late = { ...kill, n: events.at(-1).n + 1, at: at.toISOString(), took_us: kill.took_us + 1000 * (at - Date.parse(kill.at)) }
		const store = new Store()
		store.snapshot(await get('/api/state'))
		store.events = [...events.filter(e => e !== kill), late]
		return kill.node + ': ' + effectOf(new View(store, '', null), {}).text
	})()`)
	want := fmt.Sprintf(`^%[1]c: Broker %[1]c was killed\. orders-0 moved from broker %[1]c to broker \d in \d+ m?s\.`, got[0])
	if !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("the console says %q", got)
	}
}

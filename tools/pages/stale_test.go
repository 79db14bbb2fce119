package pages

import (
	"fmt"
	"testing"
)

// alterStates is a script that passes each snapshot through the function window.alter, if there is one.
const alterStates = `(real => {
	window.fetch = async (path, options) => {
		const response = await real(path, options)
		return path === 'api/state' && window.alter ? Response.json(alter(await response.json())) : response
	}
})(fetch), 0`

// No event has the assignments of a group. So if the snapshot after the last event of a rebalance is an older one that the
// server reuses, or lacks a broker's response, the page must ask again.
func TestThePageReplacesABadLastSnapshot(t *testing.T) {
	t.Parallel()
	for name, bad := range map[string]string{
		"reused":  `previous`,
		"partial": `{ ...state, groups: [], warnings: ['node 1: groups: context deadline exceeded'] }`,
	} {
		t.Run(name, func(t *testing.T) {
			l := learner{t, open(t, browse(t), dev(t).HTTP+"/#lesson=groups", looks[2])}
			eval[any](t, l.tab, alterStates)
			eval[any](t, l.tab, `window.alter = state => {
				if (state.groups[0]?.members.filter(m => m.assignment.length > 0).length !== 2) return window.previous = state
				window.alter = null
				return `+bad+`
			}, 0`)
			l.press("Start a consumer")
			l.steps(1)
			l.press("Start another consumer")
			l.steps(2)
			l.quiet(t)
		})
	}
}

// Events add partitions and transactions in any order, and the next snapshot sorts them. The user's choices must stay.
func TestAChoiceSurvivesAChangeOfItsOptions(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--topic", "shop:3")
	client := producer(t, b, "shop")
	eval[any](t, tb, alterStates)
	tb.choose(t, "send-topic", "shop")
	offer := func(order, partitions, ids string) {
		t.Helper()
		eval[any](t, tb, fmt.Sprintf(`window.alter = state => {
			const shop = state.topics.find(t => t.name === 'shop')
			shop.partitions = [%[1]s].map(n => shop.partitions[n])
			return { ...state, transactions: [%[1]s].map(n => ({ id: 't' + n, state: 'Empty', pid: n, epoch: 0 })) }
		}, 0`, order))
		send(t.Context(), t, client, "its event asks for a snapshot")
		const options = `[...document.getElementById(%q).options].map(o => o.text).join() === %q`
		tb.until(t, patience, "the options "+order, fmt.Sprintf(options+" && "+options, "send-partition", partitions, "choose-txid", ids))
	}
	offer("1,2", "any,1,2", "t1,t2")
	tb.choose(t, "send-partition", "2")
	tb.choose(t, "choose-txid", "t2")
	for _, next := range [][2]string{{"0,1,2", "t0,t1,t2"}, {"2,1,0", "t2,t1,t0"}} {
		offer(next[0], "any,0,1,2", next[1])
		if got := eval[string](t, tb, `['send-partition', 'choose-txid'].map(id => document.getElementById(id).value).join()`); got != "2,t2" {
			t.Fatalf("in the order %s, the choices are %s, want 2,t2", next[0], got)
		}
	}
	tb.quiet(t)
}

// doubleClick clicks the first element of a selector twice, without a redraw in between.
func (tb *tab) doubleClick(t *testing.T, selector string) {
	t.Helper()
	eval[any](t, tb, fmt.Sprintf(`(e => { e.click(), e.click() })(document.querySelector(%q)), 0`, selector))
}

func TestADoubleClickStopsOneConsumer(t *testing.T) {
	t.Parallel()
	l := learner{t, open(t, browse(t), dev(t).HTTP+"/#lesson=groups", looks[2])}
	l.press("Start a consumer", "Start another consumer")
	l.shows(t, "#clients", "consumer 2")
	l.doubleClick(t, `[data-do="stopConsumer"]`)
	l.until(t, patience, "the end of the first", `!document.querySelector('[data-consumer="consumer 1"]')`)
	if !eval[bool](t, l.tab, `Boolean(document.querySelector('[data-consumer="consumer 2"]'))`) {
		t.Error("the second consumer has stopped, too")
	}
	l.quiet(t)
}

// No event tells the page that a rule was removed. Its button then takes it off the page, without an error.
func TestARuleThatHasGoneLeavesThePage(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--faults")
	tb.addFault(t, patience, "Lose its response")
	await[int](t, tb, `(async () => { `+inServer+` await ask('DELETE', 'api/faults'); return 0 })()`)
	tb.press(t, "Remove")
	const trouble = `document.getElementById('trouble').textContent`
	tb.until(t, patience, "its end", `!document.querySelector('[data-rule]') || `+trouble)
	if got := eval[string](t, tb, trouble); got != "" {
		t.Errorf("the page says: %s", got)
	}
}

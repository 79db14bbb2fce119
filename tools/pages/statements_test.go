package pages

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// histories is the part of a script that builds the history of a partition t-0 on three brokers, and reads what the page says about it.
const histories = listModules + `
	const [{ counts }, { lanes }] = await Promise.all(['counts', 'lanes'].map(name => import('/panels/' + name + '.js')))
	const t = { topic: 't', partition: 0 }
	const broker = (node, state) => ({ kind: 'broker', node, state })
	const elect = (node, leader_epoch, leo) =>
		[{ ...t, kind: 'leader', node, leader: node, leader_epoch }, { ...t, kind: 'advance', node, leader_epoch, leo, hw: leo }]
	const write = (node, leader_epoch, offset) => {
		const request = { node, client: 'shop', api: 0, client_port: 1000 + leader_epoch, correlation: offset }
		return [{ ...request, ...t, kind: 'append', leader_epoch, offset, last_offset: offset }, { ...request, kind: 'request' }]
	}
	const batch = (base, leader_epoch, more) => ({ base, last: base, pid: -1, crc: base + 1, checked: true, leader_epoch, ...more })
	function said({ events, states = ['up', 'up', 'up'], leader, leader_epoch, batches, topic = '', lost = [], found }) {
		const store = new Store(), page = document.createElement('div'), nodes = states.map((state, i) => ({ id: i + 1, state }))
		const end = batches.at(-1).last + 1, replicas = nodes.map(node => node.id)
		const log = { partition: 0, leader, leader_epoch, replicas, isr: replicas, start: 0, lso: end, hw: end, leo: end, batches }
		const other = { ...log, leader: 2, lso: 0, hw: 0, leo: 0, batches: [] }
		Object.assign(log, { lost, doubled: batches.filter(b => b.copies), counts: counted(end, { lost: lost.length, ...found }) })
		const topics = [{ name: 't', partitions: [log] }, ...topic ? [{ name: topic, partitions: [other] }] : []]
		store.snapshot({ event: 99, live: true, nodes, topics })
		events.flat().forEach((e, i) => store.add({ ...e, n: i + 1, at: '2027-01-01T00:00:00Z' }))
		const view = new View(store, topic, null)
		show(page, [counts(view), index(view), lanes(view, 800)].map(content => h('div', {}, content)))
		const texts = ['.verdict', '.effect', '[data-arg=t] > :last-child', '.lane h3 span']
			.map(selector => page.querySelector(selector)?.textContent)
		if (page.querySelector('[data-unread]')) texts.push(page.querySelector('.numbers').textContent)
		return [...texts, ...view.story().filter(e => e.kind === 'copy').map(e => e.text)].filter(Boolean)
	}
	const first = [...elect(1, 1, 0), ...write(1, 1, 0)]
	const loss = [...first, broker(1, 'isolated'), ...write(1, 1, 1), ...elect(2, 2, 1)]
	const lost = [{ offset: 1, last_offset: 1, leader_epoch: 1 }]
	const copy = (offset, of_offset) => batch(offset, 1, { copies: [{ offset, count: 1, of_partition: 0, of_offset }] })`

// The headline, the effect of a failure, the list of topics, the log's title and the events agree, and say only what has happened.
func TestStatementsFollowFromTheSameFacts(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	const (
		oneLost = "1 acknowledged record is lost"
		once    = "Each acknowledged record is stored once"
		moved   = "Broker 1 was isolated. t-0 moved from broker 1 to broker 2 in 0 ms."
	)
	for _, c := range []struct {
		what, history string
		want          []string
	}{
		{
			"a loss before the old leader is back",
			`events: loss, lost, states: ['isolated', 'up', 'up'], leader: 2, leader_epoch: 2, batches: [batch(0, 1)]`,
			[]string{oneLost, moved + " 1 acknowledged record of t-0 was lost (acks=1): only broker 1 had stored it.", "1 lost", "leader: broker 2"},
		},
		{
			"a later outage of the broker that had lost a record",
			`events: [...loss, broker(1, 'rejoined'), ...elect(1, 3, 1), broker(1, 'killed'), ...elect(3, 4, 1)],
			lost, states: ['down', 'up', 'up'], leader: 3, leader_epoch: 4, batches: [batch(0, 1)]`,
			[]string{oneLost, "Broker 1 was killed. t-0 moved from broker 1 to broker 3 in 0 ms.", "1 lost", "leader: broker 3"},
		},
		{
			"a loss in a topic that is not selected",
			`events: loss, lost, states: ['isolated', 'up', 'up'], leader: 2, leader_epoch: 2, batches: [batch(0, 1)], topic: 'other'`,
			[]string{"No records yet", "Broker 1 was isolated.", "1 lost", "leader: broker 2"},
		},
		{
			"a replicated record that an unclean election has lost",
			`events: [...first, ...write(1, 1, 1), { ...t, kind: 'advance', node: 1, leader_epoch: 1, hw: 2, leo: 2 }, broker(1, 'isolated'),
			...elect(2, 2, 1)], states: ['isolated', 'up', 'up'], leader: 2, leader_epoch: 2, batches: [batch(0, 1)],
			lost: [{ ...lost[0], replicated: true }]`,
			[]string{oneLost, moved + " 1 acknowledged record of t-0 was lost.", "1 lost", "leader: broker 2"},
		},
		{
			"a new leader that has all records",
			`events: [...first, broker(1, 'isolated'), ...elect(2, 2, 1)], states: ['isolated', 'up', 'up'], leader: 2, leader_epoch: 2,
			batches: [batch(0, 1)]`,
			[]string{once, moved + " No acknowledged record was lost.", "1", "leader: broker 2"},
		},
		{
			"a paused follower, and then a paused leader",
			`events: [...first, broker(2, 'paused'), broker(1, 'paused')], states: ['paused', 'paused', 'up'], leader: 1, leader_epoch: 1,
			batches: [batch(0, 1)]`,
			[]string{
				"No duplicate among the 1 record checked", "Broker 1 was paused. t-0 has no leader: 2 of its 3 replicas are down or cut off.",
				"unknown", "no leader", "1 stored",
			},
		},
		{
			"the only broker, killed and started",
			`events: [...first, broker(1, 'killed'), broker(1, 'started'), ...elect(1, 2, 1)], states: ['up'], leader: 1, leader_epoch: 2,
			batches: [batch(0, 1)]`,
			[]string{once, "Broker 1 was killed. No acknowledged record was lost. Broker 1 is back and has caught up.", "1", "leader: broker 1"},
		},
		{
			"a failure whose previous election is not among the events",
			`events: [...write(1, 1, 0), broker(1, 'killed'), ...elect(2, 2, 1)], states: ['down', 'up', 'up'], leader: 2, leader_epoch: 2,
			batches: [batch(0, 1)]`,
			[]string{once, "Broker 1 was killed.", "1", "leader: broker 2"},
		},
		{
			"one record with two copies, and one with one",
			`events: [0, 1, 2, 3, 4].map(offset => write(1, 1, offset)), leader: 1, leader_epoch: 1,
			batches: [batch(0, 1), copy(1, 0), copy(2, 0), batch(3, 1), copy(4, 3)], found: { duplicates: 3, repeated: 2 }`,
			[]string{
				"2 records are stored more than once", "3 duplicates", "leader: broker 1",
				"… is now stored twice in t-0: at offset 0, and again at 1", "… is now stored once more in t-0: at offset 0, and again at 2",
				"… is now stored twice in t-0: at offset 3, and again at 4",
			},
		},
	} {
		if got := await[[]string](t, tb, `(async () => {`+histories+"\nreturn said({"+c.history+`}) })()`); !slices.Equal(got, c.want) {
			t.Errorf("%s:\n%s\nwant\n%s", c.what, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

// A record that is stored three times is one record. A transaction that has expired is not called open, and its state fits its pill.
func TestThreeCopiesAndAnExpiredTransaction(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	breaks(t, b, "lose-response api=Produce times=2")
	send(tb.ctx, t, producer(t, b, "shop", kgo.DisableIdempotentWrite()), "thrice")
	tb.untilText(t, "#index [data-arg=orders]", "2 duplicates")
	if got := eval[string](t, tb, `document.querySelector('.verdict').innerText`); got != "1 record is stored 3 times" {
		t.Errorf("the headline is %q", got)
	}

	tb.press(t, "More options")
	tb.choose(t, "send-transaction", "open")
	tb.press(t, "Send")
	tb.told(t, "at offset 3")
	tb.untilText(t, "#sending", "Your transaction is open")
	breaks(t, b, "expire txid=page")
	tb.hit(t, `#views [data-arg=transactions]`)
	tb.until(t, patience, "the abort", `document.querySelector('[data-txid=page][data-state=CompleteAbort]')?.checkVisibility()`)
	if got := eval[string](t, tb, `document.querySelector('#sending').innerText`); strings.Contains(got, "is open") {
		t.Errorf("after the abort, the form says %q", got)
	}

	const overflowing = `[...document.querySelectorAll('.machine .state')].filter(pill => {
		pill.classList.add('now')
		return pill.querySelector('text').getBBox().width + 8 > pill.querySelector('rect').getBBox().width
	}).map(pill => pill.textContent).join()`
	if got := eval[string](t, tb, overflowing); got != "" {
		t.Errorf("these states overflow their pills: %s", got)
	}

	tb.press(t, "Send")
	tb.untilText(t, "[data-txid=page] .reason", "rejected a request")
	tb.untilText(t, ".answers", "Send again")
	tb.press(t, "Send")
	tb.until(t, patience, "a new transaction without that rejection",
		`!document.querySelector('[data-txid=page][data-state=Ongoing]').querySelector('.reason')`)
	tb.quiet(t)
}

// The lesson says that the log continues without a broker only if a snapshot after the send has it
// down, and not starting.
func TestOnlyAKilledBrokerMissesARecord(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	const script = `(async () => {` + histories + `
		const [{ factsOf }, { lessons }] = await Promise.all([import('/facts.js'), import('/lessons.js')])
		const events = [...first, broker(1, 'killed'), ...elect(2, 2, 1), ...write(2, 2, 1)]
		const answers = [{ topic: 't', after: 5, acks: 'all', sent: { records: [{ offset: 1 }] } }]
		const ticks = (event, starting) => {
			const store = new Store(), nodes = [{ id: 1, state: 'down', starting }, { id: 2, state: 'up' }, { id: 3, state: 'up' }]
			const log = { partition: 0, leader: 2, leader_epoch: 2, start: 0, lso: 1, hw: 1, leo: 1, batches: [batch(0, 1)] }
			store.snapshot({ event, live: true, nodes, topics: [{ name: 't', partitions: [log] }] })
			events.forEach((e, i) => store.add({ ...e, n: i + 1, at: '2027-01-01T00:00:00Z' }))
			const facts = factsOf(new View(store, 't', null), { answers, rules: [], consumers: [], crashes: [] })
			return lessons.find(l => l.id === 'failures').steps[2].done(facts)
		}
		return [ticks(9, false), ticks(9, true), ticks(7, false)]
	})()`
	if got, want := await[[]bool](t, tb, script), []bool{true, false, false}; !slices.Equal(got, want) {
		t.Errorf("the ticks for a broker that is down, starting, and not seen since the send are %v, want %v", got, want)
	}
}

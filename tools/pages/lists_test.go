package pages

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The list of topics has the exact count of Records for a log that is longer than the batches in the page. It gives no count that
// covers only some of a topic's partitions.
func TestTheListCountsLikeRecords(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--topic", "wide:300", "--topic", "zebra:1")
	client := producer(t, b, "shop", kgo.ProducerLinger(0))
	for range 45 {
		send(tb.ctx, t, client, "pen")
	}
	tb.produce(t, client, &kgo.Record{Topic: "wide", Partition: 299})
	tb.produce(t, client, &kgo.Record{Topic: "zebra"})
	const want = "All topics,orders 45,wide unknown,zebra 1"
	const listed = `[...document.querySelectorAll('[data-key=own] button')].map(e => e.textContent.trim()).join()`
	tb.until(t, patience, want, fmt.Sprintf(`%s === %q`, listed, want))
	tb.chooseTopic(t, "wide")
	tb.untilText(t, ".verdict", "No duplicate among the 1 record checked")
	tb.chooseTopic(t, "zebra")
	tb.until(t, patience, "its record", `document.querySelector('[data-partition="zebra-0"] .batch')`)
	tb.quiet(t)
}

// listModules is the part of a script that imports what is needed to draw the lists.
const listModules = `
	const modules = ['store', 'view', 'panels/index', 'dom'].map(name => import('/' + name + '.js'))
	const [{ Store }, { View }, { index }, { h, show }] = await Promise.all(modules)
	const { noCounts } = await import('/totals.js')
	const counted = (end, more) => ({ ...noCounts, end, stored: end, checked: end, ...more })`

// countsOfLogs is a script that returns what the list says of a log with one batch of four offsets.
const countsOfLogs = `(async () => {` + listModules + `
	return [{ stored: 2 }, { stored: 4, at_most: true }].map(counts => {
		const store = new Store(), list = document.createElement('div')
		const log = { partition: 0, leader: 1, start: 0, lso: 4, hw: 4, leo: 4, batches: [{ base: 0, last: 3 }], counts: counted(4, counts) }
		store.snapshot({ event: 1, live: true, topics: [{ name: 'prices', partitions: [log] }] })
		show(list, index(new View(store, '', null)))
		return list.querySelector('[data-arg=prices]').lastChild.textContent.replace('\u202f', ' ')
	})
})()`

// pastStates is a script that returns the leaders and the state of broker 2 after some events that precede the first snapshot.
const pastStates = `(async () => {
	const { Store } = await import('/store.js')
	const store = new Store(), log = { leader: 1, leader_epoch: 3, start: 0, lso: 0, hw: 0, leo: 0 }
	const leader = (node, partition, leader) => ({ kind: 'leader', topic: 't', leader_epoch: 2, node, partition, leader })
	store.snapshot({
		event: 9, nodes: [{ id: 1, state: 'up' }, { id: 2, state: 'down' }, { id: 3, state: 'paused' }],
		topics: [{ name: 't', partitions: [0, 1, 2].map(partition => ({ ...log, partition })) }],
	})
	;[
		leader(1, 0, 1), leader(2, 1, 2), { kind: 'advance', topic: 't', partition: 2, node: 3, leader_epoch: 2, hw: 0 },
		leader(2, 0), leader(2, 1), { kind: 'broker', node: 2, state: 'killed' },
		{ kind: 'broker', node: 3, state: 'paused' }, leader(1, 2),
	].forEach((e, i) => store.add({ ...e, n: i + 1 }))
	return [3, 6, 8].map(n => (store.seek(n), store.state.topics[0].partitions.map(p => p.leader) + ' ' + store.state.nodes[1].state))
})()`

// withoutGroups is a script that returns what the list says if no broker has listed a group.
const withoutGroups = `(async () => {` + listModules + `
	return [['up'], ['paused'], ['up', 'some groups may be missing: __consumer_offsets-1 has no leader']].map(([state, ...warnings]) => {
		const store = new Store(), list = document.createElement('div')
		const offsets = { name: '__consumer_offsets', internal: true, partitions: [{ partition: 0, leader: 1, start: 0, hw: 3, leo: 3 }] }
		store.snapshot({ event: 1, warnings, nodes: [{ id: 1, state }], topics: [offsets] })
		show(list, index(new View(store, '', null)))
		return list.querySelector('[data-key=Groups] p').textContent
	})
})()`

// staleLogs is a script that returns what the page says of a log that was empty when it was last read, if its leader is up or down.
const staleLogs = `(async () => {` + listModules + `
	const [{ counts }, { lanes }] = await Promise.all(['counts', 'lanes'].map(name => import('/panels/' + name + '.js')))
	return ['up', 'down'].map(state => {
		const store = new Store(), page = document.createElement('div')
		const log = { partition: 0, leader: 1, start: 0, lso: 0, hw: 0, leo: 0 }
		const read = { ...log, partition: 1, leader: 2, lso: 1, hw: 1, leo: 1, batches: [{ base: 0, last: 0 }], counts: counted(1) }
		store.snapshot({
			event: 1, live: true, nodes: [{ id: 1, state }, { id: 2, state: 'up' }], topics: [{ name: 't', partitions: [log, read] }],
		})
		const view = new View(store, '', null)
		show(page, [counts(view), index(view), lanes(view, 800)].map(content => h('div', {}, content)))
		const said = ['.verdict', '[data-partition=t-0] > p', '[data-arg=t] > :last-child']
		return said.map(selector => page.querySelector(selector).textContent).join('; ')
	})
})()`

// memberNames is a script that returns the lines for members with unusual client ids.
const memberNames = `(async () => {
	const { linesOf, withoutMemberIds } = await import('/lines.js')
	return ['inventory-consumer-001', 'host:1, "x"'].map(client => {
		const reason = 'member ' + client + '-6da49e5b-e262-4896-956d-d66074130c8c joins'
		const events = ['PreparingRebalance', 'Stable'].map((state, n) => ({ kind: 'group', group: 'g', state, n, reason: n ? '' : reason }))
		return withoutMemberIds(events, [])(linesOf(events)[0].text)
	})
})()`

func TestWhatThePageDerives(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	for _, c := range []struct {
		what, script string
		want         []string
	}{
		{"a log that is compacted, and one that is too large", countsOfLogs, []string{"2", "≤ 4"}},
		{"before a kill, after it, and after a pause", pastStates, []string{"1,2,3 up", "1,-1,3 down", "1,-1,-1 down"}},
		{"with all coordinators, a paused one, and a missing one", withoutGroups, []string{"No groups yet.", "Not known.", "Not known."}},
		{"with and without a running leader", staleLogs, []string{
			"Each acknowledged record is stored once; empty; 1",
			"No duplicate among the 1 record checked; its records and offsets are not known; unknown",
		}},
		{"a client id as long as a member id, and one with punctuation", memberNames, []string{
			"Group g rebalanced: member inventory-consumer-001 joined", `Group g rebalanced: member host:1, "x" joined`,
		}},
	} {
		if got := await[[]string](t, tb, c.script); !slices.Equal(got, c.want) {
			t.Errorf("%s:\n%s\nwant\n%s", c.what, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

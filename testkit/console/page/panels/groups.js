// Consumer groups: their members' assignments and their committed offsets. Their lag is in the view of records.
import { h } from '../dom.js'
import { command, reach } from '../reach.js'
import { href } from '../records/address.js'
import { as, isOfChecker, partitionName, short, waits } from '../words.js'
import { longestUser } from './lanes.js'
import { table } from './shares.js'

const maxGroups = 8
const maxWaits = 8 // sentences per group

// groups draws the chosen group first, and then those with the most members. Those of an application precede those of oncelog's checks.
export function groups(view, chosen) {
  const rank = g => 2 * (g.members.length === 0) + isOfChecker(g.id)
  const all = [...view.state.groups].sort((a, b) => (b.id === chosen) - (a.id === chosen) || rank(a) - rank(b) ||
    b.members.length - a.members.length || (a.id < b.id ? -1 : 1))
  if (all.length === 0 && view.isUnread('__consumer_offsets')) return h('p', { class: 'note' }, 'The groups are not known.')
  if (all.length === 0) return h('p', { class: 'soft' }, 'No group yet. ', howTo(view)[reach(view.store)])
  return all.slice(0, maxGroups).map(g => h('div', { class: 'group', 'data-key': g.id, 'data-group': g.id },
    h('h3', {}, g.id, h('span', { class: 'soft' }, ` ${kindOf(g)}${g.state}${g.generation >= 0 ? `, ${hasEpochs(g) ? 'epoch' : 'generation'} ${g.generation}` : ''}`)),
    h('p', { class: 'parts' }, g.members.map(m => h('span', { class: 'tag', title: memberTitle(g, m) }, `${m.client || m.id}${as(short(view.userOf(m.client), longestUser))}: `, partitions(m.assignment), moves(m) && ` → ${partitions(m.target)}`, g.type === 'consumer' && h('span', { class: 'soft' }, ` epoch ${m.epoch}`)))),
    waits(g).slice(0, maxWaits).map(sentence => h('p', { class: 'note waits' }, sentence)),
    g.offsets.length > 0 && g.type === 'share' && table(view, g),
    g.offsets.length > 0 && g.type !== 'share' && h('table', {},
      h('thead', {}, h('tr', {}, ...['Partition', 'Committed', 'End offset'].map(t => h('th', { scope: 'col' }, t)))),
      h('tbody', {}, g.offsets.map(o => h('tr', { 'data-key': partitionName(o) },
        h('td', {}, partitionName(o)), h('td', { class: 'number' }, o.committed),
        h('td', { class: 'number' }, endOf(view, o)))))),
    g.id && g.offsets.length > 0 && !view.store.live.saved && h('p', {}, h('a', { href: href({ group: g.id }) }, 'Show its lag'))))
}

// endOf returns the high watermark of an offset's partition, or a dash if that is not known.
function endOf(view, { topic, partition }) {
  const p = view.state.topics.find(t => t.name === topic)?.partitions.find(p => p.partition === partition)
  return p?.hw >= 0 && view.isLed(p) ? p.hw : '–'
}

const kindOf = g => g.type === 'share' ? 'share group, ' : ''

const hasEpochs = g => ['consumer', 'share'].includes(g.type)

const partitions = list => (list ?? []).map(partitionName).join(', ') || 'no partitions'

// moves reports whether a member's target assignment differs from its current one.
const moves = m => m.target && partitions(m.target) !== partitions(m.assignment)

const memberTitle = (g, m) => m.id + (g.type === 'consumer' && m.protocol === 'classic' ? ', which uses the classic protocol' : '') + (moves(m) ? `. It will have ${partitions(m.target)}` : '')

// howTo returns the instructions for creating a group, for each value of reach.
const howTo = view => ({
  terminal: ['To see one, start a consumer: ', h('code', {}, command(view.store, `consume ${view.anyTopic()} -g billing`))],
  tab: ['To see one, start a consumer in the lesson ', h('a', { href: '#lesson=groups' }, 'Consumer groups'), '.'],
})

// The state machine of each transactional id: its state, the time until its timeout, and the partitions that still wait for a marker.
import { h, s, widthOf } from '../dom.js'
import { bold, textSize } from '../drawing.js'
import { look } from '../producers.js'
import { command, reach } from '../reach.js'
import { errorName, isOfChecker, partitionName, plural } from '../words.js'

const maxShown = 6
const rank = t => t.state === 'Ongoing' || t.state.startsWith('Prepare') ? 1 : 0

// nodes maps Kafka's states to their column and row in the drawing.
const nodes = {
  Empty: [0, 0.5], Ongoing: [1, 0.5],
  PrepareCommit: [2, 0], CompleteCommit: [3, 0],
  PrepareAbort: [2, 1], CompleteAbort: [3, 1],
}
const arrows = [['Empty', 'Ongoing'], ['Ongoing', 'PrepareCommit'], ['Ongoing', 'PrepareAbort'], ['PrepareCommit', 'CompleteCommit'], ['PrepareAbort', 'CompleteAbort']]
const high = 24, rowStep = 34, padding = 10, gap = 20

export function transactions(view) {
  const all = [...view.state.transactions]
    .sort((a, b) => rank(b) - rank(a) || isOfChecker(a.id) - isOfChecker(b.id) || b.started_ms - a.started_ms)
  if (all.length === 0 && view.isUnread('__transaction_state')) return h('p', { class: 'note' }, 'The transactional ids are not known.')
  if (all.length === 0) return h('p', { class: 'soft' }, 'No transactional id yet. ', howTo(view)[reach(view.store)])
  return [
    all.slice(0, maxShown).map(t => one(view, t)),
    all.length > maxShown && h('p', { class: 'soft' }, `${plural(all.length - maxShown, 'more id')} not shown.`),
  ]
}

// howTo returns the instructions for creating a transactional id, for each value of reach.
const howTo = view => ({
  terminal: ['To see one, start a producer that sets transactional.id: ', h('code', {}, command(view.store, `produce ${view.anyTopic()} --txn pay-1 --hang`))],
  tab: 'To see one, choose a Transaction and press “Send”.',
})

function one(view, t) {
  const own = view.events.filter(e => e.txid === t.id)
  const last = own.findLast(e => e.kind === 'refused' || e.kind === 'transaction' && e.state === 'Ongoing')
  const refused = last?.kind === 'refused' && last // a rejection belongs to the transaction that began before it
  const fence = own.findLast(e => e.kind === 'fence' && e.n < refused.n)
  return h('div', { class: 'transaction', 'data-key': t.id, 'data-txid': t.id, 'data-state': t.state },
    h('h3', {}, t.id, ' ', h('span', { class: `chip ${look(t.pid, t.epoch)}` }, t.pid), h('span', { class: 'soft' }, ` epoch ${t.epoch}, coordinator ${t.coordinator}`), timer(view, t)),
    machine(t),
    h('p', { class: 'parts' }, t.partitions.length ? t.partitions.map(p => part(view, t, p)) : h('span', { class: 'soft' }, 'no partitions')),
    refused && h('p', { class: 'bad reason' }, `✕ The broker rejected a request from ${refused.client || 'a client'}: ${errorName(refused.code)}. ${refused.reason ?? ''}`, fence?.reason && `. Cause: ${fence.reason}.`))
}

// columnsOf returns the left edge and the width of each column of the drawing. The names must fit in the user's font.
function columnsOf() {
  let left = 1
  return [...Map.groupBy(Object.keys(nodes), name => nodes[name][0]).values()].map(names => {
    const column = { left, wide: Math.ceil(Math.max(...names.map(name => widthOf(name, textSize, bold)))) + 2 * padding }
    left += column.wide + gap
    return column
  })
}

function machine(t) {
  const columns = columnsOf()
  const place = name => ({ ...columns[nodes[name][0]], top: nodes[name][1] * rowStep + 1 })
  const arrow = names => {
    const [from, to] = names.map(place)
    const d = `M${from.left + from.wide} ${from.top + high / 2}L${to.left - 3} ${to.top + high / 2}`
    return s('path', { class: 'arrow', d, 'marker-end': 'url(#head)' })
  }
  const pill = name => {
    const { left, top, wide } = place(name)
    return s('g', { class: name === t.state ? 'state now' : 'state', transform: `translate(${left} ${top})` },
      s('rect', { width: wide, height: high, rx: high / 2 }),
      s('text', { x: wide / 2, y: 16 }, name))
  }
  const width = columns.at(-1).left + columns.at(-1).wide + 1, height = rowStep + high + 2
  return s('svg', { class: 'machine', viewBox: `0 0 ${width} ${height}`, width, height, role: 'img', 'aria-label': `${t.id} is in state ${t.state}` },
    arrows.map(arrow),
    Object.keys(nodes).map(pill),
    !(t.state in nodes) && s('text', { class: 'soft', x: 0, y: height - 4 }, t.state))
}

// timer draws the time until an open transaction is aborted.
function timer(view, t) {
  if (t.state !== 'Ongoing' || !(t.started_ms >= 0) || !t.timeout_ms) return null
  const left = Math.max(0, t.started_ms + t.timeout_ms - view.now())
  return h('span', { class: 'timer' }, h('meter', { min: 0, max: t.timeout_ms, value: left, 'aria-label': 'time until it is aborted' }), ` ${Math.ceil(left / 1000)} s until it is aborted`)
}

// part draws a partition of the transaction and, while the transaction is ending, whether its marker is written.
function part(view, t, p) {
  const ending = t.state.startsWith('Prepare')
  const done = ending && view.events.some(e => e.kind === 'marker' && e.pid === t.pid && e.topic === p.topic && e.partition === p.partition && e.n > began(view, t))
  return h('span', { class: 'tag' }, partitionName(p), ending && (done ? ' ◆' : ' ◇ no marker yet'))
}

const began = (view, t) => view.events.findLast(e => e.kind === 'transaction' && e.txid === t.id && e.state.startsWith('Prepare'))?.n ?? 0

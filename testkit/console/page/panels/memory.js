// The deduplication window: a partition's state for each producer, with which it distinguishes a retried batch from a new one.
import { h } from '../dom.js'
import { look } from '../producers.js'
import { errorName, plural, range } from '../words.js'

const windowSize = 5, maxRows = 12

export function memory(view) {
  const rows = view.partitions().flatMap(p => p.producers.map(q => ({ p, q })))
  if (rows.length === 0) return h('p', { class: 'soft' }, 'No producer with a producer id has written yet. Without one, a partition cannot recognize a retry.')
  return [
    h('table', {},
      h('thead', {}, h('tr', {}, ...['Producer', 'Partition', 'Sequence numbers of the last five batches', 'Next', 'Last request'].map(t => h('th', { scope: 'col' }, t)))),
      h('tbody', {}, rows.slice(-maxRows).map(({ p, q }) => h('tr', { 'data-key': `${p.name}/${q.pid}`, 'data-producer': q.pid },
        h('td', {}, h('span', { class: `chip ${look(q.pid, q.epoch)}` }, q.pid), h('span', { class: 'soft' }, ` epoch ${q.epoch}`)),
        h('td', {}, p.name),
        h('td', { class: 'window' }, slots(p, q)),
        h('td', { class: 'number' }, next(q)),
        verdict(view, p, q))))),
    rows.length > maxRows && h('p', { class: 'soft' }, `${plural(rows.length - maxRows, 'more')} not shown. Choose a topic above.`),
  ]
}

// remembered returns the batches of the window. If the broker does not report them, it returns the newest ones in the log, which are
// the same.
function remembered(p, q) {
  const known = q.window?.length ? q.window : p.batches.filter(b => b.pid === q.pid && b.epoch === q.epoch && !b.control)
  return known.slice(-windowSize)
}

// slots draws the batches of the window, oldest first. Unused slots are empty.
function slots(p, q) {
  const kept = remembered(p, q)
  return Array.from({ length: windowSize }, (_, i) => {
    const b = kept[i]
    return h('span', { class: b ? `slot ${look(q.pid, q.epoch)}` : 'slot empty', title: b && `sequence ${range(b.seq, b.last_seq)} is stored at offset ${b.base}` }, b ? range(b.seq, b.last_seq) : '·')
  })
}

// next returns the only new sequence number that is accepted. Sequence numbers wrap at 2^31.
const next = q => q.last_seq >= 0 ? (q.last_seq + 1) % 2 ** 31 : 0

function verdict(view, p, q) {
  const e = view.events.findLast(e => ['append', 'duplicate', 'refused'].includes(e.kind) && e.pid === q.pid && e.topic === p.topic && e.partition === p.partition)
  if (!e) return h('td', { class: 'soft' }, '–')
  if (e.kind === 'append') return h('td', { class: 'good' }, '✓ stored')
  if (e.kind === 'duplicate') return h('td', { class: 'note', title: `the broker responded with offset ${e.offset}, as it did the first time` }, '↺ retry, not stored again')
  return h('td', { class: 'bad', title: e.reason }, `✕ ${errorName(e.code)}`)
}

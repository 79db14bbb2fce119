// The same records, read twice: what a consumer gets depends on its isolation.level.
import { h } from '../dom.js'
import { lookOf } from '../producers.js'
import { amount, storedIn, totalsOf } from '../totals.js'
import { plural } from '../words.js'

const maxRows = 15, fewest = 3

export function readers(view) {
  const full = view.partitions().filter(p => p.batches.some(b => !b.control)), c = totalsOf(view)
  if (full.length === 0 && !c.stored) return h('p', { class: 'soft' }, c.isWhole ? 'No records yet.' : 'The records are not known.')
  const each = Math.max(fewest, Math.floor(maxRows / full.length))
  const listed = full.slice(0, maxRows / fewest).flatMap(p => recordsOf(p).slice(-each).map(r => ({ p, r })))
  const isCut = c.uncounted || listed.reduce((n, { r }) => n + (r.count ?? 1), 0) < c.stored
  const gets = n => n !== null && ` gets ${amount(c, n)} ${n === 1 ? 'record' : 'records'}`
  const head = (level, n) => h('th', { scope: 'col', 'data-level': level, 'data-records': n }, h('b', {}, level), gets(n))
  return [
    h('table', { class: 'readers' },
      h('thead', {}, h('tr', {}, h('th', { scope: 'col' }, 'Offset'), head('read_uncommitted', c.replicated), head('read_committed', c.readable))),
      h('tbody', {}, listed.map(({ p, r }) => row(p, r)))),
    (isCut || c.omitted > 0) && h('p', { class: 'soft omitted-rows' }, 'The table lists only some of the newest records.',
      c.omitted > 0 && ` The numbers cover ${c.partitions} of ${c.partitions + c.omitted} partitions.`),
  ]
}

// recordsOf returns a partition's records, each with its batch. For long batches, only the first few are known.
function recordsOf(p) {
  return p.batches.filter(b => !b.control).flatMap(b => {
    const known = (b.records ?? []).filter(r => r.offset >= p.start)
    const more = storedIn(p, b) - known.length, offset = known.length ? known.at(-1).offset + 1 : Math.max(b.base, p.start)
    return [...known.map(r => ({ ...r, b })), ...more > 0 ? [{ offset, key: '', value: `… ${plural(more, 'record')}`, count: more, b }] : []]
  })
}

const row = (p, r) => h('tr', { 'data-key': `${p.name}/${r.offset}` },
  h('td', { class: 'number' }, h('span', { class: `dot ${lookOf(p, r.b)}`, 'aria-hidden': 'true' }), `${p.name} `, h('b', {}, r.offset)),
  cell(r, waits(p, r.b)), cell(r, hidden(p, r.b)))

const cell = (r, why) => why ? h('td', { class: 'soft none' }, why) : h('td', { class: 'value' }, r.key && h('b', {}, r.key, ' '), r.value)

// waits returns why not even read_uncommitted gets a batch, or false if it does.
const waits = (p, b) => b.last >= p.hw && 'not yet: not replicated to a majority'

// hidden returns why read_committed does not get a batch, or false if it does.
function hidden(p, b) {
  if (b.outcome === 'aborted') return 'never: aborted'
  if (b.outcome === 'open') return 'not yet: its transaction is open'
  return b.last >= p.lso && (waits(p, b) || `not yet: a transaction is open at offset ${p.lso}`)
}

// Share groups: the state of each record, below the batches of a log and in the panel of groups.
import { fatesOf, isDone } from '../deliveries.js'
import { h, widthOf } from '../dom.js'
import { partitionName, plural, range, short } from '../words.js'

const maxRows = 2 // groups below a log
const maxRanges = 8 // of a partition in a table
const longestName = 18 // characters of a group or a client

// rowsOf returns the share groups that read a partition, each with the states of the records that are drawn.
export function rowsOf(view, p) {
  if (p.batches.length === 0) return []
  const reads = view.state.groups.filter(g => g.type === 'share').flatMap(g => {
    const offset = g.offsets.find(o => o.topic === p.topic && o.partition === p.partition)
    return offset ? [{ group: g, offset }] : []
  })
  reads.sort((a, b) => (b.group.members.length > 0) - (a.group.members.length > 0)) // the limit drops idle groups first
  return reads.slice(0, maxRows).map(({ group, offset }) => ({
    group, fates: fatesOf(offset, view.deliveries(group, p), p.batches[0].base, p.batches.at(-1).last),
  }))
}

// trackOf returns the line of cells that a row has below the boxes of a log.
export const trackOf = ({ group }) => ({ id: group.id, name: short(group.id, longestName) })

// cellOf returns a row's cell for one batch: its class, a short text, a full description, and a key that changes with its state.
export function cellOf(view, { group, fates }, b) {
  const here = fates.filter(f => f.last >= b.base && f.first <= b.last)
    .map(f => ({ ...f, first: Math.max(f.first, b.base), last: Math.min(f.last, b.last) }))
  const [one] = here, same = here.every(f => f.state === one.state && f.member === one.member && wentTo(f) === wentTo(one))
  const whole = here.length === 1 || same && !one.letter // dead letters have offsets of their own
  const done = here.filter(isDone).reduce((n, f) => n + f.last - f.first + 1, 0)
  return {
    class: same ? lookOf(one) : 'part',
    text: same ? shortly(view, group, one) : `${done} of ${b.last - b.base + 1} done`,
    words: here.map(f => `${whole ? '' : `offset ${range(f.first, f.last)} `}${stateOf(view, group, f)}`).join('; '),
    key: here.map(f => [f.state, f.deliveries, f.member, wentTo(f)]).join(),
  }
}

// widthOfCell returns the width of a cell, which does not vary with the remaining lock time.
export const widthOfCell = cell => widthOf(cell.text.replace(/\d+ s/, '00 s'), 12, 600)

const lookOf = f => f.state === 'available' && f.deliveries > 0 ? 'again' : f.state === 'archived' && f.deliveries === 0 ? 'done' : f.state

// wentTo returns the topic that contains the dead letters of a range, null if they are not written, undefined if there are none to write.
const wentTo = ({ letter }) => letter && (letter.dead_letter_offset === undefined ? null : letter.dead_letter_topic)

// letterPlace names the offsets of the dead letters of a range.
function letterPlace({ first, last, letter: e }) {
  const shift = e.dead_letter_offset - e.offset
  return `${e.dead_letter_topic}-${e.dead_letter_partition} at offset ${range(first + shift, last + shift)}`
}

const secondsLeft = (view, f) => Math.max(0, Math.ceil((f.until_ms - view.now()) / 1000))

const holder = (view, group, f) => short(view.memberOf(group, f.member), longestName)

const often = (n, least) => n >= least ? ` ${n}×` : ''

function shortly(view, group, f) {
  if (f.state === 'acquired') return `${holder(view, group, f)} ${secondsLeft(view, f)} s${often(f.deliveries, 2)}`
  if (f.state === 'acknowledged') return '✓ accepted'
  if (f.state === 'archiving') return 'dead letter pending'
  if (f.letter) return wentTo(f) ? `→ ${short(wentTo(f), longestName)}` : 'dead letter lost'
  if (f.state === 'archived') return f.deliveries > 0 ? 'given up' : 'skipped'
  if (f.state === 'available') return `available${often(f.deliveries, 1)}`
  return { before: 'not read', unknown: '' }[f.state] ?? 'done'
}

// stateOf describes the state of a range. It omits the remaining time, which a screen reader would repeat constantly.
function stateOf(view, group, f) {
  if (f.state === 'acquired') return `is locked for ${holder(view, group, f)}`
  if (f.state === 'archiving') return 'was given up, and its dead letter is not written yet'
  if (f.letter) return `was given up, ${wentTo(f) ? `and is in ${letterPlace(f)}` : `and has no dead letter: ${f.letter.reason}`}`
  if (f.state === 'archived') return f.deliveries > 0 ? 'was given up' : 'was skipped'
  if (f.state === 'available') return f.deliveries > 0 ? 'can be delivered again' : 'was not delivered yet'
  return { acknowledged: 'is acknowledged', before: 'is older than the group', done: 'is done', unknown: 'has no known state' }[f.state]
}

// table lists the records of a group that are not done, partition by partition.
export const table = (view, group) => h('table', { class: 'queue' },
  h('thead', {}, h('tr', {}, ['Partition', 'Offsets', 'State', 'Deliveries'].map(t => h('th', { scope: 'col' }, t)))),
  h('tbody', {}, group.offsets.flatMap(o => partition(view, group, o))))

function partition(view, group, o) {
  const log = view.state.topics.find(t => t.name === o.topic)?.partitions.find(p => p.partition === o.partition)
  const name = partitionName(o), end = (log?.hw ?? 0) - 1
  const all = o.committed <= end ? fatesOf(o, view.deliveries(group, o), o.committed, end) : []
  const row = (key, offsets, state, deliveries) => h('tr', { 'data-key': `${name} ${key}` },
    h('td', {}, name), h('td', { class: 'number' }, offsets), h('td', {}, state), h('td', { class: 'number' }, deliveries))
  return [
    o.committed > 0 && row('done', range(0, o.committed - 1), 'done', ''),
    all.slice(0, maxRanges).map(f => row(f.first, range(f.first, f.last), inTable(view, group, f), f.deliveries)),
    all.length > maxRanges && row('more', '', plural(all.length - maxRanges, 'more range'), ''),
  ]
}

function inTable(view, group, f) {
  if (f.state === 'acquired') return `locked for ${holder(view, group, f)}, ${secondsLeft(view, f)} s left`
  if (f.state === 'archiving') return 'given up, dead letter pending'
  if (f.letter) return wentTo(f) ? `given up, in ${letterPlace(f)}` : 'given up, dead letter lost'
  if (f.state === 'archived') return f.deliveries > 0 ? 'given up' : 'skipped'
  return f.state
}

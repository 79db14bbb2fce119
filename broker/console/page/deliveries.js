// What share groups have done with records. A range of records that have the same state is
// {first, last, state, deliveries, member, until_ms}, as in the State of the server. Events add `letter` to records that were given up
// by a group with a dead-letter topic: the event that says where their dead letters are, or why there are none.
import { partitionName } from './words.js'

// isDone says that no worker gets these records any more.
export const isDone = r => ['acknowledged', 'archived', 'done', 'before'].includes(r.state)

// rangeOf is what an event says. The renewal of a lock does not tell the count.
function rangeOf(e) {
  const range = { first: e.offset, last: e.last_offset, state: e.state, deliveries: e.deliveries ?? 0 }
  if (e.action === 'dead-letter') range.letter = e
  if (e.action === 'gap') range.deliveries = 0 // nobody has got what is not there
  return e.state === 'acquired' ? { ...range, member: e.member, until_ms: Date.parse(e.at) + (e.lock_ms ?? 0) } : range
}

// deliver changes what a group has of a partition as an event says.
export function deliver(offset, e) {
  const said = rangeOf(e)
  if (e.action === 'renew') said.deliveries = offset.records?.find(r => r.last >= said.first)?.deliveries ?? 1
  offset.records = place(offset.records ?? [], said)
  while (offset.records.length > 0 && isDone(offset.records[0]) && offset.records[0].first <= offset.committed) {
    offset.committed = offset.records.shift().last + 1
  }
}

// place puts a range in the place of what was known of its records, and joins neighbors that are alike.
function place(ranges, next) {
  const others = ranges.flatMap(r => [
    { ...r, last: Math.min(r.last, next.first - 1) },
    { ...r, first: Math.max(r.first, next.last + 1) },
  ])
  const joined = []
  for (const r of [...others, next].filter(r => r.first <= r.last).sort((a, b) => a.first - b.first)) {
    const before = joined.at(-1)
    if (before && before.last + 1 === r.first && alike(before, r)) before.last = r.last
    else joined.push(r)
  }
  return joined
}

const alike = (a, b) => ['state', 'deliveries', 'member', 'until_ms', 'letter'].every(name => a[name] === b[name])

// lagOf counts the records that a group still has to do.
export function lagOf(offset, highWatermark) {
  const done = (offset.records ?? []).filter(isDone).reduce((n, r) => n + r.last - r.first + 1, 0)
  return Math.max(0, highWatermark - offset.committed - done)
}

// hasLocks says that time changes a state.
export const hasLocks = state => state.groups.some(g => g.offsets.some(o => o.records?.some(r => r.state === 'acquired')))

// tells says that an event is about the records of a share group.
const tells = e => e.kind === 'delivery' || e.kind === 'group' && e.topic

// byGroup sorts events by the group and the partition that they are about.
export const byGroup = events => Map.groupBy(events.filter(tells), e => `${e.group} ${partitionName(e)}`)

// fatesOf says what became of the records from first to last: ranges in order, without gaps. The server knows those that are
// not done yet. Of the others, the newest event tells. Where nobody does, the state is "done", or "before" for records that are
// older than the group.
export function fatesOf(offset, events, first, last) {
  const found = []
  let open = [[first, last]]
  const paint = fate => {
    open = open.flatMap(([from, to]) => {
      const begin = Math.max(from, fate.first), end = Math.min(to, fate.last)
      if (begin > end) return [[from, to]]
      found.push({ ...fate, first: begin, last: end })
      return [[from, begin - 1], [end + 1, to]].filter(([a, b]) => a <= b)
    })
  }
  const told = offset.records || events.length > 0 // other brokers only tell up to where a group is done
  const undelivered = { first: offset.committed, last: Infinity, state: told ? 'available' : 'unknown', deliveries: 0 }
  const begun = events.findLastIndex(e => e.kind === 'group') // there, the group has forgotten what it had delivered before
  const letters = events.slice(begun + 1).filter(e => e.action === 'dead-letter' && e.state === 'archived').reverse()
  for (const r of offset.records ?? []) {
    for (const e of r.state === 'archived' ? letters : []) { // the server does not say where the dead letters are
      paint({ ...rangeOf(e), first: Math.max(e.offset, r.first), last: Math.min(e.last_offset, r.last) })
    }
    paint(r)
  }
  if (offset.records && !offset.more) paint(undelivered)
  for (let i = events.length - 1; i > begun && open.length > 0; i--) paint(rangeOf(events[i]))
  if (begun >= 0) paint({ first: -Infinity, last: events[begun].offset - 1, state: 'before', deliveries: 0 })
  if (offset.lag !== 0) paint(undelivered)
  paint({ first: -Infinity, last: Infinity, state: 'done', deliveries: 0 })
  return found.sort((a, b) => a.first - b.first)
}

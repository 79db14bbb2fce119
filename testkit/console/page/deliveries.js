// The delivery state of records in share groups. A range of records with the same state is {first, last, state, deliveries, member,
// until_ms}, as in the server's State. Events add `letter` to records that were given up by a group with a dead-letter topic: the event
// that reports where their dead letters are, or why there are none.
import { partitionName } from './words.js'

// isDone reports whether the records of a range will not be delivered again.
export const isDone = r => ['acknowledged', 'archived', 'done', 'before'].includes(r.state)

// rangeOf returns the range that a delivery event describes. The event of a lock renewal has no delivery count.
function rangeOf(e) {
  const range = { first: e.offset, last: e.last_offset, state: e.state, deliveries: e.deliveries ?? 0 }
  if (e.action === 'dead-letter') range.letter = e
  if (e.action === 'gap') range.deliveries = 0 // a gap has no records to deliver
  return e.state === 'acquired' ? { ...range, member: e.member, until_ms: Date.parse(e.at) + (e.lock_ms ?? 0) } : range
}

// deliver applies a delivery event to a group's offset entry for a partition.
export function deliver(offset, e) {
  const said = rangeOf(e)
  if (e.action === 'renew') said.deliveries = offset.records?.find(r => r.last >= said.first)?.deliveries ?? 1
  offset.records = place(offset.records ?? [], said)
  while (offset.records.length > 0 && isDone(offset.records[0]) && offset.records[0].first <= offset.committed) {
    offset.committed = offset.records.shift().last + 1
  }
}

// place returns ranges with next replacing the records that it covers, and merges adjacent ranges that are alike.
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

// lagOf returns the number of records that a share group has not finished yet, or -1 if the end of the log is not known.
export function lagOf(offset, highWatermark) {
  if (highWatermark < 0) return -1
  const done = (offset.records ?? []).filter(isDone).reduce((n, r) => n + r.last - r.first + 1, 0)
  return Math.max(0, highWatermark - offset.committed - done)
}

// hasLocks reports whether any record is locked, in which case the state changes with time.
export const hasLocks = state => state.groups.some(g => g.offsets.some(o => o.records?.some(r => r.state === 'acquired')))

// tells reports whether an event concerns the records of a share group.
const tells = e => e.kind === 'delivery' || e.kind === 'group' && e.topic

// byGroup groups share group events by their group and partition.
export const byGroup = events => Map.groupBy(events.filter(tells), e => `${e.group} ${partitionName(e)}`)

// fatesOf returns the states of the records from first to last, as ordered ranges without gaps. The server's state covers the records
// that are not done yet; for the others, the newest event is used. If neither covers a record, its state is "done", or "before" if it
// is older than the group.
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
  const told = offset.records || events.length > 0 // other brokers report only the group's start offset
  const undelivered = { first: offset.committed, last: Infinity, state: told ? 'available' : 'unknown', deliveries: 0 }
  const begun = events.findLastIndex(e => e.kind === 'group') // at that event, the group forgot its earlier deliveries
  const letters = events.slice(begun + 1).filter(e => e.action === 'dead-letter' && e.state === 'archived').reverse()
  for (const r of offset.records ?? []) {
    for (const e of r.state === 'archived' ? letters : []) { // the server's state does not locate dead letters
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

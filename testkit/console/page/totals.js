// Counts the records of the partitions that are shown. A total that the logs and the events do not establish is null.
// A total can include records that compaction has removed since the console read them.
import { stores } from './exchanges.js'
import { recordsIn } from './losses.js'
import { apiName, partitionName } from './words.js'

const digestLength = 16, maxDigests = 128 // as in record.Batch.Digests

const sizeOf = b => b.last - b.base + 1

// storedIn returns the number of records of a batch that its partition still has. It is only an upper bound if the log starts
// inside a compacted batch.
export const storedIn = (p, b) => Math.min(b.last - Math.max(b.base, p.start) + 1, sizeOf(b) - (b.compacted ?? 0))

// totalsOf returns the totals of a view. If partial is set, they cover only the newest batches of some log, or not
// all partitions.
// unread counts the partitions that they may not cover, because their leaders did not respond.
export function totalsOf(view) {
  const c = {
    acked: 0, stored: 0, readable: 0, doubled: 0, lost: 0, unknown: 0, checked: 0, fresh: 0, unread: 0, partial: false, untold: false,
  }
  c.partial = view.topics().some(t => t.omitted) || Boolean(view.state.stale) && view.partitions().length === 0
  const writes = Map.groupBy(view.exchanges().flatMap(x => stores(x).map(e => ({ x, e }))), ({ e }) => `${partitionName(e)}/${e.offset}`)
  const appended = Map.groupBy(view.events.filter(e => ['append', 'marker'].includes(e.kind) && e.offset >= 0), partitionName)
  for (const p of view.partitions()) {
    const batches = withOlder(p, appended.get(p.name) ?? [])
    if (!view.isLed(p) || p.hw < 0 && batches.length === 0) c.unread++
    c.partial ||= (batches[0]?.base ?? p.leo) > p.start
    c.lost += recordsIn(view.lost(p))
    const writesOf = (q, b) => writes.get(`${p.topic}-${q.partition}/${b.base}`) ?? []
    for (const b of batches) if (!b.control) add(c, view, p, b, writesOf)
  }
  const known = view.store.live.live && !c.partial && !c.unread && !c.untold, missing = neverStored(view)
  return {
    ...c, readable: c.unread ? null : c.readable, acked: known ? c.acked + c.lost : null,
    sent: known && missing !== null ? c.stored - c.doubled + c.lost + missing : null,
  }
}

// repeatsOf returns how many different records have copies in the partitions. times is how often each of them is stored, or null if
// that differs among them.
export function repeatsOf(partitions) {
  const copies = partitions.flatMap(p => p.batches.flatMap(b => b.copies ?? []).map(c => ({ ...c, log: `${p.topic}-${c.of_partition}` })))
  const frequencies = new Set()
  let records = 0
  for (const ofLog of Map.groupBy(copies, c => c.log).values()) {
    const edges = ofLog.flatMap(c => [[c.of_offset, 1], [c.of_offset + c.count, -1]]).sort(([a], [b]) => a - b)
    let from = 0, depth = 0 // the records from that offset to the next edge have depth copies each
    for (const [offset, change] of edges) {
      if (depth > 0 && offset > from) {
        records += offset - from
        frequencies.add(depth + 1)
      }
      from = offset
      depth += change
    }
  }
  return { records, times: frequencies.size === 1 ? [...frequencies][0] : null }
}

// add adds a batch to the totals c. writesOf returns the requests that stored a batch of a partition, or found it stored.
function add(c, view, p, b, writesOf) {
  const n = storedIn(p, b), doubled = view.twin(p, b)?.count ?? 0
  c.stored += n
  if (b.last < p.lso && b.outcome !== 'aborted') c.readable += n
  c.doubled += doubled
  c.lost += sizeOf(b) * (b.mistaken ?? 0)
  if (b.checked) c.checked += n
  else if (!b.crc && !b.older) c.fresh += n // only an event has told of it so far
  else if (b.pid < 0) c.untold = true // it may be a retry
  const acknowledged = (q, batch) => writesOf(q, batch).some(({ x, e }) => x.acknowledged.includes(e))
  const acked = acknowledged(p, b) ? n - doubled : Math.min(n - doubled, view.copied(p, b, acknowledged))
  c.acked += acked
  if (writesOf(p, b).some(({ x }) => x.answerLost)) c.unknown += n - doubled - acked
  c.untold ||= writesOf(p, b).length === 0
}

// withOlder returns a partition's batches, preceded by as many older ones as its append and marker events cover without a gap.
function withOlder(p, events) {
  const older = [], markers = new Map(p.batches.filter(b => b.control).reverse().map(b => [b.pid, b.control])) // each producer's next
  let next = p.batches[0]?.base ?? p.leo
  for (const e of events.toReversed()) {
    if (e.last_offset !== next - 1 || next <= p.start) continue
    const control = e.kind === 'marker', aborted = e.txid && markers.get(e.pid) === 'abort'
    if (control) markers.set(e.pid, e.state)
    older.push({ base: e.offset, last: e.last_offset, pid: e.pid ?? -1, control, outcome: aborted ? 'aborted' : 'plain', older: true })
    next = e.offset
  }
  return [...older.reverse(), ...p.batches]
}

// neverStored returns the number of records that clients sent in vain, or null if a later request may have repeated some of them.
function neverStored(view) {
  const produces = view.exchanges().filter(x => apiName(x.api) === 'Produce')
  const identity = e => `${partitionName(e)} ${e.pid} ${e.epoch} ${e.seq}`
  const stored = new Set(produces.flatMap(stores).filter(e => e.pid >= 0).map(identity))
  let sum = 0
  for (const x of produces) {
    const refused = x.events.filter(e => e.kind === 'refused' && !(e.offset >= 0) || e.served && e.forwarded === 'no')
    for (const e of refused.length || stores(x).length ? refused : x.events.filter(e => e.kind === 'fault')) {
      if (stored.has(identity(e))) continue
      const n = e.digests?.split(':').at(-1).length / digestLength
      if (!x.oneWay || !(n > 0 && n < maxDigests) || e.digests.includes(' ')) return null
      sum += n
    }
  }
  return sum
}

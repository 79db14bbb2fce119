// Collects what has happened to a lesson's topic since the lesson started, for the checks in lessons.js.
import { resultsOf } from './demotopics.js'
import { partitionName } from './words.js'

const passing = ['commit', 'abort'] // even a transaction that ends immediately is briefly open
const failures = ['killed', 'paused', 'isolated']

// factsOf returns the facts for a view of only the lesson's topic. since is the number of the last event before the lesson, answers are
// the responses to the page's producers, reader is the page's consumer, and crashes are those of the lesson's consumers.
export function factsOf(view, since, answers, reader, crashes) {
  const partitions = view.partitions()
  const events = view.events.filter(e => e.n > since), own = events.filter(e => e.topic === view.topic)
  const stored = own.filter(e => e.kind === 'append').map(e => ({ ...e, key: keyOf(partitions, e) }))
  const exchanges = view.exchanges().filter(x => x.n > since && x.batch)
  const failed = events.filter(e => e.kind === 'broker' && failures.includes(e.state))
  return {
    crashes: crashes.map(crash => crash.record && fateOf(view, crash.record)),
    partitions, stored, reader, failed: failed.map(e => e.node),
    sent: sentOf(answers.filter(a => a.topic === view.topic && a.after >= since), exchanges.filter(x => x.requestLost)),
    answersLost: exchanges.filter(x => x.answerLost && !x.requestLost).length,
    recognized: own.filter(e => e.kind === 'duplicate'),
    deliveries: own.filter(e => e.kind === 'delivery'),
    markers: own.filter(e => e.kind === 'marker' && e.offset >= 0),
    copies: partitions.flatMap(p => p.batches.filter(b => stored.some(e => e.partition === p.partition && e.offset === b.base) && view.twin(p, b))
      .map(b => ({ at: `offset ${view.twin(p, b).at}`, of: `offset ${view.twin(p, b).of}` }))),
    open: passing.includes(answers[0]?.transaction) ? [] : openOf(partitions),
    shares: sharesOf(view),
    consumed: partitions.filter(p => stored.some(e => e.partition === p.partition && e.offset < committedIn(view, p))),
    allUp: view.state.nodes.every(n => n.state === 'up'),
    takeover: failed.length > 0 ? own.find(e => e.kind === 'leader' && e.leader >= 0 && e.leader_epoch > stored[0]?.leader_epoch) ?? null : null,
    keys: () => keysOf(stored),
    reads: batch => Boolean(reader?.topic === view.topic && reader.records.some(r => r.partition === batch.partition && r.offset === batch.base)),
  }
}

// fateOf adds to a record that a consumer held what the broker has for it: whether the group has committed past it, and the numbers
// of its results that count, that are in a committed transaction, and that were aborted.
export function fateOf(view, record) {
  const batches = view.partitions().filter(p => p.topic === resultsOf(view.topic)).flatMap(p => p.batches)
  const results = batches.filter(b => b.records?.[0]?.value === `result of offset ${record.offset}`)
  const count = (...outcomes) => results.filter(b => outcomes.includes(b.outcome)).length
  const committed = view.state.groups.find(g => g.id === view.topic)?.offsets[0]?.committed
  const passed = committed > record.offset && batches.every(b => b.control || b.records) // events do not contain the records
  return {
    ...record, committed, passed, results: count('plain', 'committed'), transactional: count('committed'), aborted: count('aborted'),
    lost: passed && record.commit && count('plain', 'committed', 'open') === 0,
  }
}

// keyOf returns the key of the first record of an appended batch: '' if it has no key, and null if it is not known yet.
const keyOf = (partitions, e) => partitions.find(p => p.partition === e.partition)?.batches.find(b => b.base === e.offset)?.records?.[0].key ?? null

// keysOf returns, for each key, the number of records and the partitions that they went to.
const keysOf = stored => [...Map.groupBy(stored.filter(e => e.key), e => e.key).values()].map(all => ({
  count: all.reduce((n, e) => n + e.last_offset - e.offset + 1, 0),
  places: [...new Set(all.map(partitionName))],
}))

// sentOf returns, for each completed send, its acks, its offset and whether a request was lost during it. A pending send is omitted,
// but losses after its start are not attributed to earlier sends.
const sentOf = (answers, lost) => answers.toReversed().flatMap((a, i, all) => a.sent ? [{
  acks: a.acks, offset: a.sent.records[0]?.offset ?? -1,
  lost: lost.some(x => x.n > a.after && x.n <= (all[i + 1]?.after ?? Infinity)),
}] : [])

// openOf returns the partitions that have an open transaction.
const openOf = partitions => partitions.flatMap(p => {
  const open = p.batches.filter(b => b.outcome === 'open')
  return open.length > 0 ? [{ topic: p.topic, partition: p.partition, base: open[0].base, records: open.length }] : []
})

// committedIn returns the offset that the topic's group has committed for a partition, or -1.
const committedIn = (view, p) =>
  view.state.groups.find(g => g.id === view.topic)?.offsets.find(o => partitionName(o) === p.name)?.committed ?? -1

// sharesOf returns the number of partitions assigned to each member of the topic's group.
function sharesOf(view) {
  const group = view.state.groups.find(g => g.id === view.topic)
  return (group?.members ?? []).map(m => (m.assignment ?? []).filter(a => a.topic === view.topic).length)
}

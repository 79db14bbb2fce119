// Applies single events to a State (testkit/internal/snapshot/state.go). The next snapshot corrects anything that events do not cover.
import { deliver, lagOf } from './deliveries.js'
import { isInternal } from './words.js'

// windowSize is the number of batches per producer that a partition remembers, as in Kafka.
const windowSize = 5

// maxBatches limits the batches kept per partition when a producer outpaces the snapshots.
const maxBatches = 200

// apply updates state with the event.
export function apply(state, event) {
  moves[event.kind]?.(state, event)
  state.event = event.n
  state.at = event.at
}

const moves = {
  append(state, e) {
    const p = partitionOf(state, e)
    const txn = Boolean(e.txid)
    if (e.pid >= 0) remember(p, e, txn)
    if (p.batches.some(b => b.base === e.offset)) return
    p.batches.push({
      base: e.offset, last: e.last_offset, pid: e.pid ?? -1, epoch: e.epoch ?? -1, seq: e.seq ?? -1, last_seq: e.last_seq ?? -1,
      leader_epoch: e.leader_epoch, txn, outcome: txn ? 'open' : 'plain',
    })
    if (p.batches.length > maxBatches) p.batches.shift()
    p.leo = Math.max(p.leo, e.last_offset + 1)
  },
  advance(state, e) {
    const p = partitionOf(state, e)
    if (p.leader_epoch < 0) Object.assign(p, { leader: e.node, leader_epoch: e.leader_epoch }) // its election is no longer an event
    if (e.hw >= 0) p.hw = e.hw
    if (e.lso >= 0) p.lso = e.lso
    if (e.leo >= 0) p.leo = e.leo
  },
  marker(state, e) {
    const p = partitionOf(state, e)
    if (!(e.offset >= 0)) return // the coordinator's event
    const outcome = e.state === 'commit' ? 'committed' : 'aborted', producer = p.producers.find(q => q.pid === e.pid)
    for (const b of p.batches) if (b.pid === e.pid && b.outcome === 'open' && b.base < e.offset) b.outcome = outcome
    if (producer) Object.assign(producer, { txn_start: -1 }, e.epoch > producer.epoch && { epoch: e.epoch, last_seq: -1, window: [] })
    if (p.batches.some(b => b.base === e.offset)) return
    p.batches.push({ base: e.offset, last: e.offset, pid: e.pid, epoch: e.epoch ?? -1, seq: -1, last_seq: -1, leader_epoch: e.leader_epoch, txn: true, control: e.state, outcome: 'plain' })
    p.leo = Math.max(p.leo, e.offset + 1)
  },
  truncate(state, e) {
    const p = partitionOf(state, e)
    p.batches = p.batches.filter(b => b.base < e.offset || b.leader_epoch >= e.leader_epoch)
  },
  transaction(state, e) {
    const t = named(state.transactions, 'id', e.txid, { coordinator: e.node, state: 'Empty', pid: -1, epoch: -1, timeout_ms: 0, started_ms: -1, partitions: [] })
    if (e.state === 'Ongoing' && t.state !== 'Ongoing') t.started_ms = Date.parse(e.at)
    if (e.state) t.state = e.state
    if (e.pid >= 0) [t.pid, t.epoch] = [e.pid, e.epoch]
    if (e.topic && !t.partitions.some(p => p.topic === e.topic && p.partition === e.partition)) t.partitions.push({ topic: e.topic, partition: e.partition })
    if (/^(Empty|Complete)/.test(t.state)) t.partitions = []
    for (const commit of commitsOf(e)) setOffset(state, commit)
  },
  group(state, e) {
    const g = groupOf(state, e)
    if (e.topic) return begin(state, g, e)
    if (e.state) g.state = e.state
    if (e.generation >= 0) g.generation = e.generation
    if (e.state === 'Empty') g.members = []
  },
  commit(state, e) { if (!e.txid) setOffset(state, e) },
  delivery(state, e) {
    const g = groupOf(state, e), o = offsetOf(g, e)
    g.type = 'share'
    deliver(o, e)
    o.lag = lagOf(o, partitionOf(state, e).hw)
  },
  leader(state, e) {
    if (!(e.leader >= 0) && !hasTopic(state, e)) return
    const p = partitionOf(state, e)
    if (e.leader_epoch < p.leader_epoch || onlyLostContact(state, p, e)) return
    Object.assign(p, { leader: e.leader ?? -1, leader_epoch: e.leader_epoch })
    for (const r of p.raft ?? []) {
      if (r.node === e.leader) Object.assign(r, { role: 'leader', term: e.leader_epoch })
      else if (r.role === 'leader') r.role = 'follower'
    }
  },
  reader(state, e) {
    if (!isReading(e) && !hasTopic(state, e)) return
    const p = partitionOf(state, e)
    p.readers = (p.readers ?? []).filter(r => r.node !== e.node || r.connection !== e.connection)
    if (!isReading(e)) return
    p.readers.push({ client: e.client ?? '', rack: e.rack ?? '', node: e.node, connection: e.connection })
    p.readers.sort((a, b) => a.client === b.client ? a.node - b.node : a.client < b.client ? -1 : 1)
  },
  broker(state, e) {
    if (e.state === 'reset') Object.assign(state, { topics: [], transactions: [], groups: [] })
    if (e.state === 'deleted') removeTopic(state, e.topic)
    const node = state.nodes.find(n => n.id === e.node), isKnown = e.n <= state.last_event // a snapshot reads the brokers' states last
    if (node && nextStates[e.state] && !isKnown) Object.assign(node, { state: nextStates[e.state], starting: false })
    if (!['started', 'stopped', 'killed'].includes(e.state)) return
    for (const p of state.topics.flatMap(t => t.partitions)) p.readers &&= p.readers.filter(r => r.node !== e.node)
  },
}

// hasTopic reports whether a state has the topic of an event. The events that end a leadership or a reading must not add it, because
// they also follow its deletion.
const hasTopic = (state, e) => state.topics.some(t => t.name === e.topic)

const isReading = e => e.state === 'follower' || e.state === 'leader'

// onlyLostContact reports whether a leader event is that of a follower which does not know a leader that is still running. Each
// replica of a broker that stops or is cut off emits one.
function onlyLostContact(state, p, e) {
  const runs = state.nodes.some(n => n.id === p.leader && n.state === 'up')
  return !(e.leader >= 0) && e.node !== p.leader && e.leader_epoch === p.leader_epoch && runs
}

// removeTopic removes a topic from a state, with the offsets of groups in it.
export function removeTopic(state, name) {
  state.topics = state.topics.filter(t => t.name !== name)
  for (const g of state.groups) g.offsets = g.offsets.filter(o => o.topic !== name)
}

// nextStates maps the state in a broker's event to the state that the broker has from then on.
const nextStates = { started: 'up', resumed: 'up', rejoined: 'up', stopped: 'down', killed: 'down', paused: 'paused', isolated: 'isolated' }

// priorStates maps the state in a broker's event to the state that the broker had until then.
const priorStates = { started: 'down', resumed: 'paused', rejoined: 'isolated', stopped: 'up', killed: 'up', paused: 'up', isolated: 'up' }

// nodesBefore returns today's nodes in the states that they had before the events.
export const nodesBefore = (events, today) => today.nodes.map(node => {
  const first = events.find(e => e.kind === 'broker' && e.node === node.id && priorStates[e.state])
  return { ...node, state: first ? priorStates[first.state] : node.state }
})

function setOffset(state, e) {
  const g = groupOf(state, e)
  if (!(e.offset >= 0)) { // as in /api/state, the group has no position in that partition
    g.offsets = g.offsets.filter(o => !samePartition(o, e))
    return
  }
  const o = offsetOf(g, e)
  o.committed = e.offset
  const { hw } = partitionOf(state, e)
  o.lag = hw < 0 ? -1 : Math.max(0, hw - e.offset)
}

const completed = new WeakMap() // the commit events of a transaction, by the event that completes it

// A PendingOffsets holds the offset commits of transactions, which take effect only if the transaction commits.
export class PendingOffsets {
  #byTransaction = new Map()

  // note must be called with each event, in order, before it is applied.
  note(e) {
    const pending = this.#byTransaction.get(e.txid) ?? new Map()
    if (e.kind === 'commit' && e.txid) this.#byTransaction.set(e.txid, pending.set(`${e.topic} ${e.partition} ${e.group}`, e))
    if (e.kind !== 'transaction' || !/^(Complete|Empty|Dead)/.test(e.state)) return
    if (e.state === 'CompleteCommit') completed.set(e, [...pending.values()])
    this.#byTransaction.delete(e.txid)
  }
}

// commitsOf returns the commit events that take effect with an event.
export const commitsOf = e => e.kind === 'commit' && !e.txid ? [e] : completed.get(e) ?? []

const groupOf = (state, e) => named(state.groups, 'id', e.group, { state: 'Empty', generation: -1, members: [], offsets: [] })

const samePartition = (a, b) => a.topic === b.topic && a.partition === b.partition

// offsetOf returns the group's offset entry for the event's partition, creating it if necessary.
function offsetOf(group, e) {
  let found = group.offsets.find(o => samePartition(o, e))
  if (found) return found
  group.offsets.push(found = { topic: e.topic, partition: e.partition, committed: e.offset, lag: 0 })
  group.offsets.sort((a, b) => a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1)
  return found
}

// begin sets the start offset from which a share group delivers a partition.
function begin(state, g, e) {
  g.type = 'share'
  const o = Object.assign(offsetOf(g, e), { committed: e.offset, records: [] })
  o.lag = lagOf(o, partitionOf(state, e).hw)
}

// complete fills a state that was built from events with data from today's state that events lack and that has not changed:
// the replica assignments, and the records and copies of batches. An older batch gets its copies unless a leader may have replaced it.
export function complete(state, today) {
  state.software ||= today.software
  for (const topic of state.topics) {
    for (const p of topic.partitions) {
      const now = today.topics.find(t => t.name === topic.name)?.partitions.find(q => q.partition === p.partition)
      if (!now) continue
      if (p.replicas.length === 0) Object.assign(p, { replicas: now.replicas, isr: now.isr })
      const settled = Math.min(p.batches[0]?.base ?? p.lso, p.lso) // a snapshot has no batches while their leader is cut off
      p.batches.unshift(...now.batches.filter(b => b.last < settled))
      for (const b of p.batches) {
        const same = now.batches.find(x => x.base === b.base && x.leader_epoch === b.leader_epoch)
        if (same) Object.assign(b, { records: same.records, crc: same.crc, copies: same.copies, checked: same.checked })
        else if (b.last < p.hw || b.leader_epoch === now.leader_epoch) b.copies ??= now.doubled?.find(d => d.base === b.base)?.copies
      }
    }
  }
}

// remember adds a batch to the partition's state for its producer.
function remember(p, e, txn) {
  const producer = named(p.producers, 'pid', e.pid, { epoch: e.epoch, txn_start: -1, window: [] })
  if (producer.epoch !== e.epoch) Object.assign(producer, { epoch: e.epoch, window: [] })
  producer.last_seq = e.last_seq
  const earlier = (producer.window ?? []).filter(b => b.base < e.offset) // a snapshot may already have this batch
  producer.window = [...earlier, { seq: e.seq, last_seq: e.last_seq, base: e.offset }].slice(-windowSize)
  if (txn && !(producer.txn_start >= 0)) producer.txn_start = e.offset
}

// named returns the element of list whose property key equals name. If there is none, it appends one with the properties of fresh.
function named(list, key, name, fresh) {
  let found = list.find(x => x[key] === name)
  if (!found) list.push(found = { [key]: name, ...structuredClone(fresh) })
  return found
}

function partitionOf(state, e) {
  const topic = named(state.topics, 'name', e.topic, { internal: isInternal(e.topic), partitions: [] })
  return named(topic.partitions, 'partition', e.partition, {
    leader: -1, leader_epoch: -1, replicas: [], isr: [], start: 0, lso: 0, hw: 0, leo: 0, batches: [], producers: [],
  })
}

// Describes the effect of the newest broker failure on the partitions, based on the events and the current logs.
import { newest } from './exchanges.js'
import { exact } from './store.js'
import { partitionName, plural } from './words.js'

const failures = { killed: 'was killed', paused: 'was paused', isolated: 'was isolated' }
const ends = ['started', 'resumed', 'rejoined']

// brokersUp returns a text with the number of brokers that are up, and ok, which is true if all are.
export function brokersUp(nodes) {
  const up = nodes.filter(n => n.state === 'up').length
  return { ok: up === nodes.length, text: up === nodes.length ? plural(up, 'broker') : `${up} of ${plural(nodes.length, 'broker')} up` }
}

// precedes reports whether the event e came before a broker began to fail. The event of a kill is that of its end, by which a new
// leader may have been elected.
export const precedes = (e, failure) => e.n < failure.n && (!failure.took_us || exact(e.at) <= exact(failure.at) - failure.took_us / 1e6)

// effectOf returns the description of the newest failure, or null if no broker has failed. Its field bad is true if records were lost
// or a partition is unavailable.
export function effectOf(state, events, exchanges) {
  const began = events.findLast(e => e.kind === 'broker' && failures[e.state])
  if (!began) return null
  const up = id => state.nodes.find(n => n.id === id)?.state === 'up'
  const partitions = state.topics.filter(t => !t.internal).flatMap(t => t.partitions.map(p => ({ ...p, topic: t.name, name: `${t.name}-${p.partition}` })))
  const elections = Map.groupBy(events.filter(e => e.kind === 'leader' && e.leader >= 0), partitionName)
  const recovered = p => up(p.leader) && successor(elections.get(p.name) ?? [], began).next // by an unclean election
  const stopped = partitions.filter(p => p.replicas.filter(up).length * 2 <= p.replicas.length && !recovered(p))
  const led = partitions.map(p => ({ p, ...successor(elections.get(p.name) ?? [], began) })).filter(x => x.led && !stopped.includes(x.p))
  const moved = led.filter(x => x.next), waiting = led.filter(x => !x.next && !up(x.p.leader)).map(x => x.p)
  const acked = Map.groupBy(acknowledged(exchanges).filter(e => e.node === began.node), partitionName)
  const lost = moved.map(x => ({ p: x.p, n: lostOf(x.p, acked.get(x.p.name) ?? []) })).filter(x => x.n > 0)
  const known = moved.every(x => state.told >= x.next.n) // the logs come from the new leaders
  const covered = events.length - events.lastIndexOf(began) < newest / 2 // the exchanges include the last writes before it
  return {
    node: began.node, bad: stopped.length > 0 || lost.length > 0 && known,
    text: [
      `Broker ${began.node} ${failures[began.state]}.`,
      moved.length > 0 && move(moved, began),
      waiting.length > 0 && `${names(waiting)} ${waiting.length > 1 ? 'wait' : 'waits'} for a new leader.`,
      stopped.length > 0 && `${names(stopped)} ${stops(stopped, up)}: ${missing(stopped[0], state.nodes)}.`,
      partitions.length > 0 && led.length + stopped.length === 0 && 'It led no partition, so nothing moved.',
      known && moved.length > 0 && (lost.length === 0 ? covered && 'No acknowledged record was lost.' :
        `${plural(lost.reduce((n, x) => n + x.n, 0), 'acknowledged record')} of ${names(lost.map(x => x.p))} ${lost.length > 1 || lost[0].n > 1 ? 'were' : 'was'} lost (acks=1): only broker ${began.node} had stored ${lost.length > 1 || lost[0].n > 1 ? 'them' : 'it'}.`),
      back(events, began, partitions, up),
    ].filter(Boolean).join(' '),
  }
}

// successor returns whether the broker led a partition when it failed, and the event that named the next leader. Both are unknown if
// the previous election is no longer among the events.
function successor(elections, began) {
  const before = elections.findLast(e => precedes(e, began))
  return { led: before?.leader === began.node, next: elections.find(e => !precedes(e, began) && e.leader_epoch > before?.leader_epoch) }
}

function move(moved, began) {
  const to = new Set(moved.map(x => x.next.leader))
  const took = Math.max(...moved.map(x => Date.parse(x.next.at) - Date.parse(began.at))) + Math.ceil((began.took_us ?? 0) / 1000)
  return `${names(moved.map(x => x.p))} moved from broker ${began.node} to ${to.size > 1 ? 'other brokers' : `broker ${[...to][0]}`} in ${took < 10000 ? `${took} ms` : `${Math.round(took / 1000)} s`}.`
}

// stops returns the phrase for partitions that have lost their majority. A leader that is still running accepts no records.
function stops(partitions, up) {
  if (partitions.some(p => up(p.leader))) return partitions.length > 1 ? 'accept no records' : 'accepts no records'
  return partitions.length > 1 ? 'have no leader' : 'has no leader'
}

const names = partitions => partitions.length === 1 ? partitions[0].name : `${partitions[0].name} and ${plural(partitions.length - 1, 'more partition')}`

function missing(p, nodes) {
  const away = nodes.filter(n => p.replicas.includes(n.id) && n.state !== 'up')
  const how = away.every(n => n.state === 'down') ? 'down' : 'down or cut off'
  if (p.replicas.length === 2 && away.length === 1) {
    return `it needs both of its replicas, and broker ${away[0].id} is ${how}. Use three replicas to survive a failure`
  }
  return p.replicas.length === 1 ? `its only replica is ${how}` : `${away.length} of its ${p.replicas.length} replicas are ${how}`
}

// acknowledged returns the append events of the batches whose response reached the client.
const acknowledged = exchanges => exchanges.flatMap(x => x.acknowledged.filter(e => e.kind === 'append'))

// lostOf returns the number of acknowledged records that the log does not contain. If its batches are unknown, only records past its
// end count as lost.
function lostOf(p, acked) {
  const oldest = p.batches[0]?.base ?? p.leo
  return acked.filter(e => e.offset >= oldest && !p.batches.some(b => b.base === e.offset && b.leader_epoch === e.leader_epoch))
    .reduce((n, e) => n + e.last_offset - e.offset + 1, 0)
}

// back returns a sentence that the broker is back and whether it has caught up, or null if it is not back.
function back(events, began, partitions, up) {
  if (!up(began.node) || !events.some(e => e.n > began.n && e.kind === 'broker' && e.node === began.node && ends.includes(e.state))) return null
  const behind = partitions.some(p => {
    const known = p.raft?.find(r => r.node === began.node && r.leo >= 0)
    return known ? known.leo < p.leo : p.replicas.includes(began.node) && !p.isr.includes(began.node)
  })
  return `Broker ${began.node} is back and ${behind ? 'catches up' : 'has caught up'}.`
}

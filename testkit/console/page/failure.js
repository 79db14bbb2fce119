// Describes the effect of the newest broker failure on the partitions, based on the events and the current logs.
import { newest } from './exchanges.js'
import { recordsIn } from './losses.js'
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

// effectOf returns the description of the newest failure for the partitions of a view, whose totals are given. It returns null if no
// broker has failed. Its field bad is true if the failure has lost records, or a partition is unavailable.
export function effectOf(view, totals) {
  const { state, events } = view
  const began = events.findLast(e => e.kind === 'broker' && failures[e.state])
  if (!began) return null
  const up = id => state.nodes.find(n => n.id === id)?.state === 'up'
  const partitions = view.partitions()
  const elections = Map.groupBy(events.filter(e => e.kind === 'leader' && e.leader >= 0), partitionName)
  const all = partitions.map(p => ({ p, ...successor(elections.get(p.name) ?? [], began) }))
  const recovered = x => view.isLed(x.p) && x.next // by an unclean election
  const stopped = all.filter(x => x.p.replicas.length > 0 && x.p.replicas.filter(up).length * 2 <= x.p.replicas.length && !recovered(x))
    .map(x => x.p)
  const led = all.filter(x => x.before?.leader === began.node && !stopped.includes(x.p))
  const elected = led.filter(x => x.next), moved = elected.filter(x => x.next.leader !== began.node)
  const waiting = led.filter(x => !x.next && !view.isLed(x.p)).map(x => x.p)
  const lost = all.filter(x => x.before?.leader === began.node)
    .map(({ p, before }) => ({ p, batches: view.lost(p).filter(e => e.leader_epoch === before.leader_epoch) }))
    .filter(x => x.batches.length > 0)
  const known = elected.length > 0 && elected.every(x => state.told >= x.next.n) && totals.unread === 0 // from the new leaders
  const covered = events.length - events.lastIndexOf(began) < newest / 2 // the exchanges include the last writes before it
  const ledNone = all.length > 0 && all.every(x => x.before) && led.length + stopped.length === 0
  return {
    node: began.node, bad: stopped.length > 0 || lost.length > 0,
    text: [
      `Broker ${began.node} ${failures[began.state]}.`,
      moved.length > 0 && move(moved, began),
      waiting.length > 0 && `${names(waiting)} ${waiting.length > 1 ? 'wait' : 'waits'} for a new leader.`,
      stopped.length > 0 && `${names(stopped)} ${stops(stopped, up)}: ${missing(stopped, state.nodes)}.`,
      ledNone && `It led no partition${view.topic ? ` of ${view.topic}` : ''}, so nothing moved.`,
      lost.length > 0 && loss(lost, began),
      known && covered && totals.lost === 0 && 'No acknowledged record was lost.',
      back(events, began, partitions, up),
    ].filter(Boolean).join(' '),
  }
}

// successor returns the last election before a failure, and the one that named the next leader. Both are unknown if the first is no
// longer among the events.
function successor(elections, began) {
  const before = elections.findLast(e => precedes(e, began))
  return { before, next: elections.find(e => !precedes(e, began) && e.leader_epoch > before?.leader_epoch) }
}

// loss describes the batches that partitions have lost with their leader. An unclean election can also lose replicated ones.
function loss(lost, began) {
  const batches = lost.flatMap(x => x.batches), n = recordsIn(batches)
  const cause = batches.some(e => e.replicated) ? '' : ` (acks=1): only broker ${began.node} had stored ${n > 1 ? 'them' : 'it'}`
  return `${plural(n, 'acknowledged record')} of ${names(lost.map(x => x.p))} ${n > 1 ? 'were' : 'was'} lost${cause}.`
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

// missing says which replicas of the first partition are away. Those of the others may differ.
function missing([p, ...others], nodes) {
  const [it, its] = others.length > 0 ? [p.name, `${p.name}’s`] : ['it', 'its']
  const away = nodes.filter(n => p.replicas.includes(n.id) && n.state !== 'up')
  const how = away.every(n => n.state === 'down') ? 'down' : 'down or cut off'
  if (p.replicas.length === 2 && away.length === 1) {
    return `${it} needs both of its replicas, and broker ${away[0].id} is ${how}. Use three replicas to survive a failure`
  }
  return p.replicas.length === 1 ? `${its} only replica is ${how}` : `${away.length} of ${its} ${p.replicas.length} replicas are ${how}`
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

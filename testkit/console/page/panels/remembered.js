// What the broker remembers about the producers and transactions of a scene or a lesson: the numbers by which it accepts a request.
import { h } from '../dom.js'
import { ownerOf } from '../producers.js'
import { range } from '../words.js'

const maxRows = 4

const meanings = {
  Empty: 'no transaction', Ongoing: 'transaction open', PrepareCommit: 'committing', PrepareAbort: 'aborting',
  PrepareEpochFence: 'aborting', CompleteCommit: 'committed', CompleteAbort: 'aborted',
}

// remembered draws the broker's state for the given partitions, as far as the scene is about it.
export function remembered(view, partitions, scene) {
  const transactions = scene.about.transaction ? transactionsOf(view, partitions, scene) : []
  // The coordinator's epoch decides about a transactional producer, and a partition may not have seen that epoch yet.
  const producers = partitions.flatMap(p => p.producers?.map(q => ({ p, q })) ?? [])
    .filter(({ q }) => scene.about.producer && !transactions.some(t => t.pid === q.pid))
  const anonymous = scene.about.producer && partitions.some(p => p.batches.some(b => b.pid < 0))
  const rows = [
    ...producers.map(({ p, q }) => producer(p, q, partitions.length > 1)),
    ...transactions.map(t => transaction(view, t)),
    anonymous && h('li', { 'data-key': 'none' }, 'nothing about a producer without idempotence'),
  ].filter(Boolean)
  return rows.length > 0 && h('div', { class: 'remembered', 'data-key': 'remembered' },
    h('p', { class: 'soft' }, 'The broker remembers', rows.length > maxRows && ` (${maxRows} of ${rows.length})`),
    h('ul', {}, rows.slice(-maxRows)))
}

// transactionsOf returns the transactions that are named after the scene, or that are open in its partitions or ended there last.
function transactionsOf(view, partitions, scene) {
  const wrote = t => partitions.some(p => p.batches.some(b => b.pid === t.pid && b.epoch === t.epoch))
  return view.store.state.transactions.filter(t => t.id === scene.topic || t.id.startsWith(`${scene.topic}-`) || wrote(t))
}

function producer(p, q, several) {
  const oldest = q.window?.[0]?.seq
  return h('li', { 'data-key': `${p.name}/${q.pid}`, 'data-remembers': `${p.name} ${q.pid} ${q.epoch} ${q.last_seq}` },
    ownerOf(q.pid, q.epoch)?.client ?? 'producer', h('span', { class: 'soft' }, ` (id ${q.pid})`), several && ` in partition ${p.partition}`,
    ': ', h('b', {}, `epoch ${q.epoch}`), ', ', h('b', {}, q.last_seq >= 0 ? `last sequence ${q.last_seq}` : 'no sequence yet'),
    oldest > 0 && `; it recognizes retries of ${range(oldest, q.last_seq)}`)
}

function transaction(view, t) {
  const clients = [...new Set(view.events.filter(e => e.txid === t.id && e.client).map(e => e.client))]
  const name = clients.length === 0 ? t.id : `of ${clients.length > 2 ? `${clients[0]} to ${clients.at(-1)}` : clients.join(' and ')}`
  return h('li', { 'data-key': t.id, 'data-remembers': `${t.id} ${t.epoch} ${t.state}`, title: `${t.id}: ${t.state}` },
    `transactional id ${name}: `, h('b', {}, `current epoch ${t.epoch}`), ', ',
    h('b', { class: t.state === 'Ongoing' && 'note' }, meanings[t.state] ?? t.state))
}

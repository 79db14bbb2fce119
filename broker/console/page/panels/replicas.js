// The replicas of a scene's partition: how many records each broker had at the moments that the demo has measured.
import { h } from '../dom.js'
import { plural } from '../words.js'

// replicas draws a row for each broker, and a column for each of the steps.
export function replicas(steps) {
  if (steps.length === 0) return null
  const row = ({ node }) => h('tr', {}, h('th', { scope: 'row' }, `broker ${node}`), steps.map(step => cell(step, node)))
  return h('table', { class: 'replica-logs' },
    h('thead', {}, h('tr', {}, ['Replicas', ...steps.map(step => step.moment)].map(name => h('th', { scope: 'col' }, name)))),
    h('tbody', {}, steps[0].replicas.map(row)))
}

// cell draws the log of one replica. The records that no other replica has get a box of their own.
function cell(step, node) {
  const replica = step.replicas.find(r => r.node === node)
  if (!replica) return h('td', { class: 'soft' }, 'not running')
  const others = step.replicas.filter(r => r !== replica).map(r => r.leo)
  const shared = Math.min(replica.leo, Math.max(0, ...others)), alone = replica.leo - shared
  return h('td', {},
    h('span', { class: 'stored' }, plural(shared, 'record')),
    alone > 0 && h('span', { class: 'stored unreplicated' }, `+ ${alone} only here`),
    replica.leader && ' ♛ leader',
    replica.cut_off && h('span', { class: 'bad' }, ' cut off'))
}

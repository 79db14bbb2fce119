// The cluster's status in the header, the faults that a link suggests, and first steps as long as nothing has happened.
import { isInternal } from '../demotopics.js'
import { h } from '../dom.js'
import { brokersUp } from '../failure.js'
import { bootstrap, command, reach } from '../reach.js'
import { endButton, stateOf } from './cluster.js'

// status draws the cluster's status. In the playground, the header already shows the number of brokers, and their addresses are
// unusable.
export function status(view) {
  const { state, store } = view
  if (store.lost) return h('span', { class: 'bad' }, `✕ ${store.lost}`)
  if (!store.loaded) return h('span', { class: 'soft' }, 'Connecting…')
  const brokers = brokersUp(state.nodes), broker = bootstrap(state), inTab = reach(store) === 'tab'
  return [
    !(inTab && brokers.ok) && h('span', { class: brokers.ok ? null : 'bad down', title: state.software }, brokers.text),
    !inTab && broker?.state === 'up' && h('code', {}, broker.address),
  ]
}

// offered draws the faults that a link suggests.
export function offered(view, rules) {
  if (rules.length === 0) return null
  const can = view.store.live.faults
  return [
    h('p', {}, 'The link that you followed suggests ', rules.length === 1 ? 'a fault' : `${rules.length} faults`, can ? '. Nothing is injected until you click.' : ', but this broker was started without ', !can && h('code', {}, '--faults'), !can && '.'),
    h('p', { class: 'parts' }, rules.map((rule, i) => [h('code', { 'data-key': `rule ${i}` }, rule), can && h('button', { type: 'button', 'data-do': 'inject', 'data-arg': rule, 'data-key': `inject ${i}` }, 'Inject it')]),
      h('button', { type: 'button', class: 'plain', 'data-do': 'decline', 'data-key': 'decline' }, 'Close')),
  ]
}

// wayBack lists the brokers while none responds, each with the button that ends its fault.
const wayBack = view => [
  h('p', { class: 'bad' }, 'No broker responds.'),
  h('ul', {}, view.state.nodes.map(node =>
    h('li', { 'data-key': node.id }, `Broker ${node.id}: ${stateOf(view, node)} `, endButton(view.store, node)))),
]

// welcome explains the page and the first steps, until the first record is written.
export function welcome(view, page) {
  if (view.store.live.stale && view.store.at === null) return wayBack(view)
  const reached = reach(view.store)
  const written = view.state.topics.some(t => !isInternal(t) && t.partitions.some(p => p.leo > 0))
  if (!view.store.loaded || reached === 'nobody' || written || view.exchanges().length > 0) return null
  const { records, faults } = view.store.live
  const line = h('code', {}, `seq 3 | ${command(view.store, `produce ${view.anyTopic()}`)}`)
  return [
    h('p', { class: 'soft' }, 'This view shows where each record is stored, who can read it, and what a failure does to it.'),
    h('ol', {},
      h('li', {}, records ? 'To write a record, press “Send”' : 'To write records, run ', records && (reached === 'terminal' ? ', or run ' : '.'), reached === 'terminal' && line),
      faults && records && h('li', {}, 'Press “Lose its response”, and send another record.'),
      faults && records && h('li', {}, 'Switch “Idempotent” off, and do the same again.')),
    page.demos.length > 0 && h('p', {}, 'Or ', h('a', { href: '#view=start' }, 'watch a demo'), '.'),
  ]
}

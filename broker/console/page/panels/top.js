// The page's header: the cluster's status, the topic menu, and first steps as long as nothing has happened.
import { makerOf } from '../demotopics.js'
import { h } from '../dom.js'
import { brokersUp } from '../failure.js'
import { bootstrap, command, program, reach } from '../reach.js'
import { isInternal } from '../words.js'

// status draws the cluster's status. It omits the current event and warnings during a demo, since they change constantly. In the
// playground, the header already shows the number of brokers, and their addresses are unusable.
export function status(view, staged) {
  const { state, store } = view
  if (store.lost) return h('span', { class: 'bad' }, `✕ The server does not respond: ${store.lost}`)
  if (!store.loaded) return h('span', { class: 'soft' }, 'Connecting…')
  const brokers = brokersUp(state.nodes), broker = bootstrap(state), inTab = reach(store) === 'tab'
  return [
    store.at !== null && !staged && h('span', { class: 'note then' }, `as of event ${store.at}`),
    !(inTab && brokers.ok) && h('span', { class: brokers.ok ? null : 'bad down', title: state.software }, brokers.text),
    !inTab && broker?.state === 'up' && h('code', {}, broker.address),
    !staged && (state.warnings ?? []).map(w => h('span', { class: 'note' }, `! ${w}`)),
  ]
}

export function topicChoice(view) {
  const names = view.store.live.topics.map(t => t.name).sort()
  const option = n => h('option', { value: n }, n)
  const group = (label, some) => some.length > 0 && h('optgroup', { label }, some.map(option))
  return [
    h('label', { for: 'topic' }, 'Topic'),
    h('select', { id: 'topic' },
      h('option', { value: '' }, 'all'),
      view.topic && !names.includes(view.topic) && option(view.topic), // lanes.js reports that it does not exist
      names.filter(n => !isInternal(n) && !makerOf(n)).map(option), group('of demos and lessons', names.filter(makerOf)), group('internal', names.filter(isInternal))),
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

// welcome explains the page and the first steps, until the first record is written.
export function welcome(view, page) {
  const reached = reach(view.store)
  const written = view.state.topics.some(t => !t.internal && t.partitions.some(p => p.leo > 0))
  if (!view.store.loaded || reached === 'nobody' || written || view.exchanges().length > 0) return null
  return [
    h('p', {}, 'This view shows what happens to each record: where it is stored, which consumers can read it, and what a failure does to it. To begin:'),
    h('ul', {},
      page.demos.length > 0 && h('li', {}, 'watch a demo on ', h('a', { href: '#view=start' }, 'Start'), ', or'),
      view.store.live.records && h('li', {}, 'press “Send” below', reached === 'terminal' && ', or'),
      reached === 'terminal' && h('li', {}, 'paste this into a terminal: ', h('code', {}, `seq 3 | ${command(view.store, `produce ${view.anyTopic()}`)}`)),
      view.store.live.faults && h('li', {}, 'then press “Lose its response” and “Send”, with and without “Idempotent”.'),
      !view.store.live.faults && page.demos.length > 0 && h('li', {}, 'To inject faults here, start the broker with ', h('code', {}, `${program(view.store)} dev --faults`), '.')),
  ]
}

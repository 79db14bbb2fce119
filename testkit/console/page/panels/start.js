// The first screen of a broker without topics: its address, the demos, and the course.
import { isUserTopic } from '../demotopics.js'
import { h } from '../dom.js'
import { bootstrap, command, reach } from '../reach.js'
import { plural } from '../words.js'
import { invitation } from './course.js'
import { runOptions } from './demos.js'

const firstDemos = ['one-message', 'lost-answer', 'idempotence', 'isolation', 'zombie', 'auto-commit'] // the others are folded

/**
 * start draws the view. It omits what the console cannot do with these brokers.
 * @param {import('../store.js').Store} store
 * @param {{ name: string, question: string }[]} demos
 */
export function start(store, demos) {
  return h('div', { class: 'offers' },
    reach(store) === 'tab' ? offer('Try the broker', inThisTab()) : offer('Connect your application', address(store), topics(store)),
    demos.length > 0 && offer('Watch a demo', questions(demos)),
    store.live.records && offer('Take the course', invitation()))
}

const offer = (title, ...content) => h('section', { class: 'card', 'data-key': title }, h('h2', {}, title), h('div', {}, content))

const inThisTab = () => [
  h('p', {}, 'A Kafka-compatible broker runs in this tab. Other programs cannot connect to it.'),
  h('p', {}, h('a', { href: '#view=logs' }, 'Send records and inject faults')),
]

function address(store) {
  const broker = bootstrap(store.live)
  if (!broker) return h('p', { class: 'bad' }, 'No broker responds.')
  return [
    h('p', {}, 'Set ', h('code', {}, 'bootstrap.servers'), ' to ', h('code', { class: 'address' }, broker.address)),
    h('p', {}, 'Or write a record in a terminal: ', h('code', { class: 'command' }, `echo pen | ${command(store, 'produce orders')}`)),
  ]
}

function topics(store) {
  const count = store.live.topics.filter(isUserTopic).length
  return h('p', { role: 'status' },
    count > 0 && h('a', { class: 'button main', href: '#view=records' }, `Show the records of ${plural(count, 'topic')}`))
}

function questions(demos) {
  const item = demo => h('li', {},
    h('button', { type: 'button', class: 'plain', 'data-do': 'watch', 'data-arg': demo.name }, demo.question),
    h('span', { class: 'soft mono' }, demo.name))
  const first = demos.filter(demo => firstDemos.includes(demo.name)), others = demos.filter(demo => !first.includes(demo))
  return [
    h('ul', {}, first.map(item)),
    others.length > 0 && h('details', {}, h('summary', {}, plural(others.length, 'more demo')), h('ul', {}, others.map(item))),
    runOptions(),
  ]
}

// The fault buttons: each button adds a rule, in the syntax of `oncelog fault add`.
import { h } from '../dom.js'
import { program, reach } from '../reach.js'
import { ask } from '../server.js'
import { plural, short } from '../words.js'
import { copyButton } from './copied.js'
import { more, option } from './sending.js'

const longestTopic = 28 // characters in a legend

const produceFaults = [
  ['Lose its response', 'lose-response api=Produce', 'The broker stores the records, but the client gets no response and retries.'],
  ['Lose it', 'drop api=Produce', 'The records never reach the broker.'],
  ['Send it twice', 'duplicate api=Produce', 'The broker gets the same request again, on another connection.'],
  ['Delay it 2 s', 'delay api=Produce for=2s', 'The broker gets the request 2 s later.'],
]

// buttons returns the faults for the chosen topic, or for all if topic is ''. Brokers have their own buttons (cluster.js).
const buttons = topic => [
  {
    title: `The next produce request to ${topic ? short(topic, longestTopic) : 'any topic'}`,
    actions: produceFaults.map(([name, rule, what]) => [name, topic ? `${rule} topic=${quoted(topic)}` : rule, what]),
  },
  { title: 'Transaction', actions: [
    ['Expire', 'expire txid={txid}', 'The transaction times out now, and the coordinator aborts it.'],
    ['Bump epoch', 'bump-epoch txid={txid}', 'As if another instance had started: the current producer is fenced.'],
  ] },
  { title: 'Clock', actions: [['+60 s', 'clock by=60s', 'The broker’s clock jumps forward by a minute, so timeouts expire.']] },
]

// stepping is the rule of step mode, as the server lists it.
const stepping = 'hold api=Produce,InitProducerID,AddPartitionsToTxn,EndTxn,TxnOffsetCommit times=all'

export const actions = {
  fault(rule, page) { return actions.inject(fill(rule), page) },
  async inject(rule, page) {
    const isOutage = /^(kill|pause|isolate)\b/.test(rule) // the page shows the failover, without Kafka's wait for the broker
    await ask('POST', isOutage ? 'api/faults?fast=true' : 'api/faults', { rule })
    await askFaults(page)
  },
  async heal(id, page) {
    await askOfRule('DELETE', id)
    await askFaults(page)
  },
  async next(id, page) {
    await askOfRule('POST', `${id}/next`)
    await askFaults(page)
  },
}

// askOfRule sends a request that ends faults of a rule. It is no error if the rule has gone, and its faults with it: the page still
// shows its buttons after the first half of a double click, or if somebody else has removed it.
export async function askOfRule(method, path) {
  try {
    await ask(method, `api/faults/${path}`)
  } catch (error) {
    if (error.status !== 404) throw error
  }
}

let asked = 0, answered = 0 // sequence numbers of the requests of askFaults

// askFaults fetches the active fault rules. It ignores a response if a newer one has already arrived.
export async function askFaults(page) {
  const n = ++asked
  const { rules } = await ask('GET', 'api/faults')
  if (n < answered) return
  answered = n
  page.rules = rules
}

export function faults(view, page) {
  const { rules } = page, { store } = view, rare = !page.more.faults && 'more'
  if (!store.live.faults) return store.live.records && reach(store) === 'terminal' && [
    h('h2', {}, 'Faults'),
    h('p', { class: 'soft' }, 'To inject faults here, start the broker with ', h('code', {}, `${program(store)} dev --faults`), '.'),
  ]
  const step = rules.find(isStep)
  const due = rules.filter(r => !isStep(r) && !isOfOtherLesson(view, r) && (r.lasting > 0 ? !ofBroker.test(r.rule) : !spent(r)))
  return [
    h('div', { class: 'split', 'data-key': 'title' }, h('h2', {}, 'Faults'), more(page, 'faults')),
    buttons(view.topic).map((group, i) => h('fieldset', { 'data-key': group.title, class: i > 0 ? rare : 'common' },
      h('legend', {}, group.title),
      group.title === 'Transaction' && choice(view.state.transactions),
      group.actions.map(([name, rule, what]) => h('button', { type: 'button', title: `${what}\n${rule}`, 'data-do': 'fault', 'data-arg': rule, 'aria-disabled': group.title === 'Transaction' && view.state.transactions.length === 0 }, name)))),
    h('fieldset', { 'data-key': 'step', class: !step && rare },
      h('legend', {}, 'Step by step'),
      h('button', { type: 'button', title: 'Each request that changes something waits until you press Next.', 'aria-pressed': String(Boolean(step)), 'data-do': step ? 'heal' : 'fault', 'data-arg': step ? step.id : stepping }, 'Hold requests'),
      h('button', { type: 'button', 'aria-disabled': !(step?.lasting > 0), 'data-do': 'next', 'data-arg': step?.id }, 'Next')),
    due.length > 0 && h('div', { class: 'rules', 'data-key': 'rules' }, due.map(tag)),
    copyButton(store, rules),
  ]
}

// ofBroker matches the rules that a broker's own button ends.
const ofBroker = /^(kill|pause|isolate|slow-disk) node=\d+( by=200ms)?$/

const tag = r => h('span', {
  class: r.lasting ? 'tag hit' : 'tag', 'data-key': r.id, 'data-rule': r.rule, 'data-hits': r.hits, title: r.rule,
}, sentence(r), h('button', { type: 'button', class: 'plain', 'data-do': 'heal', 'data-arg': r.id }, r.lasting ? 'End it' : 'Remove'))

// sentence describes what a rule does, and whether it is active or has been hit.
function sentence(r) {
  const does = r.does[0].toUpperCase() + r.does.slice(1)
  return `${does}${r.lasting ? ' (active)' : r.hits ? ` (${plural(r.hits, 'time')} so far)` : ''}`
}

// isOfOtherLesson reports whether a lesson is open, and a rule is for the topic of an earlier one.
const isOfOtherLesson = (view, r) => Boolean(view.scene) && view.isOld(/ topic=(\S+)/.exec(r.rule)?.[1])

export const isStep = r => r.rule === stepping

// spent reports whether a rule has reached its number of hits.
function spent(r) {
  const times = /\btimes=(\w+)/.exec(r.rule)?.[1] ?? '1'
  return times !== 'all' && r.hits >= Number(times)
}

const choice = transactions => h('select', { id: 'choose-txid', 'aria-label': 'Which transactional id' },
  transactions.length ? transactions.map(t => option([t.id])) : option(['', 'none yet']))

const quoted = value => /^[\w.-]+$/.test(value) ? value : JSON.stringify(value)

// fill inserts the selected transactional id into a rule.
const fill = rule => rule.replace('{txid}', () => quoted(document.getElementById('choose-txid').value))

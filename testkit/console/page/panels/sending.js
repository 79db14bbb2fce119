// Sends and reads records from the page, through real clients that the server runs.
import { makerOf } from '../demotopics.js'
import { h } from '../dom.js'
import { isOpenOnPage, isPending, isSending } from '../facts.js'
import { release } from '../press.js'
import { ask, read } from '../server.js'
import { partitionName, plural, range } from '../words.js'
import { most, running } from './consumers.js'

const maxAnswers = 3, maxKept = 6, maxCount = 100
const eventTime = 5000 // milliseconds for which a lesson waits for the events of a send that has its result

export const answers = [] // the results of sends, newest first
let reader = null
let sends = 0 // the number of the newest send
let mustWait = false // Send has no effect; unlike the button, this changes before the next redraw

// reading returns the page's consumer, or null if there is none.
export const reading = () => reader

const field = name => document.getElementById(`send-${name}`)

// choices returns the values in the forms that send and read records.
export const choices = () => ({
  partition: Number(field('partition')?.value), key: field('key')?.value || null, idempotent: field('idempotent')?.checked,
  acks: field('acks')?.value, transaction: field('transaction')?.value,
  isolation: document.getElementById('read-isolation')?.value, from: document.getElementById('read-from')?.value,
})

export const actions = {
  async send(_, page, store) {
    if (mustWait) return
    const value = field('value').value, count = Number(field('count').value || 1), topic = field('topic').value
    if (!Number.isInteger(count) || count < 1 || count > maxCount) throw new Error(`“How many” must be a whole number from 1 to ${maxCount}.`)
    mustWait = Boolean(page.lesson)
    if (history.state?.sentTo !== topic) history.replaceState({ sentTo: topic }, '') // for firstTopic after a reload
    const { partition, key, idempotent, acks, transaction } = choices()
    // A producer learns only from a rejection that the broker has aborted its transaction. A lesson spares the learner that.
    const isNew = Boolean(page.lesson && transaction) && !openTransaction(store.live)
    await post(store, 'api/records', count > 1 ? plural(count, 'record') : 'Record', {
      topic, partition, key, value, count, idempotent, acks, transaction, new_transaction: isNew,
    })
  },
  async endTransaction(end, page, store) {
    const t = openTransaction(store.live)
    if (t && !endOf(t)) await post(store, `api/records/${end}`, 'Transaction', {}, nameOf(t))
  },
  read(_, page, store) {
    stop()
    const { isolation, from } = choices(), asked = { topic: field('topic').value, isolation, from }
    reader = read(asked, store, 'The server has closed the connection. Press Read to start again.')
  },
  stopReading: stop,
  closeReader() { reader = null },
}

// Another tab needs two of the browser's six connections to the server.
document.addEventListener('visibilitychange', () => { if (document.hidden && running.length >= most) stop() })

function stop() { reader?.stop('Stopped.') }

// forget drops the responses and the consumer, which belong to an earlier lesson.
export function forget() {
  stop()
  reader = null
  answers.length = 0
  release('send', 'endTransaction')
}

// post sends an order, and keeps its result in answers. ends names the transaction that it ends.
async function post(store, path, what, order, ends) {
  const one = { what, ...order, ends, after: store.live.event, send: order.topic !== undefined && ++sends }
  answers.unshift(one)
  answers.splice(0, Infinity, ...answers.filter((a, i) => i < maxKept || isPending(a)))
  store.changed()
  try {
    one.sent = await ask('POST', path, order)
  } catch (error) {
    one.error = error.message
  }
  setTimeout(() => {
    one.isOld = true
    store.changed()
  }, eventTime)
}

// isFull reports whether a lesson's next send must wait for the events of the last one: it assigns each request to the newest send.
// It stops waiting for events that do not come, such as those of a record with acks=0 whose broker is down.
function isFull(view, page) {
  if (!page.lesson) return false
  return answers.some(isPending) || !answers[0]?.isOld && isSending(view, answers)
}

// draw always uses the current state of the cluster, even while the user looks at the past.
export function draw(view, page) {
  const state = view.store.live
  if (!state.records) return null
  mustWait = isFull(view, page)
  return [
    h('div', { class: page.more.options ? 'writing all' : 'writing' },
      h('div', { class: 'split' }, h('h2', {}, 'Send a record'), more(page, 'options')),
      // Enter presses its button, without a real submit.
      h('form', { method: 'dialog', novalidate: true, class: 'send', 'aria-label': 'Send records' }, form(view, state)),
      answers.length > 0
        ? h('ul', { class: 'answers', 'aria-live': 'polite' }, shownAnswers().map(answer))
        : h('p', { class: 'unanswered soft' }, '{n} counts up with each record. The broker’s response appears here.'),
      open(state)),
    h('div', { class: reader || page.more.options ? 'reading' : 'reading more' },
      h('h2', {}, 'Read the topic'),
      h('div', { class: 'send', role: 'group', 'aria-label': 'Read records' },
        select('read-isolation', 'isolation.level', [['read_committed'], ['read_uncommitted']]),
        select('read-from', 'From', [['beginning'], ['end']], 'end: only records that are sent from now on'),
        reader && !reader.ended ? h('button', { type: 'button', 'data-do': 'stopReading' }, 'Stop') : h('button', { type: 'button', 'data-do': 'read' }, 'Read')),
      reader && got(state)),
  ]
}

// more returns the button that shows or hides the less common options or faults.
export const more = (page, what) =>
  h('button', { type: 'button', class: 'plain', 'data-do': 'more', 'data-arg': what, 'aria-expanded': String(page.more[what]) },
    `${page.more[what] ? 'Fewer' : 'More'} ${what}`)

// simple lists the fields that are always shown; the others are behind “More options”.
const simple = ['send-topic', 'send-value', 'send-idempotent', 'read-isolation', 'read-from']

const labeled = (id, name, control, title) =>
  h('label', { for: id, title, class: !simple.includes(id) && 'more' }, h('span', {}, name), control)

const select = (id, name, options, title) => labeled(id, name, h('select', { id }, options.map(option)), title)

// option has a key, because the user's choice belongs to an element. Without one, a redraw could give that element another value.
export const option = ([value, text, disabled]) => h('option', { value, disabled, 'data-key': value }, text ?? value)

function form(view, state) {
  const topics = state.topics.filter(t => !t.internal && t.name !== '_schemas')
  const topic = field('topic')?.value ?? ''
  const partitions = (topics.find(t => t.name === topic)?.partitions ?? []).map(p => p.partition).sort((a, b) => a - b)
  const idempotent = field('idempotent')?.checked ?? true
  const inTransaction = idempotent && Boolean(field('transaction')?.value)
  return [
    labeled('send-topic', 'Topic', h('input', { id: 'send-topic', list: 'known-topics', value: firstTopic(view, topics), size: 8, maxlength: 249 }), 'An existing topic, or a new one'),
    h('datalist', { id: 'known-topics' }, topics.map(t => h('option', { value: t.name }))),
    labeled('send-value', 'Value', h('input', { id: 'send-value', size: 9, value: 'order-{n}' }), '{n} is the number of the record. It counts up.'),
    select('send-partition', 'Partition', [[-1, 'any'], ...partitions.map(n => [n])]),
    labeled('send-key', 'Key', h('input', { id: 'send-key', size: 4, placeholder: 'none' }), 'Records with the same key go to the same partition'),
    labeled('send-count', 'How many', h('input', { id: 'send-count', type: 'number', min: 1, max: maxCount, value: 1 })),
    select('send-acks', 'acks', idempotent ? [['all']] : [['all'], ['1'], ['0']]),
    select('send-transaction', 'Transaction', [['', 'none'], ...['commit', 'abort', 'open'].map(end => [end, end === 'open' ? 'leave open' : end, !idempotent])]),
    labeled('send-idempotent', 'Idempotent', h('input', { id: 'send-idempotent', type: 'checkbox', checked: true, disabled: inTransaction }), inTransaction ? 'A transaction needs an idempotent producer' : 'The broker recognizes a retry by its producer id and sequence number'),
    h('button', { type: 'submit', class: 'main', 'data-do': 'send', 'aria-disabled': mustWait }, 'Send'),
  ]
}

// aim sets the form's topic to the selected one, replacing any typed text.
export function aim(topic) {
  if (topic && field('topic')) field('topic').value = topic
}

// firstTopic returns the form's initial topic: the selected one, or else the one last sent to, or else the oldest, so that a new topic
// does not replace it.
function firstTopic(view, topics) {
  const own = topics.filter(t => !makerOf(t.name)).sort((a, b) => view.store.age(a.name) - view.store.age(b.name))
  const first = own.find(t => t.name === history.state?.sentTo) ?? own[0]
  return view.topic || (first?.name ?? 'orders')
}

const nameOf = t => `${t.pid} ${t.epoch} ${t.started_ms}`

// endOf returns the answer of the request that is ending a transaction, or has ended it.
const endOf = t => answers.find(a => a.ends === nameOf(t) && !a.error && !a.sent?.error)

// openTransaction returns the page's open transaction. The state still has it for a moment after the response to its end.
const openTransaction = state => state.transactions.find(t => isOpenOnPage(t) && !endOf(t)?.sent)

// open draws the buttons that end the page's open transaction.
function open(state) {
  const t = openTransaction(state)
  const button = (end, text) =>
    h('button', { type: 'button', 'data-do': 'endTransaction', 'data-arg': end, 'aria-disabled': Boolean(endOf(t)) }, text)
  return t && h('p', { class: 'note', 'data-key': 'open' }, 'Your transaction is open: read_committed consumers wait for it. ',
    button('commit', 'Commit'), ' ', button('abort', 'Abort'))
}

// shownAnswers returns the newest results, and all pending ones.
const shownAnswers = () => answers.filter((a, i) => i < maxAnswers || isPending(a))

function answer(a) {
  const line = (kind, text) => h('li', { class: kind, 'data-send': a.send }, text)
  if (a.error) return line('bad', `${a.what}: ${a.error}`)
  if (!a.sent) return line('soft', `${a.what}: waits for the broker’s response…`)
  const failed = a.sent.records.find(r => r.error)
  const parts = [stored(a), failed && `${failed.value}: ${failed.error}.`, ended[a.sent.transaction], a.sent.error].filter(Boolean)
  return line(failed || a.sent.error ? 'bad' : 'good', parts.join(' '))
}

const ended = { open: 'The transaction was left open.', committed: 'The transaction was committed.', aborted: 'The transaction was aborted.' }

// stored describes where the records are stored, according to the responses that the client got.
function stored(a) {
  const places = Map.groupBy(a.sent.records.filter(r => !r.error), r => r.partition)
  return [...places].map(([partition, records]) => {
    const what = records.length > 1 ? plural(records.length, 'record') : records[0].value || 'Record', at = `${a.topic}-${partition}`
    if (a.acks === '0') return `${what}: sent to ${at}. With acks=0, the broker does not respond.`
    return `${what}: the broker responded “stored in ${at} at offset ${range(records[0].offset, records.at(-1).offset)}”.`
  }).join(' ')
}

// got lists the records that the page's consumer received, and what it is waiting for.
function got(state) {
  return h('div', { class: 'got', 'data-isolation': reader.isolation, 'data-records': reader.count },
    h('p', {}, h('b', {}, `${reader.isolation} got ${plural(reader.count, 'record')} of ${reader.topic}. `), h('span', { class: 'soft' }, reader.ended || waitsFor(state)),
      reader.ended && h('button', { type: 'button', class: 'plain', 'data-do': 'closeReader' }, 'Close')),
    reader.records.length > 0 && h('ol', { tabindex: 0, 'aria-label': 'Records' }, reader.records.toReversed().map(r => h('li', { 'data-key': `${r.partition}/${r.offset}` },
      h('span', { class: 'number soft' }, `${reader.topic}-${r.partition} ${r.offset} `), r.key && h('b', {}, `${r.key} `), r.value))))
}

function waitsFor(state) {
  const topic = state.topics.find(t => t.name === reader.topic)
  const held = reader.isolation === 'read_committed' && topic?.partitions.find(p => p.lso < p.hw)
  if (!held) return topic ? 'It waits for new records.' : 'It waits for the topic.'
  const name = partitionName({ topic: topic.name, partition: held.partition })
  const by = state.transactions.find(t => t.state === 'Ongoing' && t.partitions.some(p => partitionName(p) === name))
  return `It waits at offset ${held.lso} of ${name}, because a transaction is open${by ? `: ${by.id}` : ''}.`
}

// Workers of a share group that the user controls: each takes a record, and waits until the user accepts, releases or rejects it.
import { h } from '../dom.js'
import { ask } from '../server.js'
import { button, most, running, start } from './consumers.js'

// A lesson's group has the shortest lock that Kafka allows, and a low delivery limit.
const settings = { lock: '15s', deliveries: 3 }

export const actions = {
  work(topic, _, store) { start('worker', { topic, share: topic, ...settings }, store) },
  async take(name) {
    const w = find(name)
    Object.assign(w, { answered: w.count, waits: true, refused: '' })
    await order(w, 'take')
  },
  async answer(what) {
    const [how, ...name] = what.split(' '), w = find(name.join(' '))
    Object.assign(w, { answered: w.count, waits: false, refused: '' })
    await order(w, how)
  },
}

const find = name => running.find(w => w.client === name)

async function order(w, what) {
  try {
    await ask('POST', `api/records/workers/${w.worker}/${what}`)
  } catch (error) {
    Object.assign(w, { waits: false, refused: error.message })
  }
}

export const workers = (view, topic) => h('div', { class: 'consumers', role: 'group', 'aria-label': 'Workers' },
  running.map(w => h('div', { 'data-key': w.client, 'data-worker': w.client },
    h('b', {}, w.client), ' ', says(view, topic, w), button('stopConsumer', w.client, 'Stop'),
    next(view, topic, w).length > 0 && h('p', { class: 'parts' }, next(view, topic, w)),
    w.refused && h('p', { class: 'note' }, w.refused))),
  button('work', topic, running.length ? 'Start another worker' : 'Start a worker', {
    class: running.length ? null : 'main', 'data-key': 'start', 'aria-disabled': running.length >= most,
  }))

// has returns the record that a worker has taken and not yet acknowledged, or null.
const has = w => w.count > (w.answered ?? 0) ? w.records.at(-1) : null

// activities returns, for each worker that runs, whether it holds a record whose lock lasts, waits for one, or rests.
export const activities = (view, topic) => running.filter(w => !w.ended).map(w => {
  if (has(w)) return secondsLeft(view, topic, has(w)) === 0 ? 'rests' : 'holds'
  return w.waits ? 'waits' : 'rests'
})

// says describes the state of a worker.
function says(view, topic, w) {
  const r = has(w), left = r && secondsLeft(view, topic, r)
  if (w.ended) return h('span', { class: 'bad' }, w.ended)
  if (!w.worker) return h('span', { class: 'soft' }, 'joins the group…')
  if (!r) return w.waits && h('span', { class: 'soft' }, 'waits for a record…')
  if (left === 0) return h('span', { class: 'note' }, `was too slow: its lock on ${r.value} has expired`)
  return `has ${r.value}${left === null ? '' : `, locked for ${left} s`}`
}

// next returns the buttons for the actions that a worker can take now.
function next(view, topic, w) {
  if (w.ended || !w.worker || w.waits && !has(w)) return []
  const take = button('take', w.client, 'Take a record')
  if (!has(w)) return [take]
  const answers = ['Accept', 'Release', 'Reject'].map(how => button('answer', `${how.toLowerCase()} ${w.client}`, how))
  return secondsLeft(view, topic, has(w)) === 0 ? [...answers, take] : answers
}

// secondsLeft returns the remaining lock time of a worker's record, or null if it is not known yet. It returns 0 if the record has been
// redelivered.
function secondsLeft(view, topic, r) {
  const all = view.deliveries({ id: topic }, { topic, partition: r.partition })
  const e = all.findLast(e => e.kind === 'delivery' && e.offset <= r.offset && r.offset <= e.last_offset)
  if (!e || e.deliveries < r.deliveries) return null
  if (e.deliveries > r.deliveries || e.state !== 'acquired') return 0
  return Math.max(0, Math.ceil((Date.parse(e.at) + e.lock_ms - view.now()) / 1000))
}

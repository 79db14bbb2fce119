// A consumer that the user controls: it holds a record until the user has processed it and committed its offset, or lets it crash.
import { resultsOf } from '../demotopics.js'
import { h } from '../dom.js'
import { ask } from '../server.js'
import { actions as consuming, button, running, start } from './consumers.js'

// crashes lists the crashes in the open lesson: the consumer's name, the time of the last event before, and the record that it held.
export const crashes = []

const begin = (topic, store, more) =>
  running.length || start('consumer', { topic, group: topic, results: resultsOf(topic), ...more }, store)

export const actions = {
  startProcessor(topic, _, store) { begin(topic, store) },
  startTransactional(topic, _, store) { begin(topic, store, { txid: topic }) },
  async command(what, _, store) {
    const [c] = running, r = holding()
    if (!r || c.busy || r[what]) return
    Object.assign(c, { busy: true, refused: '' })
    store.changed()
    try {
      await ask('POST', `api/records/workers/${c.worker}/${what}`)
      r[what] = true
    } catch (error) {
      c.refused = error.message
    }
    c.busy = false
  },
  crash(_, page, store) {
    const [c] = running
    if (!c) return
    crashes.push({ who: c.client, time: store.events.at(-1)?.at, record: holding() })
    consuming.stopConsumer(c.client)
  },
}

// holding returns the consumer's unfinished record, or null. Its properties process and commit are true once that command is done.
export function holding() {
  const r = running[0]?.records.at(-1)
  return r && !(r.process && r.commit) ? r : null
}

export function processor(topic) {
  const [c] = running, r = holding()
  const command = (what, text, ready) => button('command', what, text, { 'aria-disabled': !r || c.busy || r[what] || !ready })
  return h('div', { class: 'consumers', role: 'group', 'aria-label': 'Consumer' }, h('div', { 'data-processor': c?.client ?? '' },
    h('p', { role: 'status' }, c ? [h('b', {}, c.client), ' ', stateOf(c, r)] : 'No consumer is running.'),
    h('p', { class: 'parts' }, c ? [
      command('process', 'Process', true), command('commit', 'Commit', !c.txid || r?.process),
      button('crash', null, 'Crash', { 'aria-disabled': c.busy }),
    ] : [button('startProcessor', topic, 'Start'), button('startTransactional', topic, 'Start with transactions')]),
    c?.refused && h('p', { class: 'note' }, c.refused)))
}

function stateOf(c, r) {
  if (c.ended) return h('span', { class: 'bad' }, c.ended)
  if (!r) return h('span', { class: 'soft' }, 'waits for a record…')
  return r.commit ? `has committed offset ${r.offset + 1}` : `has ${r.process ? 'processed' : 'read'} ${r.value} (offset ${r.offset})`
}

// Long-running consumers: each is a member of a group until the user stops it. For share groups, see workers.js.
import { h } from '../dom.js'
import { read } from '../server.js'
import { plural } from '../words.js'

export const most = 4 // a browser has six connections to a server
const mostWhileAway = 2 // another view needs four: for events, its own consumer, a held send, and Next

export const running = []
let started = 0

// start starts another consumer, with a number appended to its name.
export const start = (name, asked, store) =>
  running.push(read({ ...asked, client: `${name} ${++started}` }, store, 'The server has closed the connection.'))

export const actions = {
  consume(topic, _, store) { start('consumer', { topic, group: topic }, store) },
  consumeCommitted(topic, _, store) { start('consumer', { topic, group: topic, isolation: 'read_committed' }, store) },
  stopConsumer(name) {
    const at = running.findIndex(c => c.client === name)
    if (at < 0) return // its button stays until the next redraw
    const [one] = running.splice(at, 1)
    one.stop('Stopped.')
    for (const other of running) other.outlived = true
  },
}

// stopAll makes all consumers leave their groups.
export function stopAll() {
  for (const one of running.splice(0)) one.stop('Stopped.')
  started = 0
}

// makeRoom stops the newest consumers if they would leave another view too few connections.
export function makeRoom() {
  for (const one of running.filter(c => !c.ended).slice(mostWhileAway)) one.stop('It was stopped when you opened another view.')
}

export const button = (act, arg, text, more) =>
  h('button', { type: 'button', 'data-do': act, 'data-arg': arg, 'data-key': text, ...more }, text)

// consumers draws the members of the topic's group, and the button that starts one with the given isolation level.
export function consumers(view, topic, isolation) {
  const act = isolation === 'read_committed' ? 'consumeCommitted' : 'consume'
  const members = view.state.groups.find(g => g.id === topic)?.members ?? []
  return h('div', { class: 'consumers', role: 'group', 'aria-label': 'Consumers' },
    running.map(c => h('div', { 'data-key': c.client, 'data-consumer': c.client },
      h('b', {}, c.client), ' ', has(members.find(m => m.client === c.client), c), h('button', { type: 'button', 'data-do': 'stopConsumer', 'data-arg': c.client }, 'Stop'),
      c.count > 0 && h('p', { class: 'soft' }, `got ${plural(c.count, 'record')}, the last one: `, h('b', {}, c.records.at(-1).value)))),
    h('button', { type: 'button', class: 'main', 'data-key': 'start', 'data-do': act, 'data-arg': topic, 'aria-disabled': running.length >= most }, running.length ? 'Start another consumer' : 'Start a consumer'))
}

function has(member, c) {
  if (c.ended) return h('span', { class: 'bad' }, c.ended)
  if (!member) return h('span', { class: 'soft' }, 'joins the group…')
  const parts = (member.assignment ?? []).map(a => a.partition).sort()
  return h('span', {}, parts.length === 0 ? 'has no partition' : `reads ${parts.length === 1 ? 'partition' : 'partitions'} ${parts.join(', ')}`)
}

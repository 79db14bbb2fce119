// The list of brokers: the state of each, and a card with its leaderships, its replicas' lag and buttons that inject faults.
import { h, s } from '../dom.js'
import { ask } from '../server.js'
import { plural } from '../words.js'
import { askFaults, askOfRule } from './faults.js'
import { section } from './index.js'

const fewRows = 3, maxRows = 100

// outages lists the buttons that change a broker's state: the states in which each can be pressed, the state that it causes, and the
// label and the commands of the button that ends that state. A broker cannot start while it is isolated.
const outages = [
  { act: 'kill', name: 'Kill', from: ['up', 'paused', 'isolated'], to: 'down', end: 'Start again', commands: ['rejoin', 'start'],
    ends: ['isolate', 'pause', 'kill'], what: 'The broker ends at once, as after kill -9.' },
  { act: 'pause', name: 'Pause', from: ['up', 'isolated'], to: 'paused', end: 'Resume', commands: ['resume'], ends: ['pause'],
    what: 'The broker does nothing until you resume it. Its clients and the other brokers wait for responses.' },
  { act: 'isolate', name: 'Isolate', from: ['up'], to: 'isolated', end: 'Reconnect', commands: ['rejoin'], ends: ['isolate'], many: true,
    what: 'The broker and the other brokers cannot reach each other. Clients still reach it.' },
]

const outageOf = node => outages.find(o => o.to === node.state)

let all = false // whether all partitions are listed
let open = null // the broker whose card is shown

export const actions = {
  allReplicas() { all = !all },
  broker(id) { open = open === Number(id) ? null : Number(id) },
  // endOutage ends a state of a broker, whether rules or commands have caused it. It can be repeated.
  async endOutage(arg, page, store) {
    const [id, state] = arg.split(' '), { ends, commands } = outageOf({ state })
    const causes = ends.flatMap(act => page.rules.filter(r => lasts(r, act) && (names(r, id) || hasHit(r, id, store.events))))
    for (const rule of causes) await askOfRule('DELETE', rule.id)
    for (const command of commands) await ask('POST', 'api/cluster', { do: command, node: Number(id) })
    if (causes.length > 0) await askFaults(page)
  },
}

export function draw(view, page) {
  const nodes = [...view.state.nodes].sort((a, b) => a.id - b.id)
  if (nodes.length === 0) return null
  const partitions = view.partitions().filter(p => p.replicas.length > 0 || p.raft?.length > 0)
  const shown = partitions.slice(0, all ? maxRows : fewRows)
  return section('Brokers', nodes.length, h('ul', { class: 'brokers' }, nodes.map(n => card(view, page, n, shown, partitions))))
}

// card returns a button that shows the broker's state, and the card that it opens, with replicas and fault buttons.
function card(view, page, node, shown, partitions) {
  const many = view.state.nodes.length > 1, more = partitions.length - fewRows
  const leads = partitions.filter(p => p.leader === node.id).length
  const running = view.store.lost ? 'not known' : many && leads ? `leads ${leads}` : 'up'
  const offered = buttons(view, node, page.rules)
  return h('li', { class: `broker ${node.state}${open === node.id ? ' open' : ''}`, 'data-key': node.id, 'data-node': node.id, 'data-state': node.state },
    h('button', { type: 'button', 'data-do': 'broker', 'data-arg': node.id, 'aria-expanded': String(open === node.id) },
      h('span', { class: 'name' }, `broker ${node.id}`), ' ',
      node.state === 'up' ? h('span', { class: 'soft' }, running) : h('span', { class: 'bad' }, stateOf(view, node))),
    h('div', { class: 'sheet' },
      h('h3', {}, `Broker ${node.id} `, node.state !== 'up' && h('span', { class: 'bad' }, `✕ ${stateOf(view, node)}`)),
      h('p', { class: 'number soft' }, node.address),
      node.rack && h('p', { class: 'soft', 'data-rack': node.rack }, `rack ${node.rack}`),
      h('ul', { class: 'held' }, shown.map(p => replica(p, node, many))),
      more > 0 && h('button', { type: 'button', class: 'plain', 'data-do': 'allReplicas', 'aria-expanded': String(all) }, all ? 'Show fewer partitions' : `and ${plural(more, 'more partition')}`),
      node.starting && many && h('p', { class: 'soft' }, 'It serves once a majority of the brokers runs.'),
      offered.length > 0 && h('div', { class: 'breaks', 'data-key': 'breaks' }, offered)))
}

// stateOf returns the state of a broker that is not up. It says “killed” only if an event shows that.
export function stateOf(view, node) {
  if (node.starting) return 'starting'
  const newest = view.events.findLast(e => e.kind === 'broker' && e.node === node.id && /^(started|stopped|killed)$/.test(e.state))
  return node.state === 'down' && newest?.state === 'killed' ? 'killed' : node.state
}

// buttons returns the buttons of a broker. Without faults, there is only the one that ends what a command has begun.
function buttons({ store, state }, node, rules) {
  if (store.at !== null) return []
  if (!store.live.faults) return [endButton(store, node)].filter(Boolean)
  const begin = o => faultButton(o, `${o.act} node=${node.id}`, !o.from.includes(node.state))
  const possible = outages.filter(o => state.nodes.length > 1 || !o.many)
  return [...possible.map(o => o.to === node.state && endButton(store, node) || begin(o)), diskButton(node, rules)]
}

const faultButton = ({ act, name, what }, rule, isDisabled) =>
  h('button', { type: 'button', title: what, 'data-do': 'fault', 'data-arg': rule, 'data-key': act, 'aria-disabled': isDisabled }, name)

// endButton returns the button that ends a broker's state, if the page can do that.
export function endButton(store, node) {
  const outage = store.live.commands && store.at === null && outageOf(node)
  return outage && h('button', {
    type: 'button', class: 'main', 'data-do': 'endOutage', 'data-arg': `${node.id} ${node.state}`, 'data-key': outage.act,
    'aria-disabled': node.starting,
  }, outage.end)
}

const slowDisk = { act: 'slow-disk', name: 'Slow disk', what: 'Each write to the disk takes 200 ms longer.' }

function diskButton(node, rules) {
  const rule = rules.find(r => lasts(r, slowDisk.act) && names(r, node.id))
  if (!rule) return faultButton(slowDisk, `slow-disk by=200ms node=${node.id}`, node.state === 'down')
  return h('button', { type: 'button', class: 'main', 'data-do': 'heal', 'data-arg': rule.id, 'data-key': slowDisk.act }, 'Normal disk')
}

const lasts = (rule, act) => rule.lasting > 0 && rule.rule.startsWith(`${act} `)
const names = (rule, id) => rule.rule.split(' ').includes(`node=${id}`)

// hasHit reports whether a rule, such as one for the leader of a partition, has begun a fault of a broker.
const hasHit = (rule, id, events) => events.some(e => e.rule === rule.id && e.lasting && e.outcome?.startsWith(`broker ${id} `))

// replica returns the row of one replica: a crown for the leader, or a lag bar for a follower.
function replica(p, node, many) {
  const known = p.raft?.find(r => r.node === node.id)
  const leads = p.leader === node.id
  const there = known || p.replicas.includes(node.id)
  const end = known?.leo ?? -1
  const lag = end >= 0 ? p.leo - end : 0
  const row = (what, ...more) => h('li', { 'data-key': p.name, 'data-replica': p.name, 'data-leads': leads && 'true', 'data-term': p.leader_epoch, 'data-lag': there && node.state !== 'down' && !leads ? lag : null, title: end >= 0 && `log end offset ${end}` },
    h('span', { class: leads ? 'crown' : 'crown none', 'aria-hidden': 'true' }, leads ? '♛' : ''), h('span', { class: 'partition', title: p.name }, p.name), what, ...more)
  if (!there) return row(h('span', { class: 'soft' }, 'no replica here'))
  if (leads) return row(many && h('span', { class: 'soft' }, node.state === 'up' ? `leader, epoch ${p.leader_epoch}` : 'was the leader'))
  if (node.state === 'down') return row(h('span', { class: 'soft' }, 'not running'))
  if (node.state !== 'up' && lag === 0) return row(h('span', { class: 'soft' }, 'not copying'))
  if (end < 0) return row(h('span', { class: 'soft' }, p.isr.includes(node.id) ? 'in sync' : 'behind'))
  const level = p.isr.includes(node.id) ? 'in sync' : 'caught up'
  return row(bar(lag), h('span', { class: lag === 0 ? 'soft' : 'note' }, lag > 0 ? `${lag} behind` : lag < 0 ? `${-lag} only here` : level))
}

const barWidth = 28, half = 4 // half is the lag at which the bar is half empty

const bar = lag => s('svg', { class: 'lag', width: barWidth, height: 8, viewBox: `0 0 ${barWidth} 8`, 'aria-hidden': 'true' },
  s('rect', { class: 'rest', width: barWidth, height: 8, rx: 3 }),
  s('rect', { class: 'done', width: barWidth * half / (half + Math.max(0, lag)), height: 8, rx: 3 }))

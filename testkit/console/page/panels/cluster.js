// The list of brokers: the state of each, and a card with its leaderships, its replicas' lag and buttons that inject faults.
import { h, s } from '../dom.js'
import { plural } from '../words.js'
import { section } from './index.js'

const fewRows = 3, maxRows = 100

// breaks lists the fault buttons of a broker, each with the label of the button that ends the fault.
const breaks = [
  { act: 'kill', name: 'Kill', end: 'Start again', what: 'The broker ends at once, as after kill -9.' },
  { act: 'pause', name: 'Pause', end: 'Resume', what: 'The broker does nothing until you resume it. Its clients and the other brokers wait for responses.' },
  { act: 'isolate', name: 'Isolate', end: 'Reconnect', what: 'The broker and the other brokers cannot reach each other. Clients still reach it.', many: true },
  { act: 'slow-disk by=200ms', name: 'Slow disk', end: 'Normal disk', what: 'Each write to the disk takes 200 ms longer.' },
]

let all = false // whether all partitions are listed
let open = null // the broker whose card is shown

export const actions = {
  allReplicas() { all = !all },
  broker(id) { open = open === Number(id) ? null : Number(id) },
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
  const canBreak = view.store.live.faults && view.store.at === null
  return h('li', { class: `broker ${node.state}${open === node.id ? ' open' : ''}`, 'data-key': node.id, 'data-node': node.id, 'data-state': node.state },
    h('button', { type: 'button', 'data-do': 'broker', 'data-arg': node.id, 'aria-expanded': String(open === node.id) },
      h('span', { class: 'name' }, `broker ${node.id}`), ' ',
      node.state === 'up' ? h('span', { class: 'soft' }, many && leads ? `leads ${leads}` : 'up') : h('span', { class: 'bad' }, stateOf(view, node))),
    h('div', { class: 'sheet' },
      h('h3', {}, `Broker ${node.id} `, node.state !== 'up' && h('span', { class: 'bad' }, `✕ ${stateOf(view, node)}`)),
      h('p', { class: 'number soft' }, node.address),
      node.rack && h('p', { class: 'soft', 'data-rack': node.rack }, `rack ${node.rack}`),
      h('ul', { class: 'held' }, shown.map(p => replica(p, node, many))),
      more > 0 && h('button', { type: 'button', class: 'plain', 'data-do': 'allReplicas', 'aria-expanded': String(all) }, all ? 'Show fewer partitions' : `and ${plural(more, 'more partition')}`),
      canBreak && h('div', { class: 'breaks' }, breaks.filter(b => many || !b.many).map(b => button(b, node, page.rules)))))
}

// stateOf returns the state of a broker that is not up. It says “killed” only if an event shows that.
function stateOf(view, node) {
  const newest = view.events.findLast(e => e.kind === 'broker' && e.node === node.id && /^(started|stopped|killed)$/.test(e.state))
  return node.state === 'down' && newest?.state === 'killed' ? 'killed' : node.state
}

// button returns the button that injects a broker fault, or ends it if it is active.
function button(b, node, rules) {
  const act = b.act.split(' ')[0]
  const rule = rules.find(r => r.lasting > 0 && r.rule.startsWith(`${act} `) && r.rule.split(' ').includes(`node=${node.id}`))
  if (rule) return h('button', { type: 'button', class: 'main', 'data-do': 'heal', 'data-arg': rule.id, 'data-key': act }, b.end)
  return h('button', { type: 'button', title: b.what, 'data-do': 'fault', 'data-arg': `${b.act} node=${node.id}`, 'data-key': act, 'aria-disabled': node.state === 'down' }, b.name)
}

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
  if (end < 0) return row(h('span', { class: 'soft' }, p.isr.includes(node.id) ? 'in sync' : 'behind'))
  return row(bar(lag), h('span', { class: lag === 0 ? 'soft' : 'note' }, lag > 0 ? `${lag} behind` : lag < 0 ? `${-lag} only here` : 'in sync'))
}

const barWidth = 28, half = 4 // half is the lag at which the bar is half empty

const bar = lag => s('svg', { class: 'lag', width: barWidth, height: 8, viewBox: `0 0 ${barWidth} 8`, 'aria-hidden': 'true' },
  s('rect', { class: 'rest', width: barWidth, height: 8, rx: 3 }),
  s('rect', { class: 'done', width: barWidth * half / (half + Math.max(0, lag)), height: 8, rx: 3 }))

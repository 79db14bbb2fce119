// Shows which broker the consumers of a partition read from. Only clusters with racks report it.
import { h } from '../dom.js'
import { plural, short } from '../words.js'

const most = 4, longestName = 40

// sources lists the consumers of a partition. It omits those of a broker that is down or paused, whatever that broker reported last.
export function sources(view, p) {
  const serves = id => !['down', 'paused'].includes(view.state.nodes.find(n => n.id === id)?.state)
  const all = (p.readers ?? []).filter(r => serves(r.node)), more = all.length - most
  return all.length > 0 && h('ul', { class: 'sources', 'aria-label': `Consumers of ${p.name}` },
    all.slice(0, most).map(r => source(p, r)),
    more > 0 && h('li', { class: 'soft', 'data-key': 'more' }, `and ${plural(more, 'more consumer')}`))
}

const source = (p, r) => h('li', { 'data-key': `${r.node}/${r.connection}`, 'data-reader': r.client, 'data-from': r.node },
  h('b', {}, short(r.client || 'A client', longestName)),
  r.rack && h('span', { class: 'soft' }, ` (rack ${short(r.rack, longestName)})`),
  ` reads from broker ${r.node}, ${r.node === p.leader ? 'the leader' : 'a follower'}`)

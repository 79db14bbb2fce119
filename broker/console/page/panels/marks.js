// The marks below a log: the offsets that limit what consumers read, and the offset at which a group continues.
import { s } from '../dom.js'
import { exact } from '../store.js'
import { partitionName } from '../words.js'

export const lineHeight = 16
const letterWidth = 7.3

const lastStable = 'last stable offset: read_committed consumers stop here'

// marksOf returns the marks of a partition. A scene or a lesson has only those that it is about.
export function marksOf(view, p, scene = view.scene) {
  if (!scene) return limitsOf(p)
  const held = p.lso < p.hw, transactional = held || p.batches.some(b => b.txn)
  return [
    p.start > 0 && { name: 'start', offset: p.start, text: `log start offset ${p.start}` },
    scene.about.last_stable_offset && transactional && {
      name: 'LSO', offset: p.lso, title: lastStable, class: held && 'held',
      text: `last stable offset ${p.lso}${held ? ': read_committed waits here' : ''}`,
    },
    ...scene.about.group ? commitsOf(view, p, scene) : [],
  ].filter(Boolean)
}

// limitsOf returns the log start offset, the last stable offset, the high watermark and the log end offset. Equal ones share a mark.
function limitsOf(p) {
  const all = [
    ['start', p.start, 'log start offset: older records were deleted'],
    ['LSO', p.lso, lastStable],
    ['HW', p.hw, 'high watermark: read_uncommitted consumers stop here; a majority of the replicas has all records before it'],
    ['LEO', p.leo, 'log end offset: the next record goes here'],
  ].filter(([, offset]) => offset >= 0)
  return [...Map.groupBy(all, ([, offset]) => offset)].map(([offset, here]) => {
    const name = here.map(([name]) => name).join(' '), title = here.map(([, , title]) => title).join('; ')
    return { name, offset, title, text: `${name} ${offset}`, class: offset === p.lso && p.lso < p.hw && 'held', low: !/LSO|HW/.test(name) }
  })
}

// commitsOf returns the marks of the group that reads a partition: its committed offset now, and at the newest crash of a member.
// The group of a scene's further topic has that topic's name.
function commitsOf(view, p, scene) {
  const first = p.topic === scene.topic, id = first ? scene.about.group : p.topic
  const group = view.store.state.groups.find(g => g.id === id)
  const readsAnother = !first || view.store.state.groups.some(g => g.id.startsWith(`${scene.topic}-`))
  if (group ? group.type === 'share' : readsAnother) return []
  const now = group?.offsets.find(o => partitionName(o) === p.name)?.committed
  const commits = view.commits().filter(e => e.group === id && partitionName(e) === p.name)
  const deleted = scene.groupDeleted && commits.every(e => exact(e.at) < exact(scene.groupDeleted))
  if (now === undefined || deleted) return [{ name: 'committed', offset: -1, class: 'commit', text: 'no committed offset' }]
  const mark = { name: 'committed', offset: now, class: 'commit', text: `committed offset ${now}`, title: `group ${id} continues here` }
  const crash = scene.crashes?.findLast(c => (view.commits().findLast(e => e.client === c.who)?.group ?? id) === id)
  const then = crash && commits.findLast(e => exact(e.at) <= exact(crash.time))?.offset
  if (!(then >= 0) || then === now) return [mark]
  return [{ name: 'crash', offset: then, class: 'crash', text: `committed ${then} when ${crash.who} crashed` }, mark]
}

// ruler draws marks below a log that reaches from top to bottom, and returns them with their number of lines. xOf returns the
// position of an offset.
export function ruler(marks, xOf, { width, top, bottom }) {
  const ends = []
  const drawn = marks.toSorted((a, b) => a.offset - b.offset).map(m => {
    const x = xOf(m.offset), wide = m.text.length * letterWidth + 10
    const left = Math.max(2, Math.min(m.name === 'crash' ? x - wide + 16 : x - 2, width - wide))
    let row = ends.findIndex(end => end < left)
    if (row < 0) row = ends.length
    ends[row] = left + wide
    const y = bottom + 8 + row * lineHeight
    return s('g', { class: `mark ${m.class || ''}`, 'data-mark': m.name, 'data-key': m.name, 'data-offset': m.offset },
      m.title && s('title', {}, m.title),
      m.offset >= 0 && s('line', { x1: x, x2: x, y1: m.low ? bottom + 2 : top - 4, y2: y + 2 }),
      s('text', { x: left + 3, y: y + 13 }, m.text))
  })
  return { marks: drawn.reverse(), count: Math.max(1, ends.length) } // reversed, so that no line covers a text
}

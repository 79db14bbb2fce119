// Partition logs: a lane for each partition, a box for each batch, a diamond for each COMMIT or ABORT marker, and below them the
// offsets that limit what consumers read.
import { demoOf, lessonOf, makerOf } from '../demotopics.js'
import { h, s, widthOf } from '../dom.js'
import { bands, lookOf, shade, swatch, userOf, writerOf } from '../producers.js'
import { as, nameOf, plural, range, short } from '../words.js'
import { sources } from './followers.js'
import { lineHeight, marksOf, ruler } from './marks.js'
import { remembered } from './remembered.js'
import { below, cellOf, hasAccepted, widthOfNames, rowHeight, rowsOf, widthOfCell } from './shares.js'

const gap = 6, top = 18, diamond = 34
const plainHeight = 48, stampHeight = 14 // of a box, and of its line with a sequence number or an epoch
const maxLanes = 12, maxOfTopic = 100
const side = 130, wideEnough = 800 // pixels: a title is placed beside its log if the panel is wide enough
export const longestUser = 40 // a certificate's subject may be longer
const smallest = 0.7 // the minimum scale of a long log; beyond it, the oldest batches are omitted

export function lanes(view, width) {
  const partitions = view.partitions()
  const shown = partitions.slice(0, view.topic ? maxOfTopic : maxLanes), more = partitions.length - shown.length
  const beside = width >= wideEnough && !view.scene
  const old = view.state.topics.filter(t => view.isOld(t.name)).length, made = view.state.topics.some(t => makerOf(t.name))
  return [
    view.topic && !lessonOf(view.topic) && partitions.length === 0 && view.store.loaded && h('p', { class: 'soft' }, absence(view)),
    h('div', { class: beside ? 'beside' : null }, shown.map(p => lane(view, p, beside ? width - side : width))),
    view.scene && remembered(view, shown, view.scene),
    more > 0 && h('p', { class: 'soft' }, `${plural(more, 'more partition')} ${more > 1 ? 'are' : 'is'} not shown.`, !view.topic && ' Choose a topic above.'),
    h('div', { class: 'legends' }, legend(shown), signs(view, shown)),
    made && !view.topic && h('p', { class: 'soft left-by-demos' },
      old > 0 && `${plural(old, 'topic')} of earlier demos and lessons ${old === 1 ? 'is' : 'are'} not shown. `,
      !view.state.read_only && h('button', { type: 'button', 'data-do': 'clean' }, 'Delete the topics of demos and lessons')),
  ]
}

// absence explains why the selected topic has no logs. Those of an internal topic are omitted while they are empty.
function absence({ topic, state, store }) {
  if (state.topics.some(t => t.name === topic)) return `The topic ${topic} is empty.`
  if (store.live.topics.some(t => t.name === topic)) return `The topic ${topic} did not exist at that time.`
  return `There is no topic ${topic}. ${store.live.records ? 'Press “Send” to create it, or choose another one above.' : 'Choose another one above.'}`
}

// signs returns the key to the special styles of batches, limited to the styles in use.
function signs(view, partitions) {
  const batches = partitions.flatMap(p => p.batches.map(b => ({ p, b, state: b.control ? 'marker' : stateOf(p, b) })))
  const letters = { again: h('b', { class: 'note' }, '↺'), accepted: h('b', { class: 'good' }, '✓') }
  const drawn = look => letters[look] ?? h('i', { class: `k ${look}` })
  const sign = (there, look, text) => there && h('li', { 'data-sign': look }, drawn(look), text)
  const all = [
    sign(batches.some(x => x.state === 'uncommitted'), 'uncommitted', 'not replicated yet'),
    sign(batches.some(x => x.state === 'open'), 'open', 'transaction open'),
    sign(batches.some(x => x.state === 'aborted'), 'aborted', 'aborted'),
    sign(batches.some(x => x.state === 'marker'), 'diamond', 'commit or abort marker'),
    sign(batches.some(x => view.resent(x.p, x.b) > 0), 'again', 'retry, not stored again'),
    sign(partitions.some(p => rowsOf(view, p).some(hasAccepted)), 'accepted', 'accepted by a worker of a share group'),
    sign(batches.some(x => view.twin(x.p, x.b)), 'copy', 'a duplicate'),
    sign(partitions.some(p => view.lost(p).length > 0), 'ghost', 'lost'),
  ].filter(Boolean)
  return all.length > 0 && h('ul', { class: 'legend key', 'aria-label': 'Signs' }, all)
}

// legend names the clients that wrote the visible batches.
export function legend(partitions) {
  const written = partitions.flatMap(p => p.batches.filter(b => !b.control).map(b => ({ look: lookOf(p, b), client: clientName(p, b) })))
  return written.length > 0 && h('ul', { class: 'legend', 'aria-label': 'Clients' }, [...Map.groupBy(written, w => w.look)].map(([look, all]) =>
    h('li', { 'data-key': look }, swatch(look), [...new Set(all.map(w => w.client))].join(', '))))
}

// clientName returns the label of a batch's writer, with its user and producer id to distinguish programs with the same client id.
function clientName(p, b) {
  const client = writerOf(p, b)
  if (demoOf(p.topic) && client) return client
  return `${client || 'unknown client'}${as(short(userOf(p, b), longestUser))} (${b.pid < 0 ? 'no producer id' : `producer id ${b.pid}`})`
}

// lane draws one partition. On a demo's stage, it scales the log to fit, and adds ghosts for missing records.
export function lane(view, p, width, stage = null) {
  const title = stage ? stage.title : titleOf(p), ghosts = stage?.ghosts ?? ghostsOf(view, p)
  const attributes = { class: 'lane', 'data-key': p.name, 'data-partition': p.name }
  if (p.leo === 0 && ghosts.length === 0 && !stage) return h('div', attributes, title, h('p', { class: 'soft' }, 'empty'), sources(view, p))
  if (p.leo < 0 && p.batches.length + ghosts.length === 0 && !stage) {
    return h('div', attributes, title, h('p', { class: 'note' }, 'its records and offsets are not known'), sources(view, p))
  }
  const scene = stage?.scene ?? view.scene
  const shared = rowsOf(view, p), names = widthOfNames(shared)
  const all = [...p.batches.map(b => measured(view, p, b, shared, scene)), ...ghosts.map(measuredGhost)]
  const zoom = stage?.zoom ?? 1
  const whole = 12 + names + all.reduce((sum, b) => sum + b.width + gap, 0)
  const span = stage ? Math.min(width / zoom / smallest, Math.max(width / zoom, whole)) : width
  const height = plainHeight + (all.some(b => b.stamp) ? stampHeight : 0)
  const boxes = place(all.map(b => ({ ...b, height })), span - names), bottom = top + height + shared.length * rowHeight
  const rows = ruler(marksOf(view, p, scene), offset => edge(boxes, offset), { width: span, top, bottom })
  const full = bottom + 8 + rows.count * lineHeight + 2
  const newest = boxes.findLast(b => !b.ghost)
  const countable = !(p.batches[0]?.base > p.start) // the state has only the newest batches
  const omitted = `${countable ? plural(boxes.hidden, 'earlier batch', 'earlier batches') : 'earlier batches'} not drawn`
  return h('div', attributes,
    stage ? title : h('div', {}, title, boxes.hidden > 0 && h('p', { class: 'soft omitted' }, omitted)),
    s('svg', { width, height: full * zoom, viewBox: `0 0 ${span} ${full}`, preserveAspectRatio: 'xMinYMid', role: 'group', 'aria-label': `${p.name}: ${plural(p.batches.length, 'batch', 'batches')}, last stable offset ${p.lso}, high watermark ${p.hw}, log end offset ${p.leo}` },
      s('line', { class: 'rail', x1: 0, x2: span, y1: bottom + 6, y2: bottom + 6 }),
      boxes.length === 0 && s('text', { class: 'soft', x: 12, y: top + height / 2 + 4 }, p.leo === 0 ? 'no records yet' : p.leo > p.start || p.leo < 0 ? 'its batches could not be read' : 'all records were deleted'),
      stage && boxes.hidden > 0 && s('text', { class: 'soft', x: 0, y: 11 }, omitted),
      boxes.map(b => b.ghost ? ghost(b) : b.control ? marker(view, p, b, b === newest) : box(view, p, b, b === newest)),
      below(shared, boxes, top + height),
      rows.marks),
    !stage && sources(view, p))
}

const titleOf = p => h('h3', {}, p.name, ' ', p.leader >= 0
  ? h('span', { class: 'soft', title: `leader epoch ${p.leader_epoch}` }, `leader: broker ${p.leader}`)
  : h('span', { class: 'bad' }, 'no leader'))

// ghostsOf returns a ghost for each acknowledged batch that a new leader does not have.
const ghostsOf = (view, p) => view.lost(p).map(e => ({ after: e.offset - 1, name: plural(e.last_offset - e.offset + 1, 'record'), key: e.n }))

// place returns the newest boxes that fit the width, each with its x set.
function place(boxes, width) {
  const sorted = boxes.sort((a, b) => a.at - b.at)
  const placed = []
  let free = width - 8
  while (sorted.length && free >= sorted.at(-1).width) {
    free -= sorted.at(-1).width + gap
    placed.unshift(sorted.pop())
  }
  let x = 4
  for (const b of placed) {
    b.x = x
    x += b.width + gap
  }
  placed.hidden = sorted.length
  return placed
}

// measured returns a copy of a batch with its labels and its width.
function measured(view, p, b, shared, scene) {
  if (b.control) return { ...b, at: b.base, width: diamond }
  const again = view.resent(p, b), twin = view.twin(p, b)
  const name = nameOf(b), place = `offset ${range(b.base, b.last)}`
  const note = scene?.noteOn?.(p, b) ?? noteOf(view, p, b, scene), stamp = stampOf(b, scene?.about)
  const cells = shared.map(row => ({ ...cellOf(view, row, b), group: row.group.id }))
  const texts = widest([name, 14, 650], [place, 12], [stamp, 12, 650], [note?.text ?? '', 12, 650])
  const width = Math.max(texts, ...cells.map(c => Math.ceil(widthOfCell(c) + 6)))
  return { ...b, at: b.base, again, twin, name, place, stamp, note, cells, width }
}

// stampOf returns the number in a batch that a scene is about: the epoch of a transactional producer, or else the sequence.
function stampOf(b, about) {
  if (!about?.producer || b.pid < 0) return ''
  return b.txn ? `epoch ${b.epoch}` : `sequence ${range(b.seq, b.last_seq)}`
}

const measuredGhost = g => ({ ...g, ghost: true, at: g.after + 0.5, width: widest([g.name, 14, 650], [g.why ?? 'lost', 12]) })

const widest = (...texts) => Math.ceil(Math.max(58, ...texts.map(text => widthOf(...text) + 14)))

// stateOf returns the style of a batch: 'uncommitted' if it is not below the high watermark, and otherwise its outcome.
function stateOf(p, b) {
  if (b.base >= p.hw) return 'uncommitted'
  return b.outcome
}

const meaning = {
  plain: 'stored', committed: 'committed', aborted: 'aborted: read_committed consumers skip it', open: 'its transaction is open: read_committed consumers wait',
  uncommitted: 'not replicated to a majority yet: no consumer can read it',
}

function box(view, p, b, last) {
  const state = stateOf(p, b), { height } = b
  const sequence = b.pid >= 0 ? `producer ${b.pid} epoch ${b.epoch}, sequence ${range(b.seq, b.last_seq)}` : 'no producer id'
  const label = `${b.name}, ${b.place}, from ${writerOf(p, b) || 'an unknown client'}${as(userOf(p, b))} (${sequence}): ${meaning[state]}` +
    (b.again ? `, sent again ${plural(b.again, 'time')} but stored once` : '') + (b.twin ? `, ${b.twin.whole ? '' : 'with '}a duplicate of offset ${b.twin.of}` : '') +
    b.cells.map(c => `; in share group ${c.group}: ${c.words}`).join('')
  return s('g', {
    class: `batch ${state} ${lookOf(p, b)} ${shade(b.epoch)}`, 'data-key': `${p.name}/${b.base}`, 'data-offset': b.base, 'data-outcome': state, 'data-resent': b.again || null, 'data-twin': b.twin?.base,
    transform: `translate(${b.x} ${top})`, ...pressable(view, p, b, last),
  },
    s('title', {}, label),
    s('rect', { class: 'body', width: b.width, height, rx: 4 }),
    state === 'aborted' && s('rect', { class: 'hatch', width: b.width, height, rx: 4 }),
    bands(b.width, height),
    s('text', { class: 'name', x: b.width / 2, y: 25 }, b.name),
    s('text', { class: 'small', x: b.width / 2, y: 39 }, b.place),
    b.stamp && s('text', { class: 'stamp', x: b.width / 2, y: 52 }, b.stamp),
    b.again > 0 && s('rect', { class: 'flying', 'data-key': `again${b.again}`, width: b.width, height, rx: 4 }),
    b.note && s('g', { class: `remark ${b.note.class}` }, s('rect', { width: b.width, height, rx: 4 }), s('text', { x: b.width / 2, y: -5 }, b.note.text)))
}

// ghost draws a lost record at the position where it would be.
const ghost = g => s('g', { class: g.why === 'deleted' ? 'ghost deleted' : 'ghost', 'data-key': `ghost ${g.key}`, 'data-ghost': g.name, role: 'img', 'aria-label': `${g.name}: ${g.why ?? 'lost'}`, transform: `translate(${g.x} ${top})` },
  s('rect', { width: g.width, height: g.height, rx: 4 }),
  s('text', { class: 'name', x: g.width / 2, y: 22 }, g.name),
  s('text', { x: g.width / 2, y: 38 }, g.why ?? 'lost'))

function marker(view, p, b, last) {
  const label = `offset ${b.base}: ${b.control.toUpperCase()} marker of ${writerOf(p, b) || 'producer'} ${b.pid}`
  const half = diamond / 2
  return s('g', {
    class: `marker ${b.control} ${lookOf(p, b)}`, 'data-key': `${p.name}/${b.base}`, 'data-offset': b.base, 'data-control': b.control,
    transform: `translate(${b.x} ${top + (b.height - diamond) / 2})`, ...pressable(view, p, b, last),
  },
    s('title', {}, label),
    s('path', { class: 'body', d: `M${half} 0L${diamond} ${half}L${half} ${diamond}L0 ${half}Z` }),
    s('path', { class: 'sign', d: b.control === 'commit' ? `M${half - 6} ${half}l4 5l8 -10` : `M${half - 5} ${half - 5}l10 10m0 -10l-10 10` }))
}

// pressable returns the attributes that make a batch a button, named by its title. The Tab key reaches only the newest batch of a lane;
// the arrow keys move on from there.
const pressable = (view, p, b, last) => ({
  role: 'button', tabindex: last ? 0 : -1, 'aria-pressed': String(view.chosen === `batch ${p.name}/${b.base}`),
  'data-do': 'choose', 'data-arg': `batch ${p.name}/${b.base}`,
})

// edge returns the x position of an offset: before or within its batch, or after the last one.
function edge(boxes, offset) {
  const next = boxes.find(b => !b.ghost && b.last >= offset)
  if (next) return next.x - gap / 2 + (next.width + gap) * Math.max(0, offset - next.base) / (next.last - next.base + 1)
  const last = boxes.findLast(b => !b.ghost)
  return last ? last.x + last.width + gap / 2 : 2
}

// noteOf returns the note above a batch, or null.
function noteOf(view, p, b, scene) {
  const mark = view.mark(p, b), twin = view.twin(p, b), equal = view.equal(p, b), again = view.resent(p, b)
  if (mark) return { class: 'twin', text: mark }
  if (twin) return { class: 'twin', text: `${twin.whole ? '' : `${twin.at}: `}duplicate of offset ${twin.of}` }
  if (b.mistaken) return { class: 'twin', text: 'id used twice' }
  if (equal) return { class: 'bounced', text: `equal to ${range(equal.base, equal.last)}` }
  return again > 0 ? { class: 'bounced', text: `↺ ${scene ? `${plural(again, 'retry', 'retries')} dropped` : `${again}×`}` } : null
}

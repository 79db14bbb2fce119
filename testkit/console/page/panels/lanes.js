// @ts-check
// Partition logs: a lane for each partition. Those with a problem come first, and the empty ones share one line.
import { lessonOf, makerOf } from '../demotopics.js'
import { h } from '../dom.js'
import { canTurnBefore, pageOf } from '../paging.js'
import { copiesIn, hasAllBatches } from '../totals.js'
import { isOfChecker, partitionName, plural } from '../words.js'
import { boxesOf } from './batches.js'
import { boxRow } from './boxes.js'
import { sources } from './followers.js'
import { marksOf } from './marks.js'
import { remembered } from './remembered.js'
import { rowsOf, trackOf } from './shares.js'

/** @import { View } from '../view.js' */
/** @import { Topic, Transaction } from '../types.js' */
/** @import { Ghost, Log, Scene } from './batches.js' */
/** @import { Box } from './boxes.js' */

/**
 * @typedef {object} Stage How a demo draws a log. boxes.js describes the scale and the lines.
 * @property {Scene} scene
 * @property {unknown} [title]
 * @property {Ghost[]} [ghosts]
 * @property {number} [zoom]
 * @property {number} [maxLines]
 */

const maxLanes = 12
const maxOfTopic = 100
const sceneLines = 3 // over which the log of a scene or a lesson may wrap
const titleWidth = 130 // pixels, as in drawing.css
const wideEnough = 640 // pixels: a wider panel has the titles beside the logs
const longOpen = 5000 // milliseconds after which an open transaction is a problem; shorter ones would reorder the lanes all the time
const notKnown = 'its records and offsets are not known'
export const longestUser = 40 // a certificate's subject may be longer

/**
 * lanes draws the logs of the view's partitions. A lesson shows all of them in their own order.
 * @param {View} view
 * @param {number} width in pixels
 */
export function lanes(view, width) {
  /** @type {Log[]} */
  const partitions = view.partitions()
  const empty = new Set(view.scene ? [] : partitions.filter(p => isEmpty(view, p)))
  const others = partitions.filter(p => !empty.has(p))
  const shown = (view.scene ? others : problemsFirst(view, others)).slice(0, view.topic ? maxOfTopic : maxLanes)
  const beside = width >= wideEnough && !view.scene
  const draw = (/** @type {Log} */ p) => lane(view, p, beside ? width - titleWidth : width)
  return [
    view.topic && !lessonOf(view.topic) && partitions.length === 0 && view.store.loaded && h('p', { class: 'soft' }, absence(view)),
    h(
      'div',
      { class: beside ? 'beside' : null },
      shown.map(draw),
      notShown(view, others.length - shown.length),
      empty.size > 1 ? folded(view, [...empty], draw) : [...empty].map(draw),
    ),
    view.scene && remembered(view, shown, view.scene),
    !view.topic && leftByDemos(view),
  ]
}

/**
 * isEmpty reports whether a partition is known to have had no record. Without a leader, that is not known.
 * @param {View} view
 * @param {Log} p
 */
const isEmpty = (view, p) => view.isLed(p) && p.leo === 0 && view.lost(p).length === 0

/**
 * problemsFirst orders partitions: those with a problem and records, those with only a problem, the others of their topics, which may
 * have the original of a duplicate, and then the rest. The topics of oncelog's checks come last.
 * @param {View} view
 * @param {Log[]} partitions
 */
function problemsFirst(view, partitions) {
  const troubled = partitions.filter(p => hasProblem(view, p))
  const topics = new Set(troubled.map(p => p.topic))
  const withRecords = troubled.filter(p => p.batches.length > 0)
  const all = [...new Set([...withRecords, ...troubled, ...partitions.filter(p => topics.has(p.topic)), ...partitions])]
  return all.sort((a, b) => Number(isOfChecker(a.topic)) - Number(isOfChecker(b.topic)))
}

/**
 * hasProblem reports whether a partition has no leader, a lost or duplicated record, or a transaction that keeps consumers waiting.
 * @param {View} view
 * @param {Log} p
 */
function hasProblem(view, p) {
  const blocks = (/** @type {Transaction} */ t) =>
    t.state === 'Ongoing' && view.now() - t.started_ms > longOpen && t.partitions.some(q => partitionName(q) === p.name)
  if (!view.isLed(p) || p.leo < 0 || p.counts.lost > 0 || p.counts.duplicates > 0) return true
  return p.batches.some(b => view.mark(p, b)) || (p.lso < p.hw && view.state.transactions.some(blocks))
}

/**
 * folded draws the line that stands for the empty partitions, and opens to show them.
 * @param {View} view
 * @param {Log[]} empty
 * @param {(p: Log) => unknown} draw
 */
function folded(view, empty, draw) {
  return h(
    'details',
    { class: 'empty-lanes', 'data-key': 'empty lanes' },
    h('summary', {}, `${empty.length} partitions are empty`),
    empty.slice(0, maxOfTopic).map(draw),
    notShown(view, empty.length - maxOfTopic),
  )
}

/**
 * @param {View} view
 * @param {number} more partitions
 */
function notShown(view, more) {
  const text = `${plural(more, 'more partition')} ${more > 1 ? 'are' : 'is'} not shown.`
  return more > 0 && h('p', { class: 'soft not-shown', 'data-key': 'not shown' }, text, !view.topic && ' Choose a topic to see its logs.')
}

/**
 * absence explains why the selected topic has no logs. Those of an internal topic are omitted while they are empty.
 * @param {View} view
 */
function absence({ topic, state, store }) {
  const isSelected = (/** @type {{ name: string }} */ t) => t.name === topic
  const found = state.topics.find(isSelected)
  if (found) return found.internal ? `The topic ${topic} is empty.` : `The cluster has too many partitions to show those of ${topic}.`
  if (store.live.topics.some(isSelected)) return `The topic ${topic} did not exist at that time.`
  return `There is no topic ${topic}. ${store.live.records ? 'Press “Send” to create it, or choose another one.' : 'Choose another one.'}`
}

/**
 * leftByDemos offers to delete the topics of demos and lessons, if there are any.
 * @param {View} view
 */
function leftByDemos(view) {
  /** @type {Topic[]} */
  const topics = view.state.topics
  if (!topics.some(t => makerOf(t.name))) return null
  const old = topics.filter(t => view.isOld(t.name)).length
  return h(
    'p',
    { class: 'soft left-by-demos' },
    old > 0 && `${plural(old, 'topic')} of earlier demos and lessons ${old === 1 ? 'is' : 'are'} not shown. `,
    !view.state.read_only && h('button', { type: 'button', 'data-do': 'clean' }, 'Delete the topics of demos and lessons'),
  )
}

/**
 * lane draws one partition.
 * @param {View} view
 * @param {Log} log
 * @param {number} width in pixels
 * @param {Stage | null} stage
 */
export function lane(view, log, width, stage = null) {
  const { batches, turns } = stage ? { batches: log.batches, turns: 0 } : pageOf(view, log)
  const p = { ...log, batches }
  const end = turns > 0 ? batches[batches.length - 1].last + 1 : Infinity
  const attributes = { class: 'lane', 'data-key': p.name, 'data-partition': p.name }
  const scene = stage?.scene ?? view.scene
  const shared = rowsOf(view, p)
  const boxes = boxesOf(view, p, { scene, shared, ghosts: stage?.ghosts ?? ghostsOf(view, p).filter(g => g.after < end) })
  if (!stage && boxes.length === 0 && p.leo <= 0) {
    const text = isEmpty(view, p) ? h('p', { class: 'soft' }, 'empty') : h('p', { class: 'note' }, view.isLed(p) ? blankOf(p) : notKnown)
    return h('div', attributes, titleOf(view, p), text, sources(view, p))
  }
  const offsets = p.leo >= 0 ? `, last stable offset ${p.lso}, high watermark ${p.hw}, log end offset ${p.leo}` : ''
  const { drawing, omitted } = boxRow(boxes, {
    width,
    zoom: stage?.zoom,
    maxLines: stage?.maxLines ?? (scene ? sceneLines : 1),
    marks: marksOf(view, p, scene).filter(mark => mark.offset <= end),
    tracks: shared.map(trackOf),
    blank: blankOf(p),
    label: `${p.name}: ${hasAllBatches(log) ? plural(log.batches.length, 'batch', 'batches') : 'some of its batches'}${offsets}`,
  })
  const first = boxes.slice(omitted).find(box => box.base !== undefined)?.base ?? (omitted > 0 ? Math.min(end, p.leo) : p.start)
  const canTurnTo = (/** @type {number} */ base) => !stage && canTurnBefore(view, log, base)
  const canTurn = canTurnTo(first)
  const head = [
    stage ? stage.title : titleOf(view, p),
    (omitted > 0 || canTurn) && omission(p, omitted, first, canTurnTo),
    (canTurn || turns > 0) && pager(p, canTurn ? first : null, turns),
  ]
  return h('div', attributes, head.some(Boolean) && h('div', { 'data-key': 'title' }, head), drawing, !stage && sources(view, p))
}

/** @type {(action: string, argument: string, label: string, more?: object) => unknown} */
const link = (action, argument, label, more) =>
  h('button', { type: 'button', class: 'plain', 'data-key': action, 'data-do': action, 'data-arg': argument, ...more }, label)

/**
 * omission says which boxes of a log are not drawn. The number of duplicates among them leads to the newest one, if the page can show it.
 * @param {Log} p
 * @param {number} boxes those that the page has
 * @param {number} first the first offset that is drawn
 * @param {(base: number) => boolean} canTurnTo reports whether the page can show the batches before an offset
 */
function omission(p, boxes, first, canTurnTo) {
  const earlier = hasAllBatches(p) ? plural(boxes, 'earlier batch', 'earlier batches') : 'earlier batches'
  const { doubled = [] } = p
  const newest = doubled.findLast(b => b.base < first)
  const copies = p.counts.duplicates - copiesIn(doubled.filter(b => b.base >= first))
  const text = plural(copies, 'duplicate')
  const duplicates = newest && canTurnTo(newest.base + 1) ? link('turnTo', `${p.name}/${newest.base + 1}`, text) : text
  return h(
    'p',
    { class: 'soft omitted' },
    `${earlier} not drawn`,
    newest && copies > 0 && h('span', { class: 'bad' }, ', with ', duplicates),
  )
}

/**
 * pager draws the buttons that move the drawing along a log.
 * @param {Log} p
 * @param {number | null} first the first offset that is drawn, if there are earlier batches
 * @param {number} turns see pageOf
 */
function pager(p, first, turns) {
  const about = (/** @type {string} */ which) => ({ 'aria-label': `${which} batches of ${p.name}` })
  return h(
    'p',
    { class: 'pager', 'data-key': 'pager' },
    link('earlier', `${p.name}/${first}`, 'Earlier', { ...about('Earlier'), 'aria-disabled': first === null }),
    turns > 1 && link('later', p.name, 'Later', about('Later')),
    turns > 0 && link('newest', p.name, 'Newest', about('Newest')),
  )
}

/**
 * blankOf explains why a log has no boxes.
 * @param {Log} p
 */
function blankOf(p) {
  if (p.leader < 0 || p.leo < 0) return notKnown
  if (p.leo === 0) return 'no records yet'
  return p.leo > p.start ? 'its batches could not be read' : 'all records were deleted'
}

/**
 * @param {View} view
 * @param {Log} p
 */
function titleOf(view, p) {
  const leader = h('span', { class: 'soft', title: `leader epoch ${p.leader_epoch}` }, `leader: broker ${p.leader}`)
  return h('h3', {}, p.name, ' ', view.isLed(p) ? leader : h('span', { class: 'bad' }, 'no leader'))
}

/**
 * ghostsOf returns a ghost for each acknowledged batch that a new leader does not have.
 * @param {View} view
 * @param {Log} p
 */
function ghostsOf(view, p) {
  /** @type {{ leader_epoch: number, offset: number, last_offset: number }[]} */
  const lost = view.lost(p)
  return lost.map(e => ({
    after: e.offset - 1,
    name: plural(e.last_offset - e.offset + 1, 'record'),
    key: `${e.leader_epoch}/${e.offset}`,
  }))
}

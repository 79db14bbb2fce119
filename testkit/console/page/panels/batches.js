// @ts-check
// Describes the batches of a partition as boxes: their names, their clients, and what is special about them.
import { lookOf, userOf, writerOf } from '../producers.js'
import { as, nameOf, plural, range, shortName } from '../words.js'
import { cellOf, widthOfCell } from './shares.js'

/** @import { View } from '../view.js' */
/** @import { Batch, Partition } from '../types.js' */
/** @import { Box, Note } from './boxes.js' */

/** @typedef {Partition & { topic: string, name: string }} Log */
/** @typedef {{ after: number, name: string, key: string | number, why?: string }} Ghost A record that is missing after an offset. */

/**
 * @typedef {object} Scene A scene of a demo, or a lesson.
 * @property {string} topic
 * @property {{ producer?: boolean, transaction?: boolean, last_stable_offset?: boolean, group?: string }} about
 * @property {(p: Log, b: Batch) => Note | null} [noteOn]
 * @property {{ who: string, time: string }[]} [crashes]
 * @property {string} [groupDeleted]
 */

const longestClient = 16 // characters

/** @type {{ [state: string]: string }} */
const meanings = {
  plain: 'stored',
  committed: 'committed',
  aborted: 'aborted: read_committed consumers skip it',
  open: 'its transaction is open: read_committed consumers wait',
  uncommitted: 'not replicated to a majority yet: no consumer can read it',
}

/** @type {{ [state: string]: string }} */
const stateWords = { aborted: 'aborted', open: 'open', uncommitted: 'not replicated' }

/**
 * boxesOf returns the boxes of a partition's batches and ghosts, oldest first.
 * @param {View} view
 * @param {Log} p
 * @param {{ scene?: Scene | null, ghosts: Ghost[], shared: any[] }} context shared has the rows of the share groups that read it
 * @returns {Box[]}
 */
export function boxesOf(view, p, { scene, ghosts, shared }) {
  const all = [
    ...p.batches.map(b => ({ at: b.base, box: b.control ? marker(view, p, b) : batch(view, p, b, { scene, shared }) })),
    ...ghosts.map(g => ({ at: g.after + 0.5, box: ghost(g) })),
  ]
  return all.sort((a, b) => a.at - b.at).map(one => one.box)
}

/**
 * @param {View} view
 * @param {Log} p
 * @param {Batch} b
 * @param {{ scene?: Scene | null, shared: any[] }} context
 * @returns {Box}
 */
function batch(view, p, b, { scene, shared }) {
  const state = p.hw >= 0 && b.base >= p.hw ? 'uncommitted' : b.outcome
  const client = shortName(writerOf(p, b), longestClient) || (b.pid >= 0 ? `producer ${b.pid}` : '')
  const retries = view.resent(p, b)
  const cells = shared.map(row => ({ ...cellOf(view, row, b), group: row.group.id }))
  const lines = [
    { text: [client, stateWords[state]].filter(Boolean).join(', ') },
    { text: scene?.about.producer ? stampOf(b) : '', class: 'stamp' },
  ]
  return {
    ...stored(view, p, b, { 'data-outcome': state, 'data-resent': retries || null, 'data-twin': view.twin(p, b)?.base }),
    name: nameOf(b),
    class: `batch ${state} ${lookOf(p, b)}`,
    lines: lines.filter(line => line.text),
    note: scene?.noteOn?.(p, b) ?? noteOf(view, p, b),
    cells: cells.map(cell => ({ ...cell, width: widthOfCell(cell) })),
    retries,
    title: describe(view, p, b, state) + cells.map(cell => `; in share group ${cell.group}: ${cell.words}`).join(''),
  }
}

/**
 * describe returns the accessible name of a batch.
 * @param {View} view
 * @param {Log} p
 * @param {Batch} b
 * @param {string} state
 */
function describe(view, p, b, state) {
  const retries = view.resent(p, b)
  const twin = view.twin(p, b)
  const producer = b.pid >= 0 ? `producer ${b.pid} epoch ${b.epoch}, sequence ${range(b.seq, b.last_seq)}` : 'no producer id'
  const writer = `${writerOf(p, b) || 'an unknown client'}${as(userOf(p, b))} (${producer})`
  const parts = [
    `${nameOf(b)}, offset ${range(b.base, b.last)}, from ${writer}: ${meanings[state]}`,
    retries > 0 && `sent again ${plural(retries, 'time')} but stored once`,
    twin && `${twin.whole ? '' : 'with '}a duplicate of offset ${twin.of}`,
  ]
  return parts.filter(Boolean).join(', ')
}

/**
 * stampOf returns the number by which the broker accepts a batch: the epoch of a transactional producer, or else the sequence.
 * @param {Batch} b
 */
function stampOf(b) {
  if (b.pid < 0) return ''
  return b.txn ? `epoch ${b.epoch}` : `sequence ${range(b.seq, b.last_seq)}`
}

/**
 * @param {View} view
 * @param {Log} p
 * @param {Batch} b
 * @returns {Note | null}
 */
function noteOf(view, p, b) {
  const mark = view.mark(p, b)
  if (mark) return { class: 'twin', text: mark }
  const twin = view.twin(p, b)
  if (twin) return { class: 'twin', text: `${twin.whole ? '' : `${twin.at}: `}duplicate of offset ${twin.of}` }
  if (b.mistaken) return { class: 'twin', text: 'id used twice' }
  const equal = view.equal(p, b)
  if (equal) return { class: 'bounced', text: `equal to ${range(equal.base, equal.last)}` }
  const retries = view.resent(p, b)
  return retries > 0 ? { class: 'bounced', text: `↺ ${plural(retries, 'retry', 'retries')} dropped` } : null
}

/**
 * @param {View} view
 * @param {Log} p
 * @param {Batch} b
 * @returns {Box}
 */
function marker(view, p, b) {
  const { control = '' } = b
  return {
    ...stored(view, p, b, { 'data-control': control }),
    name: control,
    control,
    class: `marker ${control} ${lookOf(p, b)}`,
    title: `offset ${b.base}: ${control.toUpperCase()} marker of ${writerOf(p, b) || 'producer'} ${b.pid}`,
  }
}

/**
 * stored returns what the boxes of batches and markers have in common. Each is a button, named by its title. The Tab key reaches only
 * the newest one of a log; the arrow keys move on from there.
 * @param {View} view
 * @param {Log} p
 * @param {Batch} b
 * @param {object} data further attributes
 */
function stored(view, p, b, data) {
  const key = `${p.name}/${b.base}`
  const item = `batch ${key}`
  const button = { role: 'button', tabindex: b === p.batches.at(-1) ? 0 : -1, 'aria-pressed': String(view.chosen === item) }
  return {
    key,
    base: b.base,
    last: b.last,
    attributes: { ...button, 'data-do': 'choose', 'data-arg': item, 'data-offset': b.base, ...data },
  }
}

/**
 * ghost returns the box of a missing record.
 * @param {Ghost} g
 * @returns {Box}
 */
const ghost = ({ key, name, why = 'lost' }) => ({
  key: `ghost ${key}`,
  name,
  class: why === 'deleted' ? 'ghost deleted' : 'ghost',
  lines: [{ text: why, class: 'why' }],
  attributes: { 'data-ghost': name, role: 'img', 'aria-label': `${name}: ${why}` },
})

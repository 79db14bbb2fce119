// @ts-check
// The column beside the picture of a scene: its requests, the steps of the demo, or the client's code.
import { demoOf } from '../demotopics.js'
import { h, widthOf } from '../dom.js'
import { requestOf, responseOf } from '../labels.js'
import { exact } from '../store.js'
import { rowsOf } from '../timeline.js'
import { moodOf } from '../verdict.js'
import { rowsIn, wire } from './wire.js'

/** @import { View } from '../view.js' */
/** @import { Result, Row, Run, Scene, Step } from '../run.js' */
/** @import { Row as WireRow } from './wire.js' */
/** @import { Layout } from '../layouts.js' */

const mostRows = 12 // of a ledger, as on a terminal
const mostWrong = 5
const mostDrawn = 30 // rows of the diagram
const actionShare = 0.54 // the height of an action in the diagram, relative to that of a request

/** @type {Record<string, string>} by the id of its panel */
const names = { requests: 'Requests', told: 'Steps', code: 'Code' }

/**
 * tabs draws the buttons that open a panel.
 * @param {Run} run
 * @param {string | null} chosen
 */
export function tabs(run, chosen) {
  const tab = (/** @type {string} */ id) =>
    h('button', { type: 'button', class: 'plain', 'data-do': 'tab', 'data-arg': id, 'aria-pressed': String(id === chosen) }, names[id])
  const offered = Object.keys(names).filter(id => id !== 'requests' || run.demo.here)
  return h('div', { class: 'panels', role: 'group', 'aria-label': 'Beside the picture' }, offered.map(tab))
}

/**
 * @param {View} view
 * @param {Layout} layout
 * @param {string | null} chosen
 */
export function aside(view, layout, chosen) {
  /** @type {Run} */
  const run = view.run
  const panel = (/** @type {string} */ id) => ({ id, class: 'scroll', tabindex: 0, 'aria-label': names[id], hidden: id !== chosen })
  const item = (/** @type {Step} */ step, /** @type {number} */ i) => h('li', { class: `step-${step.kind}`, 'data-key': i }, line(step))
  const code = run.scenes.at(-1)?.code.replace(/(?<=^\/\/.*)\n\/\//gm, '') // comments wrap at the column's width
  return [
    h('div', panel('requests'), chosen === 'requests' && requests(view, layout)),
    h('ol', panel('told'), run.steps.slice(0, run.shown).map(item)),
    h('pre', panel('code'), code),
  ]
}

/**
 * firstTab returns the panel that is open until the user chooses one: the requests, unless they would say little about the scene.
 * @param {View} view
 */
export function firstTab(view) {
  /** @type {Scene | undefined} */
  const scene = view.run.scenes.at(-1)
  const isSilent = scene?.result && diagramOf(view).length < 2
  return view.run.demo.here && !isSilent ? 'requests' : 'told'
}

/**
 * diagramOf returns the rows of the current scene's diagram.
 * @param {View} view
 * @returns {WireRow[]}
 */
function diagramOf(view) {
  const scene = view.run.scenes.at(-1)
  /** @type {WireRow[]} */
  const all = view.exchanges()
  return scene
    ? rowsOf(
        scene,
        all.filter(x => exact(x.at) >= scene.began),
      )
    : []
}

/**
 * requests draws as much of the diagram as fits with whole headings. A short diagram is enlarged.
 * @param {View} view
 * @param {Layout} layout
 */
function requests(view, { side, unit }) {
  const fits = (/** @type {WireRow[]} */ rows, zoom = unit) =>
    zoom <= zoomFor(rows, side.width) && heightOf(rows) <= rowsIn(side.height / zoom)
  const rows = abridged(diagramOf(view), fits)
  const labels = rows.flatMap(row => row.action ?? [`${requestOf(view, row)} (lost)`, responseOf(row)])
  const widest = 8 + Math.max(0, ...labels.map(text => widthOf(text, 13, 650)))
  const zoom = [1.3 * unit, 1.15 * unit].find(larger => fits(rows, larger) && widest * larger <= side.width) ?? unit
  return wire(view, side.width, rows, { zoom, rows: heightOf(rows) })
}

/** @param {WireRow[]} rows */
const heightOf = rows => rows.reduce((sum, row) => sum + (row.action ? actionShare : 1), 0)

/**
 * abridged returns the newest rows that fit, and shows where others are left out. It keeps the first request that a fault has hit.
 * @param {WireRow[]} all
 * @param {(rows: WireRow[]) => boolean} fits
 */
function abridged(all, fits) {
  const gap = (/** @type {number} */ from, /** @type {number} */ to) =>
    to > from ? [{ key: `gap ${from}`, action: `⋮ ${to - from} not shown` }] : []
  const cause = all.findIndex(row => row.fault)
  const withCause = 4 // the newer rows that must fit as well
  for (const least of cause < 0 ? [0] : [withCause, 0]) {
    for (let first = Math.max(0, all.length - mostDrawn); first < all.length - least; first++) {
      const earlier = least > 0 && cause < first ? [...gap(0, cause), all[cause], ...gap(cause + 1, first)] : gap(0, first)
      const rows = [...earlier, ...all.slice(first)]
      if (fits(rows)) return rows
    }
  }
  return all.slice(-1)
}

/**
 * zoomFor returns the largest zoom at which the headings of some rows are whole.
 * @param {WireRow[]} rows
 * @param {number} width
 */
function zoomFor(rows, width) {
  const names = new Set(rows.flatMap(row => [row.client, row.node]).map(end => (typeof end === 'number' ? `broker ${end}` : end)))
  names.delete(undefined)
  return width / names.size / (8 + Math.max(...[...names].map(name => widthOf(name, 13, 650))))
}

/**
 * line draws a step.
 * @param {Step} step
 */
export function line({ kind, who, what, result }) {
  if (kind === 'scene') return h('h4', {}, what)
  if (result) return ledger(result)
  const partition = (demoOf(who) ? /-(\d+)$/ : /-\d+-(\d+)$/).exec(who ?? '') // a demo's own brokers have shorter topic names
  return [who && h('b', {}, partition ? `partition ${partition[1]}` : who, ' '), plain(what)]
}

/**
 * plain removes the obvious parts from a fault rule: its topic, and times=1.
 * @param {string} what
 */
const plain = what => what.replace(/ topic=oncelog-demo-\S+/, '').replace(/ times=1$/, '')

/**
 * ledger draws the counts of each record of a scene. If there are many rows, only those that went wrong are shown.
 * @param {Result} result
 */
function ledger(result) {
  const wrong = result.rows.filter(row => row.mark || row.fate)
  const all = [...wrong, ...result.rows.filter(row => !wrong.includes(row))]
  const rows = all.length > mostRows ? wrong.slice(0, mostWrong) : all
  const more = wrong.length - rows.length
  const head = ['Record', 'Sent', 'Acked', 'Stored', result.effect].map(name => name && h('th', { scope: 'col' }, name))
  const cells = (/** @type {Row} */ row) =>
    [row.record, row.sent, row.acked, row.stored, ...(result.effect ? [row.processed] : []), row.words].map(text => h('td', {}, text))
  return [
    rows.length > 0 &&
      h(
        'table',
        {},
        h('thead', {}, h('tr', {}, head, h('th', { scope: 'col' }, 'Result'))),
        h(
          'tbody',
          {},
          rows.map(row => h('tr', {}, cells(row))),
        ),
      ),
    more > 0 && h('p', { class: 'soft' }, `and ${more} more like these`),
    h('p', { class: moodOf(result), 'data-counted': `${result.lost} ${result.doubled}` }, h('b', {}, result.verdict)),
  ]
}

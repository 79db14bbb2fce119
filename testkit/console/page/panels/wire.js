// @ts-check
// The diagram of requests: time runs downward, each client and broker has a line, and requests and responses are arrows between them.
// The labels stand above their arrows, between the clients and the brokers. The arrow of a lost message breaks off.
import { h, s, widthOf } from '../dom.js'
import { bold, canvas, lineHeight, textSize, vertical } from '../drawing.js'
import { exchangesOf } from '../exchanges.js'
import { requestOf, responseOf } from '../labels.js'
import { rowsOf } from '../timeline.js'
import { as, clock, shortName } from '../words.js'

/** @import { View } from '../view.js' */
/** @import { Area } from '../drawing.js' */
/** @import { Event } from '../types.js' */

/** @typedef {string | number} End A client id, or the id of a broker. */

/**
 * @typedef {object} Row An exchange of exchanges.js, or an action of timeline.js.
 * @property {string} key
 * @property {End} [client] an action without one concerns everybody
 * @property {number} [node]
 * @property {string} [action]
 * @property {boolean} [crash]
 * @property {string} [at]
 * @property {string} [principal]
 * @property {number} [code]
 * @property {string} [fault]
 * @property {boolean} [held]
 * @property {boolean} [oneWay]
 * @property {boolean} [responded]
 * @property {boolean} [requestLost]
 * @property {boolean} [answerLost]
 */

/**
 * @typedef {object} Layout
 * @property {Map<End | undefined, { x: number, width: number }>} columns
 * @property {number} left the edge beyond which no label reaches
 * @property {number} right
 * @property {{ from: number, to: number }} middle the space between the last client and the first broker
 * @property {Area[]} labels those drawn so far, which the vertical lines avoid
 */

const exchangeHeight = 52
const actionHeight = 28
const headHeight = 22
const timeWidth = 92
const labelSize = 13
const widestMiddle = 480
const maxRows = 12
const lessonRows = 3

/**
 * rowsIn returns the number of requests that fit in a height, in units of the drawing.
 * @param {number} height
 */
export const rowsIn = height => Math.max(3, (height - headHeight - 4) / exchangeHeight)

/** @param {Row[]} rows */
const heightOf = rows => rows.reduce((sum, row) => sum + (row.action ? actionHeight : exchangeHeight), 0)

/**
 * newest returns the last rows that fit in a height.
 * @param {Row[]} rows
 * @param {number} height
 */
function newest(rows, height) {
  const last = rows.slice(-Math.ceil(height / actionHeight))
  while (heightOf(last) > height) last.shift()
  return last
}

/**
 * wire draws the newest exchanges. A scene or a lesson has only those that it is about, and what its clients do between them.
 * @param {View} view
 * @param {number} pixels the width
 * @param {Row[]} all
 * @param {{ rows?: number, zoom?: number }} options the number of requests, and the scale, at which labels are 13 pixels high if it is 1
 */
export function wire(view, pixels, all = view.exchanges(), { rows: most = view.scene ? lessonRows : maxRows, zoom = 1 } = {}) {
  const rows = newest(view.scene ? rowsOf(view.scene, all) : all, most * exchangeHeight)
  if (rows.length === 0) return h('p', { class: 'soft' }, 'No requests yet. Successful fetches are not shown.')
  const width = pixels / zoom
  const ends = endsOf(rows, all)
  const users = new Map(ends.map(end => [end, view.run ? '' : view.userOf(end)])) // a demo's clients are all one user
  const hasTimes = !view.scene && width >= 5 * timeWidth // a scene has steps instead
  const layout = layOut(users, hasTimes ? timeWidth : 2, width - 2)
  const height = heightOf(rows) + 4
  const last = rows.findLast(row => !row.action)
  const drawn = rows.map((row, i) => {
    const y = heightOf(rows.slice(0, i))
    return row.action ? action(layout, row, y) : exchange(view, layout, row, y, row === last)
  })
  const lines = ends.map(end => s('path', { class: 'lifeline', d: vertical(xOf(layout, end), 0, height, layout.labels) }))
  const headings = ends.map(end => heading(layout, end, users.get(end)))
  const top = headHeight + ([...users.values()].some(Boolean) ? lineHeight : 0)
  return [
    canvas({ width, height: top, zoom, label: 'clients and brokers', kind: 'headings' }, headings), // apart, so that they stay in sight
    canvas({ width, height, zoom, label: 'requests and responses, newest last' }, s('g', {}, lines), drawn),
  ]
}

/**
 * endsOf returns the clients of the rows in the order of their first requests among all, and then the brokers.
 * @param {Row[]} rows
 * @param {Row[]} all
 * @returns {End[]}
 */
function endsOf(rows, all) {
  const here = new Set(rows.flatMap(row => [row.client ?? [], row.node ?? []].flat()))
  const clients = new Set([...all, ...rows].flatMap(row => (typeof row.client === 'string' && here.has(row.client) ? [row.client] : [])))
  return [...clients, ...[...here].filter(end => typeof end === 'number').sort((a, b) => a - b)]
}

/**
 * layOut gives each end a column as wide as its heading, and the remaining width to the labels in the middle.
 * @param {Map<End, string>} users of each end
 * @param {number} left
 * @param {number} right
 * @returns {Layout}
 */
function layOut(users, left, right) {
  const share = (right - left) / users.size
  const widths = [...users].map(([end, user]) => {
    const widest = Math.max(widthOf(headingOf(end), labelSize, bold), widthOf(user, textSize))
    return Math.min(share, 180, Math.max(64, widest + 14))
  })
  const clients = [...users.keys()].filter(end => typeof end === 'string').length
  const free = right - left - widths.reduce((sum, width) => sum + width, 0)
  const spare = Math.min(widestMiddle, free)
  const columns = new Map()
  let x = left + (free - spare) / 2
  for (const [i, end] of [...users.keys()].entries()) {
    if (i === clients) x += spare
    columns.set(end, { x: x + widths[i] / 2, width: widths[i] })
    x += widths[i]
  }
  const xs = [...columns.values()].map(column => column.x)
  return { columns, left, right, middle: { from: xs[clients - 1] ?? left, to: xs[clients] ?? right }, labels: [] }
}

/**
 * headingOf returns the heading of a line. The client id of oncelog's commands alone would look like the name of the broker.
 * @param {End} end
 */
const headingOf = end => (typeof end === 'number' ? `broker ${end}` : end === 'oncelog' ? 'oncelog CLI' : end)

/**
 * @param {Layout} layout
 * @param {End | undefined} end
 */
const xOf = (layout, end) => layout.columns.get(end)?.x ?? (layout.left + layout.right) / 2

/**
 * @param {Layout} layout
 * @param {End} end
 * @param {string} user
 */
function heading(layout, end, user) {
  const x = xOf(layout, end)
  const space = (layout.columns.get(end)?.width ?? 0) - 6
  const isTight = typeof end === 'number' && widthOf(headingOf(end), labelSize, bold) > space
  return s(
    'g',
    { class: 'life', 'data-key': `life ${end}` },
    s('text', { class: 'name', x, y: 15 }, isTight ? `br. ${end}` : fitted(headingOf(end), space, bold)),
    user && s('text', { class: 'user', x, y: 15 + lineHeight }, fitted(user, space, 400, textSize)),
  )
}

/**
 * fitted shortens a text in its middle until it fits a width.
 * @param {string} whole
 * @param {number} width
 * @param {number} weight
 */
function fitted(whole, width, weight, size = labelSize) {
  let text = whole
  for (let most = Math.min(whole.length - 1, Math.floor(width / 3)); most >= 4 && widthOf(text, size, weight) > width; most--) {
    text = shortName(whole, most)
  }
  return text
}

/**
 * label draws a text as near to x as the edges allow, and reserves its place. It may be longer than its arrow, to keep its numbers.
 * @param {Layout} layout
 * @param {string} whole
 * @param {number} near
 * @param {number} y
 */
function label({ left, right, labels }, whole, near, y, weight = 400) {
  const text = fitted(whole, right - left, weight)
  const half = widthOf(text, labelSize, weight) / 2
  const x = Math.max(left + half, Math.min(near, right - half))
  labels.push({ left: x - half - 3, right: x + half + 3, top: y - labelSize, bottom: y + 5 })
  return s('text', { x, y }, text)
}

/**
 * action draws a crash, or the processing of a record, on its client's line.
 * @param {Layout} layout
 * @param {Row} row
 * @param {number} y
 */
function action(layout, { key, client, crash, action = '' }, y) {
  return s('g', { class: crash ? 'action crashed' : 'action', 'data-key': key }, label(layout, action, xOf(layout, client), y + 19, bold))
}

/**
 * exchange draws a request and its response as one button. The Tab key reaches only the last one; the arrow keys move on from there.
 * @param {View} view
 * @param {Layout} layout
 * @param {Row} e
 * @param {number} y
 * @param {boolean} last
 */
function exchange(view, layout, e, y, last) {
  const request = requestOf(view, e)
  const [client, broker] = [xOf(layout, e.client), xOf(layout, e.node)]
  const arrived = !e.requestLost && !e.held
  const item = `exchange ${e.key}`
  const attributes = {
    class: ['exchange', e.code && 'failed', e.fault && 'faulty', e.held && 'held'].filter(Boolean).join(' '),
    'data-key': e.key,
    'data-lost': e.requestLost ? 'request' : e.answerLost ? 'answer' : null,
    ...{ role: 'button', tabindex: last ? 0 : -1, 'aria-pressed': String(view.chosen === item), 'data-do': 'choose', 'data-arg': item },
  }
  const fate = (/** @type {boolean | undefined} */ lost) => (lost ? 'lost' : 'arrived')
  return s(
    'g',
    attributes,
    s('title', {}, `${e.client}${as(e.principal)} to broker ${e.node}: ${request}. ${fateOf(e)}`),
    s('rect', { class: 'row', x: 0, y, width: layout.right + 2, height: exchangeHeight, rx: 4 }),
    layout.left >= timeWidth && s('text', { class: 'soft time', x: 4, y: y + 28 }, clock(e.at)),
    arrow(layout, request, { from: client, to: broker, y: y + 24, fate: e.held ? 'held' : fate(e.requestLost) }),
    arrived && e.responded && arrow(layout, responseOf(e), { from: broker, to: client, y: y + 47, fate: fate(e.answerLost) }),
    arrived && e.oneWay && s('g', { class: 'whole response' }, label(layout, fateOf(e), (client + broker) / 2, y + 41)),
  )
}

/**
 * fateOf describes what became of a request.
 * @param {Row} e
 */
function fateOf(e) {
  if (e.held) return 'The request waits'
  if (e.requestLost) return 'The request was lost'
  if (e.oneWay) return `${e.code ? 'Rejected, but no' : 'No'} response (acks=0)`
  if (!e.responded) return 'No response so far'
  return `${e.answerLost ? 'The response was lost' : 'Response'}: ${responseOf(e)}`
}

/** The styles of an arrow by the fate of its message: how far before its goal it ends, and the path of its end at x and y. */
const styles = {
  arrived: { class: 'whole', suffix: '', short: 2, end: (/** @type {number} */ way) => `m${-8 * way} -3.5l${8 * way} 3.5l${-8 * way} 3.5` },
  lost: { class: 'broken', suffix: ' (lost)', short: 28, end: () => 'm-4 -4l8 8m0 -8l-8 8' },
  held: { class: 'waiting', suffix: ' waits here', short: 28, end: () => 'm3 -4v8m5 -8v8' },
}

/**
 * @param {Layout} layout
 * @param {string} name
 * @param {{ from: number, to: number, y: number, fate: keyof typeof styles }} message
 */
function arrow(layout, name, { from, to, y, fate }) {
  const style = styles[fate]
  const text = name + style.suffix
  const way = Math.sign(to - from)
  const end = to - way * Math.min(style.short, Math.abs(to - from) / 2)
  const { middle } = layout
  const fitsMiddle = widthOf(text, labelSize) + 8 <= middle.to - middle.from
  return s(
    'g',
    { class: `${style.class} ${way > 0 ? 'request' : 'response'}` },
    s('line', { x1: from + way * 2, x2: end, y1: y, y2: y }),
    s('path', { class: 'end', d: `M${end} ${y}${style.end(way)}` }),
    label(layout, text, fitsMiddle ? (middle.from + middle.to) / 2 : (from + to) / 2, y - 7),
  )
}

/**
 * held lists the requests that are held until the user releases them, whichever topic is chosen. A rule releases its oldest one.
 * @param {View} view
 * @param {{ id: string, rule: string }[]} rules those of the page; a demo has its own
 */
export function held(view, rules) {
  /** @type {(Row & { events: Event[] })[]} */
  const all = exchangesOf(view.events)
  const ruleOf = (/** @type {{ events: Event[] }} */ x) => x.events.find(e => e.state === 'hold')?.rule
  const waiting = all.filter(x => x.held && ruleOf(x))
  return waiting.map(x => {
    const where = ` from ${x.client} waits on its way to broker ${x.node}. The broker has not seen it. `
    const next = h('button', { type: 'button', 'data-do': 'next', 'data-arg': ruleOf(x) }, 'Next')
    const isOwn = rules.some(r => r.id === ruleOf(x) && r.rule.startsWith('hold '))
    const isNext = isOwn && x === waiting.find(other => ruleOf(other) === ruleOf(x))
    return h('p', { 'data-key': x.key }, h('b', {}, requestOf(view, x)), where, isNext && [next, ' lets it go on.'])
  })
}

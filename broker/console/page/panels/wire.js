// The wire timeline: time runs downward, each client and node has a line, and requests and responses are arrows between them. The arrow
// of a lost message breaks off.
import { demoOf } from '../demotopics.js'
import { h, s, widthOf } from '../dom.js'
import { requestOf, responseOf } from '../labels.js'
import { lookOfClient } from '../producers.js'
import { rowsOf } from '../timeline.js'
import { as, clock, short, shortName } from '../words.js'

const row = 42, actionRow = 26, headHeight = 30, userHeight = 14, timeWidth = 92
const maxRows = 14, lessonRows = 3

// rowsIn returns the number of requests that fit in a height.
export const rowsIn = height => Math.max(5, (height - headHeight - 8) / row)

const heightOf = rows => rows.reduce((sum, e) => sum + (e.action ? actionRow : row), 0)

// newest returns the last rows that fit in a height.
function newest(rows, height) {
  const last = rows.slice(-Math.ceil(height / actionRow))
  while (heightOf(last) > height) last.shift()
  return last
}

// wire draws the newest exchanges. A scene or a lesson has only those that it is about, and what its clients do between them.
export function wire(view, full, all = view.exchanges(), { rows = view.scene ? lessonRows : maxRows, zoom = 1 } = {}) {
  const exchanges = newest(view.scene ? rowsOf(view.scene, all) : all, rows * row), width = full / zoom
  if (exchanges.length === 0) return h('p', { class: 'soft' }, 'No requests yet. Successful fetches are not shown.')
  const clients = [...new Set([...all, ...exchanges].map(x => x.client))].filter(client => exchanges.some(x => x.client === client))
  const ends = [...clients, ...[...new Set(exchanges.flatMap(x => x.node ?? []))].sort((a, b) => a - b)]
  const times = view.scene ? 8 : timeWidth // a demo shows its steps instead of times
  const column = (width - times) / ends.length
  const x = end => times + column * (ends.indexOf(end) + 0.5)
  const users = new Map(view.run ? [] : ends.map(end => [end, view.userOf(end)])) // a demo's clients are all one user
  const head = headHeight + ([...users.values()].some(Boolean) ? userHeight : 0)
  const y = i => head + heightOf(exchanges.slice(0, i)), height = y(exchanges.length) + 6
  return s('svg', { width: full, height: height * zoom, viewBox: `0 0 ${width} ${height}`, role: 'group', 'aria-label': 'requests and responses, newest last' },
    ends.map(end => s('g', { class: 'life', 'data-key': `life ${end}` },
      s('line', { x1: x(end), x2: x(end), y1: head - 8, y2: height }),
      view.run && typeof end === 'string' && s('rect', { class: `underline ${lookOfClient(end, runOf(view))}`, x: x(end) - 24, width: 48, y: 18, height: 4, rx: 2 }),
      s('text', { class: 'name', x: x(end), y: 14 },
        typeof end !== 'number' ? shortName(labelOf(end), column / 8.8) : column < 70 ? `br. ${end}` : `broker ${end}`),
      users.get(end) && s('text', { class: 'user', x: x(end), y: 14 + userHeight }, short(users.get(end), column / 7)))),
    exchanges.map((e, i) => e.action ? action(e, x(e.client), y(i), width)
      : exchange(view, e, x(e.client), x(e.node), y(i), e === exchanges.findLast(one => !one.action), width)))
}

// labelOf returns the heading of a client's line. The client id of oncelog's commands alone would look like the name of the broker.
const labelOf = client => client === 'oncelog' ? 'oncelog CLI' : client

// action draws a crash, or the processing of a record, on its client's line.
const action = (e, x, y, width) => s('g', { class: e.crash ? 'action crashed' : 'action', 'data-key': e.key },
  caption(x, y + 17, e.action, [2, width - 2]))

const runOf = view => demoOf(view.run.scenes[0]?.topic)?.run

// held lists the requests that are held until the user releases them.
export function held(view) {
  const waiting = view.exchanges().filter(x => x.held && x.events.some(e => e.state === 'hold'))
  return waiting.map(x => h('p', { 'data-key': x.key }, h('b', {}, requestOf(view, x)), ` from ${x.client} waits on its way to broker ${x.node}. The broker has not seen it. `, h('b', {}, 'Next'), ' lets it go on.'))
}

function exchange(view, e, from, to, y, last, width) {
  const asks = requestOf(view, e), label = `${e.client}${as(e.principal)} to broker ${e.node}: ${asks}. ${fateOf(e)}`
  const span = [view.scene ? 2 : timeWidth, width - 2], arrived = !e.requestLost && !e.held
  return s('g', {
    class: `exchange${e.code ? ' failed' : ''}${e.fault ? ' faulty' : ''}${e.held ? ' held' : ''}`, 'data-key': e.key, 'data-lost': e.requestLost ? 'request' : e.answerLost ? 'answer' : null,
    role: 'button', tabindex: last ? 0 : -1, 'aria-pressed': String(view.chosen === `exchange ${e.key}`), 'data-do': 'choose', 'data-arg': `exchange ${e.key}`,
  },
    s('title', {}, label),
    s('rect', { class: 'row', x: 0, y, width, height: row, rx: 4 }),
    !view.scene && s('text', { class: 'soft time', x: 6, y: y + 18 }, clock(e.at)),
    e.held ? waits(from, to, y + 18, asks, span) : arrow(from, to, y + 18, asks, e.requestLost, span),
    arrived && e.responded && arrow(to, from, y + 37, responseOf(e), e.answerLost, span),
    arrived && e.oneWay && s('g', { class: 'whole' }, caption((from + to) / 2, y + 34, fateOf(e), span)))
}

// fateOf describes what became of a request.
function fateOf(e) {
  if (e.held) return 'The request waits'
  if (e.requestLost) return 'The request was lost'
  if (e.oneWay) return `${e.code ? 'Rejected, but no' : 'No'} response (acks=0)`
  if (!e.responded) return 'No response so far'
  return `${e.answerLost ? 'The response was lost' : 'Response'}: ${responseOf(e)}`
}

// caption draws a text as near to x as the span allows. It may be longer than its arrow, so that its numbers are not cut off.
function caption(x, y, whole, [left, right]) {
  const excess = widthOf(whole, 12, 650) / (right - left), text = excess > 1 ? shortName(whole, whole.length / excess) : whole
  const half = widthOf(text, 12, 650) / 2
  return s('text', { x: Math.max(left + half, Math.min(x, right - half)), y }, text)
}

// waits draws a request that is held in transit.
function waits(from, to, y, text, span) {
  const half = (from + to) / 2
  return s('g', { class: 'whole' },
    s('line', { x1: from + Math.sign(to - from) * 3, x2: half, y1: y, y2: y }),
    s('path', { class: 'pause', d: `M${half + 4} ${y - 6}v12m6 -12v12` }),
    caption(half, y + 18, `${text} waits here`, span))
}

function arrow(from, to, y, text, lost, span) {
  const way = Math.sign(to - from)
  const end = lost ? from + (to - from) * 0.8 : to - way * 3
  return s('g', { class: lost ? 'broken' : 'whole' },
    s('line', { x1: from + way * 3, x2: end, y1: y, y2: y, 'marker-end': lost ? null : 'url(#head)' }),
    lost && s('path', { class: 'cross', d: `M${end - 4} ${y - 4}l8 8m0 -8l-8 8` }),
    caption((from + end) / 2, y - 4, lost ? `${text} (lost)` : text, span))
}

// The wire timeline: time runs downward, each client and node has a line, and requests and responses are arrows between them. The arrow
// of a lost message breaks off.
import { demoOf } from '../demotopics.js'
import { h, s } from '../dom.js'
import { lookOfClient } from '../producers.js'
import { apiName, as, clock, errorName, nameOf, partitionName, range, short, shortName } from '../words.js'

const row = 42, headHeight = 30, userHeight = 14, timeWidth = 92

// rowsIn returns the number of requests that fit in a height.
export const rowsIn = height => Math.max(5, Math.floor((height - headHeight - 8) / row))
const maxRows = 14

export function wire(view, full, all = view.exchanges(), { rows = maxRows, zoom = 1 } = {}) {
  const exchanges = all.slice(-rows), width = full / zoom
  if (exchanges.length === 0) return h('p', { class: 'soft' }, 'No requests yet. Successful fetches are not shown.')
  const ends = [...new Set(exchanges.map(x => x.client)), ...[...new Set(exchanges.map(x => x.node))].sort((a, b) => a - b)]
  const times = view.run ? 8 : timeWidth // a demo shows its steps instead of times
  const column = (width - times) / ends.length
  const x = end => times + column * (ends.indexOf(end) + 0.5)
  const users = new Map(view.run ? [] : ends.map(end => [end, view.userOf(end)])) // a demo's clients are all one user
  const head = headHeight + ([...users.values()].some(Boolean) ? userHeight : 0)
  const height = head + exchanges.length * row + 6
  return s('svg', { width: full, height: height * zoom, viewBox: `0 0 ${width} ${height}`, role: 'group', 'aria-label': 'requests and answers, newest last' },
    ends.map(end => s('g', { class: 'life', 'data-key': `life ${end}` },
      s('line', { x1: x(end), x2: x(end), y1: head - 8, y2: height }),
      view.run && typeof end === 'string' && s('rect', { class: `underline ${lookOfClient(end, runOf(view))}`, x: x(end) - 24, width: 48, y: 18, height: 4, rx: 2 }),
      s('text', { class: 'name', x: x(end), y: 14 },
        typeof end !== 'number' ? shortName(end, column / 8.8) : column < 70 ? `br. ${end}` : `broker ${end}`),
      users.get(end) && s('text', { class: 'user', x: x(end), y: 14 + userHeight }, short(users.get(end), column / 7)))),
    exchanges.map((e, i) => exchange(view, e, x(e.client), x(e.node), head + i * row, i === exchanges.length - 1, width)))
}

const runOf = view => demoOf(view.run.scenes[0]?.topic)?.run

// subject returns what a request is about: the name of its records, or else its transaction or group.
function subject(view, e) {
  if (e.batch) {
    const name = recordOf(view, e), where = view.run ? '' : ` ${partitionName(e.batch)}`
    return name ? `${where} ${name}` : `${where}${e.batch.pid >= 0 ? ` seq ${range(e.batch.seq, e.batch.last_seq)}` : ''}`
  }
  const named = e.events.find(x => x.txid || x.group)
  return named && !view.run ? ` ${named.txid || named.group}` : ''
}

// recordOf returns the name of a request's batch. If the batch never reached a log, the name comes from the demo that sent it.
function recordOf(view, e) {
  const batch = view.partitions().find(p => p.topic === e.batch.topic && p.partition === e.batch.partition)?.batches.find(b => b.base === e.batch.offset)
  return batch?.records ? nameOf(batch) : view.run?.sentBy(e.client, e.at) ?? ''
}

// held lists the requests that are held until the user releases them.
export function held(view) {
  const waiting = view.exchanges().filter(x => x.held && x.events.some(e => e.state === 'hold'))
  return waiting.map(x => h('p', { 'data-key': x.key }, h('b', {}, `${apiName(x.api)}${subject(view, x)}`), ` from ${x.client} waits on its way to broker ${x.node}. The broker has not seen it. `, h('b', {}, 'Next'), ' lets it go on.'))
}

function exchange(view, e, from, to, y, last, width) {
  const asks = `${apiName(e.api)}${subject(view, e)}`
  const answers = e.code ? errorName(e.code) : e.batch?.offset >= 0 ? `${e.batch.kind === 'duplicate' ? 'already stored, ' : 'ok, '}offset ${range(e.batch.offset, e.batch.last_offset)}` : 'ok'
  const label = `${e.client}${as(e.principal)} to broker ${e.node}: ${asks}. ${e.held ? 'The request waits' : e.requestLost ? 'The request was lost' : e.answerLost ? `The answer was lost: ${answers}` : `Answer: ${answers}`}`
  return s('g', {
    class: `exchange${e.code ? ' failed' : ''}${e.fault ? ' faulty' : ''}${e.held ? ' held' : ''}`, 'data-key': e.key, 'data-lost': e.requestLost ? 'request' : e.answerLost ? 'answer' : null,
    role: 'button', tabindex: last ? 0 : -1, 'aria-pressed': String(view.chosen === `exchange ${e.key}`), 'data-do': 'choose', 'data-arg': `exchange ${e.key}`,
  },
    s('title', {}, label),
    s('rect', { class: 'row', x: 0, y, width, height: row, rx: 4 }),
    !view.run && s('text', { class: 'soft time', x: 6, y: y + 18 }, clock(e.at)),
    e.held ? waits(from, to, y + 18, asks) : arrow(from, to, y + 18, asks, e.requestLost),
    !e.requestLost && !e.held && arrow(to, from, y + 37, answers, e.answerLost))
}

// waits draws a request that is held in transit.
function waits(from, to, y, text) {
  const half = (from + to) / 2
  return s('g', { class: 'whole' },
    s('line', { x1: from + Math.sign(to - from) * 3, x2: half, y1: y, y2: y }),
    s('path', { class: 'pause', d: `M${half + 4} ${y - 6}v12m6 -12v12` }),
    s('text', { x: half, y: y + 18 }, `${text} waits here`))
}

function arrow(from, to, y, text, lost) {
  const way = Math.sign(to - from)
  const end = lost ? from + (to - from) * 0.8 : to - way * 3
  const maxChars = Math.abs(end - from) / 6.8 // characters
  return s('g', { class: lost ? 'broken' : 'whole' },
    s('line', { x1: from + way * 3, x2: end, y1: y, y2: y, 'marker-end': lost ? null : 'url(#head)' }),
    lost && s('path', { class: 'cross', d: `M${end - 4} ${y - 4}l8 8m0 -8l-8 8` }),
    s('text', { x: (from + end) / 2, y: y - 3 }, short(lost && text.length + 7 <= maxChars ? `${text} (lost)` : text, maxChars)))
}

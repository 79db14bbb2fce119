// The history of the opened record: its copies, the groups of its topic, its writer, its transaction, and its key elsewhere.
import { h, make } from '../dom.js'
import { listen } from '../server.js'
import { inLocalTime } from '../times.js'
import { href, place, recordName } from './address.js'
import { counted, draw, number, poll, problem, query } from './glance.js'
import { onOverview } from './nav.js'
import { advice, describeReaders, readerPoints } from './readers.js'
import { marks } from './rows.js'
import { keyText } from './readable.js'
import { dayOf, timeOf } from './text.js'

const quietInterval = 10_000 // ms between requests while the overview is unchanged; also the minimum between searches for copies
const restFactor = 20 // the search for a key is repeated only after so many times its duration
const maxSameKey = 30
const maxKey = 1000 // characters that fit into an address

// showHistory draws the history of a record from /api/record into element, and its main points into brief, which lies above
// a value that may be long. It returns a function that stops it. The server finds a history by offset, and a topic can be created
// again, so each response is shown only after confirm has resolved to true: the record is still stored there.
export function showHistory(element, record, brief, confirm) {
  const points = brief.appendChild(make(h('div', { class: 'points' })))
  const facts = element.appendChild(make(h('div', { class: 'history facts' })))
  const known = { gone: false, history: null, error: null, copies: null, overview: null, sameKey: { records: [] } }
  function redraw() {
    draw(facts, !known.gone && describe(record, known))
    draw(points, known.history && !known.error && mainPoints(known))
  }
  points.addEventListener('click', ({ target }) => {
    const heading = facts.querySelector(`[data-history=${target.closest('[data-to]')?.dataset.to}] h3`)
    heading?.scrollIntoView({ block: 'start' })
    heading?.focus()
  })
  const stops = [followHistory(record, known, redraw, confirm), findSameKey(record, known.sameKey, redraw)]
  addEventListener('hashchange', redraw)
  redraw()
  return () => {
    removeEventListener('hashchange', redraw)
    for (const stop of stops) stop()
    facts.remove()
    points.remove()
  }
}

// followHistory requests the history again when the topic or a group has changed. It searches for copies again only when the topic has.
function followHistory({ topic, partition, offset }, known, redraw, confirm) {
  const size = () => JSON.stringify(known.overview?.topics.find(t => t.name === topic))
  let compared = null, comparing = null, busy = false, seen = null, generation = 0
  const { now, stop } = poll(() => {
    const copies = !compared || Date.now() - compared.at >= quietInterval && (compared.size !== size() || Boolean(known.copies.stopped))
    comparing = copies && { size: size(), at: Date.now() }
    busy = true
    return `api/history?${query({ topic, partition, offset, copies })}`
  }, async (response, error) => {
    let history = inLocalTime(response)
    const mine = ++generation, asked = comparing, gone = !await confirm()
    if (mine !== generation) return
    busy = false
    if (gone) compared = known.copies = history = null
    else if (asked && !error) [compared, known.copies] = [asked, history.copies]
    Object.assign(known, { gone, history, error })
    redraw()
  }, quietInterval)
  const stopOverview = onOverview(overview => {
    known.overview = overview
    const state = JSON.stringify([size(), overview?.groups])
    if (busy && seen) return
    if (seen && seen !== state) now()
    seen = state
    redraw()
  })
  return () => {
    generation++
    stop()
    stopOverview()
  }
}

// findSameKey searches all topics, and keeps the result in found. It searches again when the page has sent a record, and after a rest
// when the topics have changed.
function findSameKey({ key }, found, redraw) {
  if (!key) found.skipped = 'This record has no key.'
  else if (key.cut || key.text.length > maxKey) found.skipped = 'The key is too long to search for.'
  if (found.skipped) return () => {}
  let source = null, topics = null, rested = Infinity

  function search() {
    const records = [], began = Date.now()
    if (!source) found.records = records // only the first search shows its progress
    source?.close()
    rested = Infinity
    source = listen(`api/find?${query({ key: keyText(key), limit: maxSameKey })}`)
    function finish(end) {
      source.close()
      Object.assign(found, { records, end, failed: !end, at: began, outdated: found.changed > began })
      rested = Date.now() + Math.max(quietInterval, restFactor * (Date.now() - began))
      redraw()
    }
    source.onmessage = message => {
      const { record, end } = JSON.parse(message.data)
      if (record) records.push(record)
      if (end) finish(end)
      else redraw()
    }
    source.onerror = () => finish()
  }

  const stopOverview = onOverview(overview => {
    const now = overview && JSON.stringify(overview.topics.filter(t => !t.internal).map(t => [t.id, t.records]))
    if (topics && now !== topics) Object.assign(found, { changed: Date.now(), outdated: true })
    topics = now
    if (found.outdated && Date.now() >= rested) search()
    redraw()
  })
  addEventListener('recordsent', search)
  search()
  return () => {
    removeEventListener('recordsent', search)
    stopOverview()
    source.close()
  }
}

const section = (key, title, ...children) =>
  h('section', { 'data-key': key, 'data-history': key }, h('h3', { tabindex: -1 }, title), children)
const linkTo = (record, text) => h('a', { href: href({ ...place(), record }) }, text)

function describe(record, { history, error, copies, overview, sameKey }) {
  const repeated = copies?.count > 0
  return [
    problem(error && `The history could not be read: ${error}`, history),
    !history && !error && h('p', { class: 'soft' }, 'Looking up its history…'),
    history && [
      repeated && duplicates(record, copies),
      section('groups', 'Who has read it', describeReaders(history, overview)),
      !repeated && copies && duplicates(record, copies),
      writer(history.writer),
      transaction(history.transaction),
    ],
    section('key', 'The same key in all topics', sameKeys(record, sameKey)),
  ]
}

// transaction returns the section about the record's transaction. If readers wait for one, their section has that text.
function transaction({ state, held, text, do: remedy }) {
  const own = state === 'none' ? 'It is not part of a transaction. ' : held && `Its transaction is ${state}.`
  return section('transaction', 'Transaction', h('p', {}, own, !held && text), !held && advice(remedy))
}

function duplicates(record, copies) {
  const { count, others = [], complete } = copies
  const name = o => o.partition === record.partition ? `offset ${o.offset}` : `partition ${o.partition}, offset ${o.offset}`
  const links = others.map((o, i) => [i > 0 && ', ', linkTo({ topic: record.topic, ...o }, name(o))])
  const retry = copies.cause === 'retry', times = count === 1 ? 'twice' : `${number(count + 1)} times`
  const title = count === 0 ? 'Duplicates' : retry ? `Why it is here ${times}` : 'Equal records'
  const verdict = copies.role === 'copy' ? 'This is a duplicate.' : 'This is the first.'
  return section('copies', title,
    count > 0 && h('p', {}, retry && h('span', { class: 'note verdict-word' }, verdict),
      ' The same key and value are at ', links, count > others.length && ` and ${number(count - others.length)} more`, '.'),
    h('p', {}, count > 1 && `About ${name(others[0])}: `, copies.text), advice(copies.do),
    !complete && h('p', { class: 'soft' }, `${counted(copies.compared, 'record')} compared`,
      copies.stopped ? `; then ${copies.stopped}.` : ': those nearest to it in this partition.'))
}

function mainPoints({ history, copies }) {
  const point = (to, key, ...text) =>
    h('button', { type: 'button', class: 'plain', 'data-to': to, 'data-key': key, title: 'Show the details' }, text)
  const times = copies?.count === 1 ? 'twice' : `${number(copies?.count + 1)} times`
  return [
    copies?.count > 0 && point('copies', 'copies', h('b', { class: 'note' }, `This key and value are in the topic ${times}.`), ' ',
      h('u', {}, 'Why?')),
    readerPoints(history).map(({ key, text }) => point('groups', key, text)),
  ]
}

const writer = w => section('writer', 'Who wrote it',
  w.origin && h('p', {}, w.origin),
  w.unknown ? h('p', { class: 'soft' }, w.unknown)
    : h('p', {}, w.client ? ['Client ', h('b', {}, w.client)] : 'A client without a client id',
      w.user && [', logged in as ', h('b', {}, w.user)], `. Stored at ${dayOf(w.stored_ms)} ${timeOf(w.stored_ms)}.`),
  h('p', {}, w.producer_id < 0 ? 'No producer id: idempotence was off.' : [`Producer id ${w.producer_id}`,
    w.transactional_id && [', transactional id ', h('b', {}, w.transactional_id)], '.']))

// splitKey remarks on the topics in which records with one key are in several partitions. A count of partitions that has changed,
// or a producer that chooses partitions itself, has the same effect, so the advice has a condition.
function splitKey(records) {
  const elsewhere = r => records.some(other => other.topic === r.topic && other.partition !== r.partition)
  const topics = [...new Set(records.filter(elsewhere).map(r => r.topic))]
  return topics.length > 0 && h('p', { class: 'note split-key' },
    `This key is in several partitions of ${topics.join(' and ')}, so these records have no common order; `,
    'if only some of their producers use librdkafka, set ', h('code', {}, 'partitioner=murmur2_random'), ' in those.')
}

function sameKeys(record, { records, end, failed, skipped, outdated, at }) {
  if (skipped) return h('p', { class: 'soft' }, skipped)
  const own = recordName(record), others = records.filter(r => recordName(r) !== own)
  const sorted = [...others, record].sort((a, b) => a.timestamp - b.timestamp || a.offset - b.offset)
  const line = r => h('li', { 'data-key': recordName(r) },
    h('span', { class: 'mono soft' }, dayOf(r.timestamp) !== dayOf(record.timestamp) && `${dayOf(r.timestamp)} `, timeOf(r.timestamp)),
    r === record ? h('b', {}, 'this record') : linkTo(r, [r.topic, ` ${r.partition}@${r.offset}`]), marks(r))
  const extent = failed ? 'The search has failed, so this list may be incomplete.' : !end ? 'Searching…'
    : end.next ? `These are the newest ${number(others.length)} others.`
      : !end.complete ? `The search is incomplete. ${end.why ?? ''}`
        : !others.length && (outdated ? `No other record had this key at ${timeOf(at).slice(0, 8)}.` : 'No other record has this key.')
  return [
    others.length > 0 && h('ul', { class: 'same-key' }, sorted.map(line)),
    splitKey(sorted),
    extent && h('p', { class: 'soft' }, extent, end?.next && [' ', h('a', { href: href({ q: keyText(record.key) }) }, 'Search for all')]),
    end?.warnings?.map(text => h('p', { class: 'note' }, text)),
  ]
}

// The records behind the table: what /api/find has sent, which page of it is shown, and how the search ended.
import { stream } from '../server.js'
import { recordName, showsOldest } from './address.js'

const pageSize = 100
const maxRows = 3000 // in memory
const maxWarnings = 30

// A Run is one request to /api/find.
class Run {
  progress = null // the latest figures, until the end
  end = null
  error = '' // why the stream broke, before or after its end
  warnings = []
  failures = new Set() // temporary warnings that are not resolved yet
  open = true
  #abort = new AbortController()

  // on holds the callbacks record, live, marker, deleted, outdated, end and change. None is called after close.
  constructor(params, on) {
    const each = message => {
      if (!this.open) return
      const lasting = message.warning && !message.temporary ? [message.warning] : message.end?.warnings ?? []
      this.warnings = [...this.warnings, ...lasting].slice(-maxWarnings)
      if (message.record) on[message.live ? 'live' : 'record'](message.record)
      else if (message.end) on.end(this.end = message.end)
      else if (message.marker) on.marker(message.marker)
      else if (message.deleted) on.deleted(message.deleted)
      else if (message.outdated) on.outdated()
      else if (message.temporary) this.failures.add(message.warning)
      else if (message.resolved) this.failures.delete(message.resolved)
      else if (message.progress && !this.end) this.progress = message.progress
      on.change()
    }
    const ended = why => {
      if (this.open) this.error = why
      this.close()
      on.change()
    }
    stream('GET', `api/find?${params}`, each, this.#abort.signal).then(
      () => ended(this.end && !params.has('follow') ? '' : 'the server closed the connection'),
      error => ended(error instanceof TypeError ? 'the connection to the server failed' : error.message))
  }

  get running() { return this.open && !this.end }

  close() {
    this.open = false
    this.#abort.abort()
  }
}

// A Listing holds the records that one place selects, newest first.
export class Listing {
  rows = []
  from = 0 // the index of the first row of the page that is shown
  dropped = 0 // how many newer records are not in rows
  truncated = false // whether older rows were dropped, so that the cursor no longer continues the last row
  held = 0 // how many new records wait above the page
  outdated = false // whether the rows may differ from the log in unknown ways
  deleted = false // whether a topic was deleted, and no record has come since
  run = null // the latest request for older records
  follower = null // the request that reports new records, the ends of transactions, and deletions
  #earlier = [] // the ends of the requests before run
  #asleep = false
  #where
  #changed
  #holds

  // changed is called after each change. holds reports whether the rows on the screen must stay where they are.
  constructor(where, changed, holds) {
    this.#where = where
    this.#changed = changed
    this.#holds = holds
    this.jumped = where.offset !== null || where.time !== null || where.after !== ''
    this.run = this.follower = this.#request(this.#start(), this.rows)
  }

  get page() { return this.rows.slice(this.from, this.from + pageSize) }
  get complete() { return Boolean(this.run.end?.complete) }
  get following() { return Boolean(this.follower.open && this.follower.end) }

  get warnings() {
    return [...new Set([...[...this.#earlier, this.run, this.follower].flatMap(one => one.warnings), ...this.follower.failures])]
  }

  // searched is the number of records that all requests have read, and total how many there are at most.
  get searched() {
    return [...this.#earlier, this.run.end ?? this.run.progress].reduce((sum, figures) => sum + (figures?.records ?? 0), 0)
  }

  get total() { return (this.#earlier[0] ?? this.run.end ?? this.run.progress)?.total ?? 0 }

  get hasOlder() { return this.from + pageSize < this.rows.length || this.truncated || Boolean(this.run.end?.next) }

  // newerCursor selects the records after the first page of a jump. It is undefined if there were none.
  get newerCursor() { return (this.#earlier[0] ?? this.run.end)?.newer }

  // endsAtGap reports whether the rows that would follow this page were dropped.
  get endsAtGap() { return this.truncated && this.from + pageSize >= this.rows.length }

  // older shows the next page, and requests its records if they are missing.
  older() {
    if (this.run.running) return
    const full = this.from + pageSize <= this.rows.length
    if (full) this.from += pageSize
    this.held = 0
    if (this.from + pageSize > this.rows.length && this.run.end?.next && !this.truncated) this.#continueAt(this.run.end.next)
  }

  // searchOn continues a search that has reached a limit.
  searchOn() {
    this.from = Math.max(0, this.rows.length - pageSize)
    this.older()
  }

  newer() {
    this.from = Math.max(0, this.from - pageSize)
    this.held = 0
  }

  newest() { this.from = this.held = 0 }

  stop() { this.run.close() }

  close() {
    this.run.close()
    this.follower.close()
  }

  // sleep closes the stream of a hidden tab, since a browser has only six connections to a server. A running search closes it when it
  // ends.
  sleep() {
    if (!document.hidden || !this.following) return
    this.follower.close()
    this.#asleep = true
  }

  // wake resumes following. It repeats the first request, and compares its records with the rows.
  wake() {
    if (!this.#asleep) return
    const found = []
    this.#asleep = false
    this.follower = this.#request(this.#start(), found, () => this.#catchUp(found))
  }

  // catchUp adds the records that came while the tab was hidden. The rows are outdated if the first page cannot show
  // all that has changed: more than a page is new, rows are gone, or a row of an older page is still open.
  #catchUp(found) {
    const identity = record => `${recordName(record)} ${record.timestamp} ${record.digest}` // a topic may have been created again
    const known = new Set(this.rows.map(identity)), now = new Map(found.map(record => [identity(record), record]))
    const news = found.filter(record => !known.has(identity(record))), all = !this.follower.end.next
    const gone = row => !now.has(identity(row))
    const older = one => this.rows.some(row => row.topic === one.topic && row.partition === one.partition && row.offset > one.offset)
    const unsure = news.length === found.length || this.rows.some(row => row.state === 'open' && gone(row))
    this.outdated = news.some(older) || (all ? this.rows.some(gone) : unsure)
    if (this.outdated) return this.follower.close()
    for (const row of this.rows) row.state = now.get(identity(row))?.state ?? row.state
    for (const record of news.reverse()) this.#arrive(record)
  }

  #start() {
    const { offset, time, after } = this.#where
    if (after) return { follow: true, after }
    if (showsOldest(this.#where)) return { follow: true, oldest: true }
    return { follow: true, at_offset: offset, at_time: offset === null ? time : null }
  }

  #continueAt(cursor) {
    this.#earlier.push(this.run.end)
    this.run = this.#request({ cursor }, this.rows, () => {
      if (this.from >= this.rows.length) this.newer() // there was nothing older
      this.#trim()
    })
  }

  #request(more, into, ended) {
    const { topic, partition, q } = this.#where
    const params = Object.entries({ topic, partition, q, limit: pageSize, ...more })
    return new Run(new URLSearchParams(params.filter(([, value]) => value !== '' && value !== null)), {
      record: record => into.push(record),
      live: record => this.#arrive(record),
      marker: marker => this.#decide(marker),
      deleted: deleted => this.#remove(deleted),
      outdated: () => { this.outdated = true },
      end: () => {
        ended?.()
        this.sleep()
      },
      change: this.#changed,
    })
  }

  // decide sets the state of a transaction's open rows from its marker.
  #decide({ topic, partition, offset, producer_id: producer, state }) {
    const rows = this.rows.filter(row => row.state === 'open' && row.topic === topic && row.partition === partition)
    for (const row of rows) if (row.producer_id === producer && row.offset < offset) row.state = state
  }

  // remove drops the rows of a topic that was deleted, or those before an offset.
  #remove({ topic, partition, before }) {
    this.deleted ||= partition === undefined
    const stays = row => row.topic !== topic || partition !== undefined && (row.partition !== partition || row.offset >= before)
    const rest = this.rows.filter(stays), above = this.rows.slice(0, this.from).filter(stays).length
    if (rest.length === this.rows.length) return
    this.rows.splice(0, Infinity, ...rest)
    this.from = above < rest.length ? above : 0
    this.held = Math.min(this.held, this.from)
    this.outdated ||= rest.length < pageSize && this.hasOlder // the cursor may lead to nothing
  }

  #arrive(record) {
    this.deleted = false
    if (this.jumped) return
    if (this.dropped > 0) return this.dropped++
    if (this.rows.length > 0 && (this.from > 0 || this.#holds())) {
      if (this.from === this.held) this.held++
      this.from++
    }
    this.rows.unshift(record)
    this.#trim()
  }

  // trim drops the rows that are farthest from the page.
  #trim() {
    const over = this.rows.length - maxRows
    if (over <= 0) return
    if (this.from < maxRows / 2) {
      this.rows.length = maxRows
      this.truncated = true
      return
    }
    this.rows.splice(0, over)
    if (this.held > 0) this.held -= over
    this.from -= over
    this.dropped += over
  }
}

// repeats maps each row to the earliest row of its topic with the same key and value. Aborted records do not count:
// consumers with read_committed never get them. Neither do tombstones, which change nothing when repeated.
export function repeats(rows) {
  const counts = record => record.digest && record.value && record.state !== 'aborted'
  const earlier = (a, b) => a.partition === b.partition ? a.offset < b.offset : a.timestamp < b.timestamp
  const first = new Map(), keyOf = record => `${record.topic} ${record.digest}`
  const counted = rows.filter(counts)
  for (const record of counted) if (!first.has(keyOf(record)) || earlier(record, first.get(keyOf(record)))) first.set(keyOf(record), record)
  return new Map(counted.map(record => [record, first.get(keyOf(record))]).filter(([record, original]) => record !== original))
}

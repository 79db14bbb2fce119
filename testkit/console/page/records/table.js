// The table of records with its tools. It shows a topic, all topics, or the results of a search.
import { h, make, show } from '../dom.js'
import { go, parseRecord, place, showsOldest, showsRecords } from './address.js'
import { fixtureButton } from './changes.js'
import { Listing, repeats } from './listing.js'
import { onEnded, onOverview } from './nav.js'
import { rows } from './rows.js'
import { parseTime } from './text.js'
import { pager, result, tools } from './tools.js'

const drawEvery = 150 // milliseconds, while records stream in
const aiming = 1500 // milliseconds for which the rows stay in place after the mouse has moved over them
const tickEvery = 500 // milliseconds between checks whether the user is still busy with the rows

// showTable draws the records that the address selects into element. It returns a function that stops it.
export function showTable(element) {
  const table = new Table(element)
  return () => table.stop()
}

class Table {
  where = null
  listing = null
  topics = null // those of the latest overview that the table covers
  paused = false
  mistake = '' // in the field "Go to"
  #element
  #parts
  #aimed = -Infinity // when the mouse last moved over the rows
  #timer = 0
  #toOldest = false // whether to scroll to the last row when the rows are complete
  #stopped = new AbortController()

  constructor(element) {
    const on = (target, type, listener) => target.addEventListener(type, listener, { signal: this.#stopped.signal })
    this.#element = element
    this.#parts = Object.fromEntries(['result', 'tools', 'listed', 'below', 'pager'].map(id => [id, make(h('div', { id }))]))
    element.append(...Object.values(this.#parts))
    this.#parts.below.append(this.#parts.pager, fixtureButton(() => this.listing))
    this.#follow()
    on(window, 'hashchange', () => this.#follow())
    on(window, 'search-again', () => this.#restart())
    on(document, 'visibilitychange', () => document.hidden ? this.listing.sleep() : this.listing.wake())
    on(this.#parts.listed, 'click', click => this.#clickRow(click))
    on(this.#parts.listed, 'keydown', key => this.#moveAlongRows(key))
    on(this.#parts.listed, 'mousemove', () => { this.#aimed = performance.now() })
    on(this.#parts.listed, 'mouseleave', () => { this.#aimed = -Infinity })
    on(element, 'click', click => this.#press(click.target.closest('[data-table]:not([aria-disabled])')))
    on(this.#parts.tools, 'submit', event => this.#jump(event))
    on(this.#parts.tools, 'change', ({ target }) => target.id === 'partition' && this.#filter(target.value))
    const stopOverview = onOverview((overview, error) => error || this.#learn(overview.topics))
    const stopEnded = onEnded(names => this.#forget(names))
    const clock = setInterval(() => this.#tick(), tickEvery)
    this.#stopped.signal.onabort = () => {
      stopOverview()
      stopEnded()
      clearInterval(clock)
    }
  }

  stop() {
    this.#stopped.abort()
    this.listing.close()
    clearTimeout(this.#timer)
  }

  // gone reports whether the topic was deleted, and not created again.
  get gone() { return Boolean(this.where.topic) && this.listing.deleted && !this.topics?.has(this.where.topic) }

  // follow starts again if the address selects other records. Opening a record only redraws.
  #follow() {
    const before = this.where, where = place()
    if (!showsRecords()) return
    this.where = where
    if (!before || ['topic', 'partition', 'q', 'offset', 'time', 'after'].some(name => before[name] !== where[name])) this.#restart()
    else this.#draw()
  }

  #restart() {
    this.listing?.close()
    this.listing = new Listing(this.where, () => this.#drawSoon(), () => this.#holds())
    this.#toOldest = showsOldest(this.where) || this.where.after !== ''
    this.paused = false
    this.mistake = ''
    this.#draw()
  }

  // holds reports whether the user is busy with the rows, so that new records must not move them.
  #holds() {
    const scrolled = this.#parts.tools.getBoundingClientRect().bottom > this.#parts.listed.getBoundingClientRect().top + 1
    return this.paused || this.where.record !== null || scrolled || performance.now() - this.#aimed < aiming ||
      this.#parts.listed.querySelector(':focus-visible') !== null || this.#parts.listed.contains(selectedNode())
  }

  // tick applies the updates that were held back while the user was busy.
  #tick() {
    const { listing } = this
    if (document.hidden || listing.rows.length > 0 && this.#holds()) return
    if (listing.outdated && listing.from === listing.held) this.#restart()
    else if (listing.held > 0 && listing.held === listing.from) this.#act('newest')
  }

  // learn stores the topics of an overview. Since the server responds again, a failed table without a search or a jump is reloaded.
  #learn(all) {
    const { topic, partition, q } = this.where, { listing } = this
    this.topics = new Map(all.filter(t => topic ? t.name === topic : !t.internal).map(t => [t.name, t]))
    const exists = !topic || (this.topics.get(topic)?.partitions ?? 0) > (partition ?? 0)
    if (listing.follower.error && exists && !q && !listing.jumped) listing.outdated = true
    this.#drawSoon()
  }

  // forget reloads rows of deleted topics. A listing that follows the logs removes them itself.
  #forget(topics) {
    if (!this.listing.following && this.listing.rows.some(row => topics.includes(row.topic))) this.#restart()
  }

  #filter(partition) { go({ ...this.where, partition, offset: null, after: '', record: null }) }

  // goTo lets the table begin at an offset, at a time or after a cursor; without one, at the newest record.
  #goTo(start) { go({ ...this.where, offset: null, time: null, after: '', ...start }) }

  // press runs the action of a button. If that removes the button, the keyboard continues at the tools.
  #press(button) {
    if (!button) return
    this.#act(button.dataset.table)
    if (!button.isConnected) this.#parts.tools.querySelector('form button').focus({ preventScroll: true })
  }

  #act(action) {
    const { listing } = this
    const actions = {
      stop: () => listing.stop(),
      again: () => this.#restart(),
      pause: () => { this.paused = !this.paused },
      on: () => listing.searchOn(),
      older: () => listing.endsAtGap ? this.#goTo({ time: listing.rows.at(-1).timestamp }) : listing.older(),
      oldest: () => this.#goTo({ time: 0 }),
      newer: () => {
        if (listing.from > 0) listing.newer()
        else if (listing.newerCursor && listing.dropped === 0) this.#goTo({ after: listing.newerCursor })
        else actions.newest()
      },
      newest: () => {
        if (listing.jumped) this.#goTo({})
        else if (listing.dropped > 0 || listing.outdated) this.#restart()
        else listing.newest()
      },
    }
    actions[action]()
    this.#draw()
    if (action !== 'pause' && action !== 'stop') this.#element.closest('#middle').scrollTop = 0
  }

  #jump(event) {
    event.preventDefault()
    const text = event.target.elements.to.value.trim(), { where } = this
    const partition = where.partition ?? (this.topics?.get(where.topic)?.partitions === 1 ? 0 : null)
    const [, named = partition, offset] = /^(?:(\d{1,9}) ?@ ?)?(\d{1,15})$/.exec(text) ?? [], time = parseTime(text, Date.now())
    const oldest = /^(start|oldest|earliest|beginning)$/i.test(text), newest = /^(end|newest|latest|now|)$/i.test(text)
    this.mistake = ''
    if (oldest && where.q) this.mistake = 'A search runs from the newest record to the oldest. Clear it to go to the oldest records.'
    else if (oldest) this.#act('oldest')
    else if (offset && where.topic && named !== null) this.#goTo({ partition: named, offset })
    else if (offset && where.topic) this.mistake = `Choose a partition, or type it before the offset: 0@${offset}`
    else if (offset) this.mistake = 'An offset needs a topic. Choose one first.'
    else if (time !== null || newest) this.#goTo({ time })
    else this.mistake = 'Type a time such as 14:30, 2026-05-17 14:30 or 2h ago, an offset, or oldest.'
    this.#draw()
  }

  // clickRow makes the whole row a link, unless the user is selecting text in it.
  #clickRow({ target }) {
    const link = target.closest('tbody tr')?.querySelector('a')
    if (!link || target.closest('a') || selectedNode()) return
    link.focus({ preventScroll: true, focusVisible: false })
    link.click()
  }

  // moveAlongRows moves the focus with the arrow keys. An opened record follows it.
  #moveAlongRows(key) {
    const row = key.target.closest('tbody tr'), all = row?.parentElement
    const next = row && { ArrowDown: row.nextSibling, ArrowUp: row.previousSibling, Home: all.firstChild, End: all.lastChild }[key.key]
    if (!next || key.altKey) return
    key.preventDefault()
    next.querySelector('a').focus()
    if (this.where.record) go({ ...this.where, record: parseRecord(next.dataset.key) }, { replace: true })
  }

  #drawSoon() {
    if (!this.#stopped.signal.aborted) this.#timer ||= setTimeout(() => this.#draw(), this.#parts.listed.firstChild ? drawEvery : 10)
  }

  #draw() {
    const { listing, where } = this, parts = this.#parts, twins = repeats(listing.rows), { page } = listing
    clearTimeout(this.#timer)
    this.#timer = 0
    show(parts.result, result(this, twins))
    show(parts.tools, tools(this))
    show(parts.listed, page.length > 0 && rows(page, where, twins))
    show(parts.pager, pager(this))
    if (this.#toOldest && listing.run.end) {
      this.#toOldest = false
      const middle = this.#element.closest('#middle')
      middle.scrollTop = middle.scrollHeight
    }
    const choice = parts.tools.querySelector('#partition')
    if (choice && choice !== document.activeElement) choice.value = where.partition ?? ''
  }
}

const selectedNode = () => getSelection().isCollapsed ? null : getSelection().anchorNode

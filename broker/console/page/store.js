// What the page knows: the cluster as it is, and enough of the past to go back.
import { apply, complete } from './apply.js'
import { meet } from './producers.js'
import { isInternal } from './words.js'

const maxEvents = 6000
const maxSnapshots = 40
const restFactor = 5 // of five parts of the time, one is for drawing
const leastRest = 200 // milliseconds from one drawing to the next: nobody reads faster
const mostRest = 2000 // likewise, while news come without a pause: each drawing leaves garbage, for which the browser takes memory
const pause = 1000 // milliseconds

const nothing = { event: 0, at: '', software: '', nodes: [], topics: [], transactions: [], groups: [] }

// A Store holds the newest State (live) and the one that is shown (state): the same,
// unless the reader went back to an earlier event.
export class Store {
  live = structuredClone(nothing)
  state = this.live
  events = [] // by number, without holes but where the server could not keep up
  at = null // the event that is looked at; null: now
  lost = '' // why the server does not answer
  loaded = false
  fresh = false // whether a snapshot came since the view of logs was last left
  finding = null // what a saved page is to show: what went wrong, and where
  #snapshots = [{ event: 0, state: nothing }]
  #listeners = []
  #eventListeners = []
  #ahead = 0 // of the server's clock before this machine's
  #drawn = 0 // when that began last
  #rested = 0 // when the page may be drawn again
  #due = Infinity // when it will be
  #timer = 0
  #heard = 0 // when the last event came
  #since = 0 // when the first one came that no pause is behind
  #ages = new Map() // by topic: after how many others it was seen

  // onChange calls back before the next frame in which something has changed.
  onChange(listener) { this.#listeners.push(listener) }

  // onEvent calls back for each event that is news.
  onEvent(listener) { this.#eventListeners.push(listener) }

  // now is the time of the moment that is looked at, on the server's clock.
  now() { return this.at === null && !this.live.saved ? Date.now() + this.#ahead : Date.parse(this.state.at) }

  // rest is how many milliseconds lie between two drawings of news: a fifth of the time for which
  // they have come without a pause.
  rest() {
    const lasted = performance.now() - this.#heard > pause ? 0 : this.#heard - this.#since
    return Math.min(mostRest, Math.max(leastRest, lasted / 5))
  }

  // changed has the page drawn anew, at least so many milliseconds after the last time. Under
  // load it is drawn less often, so that most of the time is left for reading.
  changed(rest = leastRest) {
    const due = Math.max(this.#rested, this.#drawn + rest)
    if (due >= this.#due) return
    this.#due = due
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      this.#due = 0 // no sooner than the next frame
      requestAnimationFrame(() => this.#draw())
    }, due - performance.now())
  }

  #draw() {
    const began = this.#drawn = performance.now()
    this.#due = Infinity
    for (const listener of this.#listeners) listener(this)
    setTimeout(() => { this.#rested = began + (performance.now() - began) * restFactor }) // the browser's own part is done then
  }

  // snapshot takes a State from the server; events that are newer come on top.
  snapshot(state) {
    for (const list of ['nodes', 'topics', 'transactions', 'groups']) state[list] ??= []
    for (const t of state.topics) for (const p of t.partitions ?? []) { p.batches ??= []; p.producers ??= []; p.replicas ??= []; p.isr ??= [] }
    for (const t of state.transactions) t.partitions ??= []
    for (const g of state.groups) { g.members ??= []; g.offsets ??= [] }
    for (const t of state.topics) if (!this.#ages.has(t.name)) this.#ages.set(t.name, this.loaded ? this.#ages.size : 0)
    state.told = state.event // events move the latter on
    this.#snapshots.push({ event: state.event, state: structuredClone(state) })
    if (this.#snapshots.length > maxSnapshots) this.#snapshots.splice(1, 1)
    for (const e of this.events) if (e.n > state.event) apply(state, e)
    this.live = state
    this.#ahead = (Date.parse(state.at) || Date.now()) - Date.now()
    this.loaded = this.fresh = true
    this.state = this.at === null ? state : this.#before(this.at) // it tells what records held that were new when the reader went back
    this.changed()
  }

  // add takes an event; true says that it is news. What happens to Kafka's own topics
  // is left to snapshots: there is much of it, and it would bury the rest, as would
  // what the server asks for this page.
  add(event) {
    if (isInternal(event.topic) || event.client === 'oncelog-console') return false
    if (event.n <= (this.events.at(-1)?.n ?? 0)) return false
    this.events.push(event)
    meet(event)
    if (this.events.length > maxEvents) this.events.splice(0, maxEvents / 10)
    const now = performance.now()
    if (now - this.#heard > pause) this.#since = now
    this.#heard = now
    this.changed(this.rest())
    if (event.n <= this.live.event) return false
    apply(this.live, event)
    for (const listener of this.#eventListeners) listener(event)
    return true
  }

  // forget drops the past, whose numbers are those of a broker that has gone.
  forget() {
    this.events = []
    this.#snapshots = [{ event: 0, state: nothing }]
    this.live = structuredClone(nothing)
    this.seek(null)
  }

  // save is what restore takes, in so many characters at most. If not all fits, one snapshot and the
  // events behind it are kept; cut says that there were older ones.
  save(most) {
    const size = (...parts) => parts.reduce((sum, part) => sum + JSON.stringify(part).length, 0)
    const since = base => this.events.filter(e => e.n > base.event)
    const all = this.#snapshots, room = most - size(this.live), whole = size(all, this.events) <= room
    const base = whole ? all[0] : all.find(one => size([one], since(one)) <= room)
    return { kept: { live: this.live, snapshots: whole ? all : base ? [base] : [], events: base ? since(base) : [], ages: [...this.#ages] }, cut: base !== all[0] }
  }

  // restore takes what another page has saved.
  restore({ live, snapshots, events, ages }) {
    this.#snapshots = snapshots
    this.#ages = new Map(ages)
    Object.assign(this, { live, state: live, loaded: true })
    for (const e of events) this.add(e)
    this.changed()
  }

  connected(yes, why = '') {
    const lost = yes ? '' : why
    if (lost !== this.lost) this.changed()
    this.lost = lost
  }

  // seek shows the cluster as it was after an event; null: as it is now.
  seek(n) {
    this.at = n
    this.state = n === null ? this.live : this.#before(n)
    this.changed()
  }

  // seekTime shows the cluster as it was at a time of the server's clock; null: as it is now.
  seekTime(time) {
    const at = time === null ? null : this.events.findLast(e => exact(e.at) <= exact(time))?.n ?? null
    if (at !== this.at) this.seek(at)
  }

  #before(n) {
    const base = this.#snapshots.findLast(s => s.event <= n)
    const state = structuredClone(base.state)
    for (const e of this.events) if (e.n > base.event && e.n <= n) apply(state, e)
    complete(state, this.live)
    return state
  }

  // age counts topics in the order in which they came up since the page was opened.
  age(topic) { return this.#ages.get(topic) ?? 0 }

  // seen are the events up to the one that is looked at.
  seen() { return this.at === null ? this.events : this.events.filter(e => e.n <= this.at) }
}

// exact is a time in seconds. Events of one request are microseconds apart, which Date drops.
export const exact = at => Math.floor(Date.parse(at) / 1000) + Number(/\.\d+/.exec(at)?.[0] ?? 0)

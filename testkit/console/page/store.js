// The page's data: the current state of the cluster, and enough history to go back in time.
import { apply, complete, nodesBefore, PendingOffsets, removeTopic } from './apply.js'
import { requestsOf } from './exchanges.js'
import { forgetWriters, meet } from './producers.js'
import { isInternal } from './words.js'

const maxEvents = 6000
const maxSnapshots = 40
const restFactor = 5 // drawing may take at most a fifth of the time, unless that needs a longer rest than mostRest
const leastRest = 200 // minimum milliseconds between redraws: users cannot read faster
const mostRest = 2000 // the same under a constant stream of events: each redraw leaves garbage, which costs memory
const pause = 1000 // milliseconds

const nothing = { event: 0, at: '', software: '', nodes: [], topics: [], transactions: [], groups: [] }

// A Store holds the newest State (live) and the one that is shown (state). They are the same unless the user went back to an earlier
// event. All that it holds belongs to one run of oncelog since its last reset, and to the topics that have not been deleted.
export class Store {
  live = structuredClone(nothing)
  state = this.live
  events = [] // ordered by number, with gaps only where the server could not keep up
  last = 0 // the number of the newest event that has arrived
  at = null // the event that is shown, or null for the present
  lost = '' // the error if the server does not respond
  loaded = false
  fresh = false // whether a snapshot came since the view of logs was last left
  finding = null // the problem that a saved page presents, and where it is
  #snapshots = [{ event: 0, state: nothing }]
  #pending = new PendingOffsets()
  #listeners = []
  #endListeners = []
  #opened = 0 // the newest event at the first snapshot of this run
  #topics = new Map() // by name: the id in the newest snapshot, and that snapshot's event
  #missed = null // since the view of logs was left: the event that the store must reach, and a promise of that
  #ahead = 0 // milliseconds that the server's clock is ahead of this machine's
  #drawn = 0 // start of the last redraw
  #rested = 0 // earliest time for the next redraw
  #due = Infinity // time of the scheduled redraw
  #timer = 0
  #heard = 0 // arrival time of the last event
  #since = 0 // arrival time of the first event since the last pause
  #ages = new Map() // by topic: the number of topics seen before it

  // onChange registers a listener that is called before each frame in which something has changed.
  onChange(listener) { this.#listeners.push(listener) }

  // onEnd registers a listener that is called with the name of a topic that was deleted, or with '' after a restart or a reset. Whoever
  // remembers something about the cluster must drop it then.
  onEnd(listener) { this.#endListeners.push(listener) }

  // now returns the time of the moment that is shown, on the server's clock.
  now() { return this.at === null && !this.live.saved ? Date.now() + this.#ahead : Date.parse(this.state.at) }

  // rest returns the interval in milliseconds between redraws for events: a fifth of the time for which they have arrived without a
  // pause, within leastRest and mostRest.
  rest() {
    const lasted = performance.now() - this.#heard > pause ? 0 : this.#heard - this.#since
    return Math.min(mostRest, Math.max(leastRest, lasted / 5))
  }

  // changed schedules a redraw at least rest milliseconds after the last one. Under load the page is redrawn less often, so that most
  // of the time is left for reading.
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
    setTimeout(() => { // runs after the browser has rendered
      const ended = performance.now() // very late if the machine has stalled or slept
      this.#rested = Math.min(began + (ended - began) * restFactor, ended + mostRest)
    })
  }

  // snapshot installs a State from the server, and reapplies any newer events.
  snapshot(state) {
    for (const list of ['nodes', 'topics', 'transactions', 'groups']) state[list] ??= []
    for (const t of state.topics) for (const p of t.partitions ?? []) { p.batches ??= []; p.producers ??= []; p.replicas ??= []; p.isr ??= [] }
    for (const t of state.transactions) t.partitions ??= []
    for (const g of state.groups) { g.members ??= []; g.offsets ??= [] }
    const restarted = this.loaded && state.run !== this.live.run, isFirst = restarted || !this.loaded
    if (restarted) {
      this.#dropAll(Infinity)
      this.#topics.clear()
      this.last = 0
    }
    if (isFirst) this.#opened = state.last_event ?? state.event
    state.told = state.event // events advance only state.event
    const taken = { event: state.event, state: structuredClone(state) }
    for (const e of this.events) if (e.n > state.event) apply(state, e)
    this.live = state
    if (restarted) this.#tellEnd('')
    this.#noteTopics(state)
    for (const t of state.topics) if (!this.#ages.has(t.name)) this.#ages.set(t.name, isFirst ? 0 : this.#ages.size)
    this.#snapshots.push(taken)
    if (this.#snapshots.length > maxSnapshots) this.#snapshots.splice(1, 1)
    this.#ahead = (Date.parse(state.at) || Date.now()) - Date.now()
    this.loaded = this.fresh = true
    this.state = this.at === null ? state : this.#before(this.at) // this adds the records of batches that were new when the user went back
    this.changed()
  }

  // add stores an event, and returns true if it is newer than the state. It ignores events of Kafka's internal topics, which snapshots
  // cover, and of the server's own requests for this page: there are so many that they would bury the rest.
  add(event) {
    if (event.n <= this.last) return false
    this.last = event.n
    this.#noteProgress()
    if (isInternal(event.topic) || isBackground(event)) return false
    if (event.kind === 'broker' && !this.live.saved) this.#noteEnd(event)
    this.events.push(event)
    meet(event)
    this.#pending.note(event)
    if (this.events.length > maxEvents) this.events.splice(0, maxEvents / 10)
    const now = performance.now()
    if (now - this.#heard > pause) this.#since = now
    this.#heard = now
    this.changed(this.rest())
    if (event.n <= this.live.event) return false
    apply(this.live, event)
    return true
  }

  // noteTopics ends each topic whose name has another id in a snapshot. That can arrive before the event of the deletion.
  #noteTopics(state) {
    const before = this.#topics, known = state.topics.filter(t => t.id)
    this.#topics = new Map(known.map(t => [t.name, { id: t.id, event: state.event }]))
    for (const { name } of known.filter(t => before.has(t.name) && before.get(t.name).id !== t.id)) {
      this.#dropTopic(name, Infinity)
      this.#tellEnd(name)
    }
  }

  // noteEnd drops the history that a reset or the deletion of a topic has ended. It tells the listeners unless the page has never seen
  // what has ended, or they know already.
  #noteEnd({ state, topic = '', n }) {
    if (state !== 'reset' && state !== 'deleted') return
    const isNews = n > (this.#topics.get(topic)?.event ?? this.#opened)
    for (const [name, { event }] of this.#topics) if (event < n && (!topic || name === topic)) this.#topics.delete(name)
    if (topic) this.#dropTopic(topic, n)
    else this.#dropAll(n)
    if (isNews) this.#tellEnd(topic)
  }

  // dropAll drops all events, and the snapshots from before event n.
  #dropAll(n) {
    this.events = []
    this.#pending = new PendingOffsets()
    this.#snapshots = [{ event: 0, state: nothing }, ...this.#snapshots.filter(s => s.event >= n)]
    forgetWriters('')
  }

  // dropTopic drops the events of a topic and of the requests to it alone, and removes it from the snapshots from before event n.
  #dropTopic(name, n) {
    const isOwn = request => request.some(e => e.topic) && request.every(e => !e.topic || e.topic === name)
    const own = new Set(requestsOf(this.events).filter(isOwn).flat())
    this.events = this.events.filter(e => e.topic !== name && !own.has(e))
    for (const s of this.#snapshots) if (s.event < n) removeTopic(s.state, name)
    forgetWriters(name)
  }

  #tellEnd(topic) {
    if (topic) this.#ages.delete(topic)
    else this.#ages.clear()
    if (!topic) this.seek(null)
    for (const listener of this.#endListeners) listener(topic)
  }

  // save returns data for restore, in at most the given number of characters. If not everything fits, it keeps one snapshot and the
  // events after it, and cut is true if older ones were dropped.
  save(most) {
    const size = (...parts) => parts.reduce((sum, part) => sum + JSON.stringify(part).length, 0)
    const since = base => this.events.filter(e => e.n > base.event)
    const all = this.#snapshots, capacity = most - size(this.live), whole = size(all, this.events) <= capacity
    const base = whole ? all[0] : all.find(one => size([one], since(one)) <= capacity)
    return { kept: { live: this.live, snapshots: whole ? all : base ? [base] : [], events: base ? since(base) : [], ages: [...this.#ages] }, cut: base !== all[0] }
  }

  // restore loads the data that another page has saved.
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
    this.#noteProgress()
  }

  // leave notes that the store gets no snapshots and events for a while.
  leave() {
    this.fresh = false
    this.#missed ??= { ...Promise.withResolvers(), event: Infinity }
    this.#missed.event = Infinity
  }

  // expect names the last event that the store must get before it has caught up.
  expect(event) {
    if (this.#missed) this.#missed.event = event
    this.#noteProgress()
  }

  // catchingUp returns a promise that resolves when the store has the event of expect, or the server fails. If it has missed nothing
  // since leave, it returns undefined.
  catchingUp() { return this.#missed?.promise }

  #noteProgress() {
    if (!this.#missed || !this.lost && this.last < this.#missed.event) return
    this.#missed.resolve()
    this.#missed = null
  }

  // seek shows the cluster as it was after event n, or the present if n is null.
  seek(n) {
    this.at = n
    this.state = n === null ? this.live : this.#before(n)
    this.changed()
  }

  // seekTime shows the cluster as it was at a time on the server's clock, or the present if time is null.
  seekTime(time) {
    const at = time === null ? null : this.events.findLast(e => exact(e.at) <= exact(time))?.n ?? null
    if (at !== this.at) this.seek(at)
  }

  #before(n) {
    // A snapshot may show what happened while it was taken.
    const base = this.#snapshots.findLast(s => (s.state.last_event ?? s.event) <= n) ?? this.#snapshots[0]
    const state = structuredClone(base.state)
    if (state.nodes.length === 0) state.nodes = nodesBefore(this.events, this.live)
    for (const e of this.events) if (e.n > base.event && e.n <= n) apply(state, e)
    complete(state, this.live)
    return state
  }

  // age returns a topic's rank in the order in which topics appeared since the page was opened.
  age(topic) { return this.#ages.get(topic) ?? 0 }

  // seen returns the events up to the one that is shown.
  seen() { return this.at === null ? this.events : this.events.filter(e => e.n <= this.at) }
}

// exact returns a timestamp in fractional seconds. Events of one request are microseconds apart, which Date would drop.
export const exact = at => Math.floor(Date.parse(at) / 1000) + Number(/\.\d+/.exec(at)?.[0] ?? 0)

// observers has the client ids with which the console and oncelog's commands only look at the brokers.
const observers = ['oncelog-console', 'oncelog-wait', 'oncelog-find-page']

// isBackground reports whether an event belongs to an observer. A fault that one of them has used up is still shown.
const isBackground = event => observers.includes(event.client) && event.kind !== 'fault'

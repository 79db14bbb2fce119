// Keeps the page's state current: it loads a snapshot, and then applies events to it.
import { showsRecords } from './records/address.js'
import { noteRun } from './restart.js'
import { ask, listen as listenTo } from './server.js'

// refreshAfter is the delay in ms between an event and the request for the next snapshot. Events show changes immediately; a snapshot
// adds what they lack, such as records. During a constant stream of events, snapshots are throttled like redraws.
const refreshAfter = 250

// restAfter is the polling interval in ms for a cluster without events, such as one behind `oncelog console`.
const restAfter = 2000

// maxRechecks limits the snapshots after the last event that are requested because the previous one was incomplete. Some gaps last:
// for example, the server can never check a batch that is older than its events.
const maxRechecks = 5

// history is the number of events before the first snapshot to request.
const history = 3000

// follow keeps a store up to date while the view of logs is shown. It calls rulesChanged when the fault rules may be different.
export async function follow(store, rulesChanged) {
  let timer = 0, asking = false, again = false, asked = 0, rechecks = 0
  let source = null, run // the stream of events, and the run of oncelog to which it belongs

  async function refresh() {
    if (showsRecords()) return
    if (asking) return again = true
    asking = true
    asked = performance.now()
    try {
      store.snapshot(await ask('GET', 'api/state'))
      store.connected(true)
      noteRun(store.live)
      listenIfSeen()
    } catch (error) {
      store.connected(false, error.message)
    }
    asking = false
    if (store.lost || !store.live.live) later(restAfter)
    else if (again || catchesUp(store.live) || isCounting(store.live)) soon()
    else if (isIncomplete(store.live) && rechecks++ < maxRechecks) soon()
    again = false
  }

  // catchUp runs after a return to the logs. Only the events show whether a reset or a deletion was missed: a snapshot can be older.
  async function catchUp() {
    await refresh()
    try {
      const missed = store.live.live ? await ask('GET', `api/events?follow=false&kind=broker&after=${store.last}`) : []
      if (!showsRecords()) store.expect(missed.at(-1)?.n ?? 0)
    } catch (error) {
      store.connected(false, error.message)
      later(restAfter)
    }
  }

  function later(wait) {
    if (!timer) timer = setTimeout(() => { timer = 0; refresh() }, wait)
  }

  const soon = () => later(Math.max(refreshAfter, asked + store.rest() - performance.now()))

  function listen() {
    run = store.live.run
    source = listenTo(`api/events?after=${store.last || Math.max(0, store.live.event - history)}&run=${run}`)
    source.onmessage = message => {
      if (!store.add(JSON.parse(message.data))) return
      rechecks = 0
      soon()
    }
    source.addEventListener('changed', () => {
      rulesChanged()
      soon()
    })
    source.addEventListener('gap', () => later(0))
    source.addEventListener('restart', () => { // the next snapshot begins the new run
      stopListening()
      later(0)
    })
    source.onopen = source.onerror = () => later(0)
  }

  function stopListening() {
    source?.close()
    source = null
  }

  // A browser has six connections to a server for all tabs, so the stream is closed while the logs are not visible.
  function listenIfSeen() {
    const isWanted = store.live.live && !document.hidden && !showsRecords()
    if (!isWanted || run !== store.live.run) stopListening()
    if (isWanted && !source) listen()
  }

  do await refresh()
  while (!store.loaded && await rest())
  addEventListener('hashchange', () => {
    if (showsRecords()) store.leave()
    else if (!store.fresh || store.catchingUp()) catchUp()
  })
  document.addEventListener('visibilitychange', listenIfSeen)
  addEventListener('hashchange', listenIfSeen)
}

// catchesUp reports whether a replica is behind. No event reports when it has caught up.
const catchesUp = state =>
  !state.stale && state.topics.some(t => t.partitions.some(p => p.raft?.some(r => r.role === 'follower' && r.leo < p.leo)))

// isCounting reports whether the server has not read all of a long log yet.
const isCounting = state => !state.stale && state.topics.some(t => t.partitions.some(p => p.counts?.counting))

// isIncomplete reports whether another snapshot may add something, although no further event will ask for one.
const isIncomplete = state => isBehind(state) || hasFailedQuery(state) || hasUnchecked(state)

// isBehind reports whether a snapshot began before the newest event. The server reuses one for a moment after its end, however long it
// took. Events do not make up for that: for example, they lack the assignments of a group.
const isBehind = state => state.told < state.event

// hasFailedQuery reports whether a snapshot lacks the response of a broker, such as a busy one, to one of its queries.
const hasFailedQuery = state => state.warnings?.some(text => /^node \d+: \w+: /.test(text))

// hasUnchecked reports whether a batch is not checked for duplicates. A busy server continues its check in the next snapshot.
const hasUnchecked = state =>
  state.topics.some(t => !t.internal && t.partitions.some(p => p.batches.some(b => !b.control && !b.checked)))

const rest = () => new Promise(done => setTimeout(() => done(true), restAfter))

// @ts-check
// Lets the user page back through the drawing of a log. The state has only the newest batches, so earlier ones come from the server.
import { ask } from './server.js'
import { hasAllBatches } from './totals.js'

/** @import { Store } from './store.js' */
/** @import { View } from './view.js' */
/** @import { Batch } from './types.js' */
/** @import { Log } from './panels/batches.js' */

/**
 * @typedef {object} Place Where the user has turned to in a log.
 * @property {string} topic
 * @property {number[]} ends the offset before which the drawing ends, preceded by those of the pages that lead back to the newest
 * @property {Batch[]} batches the server's batches before that offset
 * @property {string} [version] of the log when they were last requested
 */

/** @type {Map<string, Place>} by the name of the partition */
const places = new Map()

/**
 * forgetPlaces returns the logs of a topic to their newest batches, or all logs if topic is ''.
 * @param {string} topic
 */
export function forgetPlaces(topic) {
  for (const [name, place] of places) if (!topic || place.topic === topic) places.delete(name)
}

/** @type {(store: Store) => boolean} */
const canAsk = store => store.at === null && !(/** @type {{ saved?: unknown }} */ (store.live).saved)

/** @type {(name: string) => { topic: string, partition: string }} */
const parse = name => ({ topic: name.slice(0, name.lastIndexOf('-')), partition: name.slice(name.lastIndexOf('-') + 1) })

/** @type {(name: string, before: number) => Promise<Batch[]>} */
const load = (name, before) => ask('GET', `api/batches?${new URLSearchParams({ ...parse(name), before: String(before) })}`)

/**
 * turnTo makes the drawing of a log end before the last of some offsets, and returns the batches before it.
 * @param {Store} store
 * @param {string} name of the partition
 * @param {number[]} ends
 */
export async function turnTo(store, name, ends) {
  const end = ends.at(-1)
  const batches = end !== undefined && canAsk(store) ? await load(name, end) : []
  if (end === undefined) places.delete(name)
  else places.set(name, { topic: parse(name).topic, ends, batches })
  return batches
}

/**
 * pageOf returns the batches of a log up to the end of its drawing. turns is the number of pages that lead back to the newest ones.
 * @param {View} view
 * @param {Log} p
 * @returns {{ batches: Batch[], turns: number }}
 */
export function pageOf({ store }, p) {
  const place = places.get(p.name)
  const end = place?.ends.at(-1) ?? 0
  const isFromServer = place && canAsk(store) && !hasAllBatches(p)
  if (isFromServer) renew(store, p, place)
  const known = isFromServer && place.batches.length > 0 ? place.batches : p.batches
  const batches = known.filter(b => b.base < end && b.last >= p.start)
  return place && batches.length > 0 ? { batches, turns: place.ends.length } : { batches: p.batches, turns: 0 }
}

/**
 * renew requests the batches of a place again if they may have changed.
 * @param {Store} store
 * @param {Log} p
 * @param {Place} place
 */
function renew(store, p, place) {
  const open = new Set(place.batches.filter(b => b.outcome === 'open').map(b => b.pid))
  const transactions = p.producers.filter(q => open.has(q.pid)).map(q => q.txn_start)
  const version = [p.leader_epoch, p.counts.duplicates, transactions].join()
  if (place.batches.length > 0) place.version ??= version
  if (place.version === version) return
  place.version = version
  load(p.name, place.ends.at(-1) ?? 0).then(
    batches => {
      place.batches = batches
      store.changed()
    },
    () => places.get(p.name) === place && places.delete(p.name), // the newest batches are drawn, with the state of the partition
  )
}

/**
 * canTurnBefore reports whether the page can show batches of a log that are older than the given one.
 * @param {View} view
 * @param {Log} p
 * @param {number} base
 */
export const canTurnBefore = ({ store }, p, base) => (canAsk(store) ? base > p.start : p.batches[0]?.base < base)

/** @type {(name: string) => number[]} */
const endsOf = name => places.get(name)?.ends ?? []

/** @type {(place: string) => [string, number]} */
const split = place => [place.split('/')[0], Number(place.split('/')[1])]

/** @type {Record<string, (argument: string, page: unknown, store: Store) => Promise<unknown>>} */
export const actions = {
  earlier(place, _, store) {
    const [name, end] = split(place)
    return turnTo(store, name, [...endsOf(name).filter(later => later > end), end])
  },
  turnTo: (place, _, store) => turnTo(store, split(place)[0], [split(place)[1]]),
  later: (name, _, store) => turnTo(store, name, endsOf(name).slice(0, -1)),
  newest: (name, _, store) => turnTo(store, name, []),
}

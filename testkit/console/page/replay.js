// @ts-check
// Turns the faults that have happened into the steps of a test. A test can end only all its faults together, so the steps are rounds:
// each round has the faults that were in effect at the same time.
import { demoOf, makerOf } from './demotopics.js'

/**
 * @typedef {object} Hit an element of GET /api/hits
 * @property {number} n
 * @property {string} rule the id of the rule
 * @property {string} line the text of the rule
 * @property {string} act
 * @property {string} added
 * @property {string} at
 * @property {string} [ended] for a lasting fault that has ended
 * @property {boolean} [lasting]
 * @property {boolean} [failed]
 * @property {string} api
 * @property {{ parts?: { topic: string }[], txid?: string }} event
 */

/**
 * @typedef {object} Fault a rule that has hit
 * @property {string} act
 * @property {Map<string, string>} keys with their values as a rule spells them
 * @property {number} from
 * @property {number} to
 * @property {boolean} lasts it began when it was added, and lasted until to
 */

/** @typedef {{ rule: string } | { clock: string }} Step */

/**
 * @typedef {object} Replay
 * @property {Step[][]} rounds
 * @property {number} brokers
 * @property {boolean} needsCluster a fault affects a broker or its disk
 * @property {boolean} needsRegistry
 * @property {{ name: string, partitions: number }[]} topics those that the rules name
 * @property {string[]} notes what the user must adapt, and what the test does not repeat
 */

const ofBrokers = { kill: 'killed', pause: 'paused', isolate: 'isolated', 'slow-disk': '', 'fail-disk': '' }
const ofAllClients = [...Object.keys(ofBrokers), 'clock', 'hold-markers', 'hold-coordinator']
const keptHits = 1024 // by the server
const waitLimit = 30000 // milliseconds after which a wait of a test fails

/**
 * replay returns the plan of a test that repeats the hits.
 * @param {Hit[]} hits oldest first
 * @param {object} facts
 * @param {Set<string>} facts.active the ids of the rules that exist now
 * @param {{ nodes: unknown[], topics: { name: string, partitions: unknown[] }[] }} facts.state
 * @param {import('./types.js').Event[]} facts.events those of the time that the hits cover
 * @param {number} facts.now
 * @returns {Replay}
 */
export function replay(hits, { active, state, events, now }) {
  const notes = new Set(hits.length >= keptHits ? [`Only the last ${keptHits} hits are known, so older faults are missing.`] : [])
  const happened = hits.filter(hit => !hit.failed)
  const faults = [...new Set(happened.map(hit => hit.rule))]
    .map(id =>
      faultOf(
        happened.filter(hit => hit.rule === id),
        active.has(id),
        now,
        notes,
      ),
    )
    .filter(fault => fault !== null)
  if (hasFaultsWithoutRule(happened, events)) notes.add('The test does not repeat what oncelog cluster or a demo did to the brokers.')
  if (events.some(isFaultOfDemo)) notes.add('The test does not repeat the faults of demos.')
  const named = new Set(faults.map(fault => fault.keys.get('topic')))
  const topics = state.topics.filter(t => named.has(t.name)).map(t => ({ name: t.name, partitions: t.partitions.length }))
  for (const { name } of topics) notes.add(`If your service does not use the topic ${name}, replace that name.`)
  const rounds = roundsOf(faults, notes)
  return {
    rounds,
    brokers: state.nodes.length,
    needsCluster: faults.some(fault => fault.act in ofBrokers),
    needsRegistry: faults.some(fault => fault.act === 'unknown-id' || /SchemaRegistry/i.test(fault.keys.get('api') ?? '')),
    topics,
    notes: [...notes],
  }
}

/** @type {(e: import('./types.js').Event) => boolean} */
const isFaultOfDemo = e => e.kind === 'fault' && [e.topic, e.txid, e.group].some(demoOf)

/** @type {(hits: Hit[], events: { kind: string, state?: string }[]) => boolean} */
const hasFaultsWithoutRule = (hits, events) =>
  Object.entries(ofBrokers).some(
    ([act, state]) => events.filter(e => e.kind === 'broker' && e.state === state).length > hits.filter(hit => hit.act === act).length,
  )

/**
 * faultOf returns the fault that repeats the hits of one rule, or null if a test cannot repeat them.
 * @param {Hit[]} hits
 * @param {boolean} isActive
 * @param {number} now
 * @param {Set<string>} notes
 * @returns {Fault | null}
 */
function faultOf(hits, isActive, now, notes) {
  const [{ act, line, added }] = hits
  const last = hits.at(-1)
  const keys = new Map([...line.matchAll(/ (\w+)=("(?:[^"\\]|\\.)*"|\S+)/g)].map(([, key, value]) => [key, value]))
  if (act === 'hold' && !keys.has('for')) {
    notes.add('The test does not hold requests, because it cannot press Next.')
    return null
  }
  const lasts = Boolean(last.lasting) && !keys.has('api')
  const to = !last.lasting ? Date.parse(last.at) : last.ended ? Date.parse(last.ended) : now
  if (last.lasting && !lasts && !keys.has('for')) keys.set('for', duration(to - Date.parse(last.at), notes))
  aimAtService(act, keys, hits, notes)
  limitTimes(keys, hits.length, isActive)
  const affectsOneClient = !ofAllClients.includes(act) || (act.startsWith('hold-') && keys.has('api'))
  if (keys.get('times') !== 'all' && affectsOneClient) nameTarget(keys, hits, notes)
  return { act, keys, from: Date.parse(added), to, lasts }
}

/**
 * aimAtService changes the keys of a rule so that it hits the user's service, and not the page's clients or the test's input.
 * @param {string} act
 * @param {Map<string, string>} keys
 * @param {Hit[]} hits
 * @param {Set<string>} notes
 */
function aimAtService(act, keys, hits, notes) {
  keys.delete('pid') // the test's broker gives other ids
  for (const key of ['client', 'txid', 'group']) {
    if (isOfPage(keys.get(key) ?? '')) keys.delete(key)
  }
  if ((act === 'expire' || act === 'bump-epoch') && !keys.has('api')) {
    keys.set('api', 'EndTxn') // a test does not know when a transaction is open
    notes.add(`${act} hits the next transaction just before it ends, so your service must use transactions.`)
  }
  const topics = topicsOf(hits)
  if (keys.get('api') === 'Produce' && !keys.has('topic') && topics.length === 1) keys.set('topic', topics[0])
}

/** @type {(name: string) => boolean} */
const isOfPage = name => /^"?page\b( \w+")?$/.test(name) || Boolean(makerOf(name))

/**
 * nameTarget adds the keys that a test requires of a rule that can be used up; see CheckForTest in broker/fault.
 * @param {Map<string, string>} keys
 * @param {Hit[]} hits
 * @param {Set<string>} notes
 */
function nameTarget(keys, hits, notes) {
  if (!keys.has('api')) {
    keys.set('api', [...new Set(hits.map(hit => hit.api))].join(','))
    if (!keys.has('idle') && canBeIdle(keys)) keys.set('idle', 'any')
  }
  const apis = keys.get('api').split(',')
  const work = apis.filter(api => !['Metadata', 'ApiVersions', 'FindCoordinator'].includes(api))
  if (work.length > 0) keys.set('api', work.join(',')) // a lookup could use the rule up
  const isNamed = (/** @type {string} */ key) => /[^*]/.test(keys.get(key) ?? '')
  const name = (/** @type {string} */ key, /** @type {string[]} */ seen, /** @type {string} */ placeholder) => {
    const found = seen.find(value => /^[\w.-]+$/.test(value ?? '') && !(key === 'txid' && isOfPage(value)))
    keys.set(key, found ?? placeholder)
    if (!found) notes.add(`Replace ${placeholder} with the name that your service uses.`)
  }
  if (apis.includes('EndTxn') && !isNamed('txid')) {
    const ids = hits.map(hit => hit.event.txid)
    name('txid', ids, 'YOUR-TRANSACTIONAL-ID')
  } else if (apis.includes('Produce') && !isNamed('txid') && !isNamed('topic')) {
    name('topic', topicsOf(hits), 'YOUR-TOPIC')
  }
}

/** @type {(hits: Hit[]) => string[]} */
const topicsOf = hits => [...new Set(hits.flatMap(hit => hit.event.parts ?? []).map(part => part.topic))]

/** @type {(keys: Map<string, string>) => boolean} */
const canBeIdle = keys => /Fetch|OffsetCommit/.test(keys.get('api') ?? '')

/**
 * limitTimes makes a rule hit as often as it did. A rule for all requests that still exists stays one.
 * @param {Map<string, string>} keys
 * @param {number} count
 * @param {boolean} isActive
 */
function limitTimes(keys, count, isActive) {
  const isEndless = keys.get('times') === 'all'
  if (!keys.has('times') || keys.has('chance') || keys.has('per') || (isEndless && isActive)) return
  if (isEndless && !keys.has('idle') && canBeIdle(keys)) keys.set('idle', 'any')
  if (count === 1) keys.delete('times')
  else keys.set('times', String(count))
}

/**
 * roundsOf returns a round for each largest set of faults that were in effect together. A lasting fault is in each round that it
 * overlaps, and any other fault only in the last one.
 * @param {Fault[]} faults
 * @param {Set<string>} notes
 * @returns {Step[][]}
 */
function roundsOf(faults, notes) {
  const starts = [...new Set(faults.map(fault => fault.from))].sort((a, b) => a - b)
  const inEffect = (/** @type {number} */ time) => faults.filter(fault => fault.from <= time && time <= fault.to)
  const largest = starts.filter((time, i) => inEffect(time).some(fault => !(fault.to >= starts[i + 1])))
  return largest.map((time, i) => {
    const continues = (/** @type {Fault} */ fault) => fault.to >= largest[i + 1]
    const round = inEffect(time).filter(fault => fault.lasts || !continues(fault))
    if (round.some(continues)) notes.add('A test ends all its faults together, so a fault that continued is added again.')
    return round.sort((a, b) => a.from - b.from).map(fault => stepOf(fault, time, notes))
  })
}

/** @type {(fault: Fault, start: number, notes: Set<string>) => Step} */
function stepOf({ act, keys, to, lasts }, start, notes) {
  if (act === 'clock' && !keys.has('api')) {
    notes.add('The clock expires only what has already begun, so move its call into exercise, to where your service is at work.')
    return { clock: keys.get('by') }
  }
  const all = lasts ? new Map([...keys, ['for', duration(to - start, notes)]]) : keys
  return { rule: [act, ...[...all].map(pair => pair.join('='))].join(' ') }
}

/**
 * duration returns the value of for=, in whole seconds.
 * @type {(milliseconds: number, notes: Set<string>) => string}
 */
function duration(milliseconds, notes) {
  if (milliseconds > waitLimit) notes.add(`A wait fails after ${waitLimit / 1000} s. If a fault stops your service, shorten its for=.`)
  return `${Math.min(Math.max(1, Math.round(milliseconds / 1000)), 24 * 3600)}s`
}

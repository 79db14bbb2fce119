// Chooses and orders the rows of a scene's diagram: the requests that the scene is about, and what its clients do between them.
import { demoOf } from './demotopics.js'
import { exact } from './store.js'
import { apiName } from './words.js'

// rowsOf returns the rows of a scene or a lesson, oldest first. A row is an exchange, or has the text of a client's action.
// Rows with an action are already in this form, and are returned as they are.
export function rowsOf(scene, all) {
  if (all.some(row => row.action)) return all
  const exchanges = scene.after ? all.filter(x => x.n > scene.after) : all // the page's producer also serves other lessons
  const hit = new Set(exchanges.filter(x => x.fault).map(x => x.client))
  const rows = followed(scene, exchanges.filter(x => matters(scene, x) || x.batch && hit.has(x.client)))
  const effects = scene.steps?.filter(isWork) ?? []
  const faults = scene.steps?.filter(isFault) ?? scene.crashes ?? []
  const steps = [...faults, ...effects].sort((a, b) => (a.n ?? 0) - (b.n ?? 0))
  for (const [i, step] of steps.entries()) {
    const before = rows.findLastIndex(row => row.action || precedes(row, step))
    rows.splice(before + 1, 0, { key: `action ${i}`, ...actionOf(step) })
  }
  return scene.steps ? withoutRepeats(rows).flatMap(withFence) : rows
}

// isWork reports whether a step of a demo is something that a client does with a record without a request.
const isWork = step => step.effect || step.what?.endsWith(' into its buffer')

// brief shortens the text of a step for a row: it drops a relative clause, and the start of a topic's name.
const brief = what => what.replace(/, which .*/, '').replace(/oncelog-demo-\S+?-\d+-[0-9a-f]{4}-/, '')

// isFault reports whether a step of a demo is a fault that no arrow shows.
const isFault = step => step.kind === 'break' && step.who !== 'network' && !demoOf(step.who)

// actionOf returns the row of a step. Those about neither a client nor a broker stand on no line.
function actionOf(step) {
  const { who, what = 'crashes' } = step
  if (isWork(step)) return { client: who, action: brief(what) }
  if (/^(group|retention|admin)$/.test(who)) return { crash: true, action: `✕ ${who} ${what}` }
  const node = /^broker (\d+)$/.exec(who)?.[1]
  if (node) return { client: Number(node), crash: true, action: `✕ ${who} ${what === 'is killed' ? what : 'is cut off'}` }
  return { client: who, crash: true, action: what === 'crashes' ? '✕ crashes' : `✕ ${who} ${what}` }
}

// withoutRepeats replaces the further attempts of a batch that fails again and again in the same way by their number.
function withoutRepeats(rows) {
  const attempt = x => x.code && x.batch?.pid >= 0 && [x.client, x.node, x.code, x.batch.partition, x.batch.seq].join()
  const runs = []
  for (const row of rows) {
    if (attempt(row) && runs.length > 0 && attempt(row) === attempt(runs.at(-1)[0])) runs.at(-1).push(row)
    else runs.push([row])
  }
  const summary = ([x, ...more]) => [x, { key: `repeats ${x.key}`, crash: true, action: `rejected ${more.length} more times` }]
  return runs.flatMap(run => run.length > 2 ? summary(run) : run)
}

const isFenced = x => [47, 90].includes(x.code) // INVALID_PRODUCER_EPOCH or PRODUCER_FENCED

// withFence spells out the first error which means that a producer is fenced.
const withFence = (x, _, rows) => x === rows.find(one => one.client === x.client && isFenced(one))
  ? [x, { key: `fence ${x.key}`, client: x.client, crash: true, action: `✕ ${x.client} is fenced` }]
  : [x]

// precedes reports whether a request began before a step. A browser's clock is so coarse that both can have the same time.
function precedes(x, step) {
  const began = exact(x.at) - (x.events[0].took_us ?? 0) / 1e6
  return began === exact(step.time) ? x.n <= (step.event ?? Infinity) : began < exact(step.time)
}

// followed omits the requests for other records from a scene that follows one record, as its steps do.
function followed(scene, exchanges) {
  if (!scene.follows) return exchanges
  const sends = scene.steps.filter(step => step.record === scene.follows && /^(sends|retries|asks) /.test(step.what))
  const sent = new Set(sends.map(step => exchanges.find(x => x.client === step.who && !precedes(x, step))))
  return exchanges.filter(x => sent.has(x))
}

// matters reports whether a scene shows an exchange. It omits routine requests, and those that only fill a consumer's input topic.
function matters({ about, topic }, x) {
  const api = apiName(x.api)
  if (x.fault || x.code && !/^(Metadata|FindCoordinator|CreateTopics)$/.test(api)) return true
  if (api === 'Produce') return !about.group || about.producer || x.batch?.topic !== topic
  if (/^InitProducer/.test(api)) return about.transaction && x.events.some(e => e.txid)
  return /OffsetCommit|EndTxn|ShareAcknowledge/.test(api) || /Group/.test(api) && Object.keys(about).length === 0
}

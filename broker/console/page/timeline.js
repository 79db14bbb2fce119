// Chooses and orders the rows of a scene's diagram: the requests that the scene is about, and what its clients do between them.
import { exact } from './store.js'
import { apiName } from './words.js'

// rowsOf returns the rows of a scene or a lesson, oldest first. A row is an exchange, or has the text of a client's action.
export function rowsOf(scene, exchanges) {
  const hit = new Set(exchanges.filter(x => x.fault).map(x => x.client))
  const rows = followed(scene, exchanges.filter(x => matters(scene, x) || x.batch && hit.has(x.client)))
  const effects = scene.about.group && scene.steps?.filter(step => step.effect) || []
  const steps = [...scene.crashes ?? [], ...effects].sort((a, b) => (a.n ?? 0) - (b.n ?? 0))
  for (const [i, step] of steps.entries()) {
    const before = rows.findLastIndex(row => row.action || precedes(row, step))
    rows.splice(before + 1, 0, { key: `action ${i}`, client: step.who, crash: !step.effect, action: step.effect ? step.what : '✕ crashes' })
  }
  return rows
}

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

// Groups the events of each request into an exchange: its client, API, node and outcome.
import { partitionName } from './words.js'

export const newest = 2000 // number of events examined
const fetches = [1, 78] // Fetch, ShareFetch
const memberIdRequired = 79 // part of every group join, not a failure
const shareGroupDescribe = 77, groupIdNotFound = 69 // how tools learn that a group is of another type
const cutTime = 1000 // milliseconds after which the port of a cut connection may belong to a new one

// exchangesOf returns the exchanges in events, oldest first.
export function exchangesOf(events) {
  const all = requestsOf(events.slice(-newest)).filter(own => own.some(begins)).map(exchangeOf)
  all.sort((a, b) => a.events.at(-1).n - b.events.at(-1).n)
  const cuts = Map.groupBy(all.flatMap(x => x.events.filter(cutsConnection)), connectionOf)
  return all.map(x => finish(x, cuts))
}

// exchangeOf returns the unfinished exchange for the events of one request. It ends with the last event that warrants it.
function exchangeOf(own) {
  const events = own.slice(0, own.findLastIndex(begins) + 1), [first] = events, { client, connection, api } = events.at(-1)
  const code = events.find(e => e.code)?.code ?? 0
  return { key: String(first.n), client: client || `connection ${connection}`, node: first.node, api, code, events }
}

// requestsOf returns the events of each request. It groups them as package history does.
export function requestsOf(events) {
  const all = [], byId = new Map()
  for (const e of events) {
    if (!e.client_port) continue
    const id = e[requestId] ??= `${connectionOf(e)}/${e.correlation}`, known = byId.get(id)
    if (known && !isOfEarlierConnection(known, e)) known.push(e)
    else {
      all.push([e])
      byId.set(id, all.at(-1))
    }
  }
  return all
}

// requestId is the property in which an event caches the id of its request, which each redraw needs.
const requestId = Symbol('request')

// isOfEarlierConnection reports whether a request's events have the id of e only because their port was used again.
// The proxy and the broker number their connections separately.
function isOfEarlierConnection(events, e) {
  const peer = events.find(other => (other.kind === 'fault') === (e.kind === 'fault'))
  return Boolean(peer) && peer.connection !== e.connection || e.kind === 'request' && events.some(other => other.kind === 'request')
}

// begins reports whether an event warrants an exchange. Successful fetches do not, since consumers fetch constantly.
const begins = e => e.kind === 'request' ? !isRoutine(e) : ['append', 'duplicate', 'refused', 'fault'].includes(e.kind)

const isRoutine = ({ api, code }) =>
  fetches.includes(api) && !code || code === memberIdRequired || api === shareGroupDescribe && code === groupIdNotFound

const cutsConnection = e => e.delivered === 'no'
const connectionOf = e => `${e.node}/${e.client_port}/${e.client}`

// isBehind reports whether a request followed one whose response a fault has cut off. Responses are sent in order, so it gets none.
const isBehind = (e, cuts) => cuts.size > 0 &&
  cuts.get(connectionOf(e))?.some(cut => cut.correlation < e.correlation && Math.abs(Date.parse(e.at) - Date.parse(cut.at)) < cutTime)

// stores returns the events in which a request's records were appended to a log, or found to be there already.
export const stores = x => x.events.filter(e => e.kind === 'append' || e.kind === 'duplicate')

// acknowledgedBy returns those events of stores(x) whose success was reported to the client.
function acknowledgedBy(x) {
  const replaces = (fault, e) => fault.delivered === 'replaced' && !fault.served?.split(' ').includes(partitionName(e))
  const fails = (error, e) => replaces(error, e) || error.kind === 'refused' && partitionName(error) === partitionName(e)
  return x.responded && !x.answerLost ? stores(x).filter(e => !x.events.some(error => fails(error, e))) : []
}

// finish sets the outcome of an exchange's request and response, and returns the exchange.
function finish(x, cuts) {
  const fault = x.events.find(e => e.kind === 'fault')
  x.n = x.events[0].n
  x.at = x.events[0].at
  x.fault = fault?.reason
  x.principal = x.events.find(e => e.principal)?.principal // the event of a fault in transit has none
  x.requestLost = x.events.some(e => e.forwarded === 'no' && !e.code)
  x.held = fault?.forwarded === 'late' && x.events.every(e => e.forwarded === 'late')
  x.oneWay = x.events.some(e => e.action === 'no-response') // acks=0
  x.responded = !x.oneWay && x.events.some(e => e.kind === 'request' || e.code)
  const gone = x.events.some(e => cutsConnection(e) || e.kind !== 'delivery' && e.action === 'disconnect') || isBehind(x.events[0], cuts)
  x.answerLost = !x.oneWay && (x.requestLost || gone)
  x.acknowledged = acknowledgedBy(x)
  x.batch = x.events.find(e => ['append', 'duplicate', 'refused'].includes(e.kind) && e.topic) ?? (fault?.topic && fault)
  return x
}

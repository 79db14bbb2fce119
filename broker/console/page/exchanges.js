// Groups the events of each request into an exchange: its client, API, node and outcome.

export const newest = 2000 // number of events examined
const fetches = [1, 78] // Fetch, ShareFetch
const memberIdRequired = 79 // part of every group join, not a failure
const onTheWay = ['hold', 'delay', 'reorder'] // faults that hit a request before it reaches the broker

// exchangesOf returns the exchanges in events, oldest first.
export function exchangesOf(events) {
  const requests = new Map()
  for (let i = events.length - 1; i >= Math.max(0, events.length - newest); i--) {
    const e = events[i]
    if (!e.client_port) continue
    const key = e[requestOf] ??= `${e.node}/${e.client_port}/${e.correlation}`
    let x = requests.get(key)
    if (!x) {
      if (!begins(e)) continue
      requests.set(key, x = { key, client: e.client || `connection ${e.connection}`, api: e.api, code: 0, events: [] })
    }
    x.events.unshift(e)
    x.node = e.node
    if (e.code) x.code = e.code
  }
  return [...requests.values()].reverse().map(finish)
}

// requestOf is the property in which an event caches the key of its request, which each redraw needs.
const requestOf = Symbol('request')

// begins reports whether an event warrants an exchange. Successful fetches do not, since consumers fetch constantly.
const begins = e => e.kind === 'request' ? (!fetches.includes(e.api) || e.code) && e.code !== memberIdRequired : ['append', 'duplicate', 'refused', 'fault'].includes(e.kind)

// finish sets the outcome of an exchange's request and response, and returns the exchange.
function finish(x) {
  const fault = x.events.find(e => e.kind === 'fault')
  x.n = x.events[0].n
  x.at = x.events[0].at
  x.fault = fault?.reason
  x.principal = x.events.find(e => e.principal)?.principal // the event of a fault in transit has none
  x.requestLost = fault?.state === 'drop'
  x.held = fault && onTheWay.includes(fault.state) && x.events.every(e => e.kind === 'fault')
  x.answerLost = x.requestLost || ['lose-answer', 'close'].includes(fault?.state)
  x.batch = x.events.find(e => ['append', 'duplicate', 'refused'].includes(e.kind) && e.topic) ?? (fault?.topic && fault)
  return x
}

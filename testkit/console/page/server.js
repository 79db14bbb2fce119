// The page's requests to its server.
import { listen, request as send } from './network.js'
import { messages } from './messages.js'

export { listen, place } from './network.js'

const maxRead = 100

const readers = new Set() // the functions that end those that run

// A browser has six connections to a server for all tabs. A hidden tab keeps its consumers until another tab starts one. Each tab of
// the playground has its own brokers.
const tabs = new BroadcastChannel('oncelog-consumers')
tabs.onmessage = () => {
  if (!document.hidden || document.documentElement.dataset.broker) return
  for (const end of readers) end('It was stopped, because another tab has started a consumer.')
}

// read starts a consumer on the server, and returns an object with its newest records. Its field ended is the reason why it stopped; it
// does not restart by itself. Its function stop ends it with a reason.
export function read(asked, store, closed) {
  const reader = { ...asked, source: listen(`api/records?${new URLSearchParams(asked)}`), records: [], count: 0, ended: '' }
  const end = reader.stop = why => {
    reader.source.close()
    reader.ended ||= why
    readers.delete(end)
    store.changed()
  }
  readers.add(end)
  tabs.postMessage('started')
  reader.source.onmessage = message => {
    const record = JSON.parse(message.data)
    if (record.ended) end(record.ended)
    else if (record.worker) reader.worker = record.worker
    else if (reader.records.push(record) && ++reader.count > maxRead) reader.records.shift()
    store.changed()
  }
  reader.source.onerror = () => end(closed)
  return reader
}

// ask sends a request, and returns its decoded JSON response.
export async function ask(method, path, body) {
  const answer = await request(method, path, body)
  const text = await answer.text().catch(unanswered)
  return text ? JSON.parse(text) : null
}

// stream sends a request whose response is a stream of server-sent events, and calls each for every event. signal aborts it.
export async function stream(method, path, each, signal) {
  const answer = await request(method, path, undefined, signal)
  const events = messages(answer.body)
  try {
    for (let next; !(next = await events.next().catch(unanswered)).done;) if (next.value.data) each(JSON.parse(next.value.data))
  } finally {
    await events.return()
  }
}

// unanswered throws the error of a request again. It replaces the browser's words for a server that cannot be reached.
function unanswered(error) {
  if (!(error instanceof TypeError)) throw error
  throw Object.assign(new Error('oncelog does not respond; check that it is still running', { cause: error }), { isUnanswered: true })
}

/**
 * plainly replaces the network's errors in a message of the server.
 * @type {(text: string) => string}
 */
export const plainly = text =>
  text.replace(/(unable to dial: )?dial tcp\b.*?(?=\.?$)/gm, 'the broker cannot be reached; check that it is running')

async function request(method, path, body, signal) {
  const headers = body && { 'Content-Type': 'application/json' }
  const answer = await send(path, { method, headers, body: body && JSON.stringify(body), signal }).catch(unanswered)
  if (answer.ok) return answer
  throw Object.assign(new Error(plainly(reason(await answer.text())) || `${path}: ${answer.status}`), { status: answer.status })
}

// reason returns the message in an error response, whether it is JSON or text.
function reason(text) {
  try {
    return JSON.parse(text).error ?? text
  } catch {
    return text.trim()
  }
}

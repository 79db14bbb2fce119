// The page's requests to its server.
import { listen, request as send } from './network.js'
import { messages } from './messages.js'

export { listen, place } from './network.js'

const maxRead = 100

// read starts a consumer on the server, and returns an object with its newest records. Its field ended is the reason why it stopped; it
// does not restart by itself.
export function read(asked, store, closed) {
  const reader = { ...asked, source: listen(`api/records?${new URLSearchParams(asked)}`), records: [], count: 0, ended: '' }
  const end = why => {
    reader.source.close()
    reader.ended ||= why
  }
  reader.source.onmessage = message => {
    const record = JSON.parse(message.data)
    if (record.ended) end(record.ended)
    else if (record.worker) reader.worker = record.worker
    else if (reader.records.push(record) && ++reader.count > maxRead) reader.records.shift()
    store.changed()
  }
  reader.source.onerror = () => {
    end(closed)
    store.changed()
  }
  return reader
}

// ask sends a request, and returns its decoded JSON response.
export async function ask(method, path, body) {
  const answer = await request(method, path, body)
  const text = await answer.text()
  return text ? JSON.parse(text) : null
}

// stream sends a request whose response is a stream of server-sent events, and calls each for every event. signal aborts it.
export async function stream(method, path, each, signal) {
  const answer = await request(method, path, undefined, signal)
  for await (const { data } of messages(answer.body)) if (data) each(JSON.parse(data))
}

async function request(method, path, body, signal) {
  const headers = body && { 'Content-Type': 'application/json' }
  const answer = await send(path, { method, headers, body: body && JSON.stringify(body), signal })
  if (answer.ok) return answer
  throw Object.assign(new Error(reason(await answer.text()) || `${path}: ${answer.status}`), { status: answer.status })
}

// reason returns the message in an error response, whether it is JSON or text.
function reason(text) {
  try {
    return JSON.parse(text).error ?? text
  } catch {
    return text.trim()
  }
}

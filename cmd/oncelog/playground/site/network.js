// The network between the page and its server, a worker of this tab in which the brokers run.
import { h } from './dom.js'
import { messages } from './messages.js'
import { bytes, code, data as memory } from './program.js'

const root = document.documentElement

// How many brokers run: ?brokers=3 or #brokers=3.
const counts = [1, 3]
const wanted = () =>
  Number(new URLSearchParams(location.hash.slice(1)).get('brokers') ?? new URLSearchParams(location.search).get('brokers'))
const brokers = counts.includes(wanted()) ? wanted() : counts[0]
addEventListener('hashchange', () => { if (counts.includes(wanted()) && wanted() !== brokers) location.reload() })

let loaded = 0 // of 1
let failed = '' // why the brokers do not run
let store = null // which is drawn anew when the words of place change
let worker = null

const notRunning = new Error('the brokers do not run')
const ready = new Promise((done, fail) => {
  const stop = why => {
    failed = why
    root.dataset.broker = 'failed'
    store?.changed()
    fail(notRunning)
  }
  root.dataset.broker = 'loading'
  const lacking = ['Worker', 'WebAssembly', 'DecompressionStream'].filter(name => !(name in window))
  if (lacking.length > 0) return stop(`this browser lacks ${lacking.join(' and ')}. Use a newer one.`)
  worker = new Worker(new URL('worker.js', import.meta.url))
  worker.onerror = error => stop(error.message || 'worker.js could not be loaded')
  worker.onmessage = ({ data }) => {
    if (data.failed) return stop(data.failed)
    if (data.ready) {
      root.dataset.broker = 'ready'
      performance.mark('broker-ready')
      done()
    }
    loaded = data.loaded ?? loaded
    store?.changed()
  }
  const address = name => new URL(name, import.meta.url).href
  worker.postMessage({ code: address(code), data: address(memory), bytes, brokers })
})
ready.catch(() => {}) // each request fails

// request is fetch, handled by the worker. A demo first deletes the topics of earlier ones,
// which would fill the memory of the tab.
export async function request(path, options = {}) {
  await ready
  if (options.method === 'POST' && /^api\/demos\/[^/]+$/.test(path)) await send('api/demos/topics', { method: 'DELETE' })
  return send(path, options)
}

function send(path, { method = 'GET', body = '', signal }) {
  if (failed) throw notRunning
  const { port1: port, port2: theirs } = new MessageChannel()
  const leave = () => port.postMessage('gone')
  signal?.addEventListener('abort', leave)
  return new Promise(resolve => {
    let out = null // null: nobody reads on
    const content = new ReadableStream({
      start(controller) { out = controller },
      cancel() {
        out = null
        leave()
      },
    })
    port.onmessage = ({ data }) => {
      if (data instanceof Uint8Array) return out?.enqueue(data)
      if (data) return resolve(new Response(data.status === 204 ? null : content, data))
      port.close()
      out?.close()
    }
    worker.postMessage({ method, path, body, port: theirs }, [theirs])
  })
}

// listen follows server-sent events, as an EventSource does, until it is closed.
export function listen(path) {
  const source = new EventTarget(), closing = new AbortController()
  source.close = () => closing.abort()
  deliver(source, path, closing.signal).catch(() => source.onerror?.())
  return source
}

async function deliver(source, path, signal) {
  const tell = event => {
    source[`on${event.type}`]?.(event)
    source.dispatchEvent(event)
  }
  const response = await request(path, { signal })
  tell(new Event('open'))
  for await (const { type, data } of messages(response.body)) if (data && !signal.aborted) tell(new MessageEvent(type, { data }))
}

// place is what the head of the page says of where the brokers run.
export function place(of) {
  store = of
  if (failed) return h('span', { class: 'bad' }, `✕ The brokers do not run: ${failed}`)
  if (root.dataset.broker === 'ready') return h('span', { class: 'soft' }, 'In this tab: ', counts.map(choice))
  if (loaded < 1) {
    return h('label', { class: 'soft' }, `Loading the broker (${(bytes / 1e6).toFixed(1)} MB) `, h('progress', { value: loaded }))
  }
  return h('span', { class: 'soft' }, 'Starting the broker…')
}

function choice(count) {
  const name = count === 1 ? '1 broker' : `${count} brokers`
  if (count === brokers) return h('b', {}, name, ' ')
  const url = new URL(location), fragment = new URLSearchParams(url.hash.slice(1))
  fragment.delete('brokers')
  url.hash = fragment
  url.searchParams.set('brokers', count)
  return [h('a', { href: url.href }, name), ' ']
}

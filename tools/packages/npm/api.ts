// Requests to the broker's HTTP API, which docs/reference/api.md describes.
import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { request, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'

/** A record of a topic. */
export interface StoredRecord {
  topic: string
  partition: number
  offset: number
  timestamp: Date
  key: Buffer | null
  value: Buffer | null
  /** The last value of each header. A null value is an empty buffer. */
  headers: Partial<Record<string, Buffer>>
  /** All headers in their order, with repeated keys and null values. It is not enumerable, so comparisons of records ignore it. */
  readonly headerList: Header[]
}

/** A header of a record. */
export interface Header {
  key: string
  value: Buffer | null
}

/** The pages whose latest request has timed out. */
const unresponsive = new Set<string>()

/** Returns a short timeout if the broker hangs, so that it does not hold back the failure of a test, and otherwise 0. */
export function cleanUpTimeout(console: string): number {
  return unresponsive.has(console) ? 1000 : 0
}

// eslint-disable-next-line @typescript-eslint/unbound-method -- it is only put back
const { nextTick } = process

/** Runs a request with the real nextTick, which Node's HTTP client needs. A test may leave its fake timers to its teardown. */
export async function withRealTicks(request: () => Promise<void>): Promise<void> {
  const own: unknown = Reflect.get(process, 'nextTick')
  process.nextTick = nextTick
  try {
    await request()
  } finally {
    if (own !== nextTick) Reflect.set(process, 'nextTick', own)
  }
}

/** Sends a request that ends a rule or the rounds. It has its own timeout, because none of a test runner applies to it. */
export async function askToEnd(console: string, method: string, path: string, query: Record<string, string>): Promise<void> {
  await ask(console, method, path, query, undefined, cleanUpTimeout(console) || 60_000)
}

/** Cancels the requests of eachFault and of its callbacks, which would otherwise reach the broker during the next test. */
export const cancellation = new AsyncLocalStorage<{ signal?: AbortSignal }>()

/** Throws an error if the broker has no console. */
export function requireConsole(console: string): void {
  if (console === '') throw new Error('sends, waits, resets, faults and services need the web console: start the broker without --headless')
}

/** Sends a request to the page of a broker, and returns the response. It fails if the broker is silent for timeout milliseconds. */
export async function ask(
  console: string, method: string, path: string, query: Partial<Record<string, string | number>>, body?: Buffer | string, timeout = 0
): Promise<string> {
  requireConsole(console)
  const url = new URL(path, console)
  for (const [name, value] of Object.entries(query)) if (value !== undefined) url.searchParams.set(name, String(value))
  const token = new URL(console).searchParams.get('token') // if clients must log in
  const headers = token === null ? {} : { authorization: `Bearer ${token}` }
  const asking = request(url, { method, headers, signal: cancellation.getStore()?.signal })
  if (timeout > 0) {
    asking.setTimeout(timeout, () => {
      unresponsive.add(console)
      asking.destroy(new Error('timed out'))
    })
  }
  asking.end(body)
  const [response] = await once(asking, 'response') as [IncomingMessage]
  const answer = await text(response)
  unresponsive.delete(console)
  for (const note of response.headersDistinct['oncelog-note'] ?? []) process.emitWarning(note, 'OncelogWarning')
  if ((response.statusCode ?? 500) < 300) return answer
  const isJSON = response.headers['content-type'] === 'application/json'
  throw new Error(isJSON ? (JSON.parse(answer) as { error: string }).error : answer.trim())
}

interface Line {
  topic: string
  partition: number
  offset: number
  timestamp?: string
  timestamp_ms?: number
  key: string | null
  value: string | null
  headers?: Record<string, string>
  key_base64?: string
  value_base64?: string
  headers_base64?: { key: string, value: string | null }[]
}

/** Reads what /api/wait/records answers. */
export function recordsOf(answer: string): StoredRecord[] {
  return (JSON.parse(answer) as Line[]).map(line => {
    const list = headersOf(line)
    return Object.defineProperty({
      topic: line.topic, partition: line.partition, offset: line.offset,
      timestamp: new Date(line.timestamp ?? line.timestamp_ms ?? 0),
      key: bytesOf(line.key, line.key_base64), value: bytesOf(line.value, line.value_base64),
      headers: Object.fromEntries(list.map(({ key, value }) => [key, value ?? Buffer.alloc(0)]))
    }, 'headerList', { value: list }) as StoredRecord
  })
}

function bytesOf(plain: string | null, base64?: string): Buffer | null {
  if (base64 !== undefined) return Buffer.from(base64, 'base64')
  return plain === null ? null : Buffer.from(plain)
}

function headersOf({ headers = {}, headers_base64: list }: Line): Header[] {
  if (list !== undefined) {
    return list.map(({ key, value }) => ({ key: String(Buffer.from(key, 'base64')), value: bytesOf(null, value ?? undefined) }))
  }
  // Without the list, the headers are sorted by the bytes of their keys. An object would put keys such as "2" first.
  return Object.entries(headers).map(([key, value]) => ({ key, value: Buffer.from(value) }))
    .sort((one, other) => Buffer.compare(Buffer.from(one.key), Buffer.from(other.key)))
}

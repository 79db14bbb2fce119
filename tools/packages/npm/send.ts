// Records in the form that /api/send takes, which is that of fixtures.
import { inspect, types } from 'node:util'

type HeaderValue = string | Uint8Array | null

/** A record to send. */
export interface NewRecord {
  /** Takes the same forms as the value. */
  key?: unknown
  /** Text, bytes, or null for a tombstone. Anything else is JSON, and is encoded with the topic's schema if it has one. */
  value?: unknown
  /** Replaces `key`, and is sent as JSON even if it is a string. */
  keyJSON?: unknown
  /** Replaces `value`, and is sent as JSON even if it is a string. */
  valueJSON?: unknown
  /** An array repeats a header. */
  headers?: Partial<Record<string, HeaderValue | HeaderValue[]>>
  /** By default, the key selects the partition, as in KafkaJS and Java. */
  partition?: number
  /** A date, or milliseconds since 1970. By default, now. */
  timestamp?: Date | number
}

/** Returns the line of a fixture for a record, or for a value alone. */
export function lineOf(topic: string, record: string | Uint8Array | NewRecord): string {
  if (typeof record === 'string' || ArrayBuffer.isView(record)) return lineOf(topic, { value: record })
  if (Array.isArray(record)) throw new TypeError('send takes each record as an argument: write send(topic, ...records)')
  const { key, value, keyJSON, valueJSON, headers = {}, partition, timestamp, ...others } = record
  const unknown = Object.keys(others)
  if (unknown.length > 0) throw new TypeError(`a record has no field ${unknown[0]}: to send an object as JSON, write { value: object }`)
  if (value === undefined && valueJSON === undefined) throw new TypeError('a record needs a value, which is null for a tombstone')
  if (Symbol.iterator in (Object(headers) as object)) throw new TypeError("headers must be an object, such as { trace: ['1', '2'] }")
  for (const [name, content] of Object.entries({ key, value, keyJSON, valueJSON, partition, timestamp })) {
    if (isLostInJSON(content)) throw new TypeError(`the ${name} of a record cannot be ${inspect(content)}`)
  }
  return JSON.stringify({
    topic, partition, timestamp, key_json: keyJSON, value_json: valueJSON, ...fieldOf('key', key), ...fieldOf('value', value),
    headers_base64: Object.entries(headers).flatMap(([name, values = []]) =>
      [values].flat().map(one => ({ key: base64(name), value: one === null ? null : base64(one) })))
  })
}

/** Reports whether JSON would have null, {} or nothing in place of the content, as for a promise that the test has not awaited. */
function isLostInJSON(content: unknown): boolean {
  if (typeof content === 'number' || types.isDate(content)) return !Number.isFinite(Number(content))
  if (typeof content === 'function' || typeof content === 'symbol') return true
  const isOpaque = types.isPromise(content) || types.isAnyArrayBuffer(content) || types.isMap(content) || types.isSet(content)
  return isOpaque && !('toJSON' in content)
}

function fieldOf(name: string, content: unknown): Record<string, unknown> {
  if (content === undefined) return {}
  if (content === null || typeof content === 'string') return { [name]: content }
  return ArrayBuffer.isView(content) ? { [`${name}_base64`]: base64(content) } : { [`${name}_json`]: content }
}

function base64(content: string | ArrayBufferView): string {
  if (typeof content === 'string' && !content.isWellFormed()) {
    throw new TypeError(`a header has half of a surrogate pair: ${inspect(content)}`)
  }
  const bytes = ArrayBuffer.isView(content) ? Buffer.from(content.buffer, content.byteOffset, content.byteLength) : Buffer.from(content)
  return bytes.toString('base64')
}

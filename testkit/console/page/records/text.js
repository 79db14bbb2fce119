// Formats the text of records for display. Values never pass through JSON.parse, which rounds large numbers and reorders fields.
import { h } from '../dom.js'

const pad = (n, digits = 2) => String(n).padStart(digits, '0')

// dayOf and timeOf return the local date and time of a timestamp. Kafka's -1 means that there is none.
export function dayOf(ms) {
  const date = new Date(ms)
  return known(ms) ? `${date.getFullYear()}-${pad(date.getMonth() + 1)}-${pad(date.getDate())}` : ''
}

export function timeOf(ms) {
  const date = new Date(ms)
  if (!known(ms)) return ms === -1 ? 'no time' : String(ms)
  return `${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}.${pad(date.getMilliseconds(), 3)}`
}

const known = ms => ms >= 0 && !Number.isNaN(new Date(ms).getTime())

const units = { ms: 1, s: 1e3, m: 60e3, h: 3600e3, d: 86400e3 }
const amounts = /(\d{1,6}(?:\.\d{1,3})?) ?(ms|s|m|h|d)(?:econd|ec|inute|in|our|ay)?s?/g
const relative = new RegExp(`^-?(?:${amounts.source} ?){1,5}(?: ago)?$`)

// parseTime returns the timestamp of "2h ago", "14:30" or "2026-05-17 14:30:05", or null for other text.
// A time includes the whole minute, second or day that it names. A time of day lies in the last 24 hours.
// The commands have the same syntax: cmd/oncelog/internal/times has the cases that test both.
export function parseTime(text, now) {
  if (/^@\d{1,15}$/.test(text)) return Number(text.slice(1))
  if (relative.test(text)) return Math.max(0, [...text.matchAll(amounts)].reduce((t, [, n, unit]) => t - Math.floor(n * units[unit]), now))
  const [, day, hour, minute, second, fraction, zone = ''] =
    /^(\d{4}-\d\d-\d\d)?[ T]?(?:(\d\d?):(\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?(Z|[+-]\d\d:\d\d)?)?$/.exec(text) ?? []
  if (!day && !hour || hour > 23 || day && !new Date(day).toJSON()?.startsWith(day)) return null // Date accepts February 30
  const ms = fraction?.padEnd(3, '0').slice(0, 3), span = ms ? 1 : second ? units.s : units.m
  const on = day => Date.parse(`${day}T${pad(hour ?? 23)}:${minute ?? 59}:${second ?? 59}.${ms ?? 999}${zone}`)
  let time = on(day ?? dayOf(now))
  if (!day && time - span >= now) time = on(dayOf(new Date(now).setHours(-12)))
  return time >= 0 ? time : null
}

// oneLine replaces control characters by their symbols, and white space by one blank.
export const oneLine = text => visible(text.replace(/\s+/g, ' '))

// visible replaces the control characters that a browser would not show by their symbols.
export const visible = text => text.replace(/[\0-\x08\x0b\x0c\x0e-\x1f]/g, c => String.fromCharCode(0x2400 + c.charCodeAt(0)))

// patternOf returns what to highlight for a search: its text, and the field of each field=value or "field": value.
export function patternOf(q) {
  const spellings = [q, q.normalize('NFC'), q.normalize('NFD')].map(text => text.trim() || text)
  const terms = spellings.flatMap(text => [text, ...text.split(/\s+(?=[^\s=]+\s*=)/)])
  return q ? new RegExp([...new Set([...spellings.map(literal), ...terms.map(fieldPattern)])].filter(Boolean).join('|'), 'gi') : null
}

/** @type {(text: string) => string} */
const literal = text => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&').replace(/[iIİı]/g, '[iİı]')

/** @type {(term: string) => string | undefined} */
function fieldPattern(term) {
  const [, field, value] = /^"?([^="]+?)(?:\s*==?|":)\s*["']?(.+?)["']?,?$/s.exec(term) ?? []
  const whole = value && `(?<![\\w.-])${literal(value)}(?![\\w-])`
  const name = field && literal(field.split('.').at(-1))
  const between = String.raw`"?:\s*(?:\{"[\w.]+":\s*|\[[^\]]{0,200}?)?"?` // also the branch of an Avro union, or the start of an array
  return whole && (/^(key|value)$/i.test(field) ? whole : `"?(?<!\\w)${name}${between}${whole}"?`)
}

const maxMarks = 200

// highlighted returns the text with a mark around each match.
export function highlighted(text, pattern) {
  const pieces = []
  let at = 0
  for (const match of pattern ? text.matchAll(pattern) : []) {
    if (pieces.push(text.slice(at, match.index), h('mark', {}, match[0])) > 2 * maxMarks) return [...pieces.slice(0, -2), text.slice(at)]
    at = match.index + match[0].length
  }
  return [...pieces, text.slice(at)]
}

const lead = 10 // characters

// fromMatch drops the start of a line if the first match would be out of sight in a cell.
export function fromMatch(text, pattern) {
  const at = pattern ? text.search(pattern) : -1
  return at > lead + 8 ? `…${text.slice(at - lead).replace(/^[\udc00-\udfff]/, '')}` : text
}

const token = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g
const deepest = 32 // levels of indentation

// indented lays valid JSON out over lines. It changes only the white space between tokens.
export function indented(json) {
  let depth = 0, out = ''
  const line = () => `\n${'  '.repeat(Math.max(0, Math.min(depth, deepest)))}`
  for (const [text] of json.matchAll(token)) {
    if (text === '}' || text === ']') depth--
    if (text === '{' || text === '[') depth++
    if (text === '{' || text === '[' || text === ',') out += text + line()
    else if (text === '}' || text === ']') out += line() + text
    else out += text === ':' ? ': ' : text
  }
  return out
}

const perLine = 8 // bytes

// hexOf returns bytes, which are the characters of a string as atob returns it, in hex.
export const hexOf = (bytes, between = '') => Array.from(bytes, c => pad(c.charCodeAt(0).toString(16))).join(between)

// hexDump returns lines of offset, hex and ASCII.
export function hexDump(bytes) {
  const lines = []
  for (let at = 0; at < bytes.length; at += perLine) {
    const some = bytes.slice(at, at + perLine)
    lines.push(`${pad(at.toString(16), 4)}  ${hexOf(some, ' ').padEnd(perLine * 3)} ${some.replace(/[^ -~]/g, '.')}`)
  }
  return lines.join('\n')
}
